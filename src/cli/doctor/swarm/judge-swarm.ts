import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import type { CheckUp } from '../../../model/hosts/check-up.ts';
import type { SwarmFinding } from './finding.ts';
import { judgeBackups } from './judge-backups.ts';
import { judgeMembers } from './judge-members.ts';
import { judgeNetwork } from './judge-network.ts';
import { judgeServers } from './judge-servers.ts';
import { judgeServices } from './judge-services.ts';

/**
 * Runs all swarm checks and sorts the findings by severity. Pure.
 *
 * @param document the cluster spec if this skep manages the swarm. Remediations for nodes are then omitted, since the
 *   controller handles those
 */
export function judgeSwarm(seen: CheckUp, now: number, document: ClusterSpec | null = null): readonly SwarmFinding[] {
  const findings = [
    ...judgeNetwork(seen),
    ...judgeMembers(seen.swarm).map((finding) => (document ? { ...finding, cures: [] } : finding)),
    ...judgeServices(seen),
    ...judgeBackups(seen, document),
    ...judgeServers(seen, now),
  ];
  const levels = ['trouble', 'warning', 'ok'] as const;
  return levels.flatMap((level) => findings.filter((finding) => finding.level === level));
}
