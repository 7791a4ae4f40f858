import { setMaxListeners } from 'node:events';
import type { EventCode, EventData } from '../../../src/base/events.ts';
import { type Failpoint, noFailpoint } from '../../../src/base/failpoint.ts';
import { seededRandom } from '../../../src/base/random.ts';
import { createDeletionLedger } from '../../../src/controller/deletion-ledger.ts';
import { makeForecast } from '../../../src/controller/plan/forecast/forecast.ts';
import { planCluster } from '../../../src/controller/plan/plan-cluster.ts';
import { reconcile } from '../../../src/controller/reconcile.ts';
import type { Declared } from '../../../src/model/declared.ts';
import { type Desired, expand } from '../../../src/model/desired.ts';
import { type ClusterName, perKind } from '../../../src/model/ids.ts';
import type { Intent } from '../../../src/model/record.ts';
import { type StatusFile, statusFileSchema } from '../../../src/model/status/status.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { createActions } from '../../../src/providers/simulated/actions.ts';
import { type Faults, noFaults } from '../../../src/providers/simulated/faults.ts';
import type { SimulatedHostsOptions } from '../../../src/providers/simulated/hosts/provider.ts';
import { createSimulatedProvider } from '../../../src/providers/simulated/provider.ts';
import { createWorldStore } from '../../../src/providers/simulated/world-store.ts';
import { createFakeClock, type FakeClock } from '../fake-clock.ts';
import { aSpec, SOURCE, type SpecOptions } from './builders.ts';

const RESYNC_MS = 60_000;

interface SimulatedControllerOptions {
  /** Each pass also computes the forecast, which people read. That takes most of the time of a test with a rollout. */
  readonly withForecasts?: boolean;
  readonly faults?: Faults;
  readonly failpoint?: Failpoint;
  readonly clock?: FakeClock;
  /** Wraps the provider of the simulated world, or puts another one of the same world in its place. */
  readonly over?: (world: Provider, parts: SimulatedHostsOptions) => Provider;
}

/** One cluster kept pass by pass in a simulated world and virtual time, without the loop around it. */
export function createSimulatedController(
  seed = 1,
  {
    withForecasts = false,
    clock = createFakeClock(),
    over = (world) => world,
    ...harm
  }: SimulatedControllerOptions = {},
) {
  const random = seededRandom(seed);
  const worlds = createWorldStore({ at: 'memory', clock, random, failpoint: noFailpoint });
  const parts = { owner: 'me', clock, worlds, random, faults: harm.faults ?? noFaults };
  const world = createSimulatedProvider(parts);
  const provider = over(world, parts);
  const statuses = new Map<string, StatusFile>();
  const events: { code: EventCode; data: EventData | undefined }[] = [];
  const intents: Intent[] = [];
  const cluster = 'demo' as ClusterName;
  const signal = new AbortController().signal;
  setMaxListeners(0, signal); // one for each step of a batch
  let declared: Declared = {
    kind: 'absent',
    absence: { firstMissedAt: null, settled: false, settlesAt: null, suspicion: null },
  };
  const ledger = createDeletionLedger(new Map(), []);
  const ports = {
    providers: perKind(() => provider),
    declared: async () => declared,
    get listedAt() {
      return clock.now();
    },
    statuses: {
      read: async (name: string) => statuses.get(name) ?? null,
      write: async (name: string, file: StatusFile) => void statuses.set(name, statusFileSchema.parse(file)),
    },
    get intents() {
      return intents.map((intent) => ({ cluster, intent }));
    },
    intentDone: async (id: string) => void intents.splice(intents.findIndex((intent) => intent.id === id) >>> 0, 1),
    ledger,
    maxDeletions: 1,
    deletionGraceMs: 0,
    owner: 'me',
    id: 'test',
    term: 1,
    retryMs: 4_000,
    pass: 'pass',
    priority: 'resync' as const,
    signal,
    stopping: signal,
    mayStart: () => true,
    onRecordResult: () => {},
    writer: '0.1',
    clock,
    random,
    sink: { emit: (code: EventCode, data?: EventData) => void events.push({ code, data }) },
    failpoint: harm.failpoint ?? noFailpoint,
  };
  let forecasts = 0;
  const foresee: typeof makeForecast = (...ask) => {
    forecasts += 1;
    return makeForecast(...ask);
  };
  let lastInput: Parameters<typeof planCluster> | undefined;
  const plan: typeof planCluster = (...input) => {
    lastInput = input;
    return planCluster(...input);
  };
  const planner = { plan, forecast: withForecasts ? foresee : () => null };
  const hooks = {
    /** A test may set what happens before each pass. */
    beforePass: async (): Promise<void> => {},
    /** True: `whenDue` skips no pass. In production, unrelated events cause such reconciliations. */
    reconcilesIdly: false,
  };
  /** Moves virtual time on while the pass waits for something that runs in it. */
  async function pass() {
    await hooks.beforePass();
    let isOver = false;
    const passing = reconcile(cluster, ports, planner).finally(() => {
      isOver = true;
    });
    passing.catch(() => {}); // told below
    while (!isOver) if (!(await clock.next())) await new Promise((go) => setTimeout(go, 1));
    return passing;
  }
  /**
   * Returns a `pass` for a test that steps the clock. Like the real loop, it reconciles at first, and then only if the world
   * has changed, an intent waits, or the last outcome asked for it.
   */
  function whenDue(): () => Promise<void> {
    let seen: unknown;
    let dueAt = 0;
    return async () => {
      const machines = worlds.read(cluster)?.machines;
      if (!hooks.reconcilesIdly && machines === seen && intents.length === 0 && clock.now() < dueAt) return;
      seen = machines;
      const { nextMs, failed } = await pass();
      dueAt = failed ? 0 : clock.now() + Math.min(nextMs ?? RESYNC_MS, RESYNC_MS);
    };
  }
  return {
    clock,
    cluster,
    provider,
    worlds,
    acts: createActions(worlds),
    ports,
    hooks,
    events,
    intents,
    pass,
    whenDue,
    /** What `skep plan` would have shown before the last reconciliation. */
    lastForecast: () => lastInput && makeForecast(...lastInput),
    /** How often a forecast was computed. */
    forecasts: () => forecasts,
    declare(options: SpecOptions): Desired {
      const desired = expand(aSpec({ name: cluster, ...options }), SOURCE);
      declared = { kind: 'document', desired };
      return desired;
    },
    say(next: Declared): void {
      declared = next;
    },
    status(): StatusFile {
      const file = statuses.get(cluster);
      if (!file) throw new Error('no status yet');
      return file;
    },
    /** Passes until it rests or `limitMs` of virtual time are over; answers every status on the way. */
    async keep(limitMs = 120_000): Promise<readonly StatusFile[]> {
      const seen: StatusFile[] = [];
      const end = clock.now() + limitMs;
      while (clock.now() < end) {
        const outcome = await pass();
        const file = statuses.get(cluster);
        if (file) seen.push(file);
        if (outcome.rest !== null && !outcome.failed) return seen;
        await clock.step(outcome.nextMs ?? 1_000);
      }
      throw new Error(`still ${statuses.get(cluster)?.status.because}`);
    },
    async world() {
      const ref = { cluster, spec: aSpec({ name: cluster }), path: SOURCE.path };
      const infra = await world.infrastructure.observe(ref, signal);
      const swarm = infra.ok ? await world.swarm.observe(ref, infra.value.machines, signal) : infra;
      return { machines: infra.ok ? infra.value.machines : [], swarm: swarm.ok ? swarm.value : null };
    },
  };
}
