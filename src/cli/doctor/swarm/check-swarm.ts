import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import type { CheckUp } from '../../../model/hosts/check-up.ts';
import { checkBackups } from './check-backups.ts';
import { checkMembers } from './check-members.ts';
import { checkSwarmNetwork } from './check-network.ts';
import { checkServers } from './check-servers.ts';
import { checkServices } from './check-services.ts';
import type { SwarmFinding } from './finding.ts';

/**
 * Runs all swarm checks and sorts the findings by severity. Pure.
 *
 * @param document the cluster spec if this skep manages the swarm. Remediations for nodes are then omitted, since the
 *   controller handles those
 */
export function checkSwarm(seen: CheckUp, now: number, document: ClusterSpec | null = null): readonly SwarmFinding[] {
  const findings = [
    ...checkSwarmNetwork(seen),
    ...checkMembers(seen.swarm).map((finding) => (document ? { ...finding, cures: [] } : finding)),
    ...checkServices(seen),
    ...checkBackups(seen, document),
    ...checkServers(seen, now),
  ];
  const levels = ['trouble', 'warning', 'ok'] as const;
  return levels.flatMap((level) => findings.filter((finding) => finding.level === level));
}
