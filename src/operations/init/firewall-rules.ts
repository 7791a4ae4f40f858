import { type CandidateServer, inspectServer } from '../../install/managers/inspect-server.ts';
import { failuresOf, type ServerAccess } from '../../install/managers/server-scripts.ts';
import { limitsSwarmPorts } from '../../model/exposure/swarm-exposure.ts';
import type { ServerEntry } from '../../providers/servers.ts';
import { parseSwarmPortLimit } from '../../providers/swarm/network/parse-data-plane.ts';

/** Reads the rules of skep's firewall command. A provider's firewall is invisible from the servers. */

/** The addresses that the server's rules keep from the swarm's ports. Empty if it has no such rules. */
export function blockedAddresses({ firewallRules }: CandidateServer, addresses: readonly string[]): readonly string[] {
  const limit = parseSwarmPortLimit(firewallRules ?? []);
  return limit ? addresses.filter((address) => !limit.sources.includes(address)) : [];
}

function problemOf(server: CandidateServer, addresses: readonly string[], dataPathPort: number): string | null {
  if (server.firewallRules === null) return 'skep could not read its firewall rules';
  const limit = parseSwarmPortLimit(server.firewallRules);
  const blocked = blockedAddresses(server, addresses);
  if (blocked.length > 0) return `its rules block ${blocked.join(', ')}`;
  if (limitsSwarmPorts(limit, addresses, dataPathPort)) return null;
  const others = limit?.sources.filter((source) => !addresses.includes(source)) ?? [];
  return others.length > 0
    ? `its rules still admit ${others.join(', ')}`
    : "it lacks the rules that limit the swarm's ports";
}

/** One line for each server whose rules do not admit exactly these addresses, or could not be read. */
export async function checkFirewalls(
  access: ServerAccess & { readonly machines: readonly ServerEntry[] },
  addresses: readonly string[],
  dataPathPort: number,
): Promise<readonly string[]> {
  const problems: string[] = [];
  const failures = await failuresOf(access.machines, async (machine) => {
    const server = await inspectServer(access, machine);
    // Nothing listens on a spare server.
    const problem = server.needsEngine || server.role === 'none' ? null : problemOf(server, addresses, dataPathPort);
    if (problem !== null) problems.push(`${machine.name}: ${problem}`);
  });
  return [...problems, ...failures].sort();
}
