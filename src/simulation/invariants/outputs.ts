import {
  type Invariant,
  type ReconcileEntry,
  reconcileEntriesOf,
  type Status,
  type TracedCall,
  type TraceEntry,
  type Violation,
} from '../trace.ts';

/** S11: a status, an event, a plan or an error contains a secret. */
export const S11: Invariant = ({ entries, secrets }) =>
  entries.flatMap((entry) => {
    const text = outputOf(entry);
    return secrets
      .filter((secret) => text?.includes(secret))
      .map((secret) => ({ invariant: 'S11', at: entry.at, why: `${secret} appears in ${locationOf(entry)}` }));
  });

function outputOf(entry: TraceEntry): string | null {
  if (entry.kind === 'status') return entry.text;
  if (entry.kind === 'said') return JSON.stringify(entry.data);
  if (entry.kind !== 'look') return null;
  const { batch, ...planFields } = entry.plan;
  return JSON.stringify([planFields, batch.map(({ kind, why }) => [kind, why])]);
}

function locationOf(entry: TraceEntry): string {
  if (entry.kind === 'status') return entry.path;
  return entry.kind === 'said' ? `event ${entry.code}` : 'a plan';
}

/**
 * Maximum attempts of one call within `WITHIN_MS`: immediately, then after 1, 2 and 4 s, each up to 20% early, plus one
 * for a new hint. A changed cluster spec may fix the cause, so it resets the count.
 */
const MAX_ATTEMPTS = 6;
const WITHIN_MS = 10_000;
/** Faults that must not be retried immediately. */
const BACKOFF_FAULTS = ['refuse', 'unreachable'];

/**
 * Maximum reconciliations of one cluster at the same instant. Batches follow each other immediately as long as each
 * changes something.
 */
const MAX_RECONCILES_PER_INSTANT = 60;

/**
 * Maximum identical calls within `WITHIN_MS`, whatever their results. The loop makes the same call at most four times a
 * second.
 */
const MAX_IDENTICAL_CALLS = 100;

/**
 * S12: skep retries a failure without backoff, reconciles in a busy loop, or waits without a reason or a next check
 * time.
 */
export const S12: Invariant = (trace) => [
  ...retriesWithoutBackoff(
    trace.entries.filter((e): e is TracedCall => e.kind === 'call' && BACKOFF_FAULTS.includes(e.fault ?? '')),
    reconcileEntriesOf(trace),
  ),
  ...repeatedCalls(trace.entries.filter((e): e is TracedCall => e.kind === 'call' && e.about !== '')),
  ...busyLoops(reconcileEntriesOf(trace)),
  ...reconcileEntriesOf(trace).flatMap(({ at, cluster, plan }): readonly Violation[] => {
    const unexplainedHolds = plan.holds.filter((hold) => !hold.why || !hold.release || !hold.what);
    const endless = plan.waits.filter((wait) => !wait.what || !(wait.recheckMs > 0));
    return unexplainedHolds.length + endless.length > 0
      ? [{ invariant: 'S12', at, why: `${cluster}: a wait or hold lacks an explanation` }]
      : [];
  }),
  ...trace.entries.filter((e): e is Status => e.kind === 'status').flatMap(unexplainedWaits),
];

function retriesWithoutBackoff(
  calls: readonly TracedCall[],
  reconciles: readonly ReconcileEntry[],
): readonly Violation[] {
  return calls.flatMap(({ at, by, method, about, cluster }, i): readonly Violation[] => {
    const same = calls
      .slice(0, i + 1)
      .filter((c) => c.by === by && c.method === method && c.about === about && c.cluster === cluster);
    if (same.length <= MAX_ATTEMPTS) return [];
    const since = Math.max(
      at - WITHIN_MS + 1,
      lastChange(reconciles.filter((entry) => entry.cluster === cluster && entry.at <= at)),
    );
    const recent = same.filter((c) => c.at >= since).length;
    return recent > MAX_ATTEMPTS
      ? [{ invariant: 'S12', at, why: `${by} tries ${method} ${about} ${recent} times in ${WITHIN_MS / 1_000} s` }]
      : [];
  });
}

/** When the current version of the cluster spec was first observed. */
function lastChange(reconciles: readonly ReconcileEntry[]): number {
  const specVersionOf = ({ declared }: ReconcileEntry): string =>
    declared.kind === 'document' ? declared.desired.specHash : JSON.stringify(declared);
  const last = reconciles.at(-1);
  const lastOtherIndex = last ? reconciles.findLastIndex((entry) => specVersionOf(entry) !== specVersionOf(last)) : -1;
  return reconciles[lastOtherIndex + 1]?.at ?? 0;
}

function repeatedCalls(calls: readonly TracedCall[]): readonly Violation[] {
  const times = new Map<string, number[]>();
  return calls.flatMap(({ at, by, method, about, cluster }): readonly Violation[] => {
    const key = `${by} ${cluster} ${method} ${about}`;
    const recent = (times.get(key) ?? []).filter((calledAt) => at - calledAt < WITHIN_MS);
    times.set(key, [...recent, at]);
    return recent.length === MAX_IDENTICAL_CALLS
      ? [{ invariant: 'S12', at, why: `${by} calls ${method} ${about} in a loop` }]
      : [];
  });
}

function busyLoops(reconciles: readonly ReconcileEntry[]): readonly Violation[] {
  const counts = new Map<string, number>();
  return reconciles.flatMap(({ at, by, cluster }): readonly Violation[] => {
    const key = `${by} ${cluster} ${at}`;
    const n = (counts.get(key) ?? 0) + 1;
    counts.set(key, n);
    return n === MAX_RECONCILES_PER_INSTANT
      ? [{ invariant: 'S12', at, why: `${by} observes ${cluster} in a loop in which no time passes` }]
      : [];
  });
}

function unexplainedWaits({ at, path, text }: Status): readonly Violation[] {
  // Parse only suspicious texts. Parsing all of them took 2.5% of a schedule's run time.
  if (/\/(index|_[a-z]+)\.json$/.test(path) || !/"(because": ?""|nextLookAt": ?null)/.test(text)) return [];
  const { status } = JSON.parse(text) as {
    status: { because: string; nextLookAt: string | null; conditions: { type: string }[] };
  };
  const isReconciling = status.conditions.some(({ type }) => type === 'Reconciling');
  if (status.because && (!isReconciling || status.nextLookAt !== null)) return [];
  return [{ invariant: 'S12', at, why: `${path} waits without ${status.because ? 'a next check time' : 'a reason'}` }];
}
