import { mapLimit } from '../../base/concurrency.ts';
import type { Declared, Suspicion } from '../../model/declared.ts';
import type { ClusterName } from '../../model/ids.ts';
import { fromIsoTime, isoTime } from '../../model/iso-time.ts';
import type { SourceFile } from '../../model/status/fleet-status.ts';
import type { SpecValidationError } from '../../model/validation-error.ts';
import { type AcceptedSpec, ancestorDirectories, explainAbsence, type NameDeclaration } from './absence-reasons.ts';
import type { SourceView } from './source-view.ts';

/** The current leader's state for missing specs, initialized from the `_source.json` of the previous leader. */
export interface AbsenceTracker {
  readonly absences: ReadonlyMap<ClusterName, TrackedAbsence>;
  /** Where each spec was last seen. */
  readonly lastSeen: ReadonlyMap<ClusterName, LastListing>;
  /**
   * The commit of the previous leader's last listing, at which it saw every spec that was not missing. Null if unknown,
   * or once this leader has listed the directory.
   */
  readonly commit: string | null;
  /** Directories in which specs were last seen: path → directory ID. */
  readonly folders: ReadonlyMap<string, string>;
  /** Directories that now contain no spec → number of specs that went missing there. */
  readonly emptied: ReadonlyMap<string, number>;
}

interface LastListing {
  readonly path: string;
  /** The commit that was checked out at the time, or null if there was none. */
  readonly commit: string | null;
  /** All names in that file at the time. Null if this leader did not see the file. */
  readonly siblings: ReadonlySet<ClusterName> | null;
}

interface TrackedAbsence {
  /** When the absence entered its current state. */
  readonly firstAt: number;
  readonly firstMono: number;
  readonly suspicion: Suspicion | null;
  /** False if files changed while they were read, so the spec may still exist. */
  readonly steady: boolean;
  /** The commit that removed the spec. Null if there is none, or it is unknown. */
  readonly commit: string | null;
}

/** The state persisted in `_source.json` for the next leader. */
type PersistedAbsences = Pick<SourceFile, 'commit' | 'folders' | 'missing'>;

/** An ID that matches no directory. */
const NO_DIRECTORY_ID = 'none';

/**
 * Restores the absences that the previous leader saw, so that a restart does not hide a held deletion.
 * @param isDirectoryNew true if the directory was recreated, so previously accepted specs were in a different one
 * @param currentTime the current time on both clocks. If omitted, every absence restarts.
 */
export function trackerFrom(
  source: PersistedAbsences | null,
  isDirectoryNew = false,
  currentTime: { readonly now: number; readonly monotonic: number } | null = null,
): AbsenceTracker {
  const { commit = null, folders = {}, missing = [] } = source ?? {};
  const lastSeen = missing.map((entry) => [entry.name as ClusterName, { ...entry, siblings: null }] as const);
  const absences = missing.flatMap(
    ({ name, since, gone = null }): readonly (readonly [ClusterName, TrackedAbsence])[] => {
      if (since === undefined || isDirectoryNew || currentTime === null) return [];
      const firstAt = Math.min(fromIsoTime(since), currentTime.now);
      const firstMono = currentTime.monotonic - (currentTime.now - firstAt);
      return [[name as ClusterName, { firstAt, firstMono, suspicion: null, steady: true, commit: gone }]];
    },
  );
  return {
    absences: new Map(absences),
    lastSeen: new Map(lastSeen),
    commit,
    folders: new Map(Object.entries({ ...(isDirectoryNew && { '.': NO_DIRECTORY_ID }), ...folders })),
    emptied: new Map(),
  };
}

export function persistedAbsencesOf({
  absences,
  lastSeen,
  folders,
}: AbsenceTracker): Omit<PersistedAbsences, 'commit'> {
  const missing = [...absences].flatMap(([name, { firstAt, suspicion, steady, commit }]) => {
    const last = lastSeen.get(name);
    if (!last) return [];
    // A suspicious or uncertain absence restarts anyway, so persist the start time only for a plain one.
    const start = steady && suspicion === null ? { since: isoTime(firstAt), ...(commit && { gone: commit }) } : {};
    return [{ name, path: last.path, commit: last.commit, ...start }];
  });
  return { folders: Object.fromEntries(folders), ...(missing.length > 0 && { missing }) };
}

/**
 * Returns why the git history does not show the removal of a spec that was accepted at one commit and last seen at
 * another. Null if it does, or git cannot tell.
 */
export type HistoryCheck = (accepted: string | null, seen: string | null) => Promise<string | null>;

/** Maximum number of missing specs for which git is queried concurrently. */
const MAX_PARALLEL_GIT_QUERIES = 8;

/**
 * Returns the tracker updated with a new listing. An absence ends when the spec is seen. It restarts when its suspicion
 * clears, so that a directory that is restored file by file gets the full grace period.
 * @param accepted the clusters that are not marked for deletion
 */
