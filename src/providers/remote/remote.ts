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
import type { Infrastructure } from '../infrastructure.ts';
import type { Provider } from '../provider.ts';
import { createServiceData } from '../swarm/data/service-data.ts';
import { readEngineView } from '../swarm/engine-view.ts';
import { withLockedKeysGuard } from '../swarm/locked-keys.ts';
import { createSwarm } from '../swarm/swarm.ts';
import { createSwarmEvents } from '../swarm/swarm-events.ts';
import type { RemoteConnections } from './connections.ts';
import { createEnsureEngine } from './engine/ensure-engine.ts';
import { createInstallEngine } from './engine/install-engine.ts';
import { createStaleness } from './engine/staleness.ts';
import { createSwarmStates } from './engine/swarm-state.ts';
import { createUpgradeBlockers } from './engine/upgrade-blockers.ts';
import { createHostStore, type LastManagers, type TextStore } from './host-store.ts';
import type { Inventory } from './inventory.ts';
import { createLostHosts } from './lost.ts';
import { createHostConditionMonitor } from './maintenance/host-conditions.ts';
import { createImages } from './maintenance/images.ts';
import { createNetworks } from './maintenance/networks.ts';
import { createRestarts } from './maintenance/restarts.ts';
import { createObserve } from './observe.ts';
import { createUnreachableHostPoller } from './poll-unreachable.ts';
import { createReach, loadHosts } from './reach.ts';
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
  readonly sshMachines: SshMachines;
  readonly tunnels: Tunnels;
  readonly connections: RemoteConnections;
  /** Persisted connection details of the machines. `close` closes this store. */
  readonly textStore: TextStore;
  readonly lastManagers?: LastManagers;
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
  const { owner, inventory, sshMachines, tunnels, connections, textStore, upgradesEngines, clock, random, failpoint } =
    options;
  const closing = new AbortController();
  const store = createHostStore(textStore, sshMachines, options.lastManagers);
  const blockers = createUpgradeBlockers(tunnels, clock, closing.signal);
  const installEngine = createInstallEngine(tunnels, blockers);
  const refusals = createRefusals(clock);
  const ensureEngine = createEnsureEngine({ sshMachines, connections, tunnels, installEngine, upgradesEngines });
  const { declare, claim } = inventory;
  const records = createRecords({
    declare,
    owner,
    sshMachines,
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
  const unreachablePoller = createUnreachableHostPoller(connections, hints, clock, closing.signal);

  async function addressOf(cluster: ClusterName, machine: MachineId, signal: AbortSignal): Promise<string> {
    const sshMachine = sshMachines.find(cluster, machine);
    if (sshMachine === null) throw new Error(sshMachines.messages.missingEntry(machine));
    return sshMachine.line.address ?? tunnels.addressOf(sshTargetOf(sshMachine), signal);
  }

  const conditions = createHostConditionMonitor(tunnels, hints, clock, closing.signal);
  const networks = createNetworks({
    tunnels,
    hints,
    clock,
    closing: closing.signal,
    engineOf: (cluster, machine) => connections.to(cluster, machine),
    async targetOf(cluster, machine) {
      const sshMachine = sshMachines.find(cluster, machine);
      if (sshMachine === null) throw new Error(sshMachines.messages.missingEntry(machine));
      return sshTargetOf(sshMachine);
    },
  });
  const onSpaceFreed = (cluster: ClusterName, machine: MachineId): void => {
    const sshMachine = sshMachines.find(cluster, machine);
    if (sshMachine) conditions.invalidate(cluster, sshTargetOf(sshMachine));
  };
  const images = createImages(connections, { onFull: hints.notify, onSpaceFreed }, clock, closing.signal);
  // Machines that skep creates are replaced instead of rebooted.
  const restarts = upgradesEngines ? createRestarts(sshMachines, tunnels, conditions) : null;
  const { managed, hasLockedKeys, resetAndStart, ...states } = createSwarmStates(sshMachines, tunnels, failpoint);
  const lostHosts = createLostHosts({
    owner,
    sshMachines,
    connections,
    tunnels,
    clock,
    resetAndStart,
    claim,
    onLateResponse: hints.notify,
    closed: closing.signal,
  });
  const infrastructure = {
    observe: createObserve({
      inventory,
      owner,
      sshMachines,
      connections,
      swarmEvents,
      unreachablePoller,
      clock,
      refusals,
      lostHosts,
      managed,
      conditions,
      networks,
      images,
      restarts,
      staleness: upgradesEngines ? createStaleness(sshMachines, connections, blockers) : null,
      isOff: tunnels.isOff,
      lack: tunnels.engineProblem,
    }),
    ensure: async () => ok(undefined),
    ...(restarts && { restartMachine: restarts.restartMachine }),
    ...states,
    removeImages: images.removeImages,
    repairForwardingEntries: networks.repairForwardingEntries,
    repairNetwork: networks.repairNetwork,
    loadImage: async () => refused('skep does not copy images to hosts: their engines pull them'),
    hints: hints.subscribe,
  } satisfies Partial<Infrastructure>;

  const dial: Provider['dial'] = async (cluster, signal) => {
    const loaded = await loadHosts(store, cluster, signal);
    if (!loaded.ok) return loaded;
    const subject = `a manager of ${cluster}`;
    const checkManager = async (id: MachineId, innerSignal: AbortSignal) => {
      await connections.awaitFirstAttempt(cluster, id, innerSignal);
      const view = await tryEngineCall(id, innerSignal, () =>
        readEngineView(connections.to(cluster, id), [], DIAL_TIMEOUT_MS, innerSignal),
      );
      if (!view.ok) return view;
      return view.value.isManager ? ok(id) : fail({ kind: 'gone', what: `the manager ${id}` } as const);
    };
    const machineIds = sshMachines.of(cluster).map(({ line }) => line.name as MachineId);
    const manager = await hedge(clock, machineIds, HEDGE_DELAY_MS, checkManager, signal);
    const sshMachine = manager.ok ? sshMachines.find(cluster, manager.value) : null;
    if (sshMachine)
      return tryEngineCall(subject, signal, () =>
        tunnels.connect(sshTargetOf(sshMachine), signal, { verifyEnd: true }),
      );
    const detail =
      machineIds.length === 0
        ? "skep has no addresses for the cluster's hosts"
        : `none of ${machineIds.join(', ')} reports being a manager`;
    return fail({ kind: 'unreachable', what: subject, detail });
  };

  return {
    infrastructure,
    swarm: lostHosts.guardLeave(
      withLockedKeysGuard(
        createSwarm({ engineOf: connections.to, addressOf, managed, clock, failpoint }),
        hasLockedKeys,
      ),
    ),
    records,
    data: createServiceData({ engineOf: connections.to, closed: closing.signal }),
    dial,
    reach: createReach(store, sshMachines, tunnels),
    probeNetworks: networks.examine,
    /** For the code that creates or claims machines. */
    refusals,
    ensureEngine,
    installEngine,
    blockers,
    async close() {
      closing.abort(new Error('closed'));
      connections.close();
      await Promise.all([textStore.close(), tunnels.close()]);
    },
  };
}
