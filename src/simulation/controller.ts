import { noFailpoint } from '../base/failpoint.ts';
import { seededRandom } from '../base/random.ts';
import { fail, ok } from '../base/result.ts';
import { createBackupListings } from '../controller/backup-listings.ts';
import type { BackupStores } from '../controller/backup-stores.ts';
import { runController } from '../controller/loop/controller.ts';
import type { Ancestry } from '../controller/loop/git-ancestry.ts';
import { inProcessParser } from '../controller/loop/parse-worker.ts';
import { createSource } from '../controller/loop/source.ts';
import { makeForecast } from '../controller/plan/forecast/forecast.ts';
import { reconcile } from '../controller/reconcile.ts';
import type { ReconcileContext, ReconcileDeps } from '../controller/reconcile-context.ts';
import { createRecordsReader } from '../controller/records-reader.ts';
import { createHttpChecks } from '../controller/sites/http-checks.ts';
import { createStacks } from '../controller/stacks/stacks.ts';
import { createInbox } from '../controller/store/inbox.ts';
import { createStatusFiles } from '../controller/store/status-files.ts';
import { type ClusterName, perKind } from '../model/ids.ts';
import type { Observed } from '../model/observed.ts';
import type { Plan } from '../model/plan.ts';
import { describeStep } from '../model/step.ts';
import { diskOf, filesOf, leaseOf } from './in-memory/of-process.ts';
import { isDestructive } from './invariants/observations.ts';
import type { SimulatedProcess } from './process.ts';
import { count, PATHS, type PlannerFunction, type Simulation } from './simulation.ts';
import { generatedComposeRenderer } from './stacks/compose.ts';
import { clusterOfSite, routeStatusIn, siteStatusIn } from './stacks/site.ts';
import type { ReconcileEntry, TraceEntry } from './trace.ts';
import { type ActiveReconcile, type ActiveReconciles, tracedProvider } from './traced-provider.ts';

/** The defaults of `skep run`. */
export const DEFAULTS = { resyncMs: 60_000, relistMs: 10_000, deletionGraceMs: 30_000, maxDeletions: 1 } as const;
const WORKERS = 4;

/** Starts the production controller in a simulated process, which intercepts all its external calls. */
export function startController(sim: Simulation, process: SimulatedProcess, owner: string): void {
  const { clock } = process;
  const random = seededRandom(Math.floor(sim.random.next() * 2 ** 32));
  const sink = {
    emit(code, data = {}) {
      if (process.state() === 'running')
        sim.record({ kind: 'said', at: sim.clock.monotonic(), by: process.id, code, data });
    },
  } satisfies Parameters<typeof createInbox>[1];
  const disk = diskOf(sim, process);
  const statuses = createStatusFiles(PATHS.status, disk);
  const activeReconciles: ActiveReconciles = new Map();
  const provider = tracedProvider(sim, process, activeReconciles, owner);
  const records = createRecordsReader([provider], new Set([provider.kind]));
  const stacks = createStacks({
    specs: PATHS.specs,
    env: {},
    run: rejectSubprocess,
    renderer: generatedComposeRenderer,
  });
  // Simulated hosts have the provider `hosts`, whose env file would be read from the real disk.
  const stores: BackupStores = {
    read: async ({ spec: { spec } }) =>
      spec.backups ? ok({ to: spec.backups.to, image: spec.backups.image, env: {} }) : fail('the spec has no backups'),
  };
  const httpChecks = createHttpChecks(clock);
  const dependencies: ReconcileDeps = {
    httpChecks,
    async simulatedProbe(url) {
      const status = siteStatusIn(sim.worlds.read(clusterOfSite(url) as ClusterName), url);
      if (status === null) throw new Error('no task answers');
      return { status };
    },
    simulatedRouteProbe(cluster, route) {
      const statusNow = () => routeStatusIn(sim.worlds.read(cluster), route);
      // Nothing in `skep simulate` serves the hosts of a real spec.
      const isServed = route.host.endsWith(`${cluster}.test`) && statusNow() !== null;
      return isServed ? async () => ({ status: statusNow() ?? 502 }) : null;
    },
    stacks,
    stores,
    listings: createBackupListings(stores, clock),
    providers: perKind(() => provider),
    statuses,
    maxDeletions: DEFAULTS.maxDeletions,
    owner,
    id: process.id,
    writer: '0.13',
    clock,
    failpoint: noFailpoint,
  };
  void runController(
    {
      ...DEFAULTS,
      owner,
      id: process.id,
      pid: 1,
      version: '0.6.0',
      specsDirectory: PATHS.specs,
      source: createSource({
        directory: PATHS.specs,
        files: filesOf(sim, process),
        parser: inProcessParser,
        hasInlineStacks: true,
        ancestryOf: (_gitDir, commit, other) => process.through('git', async () => ancestryOf(sim, commit, other)),
        clock,
      }),
      watch: (onHint) => {
        const hint = (): void => process.callBack(onHint);
        sim.watchers.add(hint);
        process.exitSignal.addEventListener('abort', () => sim.watchers.delete(hint), { once: true });
        return { set: async () => false, close: async () => {} };
      },
      statuses,
      inbox: createInbox(PATHS.state, sink, disk),
      lease: leaseOf(sim, process),
      records,
      hints(onHint, stop) {
        const stopped = AbortSignal.any([stop, process.exitSignal]);
        const hint = (cluster: ClusterName): void => process.callBack(() => onHint(cluster));
        provider.infrastructure.hints(hint, stopped);
        stacks.hints(hint, stopped);
        httpChecks.hints(hint, stopped);
      },
      workers: WORKERS,
      once: false,
      clock,
      random,
      sink,
      async reconcile(cluster, cx) {
        const last = activeReconciles.get(cluster);
        if (last?.outcome && isIdlePoll(sim, last)) return last.outcome;
        const outcome = await reconcileAndTrace(sim, process, { dependencies, activeReconciles }, cluster, cx);
        Object.assign(activeReconciles.get(cluster) ?? {}, { outcome });
        return outcome;
      },
    },
    // The controller is never stopped gracefully; its process is killed.
    new AbortController().signal,
  );
}

