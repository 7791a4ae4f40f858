import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import { hedge } from '../../base/hedge.ts';
import { createHints } from '../../base/hints.ts';
import type { Random } from '../../base/random.ts';
import { fail, ok } from '../../base/result.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { SshMachines } from '../../model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { refused } from '../../model/problem.ts';
import type { Infrastructure, Provider } from '../provider.ts';
import { createServiceData } from '../swarm/data/service-data.ts';
import { readEngineView } from '../swarm/engine-view.ts';
import { withLockedKeysGuard } from '../swarm/locked-keys.ts';
import { createSwarm } from '../swarm/swarm.ts';
import { createSwarmEvents } from '../swarm/swarm-events.ts';
import { createImages } from './care/images.ts';
import { createNetworks } from './care/networks.ts';
import { createRestarts } from './care/restarts.ts';
import { createSigns } from './care/signs.ts';
import type { Connections } from './connections.ts';
import { createEnsureEngine } from './engine/ensure-engine.ts';
import { createInstallEngine } from './engine/install-engine.ts';
import { createStaleness } from './engine/staleness.ts';
import { createSwarmStates } from './engine/swarm-state.ts';
import { createUpgradeBlockers } from './engine/upgrade-blockers.ts';
import { createHostStore, type TextStore } from './host-store.ts';
import type { Inventory } from './inventory.ts';
import { createLostHosts } from './lost.ts';
import { createObserve } from './observe.ts';
import { createUnreachableHostPoller } from './poll-unreachable.ts';
import { createRecords } from './record.ts';
import { createRefusals } from './refusals.ts';
import { sshTargetOf } from './ssh/ssh-args.ts';
import type { Tunnels } from './ssh/tunnels.ts';

/** Timeout for a machine to report whether it is a manager. */
const DIAL_TIMEOUT_MS = 5_000;
const HEDGE_DELAY_MS = 500;

export interface RemoteOptions {
  readonly owner: string;
  readonly inventory: Inventory;
  readonly places: SshMachines;
  readonly tunnels: Tunnels;
  readonly connections: Connections;
  /** Persisted connection details of the machines. `close` closes this store. */
  readonly notes: TextStore;
  /** True if engines are upgraded in place, false if outdated machines are replaced. */
  readonly upgradesEngines: boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly failpoint: Failpoint;
}

/**
 * The shared implementation of providers whose machines are reached over SSH. Each provider adds machine creation and
 * removal.
 */
