import { CliError } from '../../base/exit.ts';
import { inspectServer } from '../../install/managers/inspect-server.ts';
import { ON_SERVER, SKEP } from '../../model/commands.ts';
import type { SshRoute } from '../../model/installed/routes.ts';
import { printable } from '../../report/printable.ts';
import type { OpenServers } from './open-servers.ts';

interface RouteChange {
  readonly before: readonly SshRoute[];
  readonly after: readonly SshRoute[];
}

/**
 * Empty unless the change removes a server, whose address the provider may give to another customer. The command cuts off
 * every node that it does not list, also one that the spec lacks, so it is printed only if the manager lists the nodes.
 * Call this before the change is published: the change may demote that manager within seconds.
 */
export async function firewallReminder(
  opened: OpenServers,
  manager: string,
  { before, after }: RouteChange,
): Promise<readonly string[]> {
  const { cluster, spec, machines } = opened;
  const remaining = after.filter(({ removedAt }) => removedAt === undefined);
  const isGone = (route: Pick<SshRoute, 'address'>): boolean =>
    remaining.every(({ address }) => address !== route.address);
  const removed = before.filter((route) => route.removedAt === undefined && isGone(route));
  if (removed.length === 0) return [];
  const advice = printable(
    `Your firewall may still admit ${removed.map(({ name }) => name).join(', ')} to the swarm's ports. After ${SKEP.waitUntilReady(cluster)} has succeeded, update it`,
  );
  const observed = await inspectServer(opened, { name: manager, ssh: manager, hostKey: null }).catch((error) => {
    if (error instanceof CliError) return null;
    throw error;
  });
  if (!observed?.members.length) return [`${advice}.`];
  const leaving = after.filter(({ removedAt }) => removedAt !== undefined).map(({ name }) => name);
  const staying = observed.members.filter(({ name }) => !leaving.includes(name));
  const addresses = new Set([...remaining, ...machines, ...staying].flatMap(({ address }) => address ?? []));
  const command = ON_SERVER.limitSwarmPorts([...addresses], observed.dataPathPort ?? spec.spec.swarm.dataPathPort);
  return [`${advice}, or run as root on each remaining server:`, printable(`  ${command}`)];
}
