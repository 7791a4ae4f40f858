import type { NodeId } from '../../../src/model/ids.ts';
import type { NetworkFindings, PathProbeResult, SwarmNetworks } from '../../../src/model/network.ts';

export const INGRESS = 'ingress0';
export const SHOP = 'shop0';
export const SECRET = 'secret0';

export const idOf = (name: string): NodeId => `id-${name}` as NodeId;

/** A swarm of these servers. `api` has a task on each of `on`, in the network `shop`. */
export function someNetworks(names: readonly string[], on: readonly string[] = names.slice(-1)): SwarmNetworks {
  const network = (id: string, name: string) => ({
    id,
    name,
    size: 253,
    used: { services: 1, tasks: on.length, servers: names.length },
  });
  return {
    servers: names.map((name, i) => {
      const address = `192.0.2.${i + 1}`;
      return { id: idOf(name), name, address, dataAddress: address, isReady: true };
    }),
    networks: [
      { ...network(INGRESS, 'ingress'), isIngress: true },
      network(SHOP, 'shop'),
      { ...network(SECRET, 'secret'), isEncrypted: true },
    ],
    services: [
      {
        id: 'api0',
        name: 'api',
        isUpdating: false,
        tasks: on.map((server, i) => ({
          id: `task${i}`,
          server: idOf(server),
          since: 0,
          addresses: { [SHOP]: `10.0.1.${i + 10}`, [SECRET]: `10.0.2.${i + 10}` },
        })),
      },
    ],
  };
}

/** All servers ask all others. `say` changes what they find. */
export function askedAll(
  names: readonly string[],
  say: (from: string, to: string, network: string) => Partial<PathProbeResult> = () => ({}),
  more: Readonly<Record<string, Partial<NetworkFindings>>> = {},
): ReadonlyMap<NodeId, NetworkFindings> {
  return new Map(
    names.map((from) => {
      const ways = names
        .filter((to) => to !== from)
        .flatMap((to) =>
          [INGRESS, SECRET].map(
            (network): PathProbeResult => ({ to: idOf(to), network, is: 'open', ...say(from, to, network) }),
          ),
        );
      return [idOf(from), { addresses: {}, ways, names: [], entries: [], ...more[from] }];
    }),
  );
}
