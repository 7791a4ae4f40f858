import type { Clock } from '../../base/clock.ts';
import { describeError, type EventSink } from '../../base/events.ts';
import type { Declared } from '../../model/declared.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { SourceFile } from '../../model/status/fleet-status.ts';
import type { ReconcileContext } from '../reconcile-context.ts';
import type { Inbox, PendingIntent } from '../store/inbox.ts';
import { declaredFor, nextAbsences, persistedAbsencesOf, settlesInMs, trackerFrom } from './absence.ts';
import type { AcceptedSpec } from './absence-reasons.ts';
import { createLaggingGuard } from './lagging.ts';
import type { SpecSource } from './source.ts';
import { emitSourceChanges } from './source-events.ts';
import type { SourceView } from './source-view.ts';
import type { Priority } from './work-queue.ts';

export interface RecordsView {
  readonly records: readonly ClusterRecord[];
  /** Clusters whose record exists but cannot be read. */
  readonly unreadable: readonly ClusterName[];
  /** A message that names the records that could not be listed. Null if all were listed. */
  readonly missing: string | null;
}

export interface LeaderCacheOptions {
  readonly source: SpecSource;
  readonly inbox: Inbox;
  /** Lists this owner's records from every provider. Unreachable providers are skipped and named in `missing`. */
  readonly records: (signal: AbortSignal) => Promise<RecordsView>;
  /** Returns the clusters whose Compose files have changed. Omitted if no cluster has any. */
  readonly changedStacks?: () => Promise<readonly ClusterName[]>;
  readonly deletionGraceMs: number;
  readonly clock: Clock;
  readonly sink: EventSink;
  readonly enqueue: (cluster: ClusterName, priority: Priority) => void;
}

/** The leader's cached view of the specs directory, the records and the intents. */
export interface LeaderCache {
  /** Loads the state that the previous leader persisted. Called once, before the first refresh. */
  load(source: SourceFile | null, isDirectoryNew?: boolean): void;
  /** The state of missing specs to persist for the next leader. */
  persistedState(): Pick<SourceFile, 'folders' | 'missing'>;
  /** Refreshes the cache and enqueues the clusters for which something changed. Never rejects. */
  refresh(signal: AbortSignal): Promise<void>;
  refreshRecords(signal: AbortSignal): Promise<void>;
  view(): SourceView | null;
  /** All clusters that have a spec, a record or an intent. */
  clusters(): ReadonlySet<ClusterName>;
  /**
   * Whether `clusters()` contains this cluster. Builds no set, because it is called for every reconciliation and hint.
   */
  has(cluster: ClusterName): boolean;
  /** What the last listing declares for a cluster. A reconciliation uses one snapshot throughout. */
  snapshot(cluster: ClusterName): Pick<ReconcileContext, 'declared' | 'listedAt'>;
  records(): Iterable<ClusterRecord>;
  intents(cluster: ClusterName): readonly PendingIntent[];
  /** Time in ms until the next absence's grace period expires, or null if none is pending. */
  settlesInMs(): number | null;
  setRecord(cluster: ClusterName, record: ClusterRecord | null): void;
  removeIntent(id: string): void;
}

