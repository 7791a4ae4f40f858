import { describeError, withFields } from '../../base/events.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { createDeletionLedger, type DeletionLedger, deletionInStatus } from '../deletion-ledger.ts';
import type { ReconcileContext } from '../reconcile-context.ts';
import { spread } from './backoff.ts';
import type { ControllerExit, TermOptions } from './controller-options.ts';
import { createFleetFiles } from './fleet-files.ts';
import { createLeaderCache } from './leader-cache.ts';
import type { Leadership } from './lease.ts';
import { sleepUnlessAborted } from './lease-times.ts';
import type { ListedVersion } from './listed-version.ts';
import { createRefresher } from './refresher.ts';
import { createSettledTracker } from './settled-tracker.ts';
import { createTermWatch, type ManagedClusterLeases } from './term-watch.ts';
import { createWorkQueue, type WorkItem } from './work-queue.ts';
import { type Outcome, runWorkers } from './workers.ts';

/** Debounce delay for provider hints, which arrive in bursts, including for skep's own changes. */
const HINT_DEBOUNCE_MS = 100;
/**
 * How long side effects may continue at shutdown. The rest of the 5 s shutdown budget is for writing statuses and
 * releasing the lease.
 */
const SHUTDOWN_GRACE_MS = 4_000;
/** How long the rest of the loop may take to stop. A provider call that is still pending is abandoned. */
const ABANDON_AFTER_MS = 300;
/** With `--once`: delay before the reconciliation that confirms a settled cluster. */
const CONFIRM_SETTLED_MS = 250;
/** Delay before stepping down when the status store fails, so that terms do not follow each other in a busy loop. */
const PREPARE_RETRY_MS = 1_000;
const RESYNC_SPREAD = 0.1;
/**
 * Resyncs are grouped into this many slots per period, one per second by default. Waking up separately for each of
 * 1,000 clusters costs a sixth of their CPU time.
 */
const RESYNC_SLOTS = 60;

/**
 * Runs as the leader for one term. Returns null if the term ended before the work was done.
 * @param clusterLeases the clusters that this process managed in earlier terms; mutated
 */
