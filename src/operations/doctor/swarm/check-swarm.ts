import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import type { SwarmInspection } from '../../../model/hosts/swarm-inspection.ts';
import { checkAgent } from './check-agent.ts';
import { checkBackups } from './check-backups.ts';
import { checkClientAccess } from './check-client-access.ts';
import { checkExposure } from './check-exposure.ts';
import { checkMembers } from './check-members.ts';
import { checkSwarmNetwork } from './check-network.ts';
import { checkRaftLog } from './check-raft-log.ts';
import { checkServers } from './check-servers.ts';
import { checkServices } from './check-services.ts';
import type { SwarmFinding } from './finding.ts';

/**
 * Runs all swarm checks and sorts the findings by severity. Pure.
 *
 * @param spec the cluster spec if this skep manages the swarm. Remediations for nodes are then omitted, since the
 *   controller handles those. Another skep's controller would also undo a promotion or demotion
 */
export function checkSwarm(
  inspection: SwarmInspection,
  now: number,
  spec: ClusterSpec | null = null,
): readonly SwarmFinding[] {
  const findings = [
    ...checkSwarmNetwork(inspection),
    // On machines that skep creates, the provider controls the firewall.
    ...(spec === null || spec.spec.hosts ? checkExposure(inspection, spec) : []),
    ...checkMembers(inspection.swarm).map((finding) =>
      spec || (inspection.managedBy && finding.check === 'quorum') ? { ...finding, remediations: [] } : finding,
    ),
    ...(spec ? checkAgent(inspection, spec) : []),
    ...checkRaftLog(inspection.swarm, spec),
    ...checkServices(inspection),
    ...checkClientAccess(inspection),
    ...checkBackups(inspection, spec),
    ...checkServers(inspection, now),
  ];
  const levels = ['trouble', 'warning', 'ok'] as const;
  return levels.flatMap((level) => findings.filter((finding) => finding.level === level));
}