export function createRemote(options: RemoteOptions) {
  const { owner, inventory, places, tunnels, connections, notes, upgradesEngines, clock, random, failpoint } = options;
  const closing = new AbortController();
  const store = createHostStore(notes, places);
  const blockers = createUpgradeBlockers(tunnels, clock, closing.signal);
  const installEngine = createInstallEngine(tunnels, blockers);
  const refusals = createRefusals(clock);
  const ensureEngine = createEnsureEngine({ places, connections, tunnels, installEngine, upgradesEngines });
  const { declare, claim } = inventory;
  const records = createRecords({
    declare,
    owner,
    places,
    store,
    connections,
    clock,
    random,
    failpoint,
    // If skep creates the machines, the record predates them and must not wait for them.
    ensureEngine: upgradesEngines ? ensureEngine : async () => ok(undefined),
  });
  const hints = createHints<ClusterName>();
  const swarmEvents = createSwarmEvents(connections, hints, clock, closing.signal);
  const returns = createUnreachableHostPoller(connections, hints, clock, closing.signal);

  async function addressOf(cluster: ClusterName, machine: MachineId, signal: AbortSignal): Promise<string> {
    const place = places.find(cluster, machine);
    if (place === null) throw new Error(places.words.lacks(machine));
    return place.line.address ?? tunnels.addressOf(sshTargetOf(place), signal);
  }

  const signs = createSigns(tunnels, hints, clock, closing.signal);
  const networks = createNetworks({ places, connections, tunnels, hints, clock, closing: closing.signal });
  const onRoom = (cluster: ClusterName, machine: MachineId): void => {
    const place = places.find(cluster, machine);
    if (place) signs.askAgain(cluster, sshTargetOf(place));
  };
  const images = createImages(connections, { onFull: hints.give, onRoom }, clock, closing.signal);
  // Machines that skep creates are replaced instead of rebooted.
  const restarts = upgradesEngines ? createRestarts(places, tunnels, signs) : null;
  const { managed, hasLockedKeys, startAnew, ...states } = createSwarmStates(places, tunnels, failpoint);
  const lostHosts = createLostHosts({
    owner,
    places,
    connections,
    tunnels,
    clock,
    startAnew,
    claim,
    onAnswer: hints.give,
    closed: closing.signal,
  });
  const infrastructure = {
    observe: createObserve({
      inventory,
      owner,
      places,
      connections,
      swarmEvents,
      returns,
      clock,
      refusals,
      lostHosts,
      managed,
      signs,
      networks,
      images,
      restarts,
      staleness: upgradesEngines ? createStaleness(places, connections, blockers) : null,
      isOff: tunnels.isOff,
      lack: tunnels.lack,
    }),
    ensure: async () => ok(undefined),
    ...(restarts && { restartMachine: restarts.restartMachine }),
    ...states,
    removeImages: images.removeImages,
    mendWay: networks.mendWay,
    loadImage: async () => refused('skep does not copy images to hosts: their engines pull them'),
    hints: hints.subscribe,
  } satisfies Partial<Infrastructure>;

  const recalled = (cluster: ClusterName, signal: AbortSignal) =>
    tryEngineCall(`the saved host connection details of ${cluster}`, signal, () => store.recall(cluster));

  const reach: Provider['reach'] = async (cluster, machine, port, signal) => {
    const noted = await recalled(cluster, signal);
    if (!noted.ok) return noted;
    const place = places.find(cluster, machine);
    if (place === null) return fail({ kind: 'unreachable', what: machine, detail: places.words.lacks(machine) });
    const way = sshTargetOf(place);
    return tryEngineCall(machine, signal, () =>
      port === null ? tunnels.connect(way, signal, { verifyEnd: true }) : tunnels.connectTo(way, port, signal),
    );
  };

  const dial: Provider['dial'] = async (cluster, signal) => {
    const noted = await recalled(cluster, signal);
    if (!noted.ok) return noted;
    const what = `a manager of ${cluster}`;
    const ask = async (id: MachineId, inner: AbortSignal) => {
      await connections.tried(cluster, id, inner);
      const view = await tryEngineCall(id, inner, () =>
        readEngineView(connections.to(cluster, id), [], DIAL_TIMEOUT_MS, inner),
      );
      if (!view.ok) return view;
      return view.value.isManager ? ok(id) : fail({ kind: 'gone', what: `the manager ${id}` } as const);
    };
    const all = places.of(cluster).map(({ line }) => line.name as MachineId);
    const manager = await hedge(clock, all, HEDGE_DELAY_MS, ask, signal);
    const place = manager.ok ? places.find(cluster, manager.value) : null;
    if (place)
      return tryEngineCall(what, signal, () => tunnels.connect(sshTargetOf(place), signal, { verifyEnd: true }));
    const detail =
      all.length === 0
        ? "skep has no addresses for the cluster's hosts"
        : `none of ${all.join(', ')} reports being a manager`;
    return fail({ kind: 'unreachable', what, detail });
  };

  return {
    infrastructure,
    swarm: lostHosts.left(
      withLockedKeysGuard(
        createSwarm({ engineOf: connections.to, addressOf, managed, clock, failpoint }),
        hasLockedKeys,
      ),
    ),
    records,
    data: createServiceData({ engineOf: connections.to, closed: closing.signal }),
    dial,
    reach,
    examineNetworks: networks.examine,
    /** For the code that creates or claims machines. */
    refusals,
    ensureEngine,
    installEngine,
    blockers,
    async close() {
      closing.abort(new Error('closed'));
      connections.close();
      await Promise.all([notes.close(), tunnels.close()]);
    },
  };
}
