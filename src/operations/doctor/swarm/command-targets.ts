import type { MachineId } from '../../../model/ids.ts';
import type { NetworkRemediation } from '../../../model/network.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import type { SwarmFinding } from './finding.ts';

/**
 * Adds the target server to each remediation command that must run on a specific server.
 *
 * @param localCommandFor the equivalent command to run on skep's host, or null if the operator must log in to the server
 */
export function withCommandTargets(
  finding: SwarmFinding,
  { members }: SwarmView,
  localCommandFor: (machine: MachineId, command: string) => string | null,
): SwarmFinding {
  if (finding.remediations === undefined) return finding;
  const targeted = finding.remediations.map(({ on, ...remediation }): NetworkRemediation => {
    if (on === undefined || remediation.command === undefined) return remediation;
    const name = members.find(({ id }) => id === on)?.hostname ?? on;
    const localCommand = localCommandFor(name as MachineId, remediation.command);
    return localCommand === null
      ? { ...remediation, description: remediation.description && `${remediation.description}, on ${name}` }
      : { ...remediation, command: localCommand };
  });
  return { ...finding, remediations: targeted };
}
