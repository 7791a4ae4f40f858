import { CliError } from '../../base/exit.ts';
import { parseDestination } from '../../model/cluster-spec/ssh-destination.ts';
import { keyComment } from '../../model/installed/layout.ts';
import { authorizedKeyOf, type SshRoute } from '../../model/installed/routes.ts';
import { failuresOf, onEach, runOnServer, type ServerAccess } from './server-scripts.ts';

/** The managers' SSH access to the servers. */

export interface ManagerKey {
  readonly route: SshRoute;
  readonly publicKey: string;
}

/** Manager → each server that it reaches → the address that it connects from, or empty if that is unknown. */
export type Reachability = ReadonlyMap<string, ReadonlyMap<string, string>>;

/** Changes nothing. */
export async function probeReachability(
  access: ServerAccess,
  managers: readonly string[],
  targets: readonly SshRoute[],
): Promise<Reachability> {
  const TARGETS = targets.map(({ name, address, port }) => `${name} ${address} ${port}`).join('\n');
  const result = new Map<string, ReadonlyMap<string, string>>();
  await onEach(managers, async (manager) => {
    const lines = (await runOnServer(access, manager, 'reach', { TARGETS })).values('reached');
    result.set(manager, new Map(lines.map((line) => [line.split(' ')[0] ?? '', line.split(' ')[1] ?? ''])));
  });
  return result;
}

/** One line for each manager that cannot reach some of the targets. */
export const unreachedTargets = (reachability: Reachability, targets: readonly SshRoute[]): readonly string[] =>
  [...reachability].sort().flatMap(([manager, reached]) => {
    const unreached = targets.filter(({ name }) => !reached.has(name));
    const list = unreached.map(({ name, address, port }) => `${name} (${address}, port ${port})`).join(', ');
    return unreached.length === 0 ? [] : [`${manager}: cannot reach the SSH server of ${list}`];
  });

/** Authorizes each manager's key on the targets, only from that manager's addresses. Returns the failures. */
export function authorizeKeys(
  access: ServerAccess,
  managers: readonly ManagerKey[],
  targets: readonly SshRoute[],
  reachability: Reachability,
): Promise<readonly string[]> {
  const { cluster } = access;
  return failuresOf(targets, ({ name }) => {
    const lines = managers.flatMap(({ route, publicKey }) => {
      const source = reachability.get(route.name)?.get(name);
      // The probe failed, so the existing line stays: it may allow an address that a new line would lack.
      if (source === undefined) return [];
      return authorizedKeyOf(cluster, route.name, publicKey, [route.address, ...(source ? [source] : [])]);
    });
    const variables = { COMMENT_PREFIX: keyComment(cluster, ''), KEYS: lines.join('\n'), REMOVE: '' };
    return runOnServer(access, name, 'authorize', variables);
  });
}

/** Removes the keys of these managers from a server. */
export async function removeKeys(
  access: ServerAccess,
  server: string,
  managers: readonly string[] | 'all',
): Promise<void> {
  const REMOVE = managers === 'all' ? '*' : managers.join(' ');
  await runOnServer(access, server, 'authorize', { COMMENT_PREFIX: keyComment(access.cluster, ''), KEYS: '', REMOVE });
}

/** Logs in from each manager to each target, as the service will. Rejects with every login that fails. */
export function verifyLogins(
  access: ServerAccess,
  managers: readonly string[],
  targets: readonly SshRoute[],
): Promise<void> {
  const TARGETS = targets
    .map(({ name, ssh, user }) => {
      const { host, port } = parseDestination(ssh);
      return `${name} -l ${user}${port === null ? '' : ` -p ${port}`} -- ${host}`;
    })
    .join('\n');
  return onEach(managers, async (manager) => {
    const failed = (await runOnServer(access, manager, 'check-logins', { TARGETS })).values('failed');
    const lines = failed.map((line) => `${manager}: cannot log in to ${line.replace(' ', ': ')}`);
    if (lines.length > 0) throw new CliError(lines.join('\n'));
  });
}
