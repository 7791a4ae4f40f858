import { parseJson } from '../../base/parse-json.ts';
import type { Files } from '../../model/installed/file-set.ts';
import { knownHostsOf, PUSHED_PATHS, routesSchema, type SshRoute, sshConfigOf } from '../../model/installed/routes.ts';
import { decodeFile, encodeFile } from '../../spec-files/delivery/cluster-files.ts';

/** How the routes from the managers to the servers are stored in a file set. */

export const routesIn = (files: Files): readonly SshRoute[] =>
  parseJson(routesSchema, decodeFile(files[PUSHED_PATHS.routes])) ?? [];

export const routeFiles = (routes: readonly SshRoute[]): Files => ({
  [PUSHED_PATHS.routes]: encodeFile(JSON.stringify(routes)),
  [PUSHED_PATHS.sshConfig]: encodeFile(sshConfigOf(routes)),
  [PUSHED_PATHS.knownHosts]: encodeFile(knownHostsOf(routes)),
});

/** How long the leader keeps trying to clean up a server that was removed from the spec. */
const REMOVED_ROUTE_RETENTION_MS = 7 * 24 * 3_600_000;

export const isExpired = ({ removedAt }: Pick<SshRoute, 'removedAt'>, now: number): boolean =>
  removedAt !== undefined && now - removedAt >= REMOVED_ROUTE_RETENTION_MS;

/**
 * Updates the routes for the servers that the spec lists now. `fresh` takes precedence over `previous`. Pure.
 * @param managers the servers that are still managers. Their routes never expire
 */
export function mergeRoutes(
  previous: readonly SshRoute[],
  fresh: readonly SshRoute[],
  declared: readonly string[],
  now: number,
  managers: readonly string[] = [],
): readonly SshRoute[] {
  const kept = previous
    .filter(({ name }) => fresh.every((route) => route.name !== name))
    .flatMap(({ removedAt, ...route }): SshRoute[] => {
      if (declared.includes(route.name)) return [route];
      const removed = { ...route, removedAt: removedAt ?? now };
      return isExpired(removed, now) && !managers.includes(route.name) ? [] : [removed];
    });
  return [...fresh, ...kept].sort((a, b) => (a.name < b.name ? -1 : 1));
}
