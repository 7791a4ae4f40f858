import type { Clock } from '../../base/clock.ts';
import type { HostEntry } from '../../model/cluster-spec/hosts-schema.ts';
import { isSameHostKey } from '../../model/hosts/host-key.ts';
import type { SshRoute } from '../../model/installed/routes.ts';
import { authorizeKeys, probeReachability, unreachedTargets } from './access.ts';
import { setUpCopy } from './add-copies.ts';
import { findCopies } from './find-copies.ts';
import { isExpired, mergeRoutes } from './routes.ts';
import type { ServerAccess } from './server-scripts.ts';
import { failuresOf } from './server-scripts.ts';
import { type ServerFacts, surveyServers } from './survey.ts';

/**
 * The routes for a push. Only the operator can log in to a server that is new in the spec, or that has a new host key,
 * so the push records its keys, and authorizes the managers' keys there.
 * @param leader the manager that receives the push. It must add the new server even if the push removes its own entry
 */
export async function updateRoutes(
  opened: ServerAccess & { readonly machines: readonly HostEntry[] },
  previous: readonly SshRoute[],
  leader: string,
  { clock }: { readonly clock: Clock },
): Promise<{ readonly routes: readonly SshRoute[]; readonly failures: readonly string[] }> {
  const declared = opened.machines.map(({ name }) => name);
  const isKnown = ({ name, ssh, hostKey }: HostEntry): boolean =>
    previous.some(
      (route) =>
        route.name === name &&
        route.ssh === ssh &&
        route.removedAt === undefined &&
        (!hostKey || route.hostKeys.some((key) => isSameHostKey(key, hostKey))),
    );
  const added = opened.machines.filter((machine) => !isKnown(machine)).map(({ name }) => name);
  const found = previous.some((route) => isExpired(route, clock.now())) ? await findCopies(opened, { clock }) : null;
  const present = [leader, ...(found?.best?.report?.copies ?? []).map(({ machine }) => machine)];
  if (added.length === 0) return { routes: mergeRoutes(previous, [], declared, clock.now(), present), failures: [] };

  const retiring = previous.filter(({ name }) => name === leader && !declared.includes(name));
  const { reached, unreachable } = await surveyServers(opened, [...opened.machines, ...retiring]);
  const managers = reached.flatMap(({ route, copy }) =>
    copy?.publicKey ? [{ route, publicKey: copy.publicKey }] : [],
  );
  const targets = reached.filter(({ name }) => added.includes(name)).map(({ route }) => route);
  const names = managers.map(({ route }) => route.name);
  const reachability = await probeReachability(opened, names, targets);
  const fresh: SshRoute[] = [];
  const failures = unreachable.filter(({ name }) => added.includes(name)).map(({ reason }) => reason);
  for (const target of targets) {
    const unreached = unreachedTargets(reachability, [target]);
    const problems = unreached.length > 0 ? unreached : await authorizeKeys(opened, managers, [target], reachability);
    if (problems.length === 0) fresh.push(target);
    failures.push(...problems);
  }
  // A server whose keys were removed needs them again, so its old route must not make it look known.
  const usable = previous.filter(({ name, removedAt }) => removedAt === undefined || !added.includes(name));
  const routes = mergeRoutes(usable, fresh, declared, clock.now(), present);
  // The managers also have the host keys of the installation, and would continue to trust a replaced one.
  const isReplaced = fresh.some(({ name }) => previous.some((route) => route.name === name));
  const update = async (server: ServerFacts) =>
    server.copy?.config && setUpCopy(opened, server, server.copy.config, routes);
  if (isReplaced)
    failures.push(
      ...(await failuresOf(
        reached.filter(({ role }) => role === 'manager'),
        update,
      )),
    );
  return { routes, failures };
}