/** Whether only its timer has repeated a reconciliation that did nothing, and the world has not changed since. */
function isIdlePoll({ clock, worlds, idleMs }: Simulation, { reconcile: last, outcome }: ActiveReconcile): boolean {
  if (!last || !outcome?.nextMs || outcome.failed || last.plan.batch.length + last.readFaults.length > 0) return false;
  const ageMs = clock.monotonic() - last.at;
  // The store returns the same objects until the world changes.
  return ageMs >= outcome.nextMs && ageMs < idleMs && worlds.read(last.cluster)?.swarms === last.worlds?.before?.swarms;
}

const rejectSubprocess = (): Promise<never> =>
  Promise.reject(new Error('a simulated controller cannot start processes'));

function reconcileAndTrace(
  sim: Simulation,
  process: SimulatedProcess,
  {
    dependencies,
    activeReconciles,
  }: { readonly dependencies: ReconcileDeps; readonly activeReconciles: ActiveReconciles },
  cluster: ClusterName,
  cx: ReconcileContext,
) {
  const breakBusyLoop = busyLoopBreaker(sim, cluster);
  const active: ActiveReconcile = { term: cx.term, reconcile: null, readFaults: [] };
  activeReconciles.set(cluster, active);
  const before = sim.worlds.read(cluster);
  const plan: PlannerFunction = (declared, observed, known) => {
    const decided = breakBusyLoop(sim.decide(declared, observed, known));
    const entry: ReconcileEntry = {
      kind: 'look',
      at: sim.clock.monotonic(),
      by: process.id,
      term: cx.term,
      pass: cx.pass,
      cluster,
      declared,
      observed,
      plan: decided,
      listedAt: known.listedAt,
      readFaults: [...active.readFaults],
      worlds: { before, after: sim.worlds.read(cluster) },
      ...(hasFaults(observed) &&
        stepsCausedByNetwork(decided, () => sim.decide(declared, withoutNetwork(observed), known))),
    };
    active.reconcile = entry;
    for (const lie of active.readFaults)
      for (const { kind } of decided.batch) count(sim.injectedFaults, `${lie}, then × ${kind}`);
    sim.record(entry);
    return decided;
  };
  return reconcile(
    cluster,
    { ...dependencies, ...cx },
    {
      plan,
      forecast: (...args) => (sim.withForecasts ? makeForecast(...args) : null),
    },
  );
}

const hasFaults = ({ infrastructure }: Observed): boolean =>
  infrastructure.ok && (infrastructure.value.network?.faults.length ?? 0) > 0;

const withoutNetwork = (observed: Observed): Observed => {
  if (!observed.infrastructure.ok) return observed;
  const { network: _, ...value } = observed.infrastructure.value;
  return { ...observed, infrastructure: { ok: true, value } };
};

/**
 * The destructive steps that are missing from the plan without network faults. That plan is computed only if there are
 * destructive steps.
 */
function stepsCausedByNetwork({ batch }: Plan, planWithoutFaults: () => Plan): Pick<ReconcileEntry, 'forNetwork'> {
  const destructive = batch.filter(isDestructive).map(describeStep);
  const baseline = destructive.length === 0 ? [] : planWithoutFaults().batch.map(describeStep);
  const extra = destructive.filter((step) => !baseline.includes(step));
  return extra.length > 0 ? { forNetwork: extra } : {};
}

/**
 * After this many reconciliations of one cluster at the same instant, the simulation forces time to advance to break
 * the busy loop. S12 reports the loop.
 */
const MAX_RECONCILES_PER_INSTANT = 100;

function busyLoopBreaker({ clock, entries }: Simulation, cluster: ClusterName): (plan: Plan) => Plan {
  const now = clock.monotonic();
  const isLooping =
    entries.at(-MAX_RECONCILES_PER_INSTANT)?.at === now &&
    countReconcilesAt(entries, cluster, now) > MAX_RECONCILES_PER_INSTANT;
  const wait = { what: 'the simulation stopped a loop in which no time passes', recheckMs: 1_000 };
  return (plan) => (isLooping ? { ...plan, batch: [], waits: [wait] } : plan);
}

function countReconcilesAt(entries: readonly TraceEntry[], cluster: ClusterName, now: number): number {
  const first = entries.findLastIndex(({ at }) => at < now) + 1;
  return entries.slice(first).filter((entry) => entry.kind === 'look' && entry.cluster === cluster).length;
}

/** Compares two commits as git would in a full clone. */
function ancestryOf({ commits }: Simulation, commit: string, other: string): Ancestry {
  const descends = (from: string, to: string): boolean => {
    for (let current: string | null = from; current !== null; current = commits.get(current) ?? null)
      if (current === to) return true;
    return false;
  };
  if (descends(commit, other)) return { kind: 'newer' };
  return descends(other, commit) ? { kind: 'older' } : { kind: 'beside', hasFullHistory: true };
}
