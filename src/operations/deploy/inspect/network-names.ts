import type { StackFile } from '../../../compose/stack-file.ts';
import { databaseImageOf, isOtherDatabaseImage, isReplicatingImage } from '../../../model/data/database-image.ts';

/** The names that services of different stacks have on their networks. Pure. */

/** A service may join these networks of its node, although they are not the swarm's. They have no service discovery. */
const PREDEFINED = ['host', 'bridge'];

export interface StackNetworks {
  readonly name: string;
  readonly file: Pick<StackFile, 'services' | 'networks'>;
}

/** With their names in Docker. */
export const networksOf = ({ name: stack, file }: StackNetworks) =>
  Object.entries(file.networks ?? {})
    .map(([key, network]) => ({
      key,
      name: network?.name ?? `${stack}_${key}`,
      isExternal: Boolean(network?.external),
      isNamed: network?.name !== undefined,
    }))
    .filter(({ name }) => !PREDEFINED.includes(name));

/** A service on one network. */
interface Endpoint {
  readonly stack: string;
  /** As `STACK_SERVICE`, which is unique. */
  readonly service: string;
  readonly network: string;
  /** In lower case, because DNS ignores case. */
  readonly names: readonly string[];
  /** It is a database, a cache or a broker. */
  readonly hasData: boolean;
}

function endpointsOf(stack: StackNetworks): readonly Endpoint[] {
  const networks = networksOf(stack);
  return Object.entries(stack.file.services).flatMap(([key, { image = '', networks: attachments = {} }]) =>
    networks.flatMap((network) => {
      if (!Object.hasOwn(attachments, network.key)) return [];
      const { aliases = [] } = (attachments[network.key] ?? {}) as { readonly aliases?: readonly string[] };
      const service = `${stack.name}_${key}`;
      const names = [key, service, ...aliases].map((name) => name.toLowerCase());
      return { stack: stack.name, service, network: network.name, names, hasData: hasData(image) };
    }),
  );
}

const hasData = (image: string): boolean =>
  databaseImageOf(image) !== null ||
  isOtherDatabaseImage(image) ||
  isReplicatingImage(image) ||
  /(^|\/)memcached([:@]|$)/.test(image);

export interface NameClash {
  /** Equal for all clients of the same two owners. */
  readonly id: string;
  readonly name: string;
  /** A service that can reach both owners under that name. */
  readonly client: string;
  readonly owners: readonly [Endpoint, Endpoint];
}

/** The names that resolve to services of two stacks, where `own` has the client or one of the owners. */
export function nameClashesOf(own: StackNetworks, others: readonly StackNetworks[]): readonly NameClash[] {
  const endpoints = [own, ...others].flatMap(endpointsOf);
  const joined = new Set(endpoints.map(({ service, network }) => `${service} ${network}`));
  const clashes = new Map<string, NameClash>();
  for (const [index, first] of endpoints.entries())
    for (const second of endpoints.slice(index + 1)) {
      const names = first.stack === second.stack ? [] : first.names.filter((name) => second.names.includes(name));
      if (names.length === 0) continue;
      const clients = endpoints.filter(
        ({ stack, service, network }) =>
          network === first.network &&
          joined.has(`${service} ${second.network}`) &&
          [stack, first.stack].includes(own.name),
      );
      const client =
        clients.find(({ service }) => service !== first.service && service !== second.service) ?? clients[0];
      if (!client) continue;
      for (const name of names) {
        const id = `${name} ${first.service} ${second.service}`;
        clashes.set(id, { id, name, client: client.service, owners: [first, second] });
      }
    }
  return [...clashes.values()];
}
