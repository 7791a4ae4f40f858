import type { Clock } from '../base/clock.ts';
import { type Random, seededRandom } from '../base/random.ts';
import { createVirtualClock, type VirtualClock } from '../base/virtual-clock.ts';
import type { planCluster } from '../controller/plan/plan-cluster.ts';
import type { Provider } from '../providers/provider.ts';
import type { Faults } from '../providers/simulated/faults.ts';
import { createWorldStore, type WorldStore } from '../providers/simulated/world-store.ts';
import { createPendingFaults, type PendingFaults } from './call-faults.ts';
import { createFileTree, type FileTree } from './in-memory/file-tree.ts';
import { createSharedLease, type SharedLease } from './in-memory/lease.ts';
import type { SimulatedProcess } from './process.ts';
import type { TraceEntry } from './trace.ts';

/** The planner, or a variant with a deliberate bug. */
export type PlannerFunction = typeof planCluster;

/** Creates a controller's provider from its dependencies and its process. */
export type ProviderFactory = (
  dependencies: {
    readonly owner: string;
    readonly clock: Clock;
    readonly worlds: WorldStore;
    readonly random: Random;
    readonly faults: Faults;
  },
  process: SimulatedProcess,
) => Provider;

export const PATHS = { specs: '/specs', status: '/status', state: '/state' } as const;
export const OWNER = 'ours';

/** The controllers' environment for one schedule, in memory and virtual time. */
export interface Simulation {
  readonly clock: VirtualClock;
  readonly random: Random;
  /** Resolves when no simulated user is doing real file I/O. Virtual time is paused until then. */
  readonly people: { idle: Promise<void> };
  readonly worlds: WorldStore;
  /** Overrides the provider factory. Null uses the built-in simulation. Set before any controller starts. */
  readonly overrides: { provider: ProviderFactory | null };
  /** Whether the machines are existing hosts, rather than created by skep. */
  readonly hasHosts: boolean;
  /** See `Scenario`. */
  readonly idleMs: number;
  readonly tree: FileTree;
  readonly lease: SharedLease;
  readonly faults: PendingFaults;
  readonly decide: PlannerFunction;
  /**
   * Whether to compute the full forecast, as the real controller always does. It is only informational and takes a
   * third of the run time.
   */
  readonly withForecasts: boolean;
  readonly entries: TraceEntry[];
  /** The number of upcoming boots to delay or hang. */
  readonly boots: { how: 'slowly' | 'never'; left: number };
  /** The number of upcoming joins to hang. */
  readonly joins: { named: boolean; left: number };
  /** How often each fault was injected into each kind of call. */
  readonly injectedFaults: Map<string, number>;
  /** Called when files of the specs directory or of the inbox have changed. */
  readonly watchers: Set<() => void>;
  /** The history of the specs directory: each commit's parent, or null for the root. */
  readonly commits: Map<string, string | null>;
  record(entry: TraceEntry): void;
}

/** One schedule in this many plans the forecast. */
const FORECASTS_EVERY = 150;
/** A Saturday. Only maintenance windows depend on it. */
const START = Date.UTC(2027, 0, 2, 12);

interface SimulationOptions {
  readonly idleMs?: number;
  readonly hasHosts?: boolean;
  readonly hasPeople?: boolean;
}

export function createSimulation(seed: number, decide: PlannerFunction, options: SimulationOptions = {}): Simulation {
  const { hasHosts = false, hasPeople = false, idleMs = 0 } = options;
  const people = { idle: Promise.resolve() };
  const clock = hasPeople ? createVirtualClock(START, () => whenIdle(people)) : createVirtualClock(START);
  const random = seededRandom(seed * 7_919 + 1);
  const injectedFaults = new Map<string, number>();
  const entries: TraceEntry[] = [];
  const tree = createFileTree();
  for (const path of [PATHS.status, PATHS.state]) void tree.disk.mkdir(path);
  return {
    clock,
    random,
    people,
    worlds: createWorldStore({ at: 'memory', clock }),
    overrides: { provider: null },
    hasHosts,
    idleMs,
    tree,
    lease: createSharedLease(),
    faults: createPendingFaults((how, method) => count(injectedFaults, `${how} × ${method}`)),
    decide,
    withForecasts: seed % FORECASTS_EVERY === 0,
    entries,
    boots: { how: 'slowly', left: 0 },
    joins: { named: false, left: 0 },
    injectedFaults,
    watchers: new Set(),
    commits: new Map(),
    record: (entry) => void entries.push(entry),
  };
}

async function whenIdle(people: Simulation['people']): Promise<void> {
  for (let idle: Promise<void> | null = null; idle !== people.idle;) {
    idle = people.idle;
    await idle;
    await new Promise((resolve) => setImmediate(resolve));
  }
}

export const count = (counts: Map<string, number>, key: string): void =>
  void counts.set(key, (counts.get(key) ?? 0) + 1);
