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
 * Empty unless the change adds a server, which earlier rules would block, or removes one, whose address the provider may give
 * to another customer. The command cuts off every node that it does not list, also one that the spec lacks, so it is printed
 * only if the manager lists the nodes.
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
  const added = remaining.filter(({ address }) =>
    before.every((route) => route.removedAt !== undefined || route.address !== address),
  );
  if (removed.length + added.length === 0) return [];
  const observed = await inspectServer(opened, { name: manager, ssh: manager, hostKey: null }).catch((error) => {
    if (error instanceof CliError) return null;
    throw error;
  });
  const members = observed?.members ?? [];
  function withCommand(advice: string, where: string, nodes: typeof members): readonly string[] {
    if (members.length === 0) return [`${advice}.`];
    const addresses = new Set([...remaining, ...machines, ...nodes].flatMap(({ address }) => address ?? []));
    const command = ON_SERVER.limitSwarmPorts([...addresses], observed?.dataPathPort ?? spec.spec.swarm.dataPathPort);
    return [`${advice}, or run as root on ${where}:`, `  ${command}`];
  }
  const leaving = after.filter(({ removedAt }) => removedAt !== undefined).map(({ name }) => name);
  const staying = members.filter(({ name }) => !leaving.includes(name));
  const admit = `A firewall that limits the swarm's ports keeps ${namesOf(added)} from joining. Update yours now`;
  const exclude = `Your firewall may still admit ${namesOf(removed)} to the swarm's ports. After ${SKEP.waitUntilReady(cluster)} has succeeded, update it`;
  return [
    // A server that is leaving needs the ports until it is drained.
    ...(added.length > 0 ? withCommand(admit, 'each server', members) : []),
    ...(removed.length > 0 ? withCommand(exclude, 'each remaining server', staying) : []),
  ].map(printable);
}

const namesOf = (routes: readonly SshRoute[]): string => routes.map(({ name }) => name).join(', ');
