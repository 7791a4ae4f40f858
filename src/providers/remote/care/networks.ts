import type { Clock } from '../../../base/clock.ts';
import type { Hints } from '../../../base/hints.ts';
import { tryEngineCall } from '../../../docker/problems.ts';
import { ON_SERVER } from '../../../model/commands.ts';
import type { SshMachine, SshMachines } from '../../../model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { withDataAddresses } from '../../../model/network/data-addresses.ts';
import type { ExpectedEntry, FaultyEntry } from '../../../model/network.ts';
import { createNetworkWatch, type NetworkWatch } from '../../network-watch.ts';
import type { Infrastructure, Provider } from '../../provider.ts';
import { examineMachines } from '../../swarm/network/examine-networks.ts';
import { readNetworks } from '../../swarm/networks-view.ts';
import type { Connections } from '../connections.ts';
import { type SshTarget, sshTargetOf } from '../ssh/ssh-args.ts';
import type { Tunnels } from '../ssh/tunnels.ts';
import { probeNetwork, WITHOUT_ROOT } from './probe-network.ts';

interface NetworksDependencies {
  readonly places: SshMachines;
  readonly connections: Connections;
  readonly tunnels: Tunnels;
  readonly hints: Pick<Hints<ClusterName>, 'give' | 'areHeard'>;
  readonly clock: Clock;
  /** Aborts all probes. */
  readonly closing: AbortSignal;
}

export interface Networks extends Pick<NetworkWatch, 'of'> {
  readonly mendWay: NonNullable<Infrastructure['mendWay']>;
  readonly examine: NonNullable<Provider['examineNetworks']>;
}

/** A repair only writes a few FDB and neighbor entries. */
const REPAIR_TIMEOUT_MS = 30_000;

/** Probes a swarm's overlay networks from its servers over SSH, and repairs their FDB and neighbor tables. */
export function createNetworks({
  places,
  connections,
  tunnels,
  hints,
  clock,
  closing,
}: NetworksDependencies): Networks {
  /** Hosts where sudo denied the user. Each denial notifies the administrators, so skep tries only once. */
  const withoutRoot = new Set<string>();

  function placeOf(cluster: ClusterName, machine: MachineId): SshMachine {
    const place = places.find(cluster, machine);
    if (place === null) throw new Error(places.words.lacks(machine));
    return place;
  }

  /** The manager that last reported the expected network state. */
  const managers = new Map<ClusterName, MachineId>();

  const watch = createNetworkWatch({
    clock,
    hints,
    async networksOf(cluster, machines) {
      const manager = machines.find(({ engine }) => engine?.isManager === true && engine.error === null);
      if (!manager) return null;
      managers.set(cluster, manager.id);
      return readNetworks(connections.to(cluster, manager.id), closing);
    },
    async ask(cluster, machine, question) {
      const way = sshTargetOf(placeOf(cluster, machine));
      const key = JSON.stringify(way);
      const said = withoutRoot.has(key) ? WITHOUT_ROOT : await probeNetwork(tunnels, way, question, clock, closing);
      if (said === WITHOUT_ROOT) withoutRoot.add(key);
      return said;
    },
  });
  /** Returns the entries that tasks still need and that are still missing or wrong. */
  async function stillWrong(
    cluster: ClusterName,
    way: SshTarget,
    entries: readonly ExpectedEntry[],
    signal: AbortSignal,
  ): Promise<readonly FaultyEntry[]> {
    const manager = managers.get(cluster);
    if (!manager) return [];
    const swarm = await readNetworks(connections.to(cluster, manager), signal);
    const { servers, networks, services } = withDataAddresses(swarm, watch.findingsOf(cluster));
    const unknown = servers.find(({ id, dataAddress }) => !dataAddress && entries.some(({ server }) => server === id));
    if (unknown)
      throw new Error(
        `the data path address of ${unknown.name} is unknown, so no entry was written: restart the task instead`,
      );
    const those = networks.filter(({ id }) => entries.some(({ network }) => network === id));
    // A misdirected entry can only be detected by comparison with those of other tasks.
    const all = services.flatMap(({ tasks }) =>
      tasks.flatMap((task) =>
        those.flatMap(({ id: network }): readonly ExpectedEntry[] => {
          const server = servers.find(({ id }) => id === task.server);
          const via = server?.dataAddress ?? server?.address;
          const address = task.addresses[network];
          return via && address ? [{ network, address, server: task.server, via }] : [];
        }),
      ),
    );
    const found = await probeNetwork(
      tunnels,
      way,
      { networks: those, ways: [], names: [], entries: all },
      clock,
      signal,
    );
    return found.entries.filter(({ network, address, server }) =>
      entries.some((one) => one.network === network && one.address === address && one.server === server),
    );
  }

  return {
    of: watch.of,
    examine: (cluster, machines, signal) =>
      examineMachines(
        machines,
        (id) => connections.to(cluster, id),
        (id, question) => probeNetwork(tunnels, sshTargetOf(placeOf(cluster, id)), question, clock, signal),
        clock,
        signal,
      ),
    mendWay: ({ cluster }, machine, entries, signal) =>
      tryEngineCall(machine, signal, async () => {
        const way = sshTargetOf(placeOf(cluster, machine));
        const wrong = await stillWrong(cluster, way, entries, signal);
        const lines = wrong.flatMap(({ namespace, address, via, is }) => {
          if (namespace === undefined) return [];
          const restored = ON_SERVER.restoreWay(namespace, address, via);
          return is === 'no-neighbour' ? [ON_SERVER.restoreNeighbour(namespace, address), restored] : [restored];
        });
        if (lines.length > 0) await tunnels.run(way, ['set -e', ...lines].join('\n'), REPAIR_TIMEOUT_MS, signal);
        watch.askAgain(cluster);
      }),
  };
}
