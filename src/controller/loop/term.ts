import { describeError, withFacts } from '../../base/events.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { createDeletionLedger, type DeletionLedger, deletionInStatus } from '../deletion-ledger.ts';
import type { ReconcileContext } from '../reconcile-context.ts';
import { spread } from './backoff.ts';
import type { ControllerExit, ControllerOptions } from './controller-options.ts';
import { createFleetFiles } from './fleet-files.ts';
import { createLeaderCache } from './leader-cache.ts';
import type { Leadership } from './lease.ts';
import { sleepUnlessAborted } from './lease-times.ts';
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
const RESYNC_SPREAD = 0.1;
/**
 * Resyncs are grouped into this many slots per period, one per second by default. Waking up separately for each of
 * 1,000 clusters costs a sixth of their CPU time.
 */
const RESYNC_SLOTS = 60;

/**
 * Runs as the leader for one term. Returns null if the term ended before the work was done.
 * @param kept the clusters that this process managed in earlier terms; mutated
 */
export async function runTerm(
  options: ControllerOptions,
  leadership: Leadership,
  kept: ManagedClusterLeases,
): Promise<ControllerExit | null> {
  const { clock, random, statuses, inbox, once } = options;
  const sink = withFacts(options.sink, { term: leadership.term });
  const leadsSince = clock.now();
  const stop = new AbortController();
  const end = (): void => stop.abort();
  leadership.signal.addEventListener('abort', end, { once: true });
  if (leadership.signal.aborted) end();
  const queue = createWorkQueue<ClusterName>(clock, stop.signal);
  const rests = createSettledTracker();
  const knowledge = createLeaderCache({
    ...options,
    sink,
    enqueue(cluster, priority) {
      if (priority === 'spec') rests.forget(cluster);
      queue.add(cluster, priority);
    },
  });
  const fleet = createFleetFiles(options.specsDirectory, statuses, knowledge, { clock, sink });
  const looking = createRefresher({
    ...options,
    sink,
    knowledge,
    nextResyncMs: resync,
    onFound: (cluster) => queue.add(cluster, 'operation'),
    onHinted: () => queue.giveWay(),
    onLooked() {
      fleet.touch();
      checkTerm();
      checkRest();
    },
  });
  const keeper = { place: options.lease.place(), controller: options.id };
  const watch = createTermWatch(leadership, keeper, kept);
  const cut = new AbortController();
  const cutOff = AbortSignal.any([cut.signal, leadership.over]);
  const workersEnded = new AbortController();
  const allEnded = new AbortController();

  try {
    await statuses.prepare(leadership.term);
    const source = await statuses.readSource();
    knowledge.begin(source?.directory === options.specsDirectory ? source : null, options.isDirectoryNew);
    options.hints((cluster) => {
      if (knowledge.knows(cluster)) queue.addAfter(cluster, HINT_DEBOUNCE_MS, 'operation');
    }, stop.signal);
    const [told] = await Promise.all([readStatuses(), looking.look(stop.signal)]);
    const ledger = createDeletionLedger(told, knowledge.records());
    await Promise.race([windDown(), runParts(ledger)]);
  } finally {
    end();
    allEnded.abort();
    leadership.signal.removeEventListener('abort', end);
    await looking.close();
  }
  if (leadership.signal.aborted) return null;
  const complaints = [...(knowledge.view()?.fileComplaints.values() ?? [])].flat();
  const vanished = knowledge.view()?.vanished === true;
  return { kind: 'rested', clusters: rests.results(knowledge.clusters()), complaints, vanished };

  async function runParts(ledger: DeletionLedger): Promise<void> {
    const visitIn = (taken: WorkItem<ClusterName>, retryMs: number) => visit(ledger, taken, retryMs);
    const work = { count: options.workers, queue, visit: visitIn, resyncMs, onOutcome, clock, random, sink };
    const parts = [
      looking.keepLooking(stop.signal),
      looking.keepRecords(stop.signal),
      fleet.run(stop.signal),
      runWorkers<ClusterName>(work, stop.signal).finally(() => workersEnded.abort()),
      runBeside(),
    ];
    checkRest();
    // If one part fails, stop the others before rethrowing.
    await Promise.allSettled(parts.map((part) => part.catch(end)));
    await Promise.all(parts);
  }

  /** A failure of the background task does not stop reconciliation. */
  async function runBeside(): Promise<void> {
    try {
      await options.whileLeading?.(queue.depth, stop.signal);
    } catch (error) {
      sink.emit('SKP412', { what: describeError(error), stack: error instanceof Error ? error.stack : undefined });
    }
  }

  /** Cancels in-flight work after the shutdown grace period. Resolves even if some work does not stop. */
  async function windDown(): Promise<void> {
    if (!stop.signal.aborted) await new Promise((go) => stop.signal.addEventListener('abort', go, { once: true }));
    await sleepUnlessAborted(clock, SHUTDOWN_GRACE_MS, AbortSignal.any([workersEnded.signal, cutOff]));
    cut.abort();
    await sleepUnlessAborted(clock, ABANDON_AFTER_MS, allEnded.signal);
  }

  /**
   * Reads the statuses of previous leaders, only once because 1,000 take half a second. Returns the start time of each
   * deletion.
   */
  async function readStatuses(): Promise<ReadonlyMap<string, number>> {
    const deletions = await statuses.list((file) => {
      fleet.begin(file);
      const { phase } = file.status;
      // A leader may have crashed between deleting a cluster and writing its status. Then only the status file has the
      // name.
      if (phase !== 'Deleted') queue.add(file.metadata.name as ClusterName, phase === 'Ready' ? 'resync' : 'operation');
      return deletionInStatus(file);
    });
    return new Map(deletions.flat(1));
  }

  function checkTerm(): void {
    for (const record of knowledge.records()) noteFound(record.cluster, record);
  }

  function noteFound(cluster: ClusterName, record: ClusterRecord | null): void {
    const asked = knowledge.intents(cluster).map(({ intent }) => intent);
    const former = watch.toExceed(cluster, record, asked);
    if (former !== null) leadership.stepDown(`a cluster record has term ${former}`);
  }

  function visit(ledger: DeletionLedger, { key, priority }: WorkItem<ClusterName>, retryMs: number): Promise<Outcome> {
    const pass = random.id(8);
    const context: ReconcileContext = {
      pass,
      term: leadership.term,
      keeper,
      takesOver: watch.takesOver(key),
      leadsSince,
      priority,
      retryMs,
      stopping: stop.signal,
      signal: cutOff,
      mayBegin: () => !stop.signal.aborted && leadership.mayBegin(),
      ...knowledge.snapshot(key),
      listedAt: knowledge.view()?.listedAt ?? 0,
      deletionGraceMs: options.deletionGraceMs,
      ledger,
      intents: knowledge.intents(key),
      async intentDone(id) {
        await inbox.remove(id);
        knowledge.noteIntentDone(id);
      },
      noteFound: (record) => noteFound(key, record),
      noteRecord(record) {
        watch.noteLeft(key, record);
        knowledge.noteRecord(key, record);
      },
      authorOf: options.source.authorOf,
      sink: withFacts(sink, { cluster: key, pass }),
    };
    return abandonOnAbort(options.reconcile(key, context), context);
  }

  function resync(): number {
    const due = clock.monotonic() + spread(options.resyncMs, RESYNC_SPREAD, random.next());
    const step = options.resyncMs / RESYNC_SLOTS;
    return Math.floor(due / step) * step - clock.monotonic();
  }

  function resyncMs(cluster: ClusterName): number | null {
    return knowledge.knows(cluster) ? resync() : null;
  }

  function onOutcome(cluster: ClusterName, outcome: Outcome): void {
    if (once && rests.note(cluster, outcome)) queue.addAfter(cluster, CONFIRM_SETTLED_MS, 'operation');
    checkRest();
  }

  function checkRest(): void {
    if (!once || !knowledge.view() || knowledge.settlesInMs() !== null) return;
    if (rests.allRest(knowledge.clusters())) end();
  }
}

/**
 * Returns the outcome of `pass`, or abandons it when its signal aborts, so that a call that ignores the signal cannot
 * delay shutdown.
 */
function abandonOnAbort(pass: Promise<Outcome>, { signal, sink }: ReconcileContext): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    const leave = (): void => {
      sink.emit('SKP410');
      resolve({ nextMs: null, failed: false, rest: null });
    };
    signal.addEventListener('abort', leave, { once: true });
    const arrive = (): void => signal.removeEventListener('abort', leave);
    pass.finally(arrive).then(resolve, reject);
  });
}