export async function runTerm(
  options: TermOptions,
  leadership: Leadership,
  clusterLeases: ManagedClusterLeases,
): Promise<ControllerExit | null> {
  const { clock, random, statuses, inbox, once } = options;
  const sink = withFields(options.sink, { term: leadership.term });
  const leaderSince = clock.now();
  const stop = new AbortController();
  const stopTerm = (): void => stop.abort();
  leadership.signal.addEventListener('abort', stopTerm, { once: true });
  if (leadership.signal.aborted) stopTerm();
  const queue = createWorkQueue<ClusterName>(clock, stop.signal);
  const settledTracker = createSettledTracker();
  /** The clusters whose last reconciliation used an outdated listing, with that listing's version. */
  const outdated = new Map<ClusterName, ListedVersion>();
  const cache = createLeaderCache({
    ...options,
    sink,
    enqueue(cluster, priority) {
      if (priority === 'spec') settledTracker.forget(cluster);
      queue.add(cluster, priority);
    },
  });
  const fleet = createFleetFiles(options.specsDirectory, statuses, cache, { clock, sink });
  const refresher = createRefresher({
    ...options,
    sink,
    cache,
    nextResyncMs: nextResyncDelay,
    onFound: (cluster) => queue.add(cluster, 'operation'),
    onHint: () => queue.pauseResyncs(),
    onRefreshed() {
      requeueOutdated();
      fleet.touch();
      checkTerm();
      checkSettled();
    },
  });
  const keeper = { place: options.lease.storeId(), controller: options.id };
  const termWatch = createTermWatch(leadership, keeper, clusterLeases);
  const cancel = new AbortController();
  const cancelSignal = AbortSignal.any([cancel.signal, leadership.expired]);
  const workersFinished = new AbortController();
  const allFinished = new AbortController();

  try {
    if (!(await prepareStatuses())) return null;
    const source = await statuses.readSource();
    cache.load(source?.directory === options.specsDirectory ? source : null, options.isDirectoryNew);
    options.hints((cluster, delayMs = HINT_DEBOUNCE_MS) => {
      if (cache.has(cluster)) queue.addAfter(cluster, delayMs, 'operation');
    }, stop.signal);
    const [deletionTimes] = await Promise.all([readStatuses(), refresher.refresh(stop.signal)]);
    const ledger = createDeletionLedger(deletionTimes, cache.records());
    await Promise.race([shutDownGracefully(), runTasks(ledger)]);
  } finally {
    stopTerm();
    allFinished.abort();
    leadership.signal.removeEventListener('abort', stopTerm);
    await refresher.close();
  }
  if (leadership.signal.aborted) return null;
  const errors = [...(cache.view()?.fileErrors.values() ?? [])].flat();
  const vanished = cache.view()?.vanished === true;
  return { kind: 'rested', clusters: settledTracker.results(cache.clusters()), errors, vanished };

  /** A disk or table that fails is no bug in skep. The controller steps down, and tries again in a later term. */
  async function prepareStatuses(): Promise<boolean> {
    try {
      await statuses.prepare(leadership.term);
      return true;
    } catch (error) {
      sink.emit('SKP415', { what: describeError(error) });
      await sleepUnlessAborted(clock, PREPARE_RETRY_MS, stop.signal);
      leadership.stepDown('the status store is unavailable');
      return false;
    }
  }

  async function runTasks(ledger: DeletionLedger): Promise<void> {
    const reconcileItem = (item: WorkItem<ClusterName>, retryMs: number) => reconcile(ledger, item, retryMs);
    const workerOptions = {
      count: options.workers,
      queue,
      reconcile: reconcileItem,
      resyncMs,
      onOutcome,
      clock,
      random,
      sink,
    };
    const tasks = [
      refresher.runRefreshLoop(stop.signal),
      refresher.runRecordsLoop(stop.signal),
      fleet.run(stop.signal),
      runWorkers<ClusterName>(workerOptions, stop.signal).finally(() => workersFinished.abort()),
      runBackgroundTask(),
    ];
    checkSettled();
    // If one part fails, stop the others before rethrowing.
    await Promise.allSettled(tasks.map((task) => task.catch(stopTerm)));
    await Promise.all(tasks);
  }

  /** A failure of the background task does not stop reconciliation. */
  async function runBackgroundTask(): Promise<void> {
    try {
      await options.whileLeading?.(queue.depth, stop.signal);
    } catch (error) {
      sink.emit('SKP412', { what: describeError(error), stack: error instanceof Error ? error.stack : undefined });
    }
  }

  /** Cancels in-flight work after the shutdown grace period. Resolves even if some work does not stop. */
  async function shutDownGracefully(): Promise<void> {
    if (!stop.signal.aborted)
      await new Promise((resolve) => stop.signal.addEventListener('abort', resolve, { once: true }));
    await sleepUnlessAborted(clock, SHUTDOWN_GRACE_MS, AbortSignal.any([workersFinished.signal, cancelSignal]));
    cancel.abort();
    await sleepUnlessAborted(clock, ABANDON_AFTER_MS, allFinished.signal);
  }

  /**
   * Reads the statuses of previous leaders, only once because 1,000 take half a second. Returns the start time of each
   * deletion.
   */
  async function readStatuses(): Promise<ReadonlyMap<string, number>> {
    const deletions = await statuses.list((file) => {
      fleet.load(file);
      const { phase } = file.status;
      // A leader may have crashed between deleting a cluster and writing its status. Then only the status file has the
      // name.
      if (phase !== 'Deleted') queue.add(file.metadata.name as ClusterName, phase === 'Ready' ? 'resync' : 'operation');
      return deletionInStatus(file);
    });
    return new Map(deletions.flat(1));
  }

  function checkTerm(): void {
    for (const record of cache.records()) checkRecordTerm(record.cluster, record);
  }

  function checkRecordTerm(cluster: ClusterName, record: ClusterRecord | null): void {
    const intents = cache.intents(cluster).map(({ intent }) => intent);
    const formerTerm = termWatch.termToExceed(cluster, record, intents);
    if (formerTerm !== null) leadership.stepDown(`a cluster record has term ${formerTerm}`);
  }

  function reconcile(
    ledger: DeletionLedger,
    { key, priority }: WorkItem<ClusterName>,
    retryMs: number,
  ): Promise<Outcome> {
    const reconcileId = random.id(8);
    const context: ReconcileContext = {
      pass: reconcileId,
      term: leadership.term,
      keeper,
      takesOver: termWatch.takesOver(key),
      leadsSince: leaderSince,
      priority,
      retryMs,
      stopping: stop.signal,
      signal: cancelSignal,
      mayStart: () => !stop.signal.aborted && leadership.mayStart(),
      ...cache.snapshot(key),
      listedAt: cache.view()?.listedAt ?? 0,
      isListingCurrent: versionCheckOf(key),
      deletionGraceMs: options.deletionGraceMs,
      ledger,
      intents: cache.intents(key),
      claimIntent: (id) => inbox.claim?.(id) ?? true,
      async intentDone(id) {
        await inbox.remove(id);
        cache.removeIntent(id);
      },
      onRecordRead: (record) => checkRecordTerm(key, record),
      onRecordResult(record) {
        termWatch.recordReconciled(key, record);
        cache.setRecord(key, record);
      },
      authorOf: options.source.authorOf,
      sink: withFields(sink, { cluster: key, pass: reconcileId }),
    };
    return abandonOnAbort(options.reconcile(key, context), context);
  }

  /** After a failed check, the cluster is reconciled again once the directory has been listed again. */
  function versionCheckOf(cluster: ClusterName): ReconcileContext['isListingCurrent'] {
    const { isListed } = options.source;
    const version = cache.view()?.version;
    if (!isListed || !version) return undefined;
    return async (specPath) => {
      if (await isListed(version, specPath)) return true;
      outdated.set(cluster, version);
      // Listing again at once would not help while git holds its lock, or the file is unreadable.
      if (version.stamps.has(specPath)) refresher.nudge();
      return false;
    };
  }

  function requeueOutdated(): void {
    for (const [cluster, version] of outdated) {
      if (cache.view()?.version === version) continue;
      outdated.delete(cluster);
      queue.add(cluster, 'spec');
    }
  }

  function nextResyncDelay(): number {
    const due = clock.monotonic() + spread(options.resyncMs, RESYNC_SPREAD, random.next());
    const step = options.resyncMs / RESYNC_SLOTS;
    return Math.floor(due / step) * step - clock.monotonic();
  }

  function resyncMs(cluster: ClusterName): number | null {
    return cache.has(cluster) ? nextResyncDelay() : null;
  }

  function onOutcome(cluster: ClusterName, outcome: Outcome): void {
    if (once && settledTracker.record(cluster, outcome)) queue.addAfter(cluster, CONFIRM_SETTLED_MS, 'operation');
    checkSettled();
  }

  function checkSettled(): void {
    if (!once || !cache.view() || cache.settlesInMs() !== null) return;
    if (settledTracker.allSettled(cache.clusters())) stopTerm();
  }
}

/**
 * Returns the outcome of `reconciliation`, or abandons it when its signal aborts, so that a call that ignores the signal cannot
 * delay shutdown.
 */
function abandonOnAbort(reconciliation: Promise<Outcome>, { signal, sink }: ReconcileContext): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    const abandon = (): void => {
      sink.emit('SKP410');
      resolve({ nextMs: null, failed: false, rest: null });
    };
    signal.addEventListener('abort', abandon, { once: true });
    const removeListener = (): void => signal.removeEventListener('abort', abandon);
    reconciliation.finally(removeListener).then(resolve, reject);
  });
}
