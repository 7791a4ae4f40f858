import { z } from 'zod';
import { parseDestination } from '../cluster-spec/ssh-destination.ts';
import { keyComment } from './layout.ts';

/** The paths in a file set that `skep install` and `skep push` add to those of `FILE_SET_PATHS`. */
export const PUSHED_PATHS = {
  routes: 'servers.json',
  sshConfig: 'ssh_config',
  knownHosts: 'known_hosts',
  git: 'git.json',
  gitKey: 'git-key',
} as const;

/** These values go into ssh's configuration files, where a space or a newline would start another value. */
const word = () => z.string().regex(/^[^\s"#]+$/);

/**
 * How the managers reach a server. The spec's destination may be an alias, a public address or a host behind a bastion,
 * which only the operator's computer can reach.
 */
export const routeSchema = z.object({
  name: word(),
  /** The destination in the spec. */
  ssh: word(),
  address: word(),
  port: z.int(),
  user: word(),
  hostKeys: z.array(z.string().regex(/^\S+ \S+$/)),
  /** When a push first found the server missing from the spec, in ms since the epoch. */
  removedAt: z.exactOptional(z.number()),
});
export type SshRoute = Readonly<z.infer<typeof routeSchema>>;
export const routesSchema = z.array(routeSchema);

/** Where the leader polls for commits. */
export const gitSourceSchema = z.object({
  url: z.string(),
  branch: z.string(),
  /** The specs directory, relative to the root of the repository. */
  path: z.string(),
  /** The git server's lines for known_hosts. If empty, a manager accepts the first key that it sees. */
  knownHosts: z.string(),
});
export type GitSource = Readonly<z.infer<typeof gitSourceSchema>>;

/**
 * An ssh_config that maps the spec's destinations to the routes. ssh prefers a port in the destination to its
 * configuration, so a destination with a forwarded port stays as it is, and so do others with the same host.
 */
export function sshConfigOf(routes: readonly SshRoute[]): string {
  const hostOf = ({ ssh }: SshRoute): string => parseDestination(ssh).host;
  // A removed server is still drained, unless another server has taken over its destination.
  const isReplaced = (route: SshRoute): boolean =>
    route.removedAt !== undefined && routes.some(({ ssh, removedAt }) => removedAt === undefined && ssh === route.ssh);
  const current = routes.filter((route) => !isReplaced(route));
  const blocks = current.flatMap(({ ssh, address, port, user }) => {
    const destination = parseDestination(ssh);
    const isShared = current.filter((other) => hostOf(other) === destination.host).length > 1;
    const isForwarded = destination.port !== null && Number(destination.port) !== port;
    const mapping = isShared || isForwarded ? [] : [`  HostName ${address.replaceAll('%', '%%')}`, `  Port ${port}`];
    return [`Host ${destination.host}`, `  User ${user}`, ...mapping];
  });
  return `${blocks.join('\n')}\n`;
}

export const knownHostsOf = (routes: readonly SshRoute[]): string =>
  routes
    .flatMap(({ address, port, hostKeys }) =>
      hostKeys.map((key) => `${port === 22 ? address : `[${address}]:${port}`} ${key}\n`),
    )
    .join('');

/** A line for authorized_keys. Port forwarding carries the connections to Docker's socket and to the other copies. */
export const authorizedKeyOf = (cluster: string, machine: string, key: string, from: readonly string[]): string =>
  `from="${[...new Set(from)].join(',')}",restrict,port-forwarding ${key} ${keyComment(cluster, machine)}`;
