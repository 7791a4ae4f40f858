import { seededRandom } from '../base/random.ts';
import type { Outcome } from '../controller/loop/workers.ts';
import type { ClusterName } from '../model/ids.ts';
import type { Provider } from '../providers/provider.ts';
import type { Call } from '../providers/simulated/faults.ts';
import { createSimulatedHosts } from '../providers/simulated/hosts/provider.ts';
import { createSimulatedProvider } from '../providers/simulated/provider.ts';
import type { World } from '../providers/simulated/world.ts';
import type { WorldStore } from '../providers/simulated/world-store.ts';
import type { Stacks } from '../providers/stacks.ts';
import { createObservationFaults, faultOf, isObservationFault, isWrite } from './call-faults.ts';
import { hostsIn, withServingHostsOnly } from './hosts/served.ts';
import type { SimulatedProcess } from './process.ts';
import type { ProviderFactory, Simulation } from './simulation.ts';
import { injectBootFaults, injectJoinFaults } from './startup-faults.ts';
import type { ReconcileEntry } from './trace.ts';

/** The state of a reconciliation in progress. */
export interface ActiveReconcile {
  readonly term: number;
  /** What the reconciliation observed and planned. Null until it has planned. */
  reconcile: ReconcileEntry | null;
  readonly readFaults: string[];
  /** Set when it has ended. */
  readonly outcome?: Outcome;
}

/** One process's reconciliations in progress, by cluster. A cluster has at most one at a time. */
export type ActiveReconciles = Map<ClusterName, ActiveReconcile>;

const NO_RECONCILE: ActiveReconcile = { term: 0, reconcile: null, readFaults: [] };

/**
 * The simulated provider for one process. Every call goes through the process, and every change is recorded in the
 * trace.
 */
export function tracedProvider(
  sim: Simulation,
  process: SimulatedProcess,
  activeReconciles: ActiveReconciles,
  owner: string,
): Provider {
  const observationFaults = createObservationFaults(sim.clock, () => sim.random.next());
  const worlds = tracedWorlds(sim, process, activeReconciles);
  const createProvider: ProviderFactory =
    sim.overrides.provider ?? (sim.hasHosts ? createSimulatedHosts : createSimulatedProvider);
  const dependencies = {
    owner,
    clock: sim.clock,
    worlds,
    random: seededRandom(Math.floor(sim.random.next() * 2 ** 32)),
    faults: { before: (call: Call) => injectFault(call) },
  };
  const provider = createProvider(dependencies, process);

  function injectFault(call: Call) {
    const method = `${call.port}.${call.method}`;
    const isWriteCall = isWrite(call);
    const active = (call.cluster && activeReconciles.get(call.cluster)) ?? NO_RECONCILE;
    const fault = sim.faults.take(method, isWriteCall);
    if (fault && !isWriteCall) active.readFaults.push(`${fault.how} ${method}`);
    if (isWriteCall || fault) {
      sim.record({
        kind: 'call',
        at: sim.clock.monotonic(),
        by: process.id,
        term: active.term,
        cluster: call.cluster,
        method,
        about: targetOf(call),
        fault: fault?.how ?? null,
      });
    }
    if (call.method === 'observe' && (!fault || isObservationFault(fault.how)))
      return observationFaults(call, fault?.how ?? null);
    return fault ? faultOf(fault, call) : null;
  }

  const { infrastructure, swarm, records, stacks, data } = provider;
  return {
    ...provider,
    infrastructure: { ...throughAll(process, 'infrastructure', infrastructure), hints: infrastructure.hints },
    swarm: throughAll(process, 'swarm', swarm),
    records: throughAll(process, 'records', records),
    ...(stacks && {
      // Reading the table of images is not a call at which the process can die.
      stacks: {
        ...throughAll(process, 'stacks', withDelayedDeployResult(sim, stacks)),
        imageVariables: stacks.imageVariables,
      },
    }),
    ...(data && { data: throughAll(process, 'data', data) }),
    listUnmanaged: (signal) => process.through('provider.listUnmanaged', () => provider.listUnmanaged(signal)),
  };
}

/** Docker updates services up to 3 s (an estimate) before its client exits. */
const withDelayedDeployResult = ({ clock, random }: Simulation, stacks: Stacks): Stacks => ({
  ...stacks,
  async deploy(cluster, services, signal) {
    const result = await stacks.deploy(cluster, services, signal);
    await clock.sleep(random.next() * 3_000, signal);
    return result;
  },
});

/** Wraps every method of a provider interface so that it goes through the process. */
function throughAll<T extends object>(process: SimulatedProcess, port: string, methods: T): T {
  const wrapped = Object.entries(methods).map(([name, method]) => [
    name,
    (...args: unknown[]) => process.through(`${port}.${name}`, () => method(...args)),
  ]);
  return Object.fromEntries(wrapped) as T;
}

/**
 * Records each change with the world immediately before and after it. May also kill the process between two changes of
 * one request.
 */
function tracedWorlds(
  { worlds, record, clock, boots, joins }: Simulation,
  process: SimulatedProcess,
  activeReconciles: ActiveReconciles,
): WorldStore {
  return {
    ...worlds,
    async change(cluster, cause, signal, mutate) {
      const isAlive = process.state() !== 'dead';
      if (isAlive && cause !== null && process.diesAt('world.change', 'before')) return new Promise(() => {});
      let before: World | null = null;
      let after: World | null = null;
      const outcome = await worlds.change(cluster, cause, signal, (draft) => {
        before = worlds.read(cluster);
        const result = mutate(draft);
        // The store settles this world in place and does not mutate it afterwards.
        after = draft.world;
        if (cause === 'start-machine' || cause === 'grow-pool') injectBootFaults(draft.world, boots);
        if (cause === 'join') injectJoinFaults(draft.world, joins);
        return result;
      });
      if (cause !== null && revisionOf(before) !== revisionOf(after)) {
        const { term, reconcile } = activeReconciles.get(cluster) ?? NO_RECONCILE;
        const servingBefore = withServingHostsOnly(before);
        const servingAfter = withServingHostsOnly(after);
        const change = {
          at: clock.monotonic(),
          by: process.id,
          term,
          cause,
          cluster,
          before: servingBefore,
          after: servingAfter,
          reconcile,
        };
        record({ kind: 'change', ...change, ...hostsIn(before, after) });
      }
      return outcome;
    },
  };
}

const revisionOf = (world: World | null): number =>
  world?.record || world?.machines.length || world?.carriers ? world.revision : -1;

/** The IDs in a call's arguments: its target, and the machine that it goes through. */
function targetOf({ args }: Call): string {
  const ids = args.slice(1, 3).flatMap((part): readonly unknown[] => {
    if (typeof part === 'string') return [part];
    if (part === null || typeof part !== 'object') return [];
    return 'id' in part ? [part.id] : 'pool' in part ? [part.pool] : [];
  });
  return ids.join(' ');
}