export function createLeaderCache(options: LeaderCacheOptions): LeaderCache {
  const { source, inbox, deletionGraceMs, clock, sink, enqueue } = options;
  const lagging = createLaggingGuard(source, sink);
  let view: SourceView | null = null;
  let tracker = trackerFrom(null);
  let records = new Map<ClusterName, ClusterRecord>();
  let unreadable: readonly ClusterName[] = [];
  let intents: readonly PendingIntent[] = [];
  /** What the directory declared for each cluster when it was last enqueued. */
  let lastEnqueued = new Map<ClusterName, { readonly kind: string; readonly location: string }>();

  const acceptedOf = (record: ClusterRecord): AcceptedSpec => ({ ...record.source, name: record.cluster });

  async function refreshRecords(signal: AbortSignal): Promise<void> {
    try {
      const { records: listed, missing, ...rest } = await options.records(signal);
      unreadable = rest.unreadable;
      if (missing) sink.emit('SKP411', { what: missing });
      // Retain cached records that could not be listed, so that clusters stay known while their provider is down.
      const cached = missing ? [...records.values()] : [];
      records = new Map([...cached, ...listed].map((record) => [record.cluster, record]));
    } catch (error) {
      if (!signal.aborted) sink.emit('SKP411', { what: describeError(error) });
    }
  }

  async function refreshIntents(): Promise<void> {
    const knownIds = new Set(intents.map(({ intent }) => intent.id));
    intents = await inbox.list();
    for (const { cluster, intent } of intents) if (!knownIds.has(intent.id)) enqueue(cluster, 'spec');
  }

  async function refresh(signal: AbortSignal): Promise<void> {
    try {
      await refreshIntents();
      const previous = view;
      const next = await source.list();
      const hasRemovedSpec = [...(previous?.documents.keys() ?? [])].some((name) => !next.documents.has(name));
      if (previous === null || hasRemovedSpec) await refreshRecords(signal);
      const active = [...records.values()].filter((record) => record.deletion === null);
      tracker = await nextAbsences(tracker, next, active.map(acceptedOf), (accepted, lastSeen) =>
        lagging.checkHistory(next.commit, accepted, lastSeen),
      );
      view = next;
      emitSourceChanges(previous, next, sink);
      enqueueChanged();
      for (const cluster of (await options.changedStacks?.()) ?? []) enqueue(cluster, 'spec');
    } catch (error) {
      sink.emit('SKP412', { what: describeError(error), stack: error instanceof Error ? error.stack : undefined });
    }
  }

  function enqueueChanged(): void {
    const next: typeof lastEnqueued = new Map();
    const { commit } = listing();
    for (const cluster of clusters()) {
      const record = records.get(cluster) ?? null;
      const declared = listed(cluster)(record);
      const { kind, location: specLocation } = fingerprintOf(declared);
      // A new commit may clear or cause a hold.
      const location = `${commit} ${specLocation}`;
      const previous = lastEnqueued.get(cluster);
      // At startup most specs are unchanged. Queue their clusters behind those whose specs changed.
      if (previous === undefined && isAccepted(declared, record)) enqueue(cluster, 'resync');
      else if (previous?.kind !== kind) enqueue(cluster, 'spec');
      else if (previous.location !== location) enqueue(cluster, 'resync');
      next.set(cluster, { kind, location });
    }
    for (const cluster of lastEnqueued.keys()) if (!next.has(cluster)) enqueue(cluster, 'spec');
    lastEnqueued = next;
  }

  /** What the last listing declares, without checking the commit's ancestry. */
  function listed(cluster: ClusterName): (record: ClusterRecord | null) => Declared {
    const currentView = listing();
    const currentTracker = tracker;
    return (record) =>
      declaredFor(cluster, currentView, currentTracker, record ? acceptedOf(record) : null, deletionGraceMs);
  }

  function snapshot(cluster: ClusterName): Pick<ReconcileContext, 'declared' | 'listedAt'> {
    const { listedAt, commit } = listing();
    const declared = listed(cluster);
    return { listedAt, declared: (record) => lagging.checkCommit(declared(record), record, commit) };
  }

  function listing(): SourceView {
    if (!view) throw new Error('the specs directory has not been listed yet');
    return view;
  }

  function clusters(): ReadonlySet<ClusterName> {
    const known = [...records.keys(), ...unreadable, ...intents.map(({ cluster }) => cluster)];
    if (!view) return new Set(known);
    const { documents, brokenNames, conflicts } = view;
    return new Set([...documents.keys(), ...brokenNames.keys(), ...conflicts.keys(), ...known]);
  }

  return {
    load(source, isDirectoryNew) {
      tracker = trackerFrom(source, isDirectoryNew, { now: clock.now(), monotonic: clock.monotonic() });
    },
    persistedState: () => persistedAbsencesOf(tracker),
    refresh,
    refreshRecords,
    view: () => view,
    clusters,
    has: (cluster) =>
      records.has(cluster) ||
      (view !== null &&
        (view.documents.has(cluster) || view.brokenNames.has(cluster) || view.conflicts.has(cluster))) ||
      unreadable.includes(cluster) ||
      intents.some((pending) => pending.cluster === cluster),
    snapshot,
    records: () => records.values(),
    intents: (cluster) => intents.filter((pending) => pending.cluster === cluster),
    settlesInMs() {
      const listed = view;
      if (!listed?.steady) return null;
      const waiting = [...tracker.absences].filter(([name, absence]) =>
        mayDeleteWhenAbsent(records.get(name), absence.suspicion),
      );
      const waitsMs = waiting
        .map(([, absence]) => settlesInMs(absence, listed, deletionGraceMs))
        .filter((ms) => ms > 0);
      const elapsedMs = clock.monotonic() - listed.listedMono;
      return waitsMs.length > 0 ? Math.max(0, Math.min(...waitsMs) - elapsedMs) : null;
    },
    setRecord(cluster, record) {
      if (record) records.set(cluster, record);
      else records.delete(cluster);
    },
    removeIntent(id) {
      intents = intents.filter(({ intent }) => intent.id !== id);
    },
  };
}

/** Whether a missing spec may lead to automatic deletion. A suspicious absence needs an operator's `confirm`. */
const mayDeleteWhenAbsent = (record: ClusterRecord | undefined, suspicion: unknown): boolean =>
  record !== undefined && (suspicion === null || record.intents.some(({ kind }) => kind === 'confirm'));

const isAccepted = (declared: Declared, record: ClusterRecord | null): boolean =>
  declared.kind === 'document' && declared.desired.specHash === record?.specHash;

/** `kind` changes when the cluster itself is affected, `location` when only its status is. */
function fingerprintOf(declared: Declared): { kind: string; location: string } {
  switch (declared.kind) {
    case 'document':
      return { kind: declared.desired.specHash, location: JSON.stringify(declared.desired.source) };
    case 'broken':
      return { kind: 'broken', location: JSON.stringify(declared.errors) };
    case 'conflict':
      return { kind: 'conflict', location: JSON.stringify(declared.places) };
    case 'absent': {
      const { settled, suspicion, firstMissedAt } = declared.absence;
      return { kind: `absent ${settled} ${suspicion?.why}`, location: `${firstMissedAt}` };
    }
  }
}