export async function nextAbsences(
  previous: AbsenceTracker,
  view: SourceView,
  accepted: readonly AcceptedSpec[],
  checkHistory: HistoryCheck,
): Promise<AbsenceTracker> {
  const claims = claimsOf(view);
  const claimed = new Set(claims.map(({ name }) => name));
  const lastOf = ({ name, path, commit }: AcceptedSpec): LastListing =>
    previous.lastSeen.get(name) ?? { path, commit: previous.commit ?? commit, siblings: null };
  const absent = accepted
    .map((spec) => ({ accepted: spec, ...lastOf(spec) }))
    .filter((spec) => !claimed.has(spec.accepted.name) && fileErrorsAt(spec.accepted, spec, view).length === 0);
  const occupied = new Set(claims.flatMap(({ path }) => ancestorDirectories(path)));
  const folders = new Map(previous.folders);
  for (const [path, { id }] of view.folders) if (occupied.has(path)) folders.set(path, id);
  const emptied = emptiedBy(absent, occupied, previous.emptied);
  const names = new Set(accepted.map(({ name }) => name));
  const isAccepted = (name: ClusterName): boolean => names.has(name);
  const absences = await mapLimit(absent, MAX_PARALLEL_GIT_QUERIES, async (spec) => {
    const { name, commit } = spec.accepted;
    const checkSpecHistory = () => checkHistory(commit, spec.commit);
    const suspicion = await explainAbsence({
      ...spec,
      view,
      claims,
      emptied,
      folders,
      isAccepted,
      checkHistory: checkSpecHistory,
    });
    const removalCommit = spec.commit !== null && view.commit !== spec.commit ? view.commit : null;
    return [name, nextTrackedAbsence(previous.absences.get(name), view, suspicion, removalCommit)] as const;
  });
  const lastListings = absent.map(
    ({ accepted: { name }, path, commit, siblings }) => [name, { path, commit, siblings }] as const,
  );
  return {
    absences: new Map(absences.flatMap(([name, absence]) => (absence ? [[name, absence] as const] : []))),
    lastSeen: new Map([...previous.lastSeen, ...lastListings, ...seenIn(claims, view.commit)]),
    commit: null,
    folders,
    emptied,
  };
}

function nextTrackedAbsence(
  previous: TrackedAbsence | undefined,
  view: SourceView,
  suspicion: Suspicion | null,
  removalCommit: string | null,
): TrackedAbsence | undefined {
  // Files that changed while they were read prove nothing.
  if (!view.steady && suspicion === null) return previous;
  const continues = previous?.steady && view.steady && (previous.suspicion === null || suspicion !== null);
  const { firstAt, firstMono } = continues ? previous : { firstAt: view.listedAt, firstMono: view.listedMono };
  return { firstAt, firstMono, suspicion, steady: view.steady, commit: previous ? previous.commit : removalCommit };
}

/**
 * Returns what the specs directory declares for `name`, for the planner.
 * @param accepted the spec's location according to the record, or null if there is no record
 */
export function declaredFor(
  name: ClusterName,
  view: SourceView,
  tracker: AbsenceTracker,
  accepted: AcceptedSpec | null,
  graceMs: number,
): Declared {
  const desired = view.documents.get(name);
  if (desired) return { kind: 'document', desired };
  const places = view.conflicts.get(name);
  if (places) return { kind: 'conflict', places };
  const fileErrors = accepted ? fileErrorsAt(accepted, tracker.lastSeen.get(name) ?? accepted, view) : [];
  const errors = view.brokenNames.get(name) ?? fileErrors;
  if (errors.length > 0) return { kind: 'broken', errors };
  const tracked = tracker.absences.get(name);
  return {
    kind: 'absent',
    absence: {
      firstMissedAt: tracked?.firstAt ?? null,
      settled: tracked !== undefined && view.steady && settlesInMs(tracked, view, graceMs) <= 0,
      settlesAt: tracked?.steady ? tracked.firstAt + graceMs : null,
      suspicion: tracked?.suspicion ?? null,
      ...(tracked?.commit && { commit: tracked.commit }),
    },
  };
}

/** Time in ms from `view` until the absence's grace period expires. Zero or less if it has expired. */
export const settlesInMs = ({ firstMono }: TrackedAbsence, { listedMono }: SourceView, graceMs: number): number =>
  firstMono + graceMs - listedMono;

/**
 * A count persists while its directory has no specs, so that the last of several missing specs is not mistaken for the
 * only one.
 */
function emptiedBy(
  absent: readonly { readonly path: string }[],
  occupied: ReadonlySet<string>,
  previous: ReadonlyMap<string, number>,
): ReadonlyMap<string, number> {
  const missingCounts = new Map<string, number>();
  for (const directory of absent.flatMap(({ path }) => ancestorDirectories(path)))
    missingCounts.set(directory, (missingCounts.get(directory) ?? 0) + 1);
  const directories = [...new Set([...previous.keys(), ...missingCounts.keys()])].filter(
    (directory) => !occupied.has(directory),
  );
  return new Map(
    directories.map((directory) => [
      directory,
      Math.max(previous.get(directory) ?? 0, missingCounts.get(directory) ?? 0),
    ]),
  );
}

function seenIn(claims: readonly NameDeclaration[], commit: string | null): ReadonlyMap<ClusterName, LastListing> {
  const names = new Map<string, Set<ClusterName>>();
  for (const { name, path } of claims) names.set(path, (names.get(path) ?? new Set()).add(name));
  return new Map(
    [...names].flatMap(([path, siblings]) => [...siblings].map((name) => [name, { path, commit, siblings }])),
  );
}

/** Every location that declares a name, whether its spec is valid or not. */
function claimsOf(view: SourceView): readonly NameDeclaration[] {
  const valid = [...view.documents.values()].map(({ cluster, source }) => ({ ...source, name: cluster }));
  const duplicates = [...view.conflicts].flatMap(([name, places]) => places.map((source) => ({ ...source, name })));
  const broken = [...view.brokenNames].flatMap(([name, errors]) =>
    errors.slice(0, 1).map(({ path, line }) => ({ name, path, line })),
  );
  return [...valid, ...duplicates, ...broken];
}

/** Returns the errors in the files where the spec was accepted and last seen. These errors may hide the spec. */
const fileErrorsAt = (
  accepted: AcceptedSpec,
  { path }: { readonly path: string },
  view: SourceView,
): readonly SpecValidationError[] =>
  [...new Set([path, accepted.path])]
    .filter((file) => view.suspectPaths.has(file) && !view.unreadable.has(file))
    .flatMap((file) => view.fileErrors.get(file) ?? []);
