import type { MachineId } from '../../../model/ids.ts';
import type { NetworkRemediation } from '../../../model/network/remediations.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import type { SwarmFinding } from './finding.ts';

/**
 * Adds the target server to each remediation command that must run on a specific server.
 *
 * @param typedFor the equivalent command to run on skep's host, or null if the operator must log in to the server
 */
export function withCommandTargets(
  finding: SwarmFinding,
  { members }: SwarmView,
  typedFor: (machine: MachineId, command: string) => string | null,
): SwarmFinding {
  if (finding.cures === undefined) return finding;
  const cures = finding.cures.map(({ on, ...cure }): NetworkRemediation => {
    if (on === undefined || cure.type === undefined) return cure;
    const name = members.find(({ id }) => id === on)?.hostname ?? on;
    const type = typedFor(name as MachineId, cure.type);
    return type === null ? { ...cure, to: cure.to && `${cure.to}, on ${name}` } : { ...cure, type };
  });
  return { ...finding, cures };
}
