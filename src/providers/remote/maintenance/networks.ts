import type { Clock } from '../../../base/clock.ts';
import type { Hints } from '../../../base/hints.ts';
import type { Engine } from '../../../docker/engine.ts';
import { tryEngineCall } from '../../../docker/problems.ts';
import { ON_SERVER } from '../../../model/commands.ts';
import type { ClusterName, MachineId, NodeId } from '../../../model/ids.ts';
import { withDataAddresses } from '../../../model/network/data-addresses.ts';
import { diagnoseNetwork } from '../../../model/network/diagnose.ts';
import { probeRequestFor } from '../../../model/network/probe-requests.ts';
import type { ExpectedEntry, FaultyEntry } from '../../../model/network.ts';
import type { Infrastructure } from '../../infrastructure.ts';
import { createNetworkWatch, type NetworkWatch } from '../../network-watch.ts';
import type { Provider } from '../../provider.ts';
import { examineMachines } from '../../swarm/network/examine-networks.ts';
import { readNetworks } from '../../swarm/networks-view.ts';
import type { SshTarget } from '../ssh/ssh-args.ts';
import type { Tunnels } from '../ssh/tunnels.ts';
import { probeNetwork, WITHOUT_ROOT } from './probe-network.ts';

interface NetworksDependencies {
  /** Rejects if the machine is unknown. */
  targetOf(cluster: ClusterName, machine: MachineId): Promise<SshTarget>;
  engineOf(cluster: ClusterName, machine: MachineId): Engine;
  readonly tunnels: Tunnels;
  readonly hints: Pick<Hints<ClusterName>, 'notify' | 'hasSubscribers'>;
  readonly clock: Clock;
  /** Aborts all probes. */
  readonly closing: AbortSignal;
}

export interface Networks extends Pick<NetworkWatch, 'of' | 'stop'> {
  readonly repairNetwork: NonNullable<Infrastructure['repairNetwork']>;
  readonly repairForwardingEntries: NonNullable<Infrastructure['repairForwardingEntries']>;
  readonly examine: NonNullable<Provider['probeNetworks']>;
}

/** A repair only changes a few kernel table entries. */
const REPAIR_TIMEOUT_MS = 30_000;

/** Probes a swarm's overlay networks from its servers over SSH, and repairs their FDB and neighbor tables. */
export function createNetworks({ targetOf, engineOf, tunnels, hints, clock, closing }: NetworksDependencies): Networks {
  /** Hosts where sudo denied the user. Each denial notifies the administrators, so skep tries only once. */
  const withoutRoot = new Set<string>();

  /** The manager that last reported the expected network state. */
  const managers = new Map<ClusterName, MachineId>();

  const watch = createNetworkWatch({
    clock,
    hints,
    background: closing,
    async networksOf(cluster, machines) {
      const manager = machines.find(({ engine }) => engine?.isManager === true && engine.error === null);
      if (!manager) return null;
      managers.set(cluster, manager.id);
      return readNetworks(engineOf(cluster, manager.id), closing);
    },
    async probe(cluster, machine, request) {
      const target = await targetOf(cluster, machine);
      const key = JSON.stringify(target);
      const findings = withoutRoot.has(key)
        ? WITHOUT_ROOT
        : await probeNetwork(tunnels, target, request, clock, closing);
      if (findings === WITHOUT_ROOT) withoutRoot.add(key);
      return findings;
    },
  });
  /** Returns the entries that tasks still need and that are still missing or wrong. */
  async function findFaultyEntries(
    cluster: ClusterName,
    target: SshTarget,
    entries: readonly ExpectedEntry[],
    signal: AbortSignal,
  ): Promise<readonly FaultyEntry[]> {
    const manager = managers.get(cluster);
    if (!manager) return [];
    const swarm = await readNetworks(engineOf(cluster, manager), signal);
    const { servers, networks, services } = withDataAddresses(swarm, watch.findingsOf(cluster));
    const unknown = servers.find(({ id, dataAddress }) => !dataAddress && entries.some(({ server }) => server === id));
    if (unknown)
      throw new Error(
        `the data path address of ${unknown.name} is unknown, so no entry was written: restart the task instead`,
      );
    const affectedNetworks = networks.filter(({ id }) => entries.some(({ network }) => network === id));
    // A misdirected entry can only be detected by comparison with those of other tasks.
    const expectedEntries = services.flatMap(({ tasks }) =>
      tasks.flatMap((task) =>
        affectedNetworks.flatMap(({ id: network }): readonly ExpectedEntry[] => {
          const server = servers.find(({ id }) => id === task.server);
          const via = server?.dataAddress ?? server?.address;
          const address = task.addresses[network];
          return via && address ? [{ network, address, server: task.server, via }] : [];
        }),
      ),
    );
    const findings = await probeNetwork(
      tunnels,
      target,
      { networks: affectedNetworks, ways: [], names: [], entries: expectedEntries },
      clock,
      signal,
    );
    return findings.entries.filter(({ network, address, server }) =>
      entries.some((entry) => entry.network === network && entry.address === address && entry.server === server),
    );
  }

  /** Probes the server again, because marks and tasks change. Returns the commands for the faults that persist. */
  async function repairCommands(
    cluster: ClusterName,
    target: SshTarget,
    server: NodeId,
    keys: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const manager = managers.get(cluster);
    if (!manager) return [];
    const swarm = await readNetworks(engineOf(cluster, manager), signal);
    const findings = new Map(watch.findingsOf(cluster));
    const request = probeRequestFor(server, swarm, { findings, suspects: new Set(), now: clock.now() });
    findings.set(server, await probeNetwork(tunnels, target, request, clock, signal));
    const { faults } = diagnoseNetwork({ swarm, findings, now: clock.now() });
    return faults.flatMap(({ key, servers, repair = [] }) =>
      keys.includes(key) && servers.includes(server) ? repair : [],
    );
  }

  async function runRepair(cluster: ClusterName, target: SshTarget, commands: readonly string[], signal: AbortSignal) {
    const script = ['set -e', 'PATH="$PATH:/usr/sbin:/sbin"', ...commands].join('\n');
    if (commands.length > 0) await tunnels.run(target, script, REPAIR_TIMEOUT_MS, signal);
    watch.invalidate(cluster);
  }

  return {
    of: watch.of,
    stop: watch.stop,
    repairNetwork: ({ cluster }, machine, { node, faults }, signal) =>
      tryEngineCall(machine, signal, async () => {
        const target = await targetOf(cluster, machine);
        await runRepair(cluster, target, await repairCommands(cluster, target, node, faults, signal), signal);
      }),
    examine: (cluster, machines, signal) =>
      examineMachines(
        machines,
        (id) => engineOf(cluster, id),
        async (id, request) => probeNetwork(tunnels, await targetOf(cluster, id), request, clock, signal),
        clock,
        signal,
      ),
    repairForwardingEntries: ({ cluster }, machine, entries, signal) =>
      tryEngineCall(machine, signal, async () => {
        const target = await targetOf(cluster, machine);
        const faulty = await findFaultyEntries(cluster, target, entries, signal);
        const lines = faulty.flatMap(({ namespace, address, via, is }) => {
          if (namespace === undefined) return [];
          const restoreCommand = ON_SERVER.restoreFdbEntry(namespace, address, via);
          return is === 'no-neighbour'
            ? [ON_SERVER.restoreNeighbour(namespace, address), restoreCommand]
            : [restoreCommand];
        });
        await runRepair(cluster, target, lines, signal);
      }),
  };
}
