import { mapLimit } from '../../base/concurrency.ts';
import type { Declared, Suspicion } from '../../model/declared.ts';
import type { ClusterName } from '../../model/ids.ts';
import { fromIsoTime, isoTime } from '../../model/iso-time.ts';
import type { SourceFile } from '../../model/status/fleet-status.ts';
import type { SpecValidationError } from '../../model/validation-error.ts';
import { type Accepted, ancestorDirectories, type Claim, explainAbsence } from './absence-reasons.ts';
import type { SourceView } from './source-view.ts';

/** The current leader's state for missing specs, initialized from the `_source.json` of the previous leader. */
export interface AbsenceTracker {
  readonly missed: ReadonlyMap<ClusterName, TrackedAbsence>;
  /** Where each spec was last seen. */
  readonly seen: ReadonlyMap<ClusterName, LastListing>;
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
  readonly beside: ReadonlySet<ClusterName> | null;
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
const NONE = 'none';

/**
 * Restores the absences that the previous leader saw, so that a restart does not hide a held deletion.
 * @param isDirectoryNew true if the directory was recreated, so previously accepted specs were in a different one
 * @param present the current time on both clocks. If omitted, every absence restarts.
 */
export function trackerFrom(
  source: PersistedAbsences | null,
  isDirectoryNew = false,
  present: { readonly now: number; readonly monotonic: number } | null = null,
): AbsenceTracker {
  const { commit = null, folders = {}, missing = [] } = source ?? {};
  const places = missing.map((one) => [one.name as ClusterName, { ...one, beside: null }] as const);
  const missed = missing.flatMap(
    ({ name, since, gone = null }): readonly (readonly [ClusterName, TrackedAbsence])[] => {
      if (since === undefined || isDirectoryNew || present === null) return [];
      const firstAt = Math.min(fromIsoTime(since), present.now);
      const firstMono = present.monotonic - (present.now - firstAt);
      return [[name as ClusterName, { firstAt, firstMono, suspicion: null, steady: true, commit: gone }]];
    },
  );
  return {
    missed: new Map(missed),
    seen: new Map(places),
    commit,
    folders: new Map(Object.entries({ ...(isDirectoryNew && { '.': NONE }), ...folders })),
    emptied: new Map(),
  };
}

export function persistedAbsencesOf({ missed, seen, folders }: AbsenceTracker): Omit<PersistedAbsences, 'commit'> {
  const missing = [...missed].flatMap(([name, { firstAt, suspicion, steady, commit }]) => {
    const last = seen.get(name);
    if (!last) return [];
    // A suspicious or uncertain absence restarts anyway, so persist the start time only for a plain one.
    const begun = steady && suspicion === null ? { since: isoTime(firstAt), ...(commit && { gone: commit }) } : {};
    return [{ name, path: last.path, commit: last.commit, ...begun }];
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
  before: AbsenceTracker,
  view: SourceView,
  accepted: readonly Accepted[],
  strayed: HistoryCheck,
): Promise<AbsenceTracker> {
  const claims = claimsOf(view);
  const claimed = new Set(claims.map(({ name }) => name));
  const lastOf = ({ name, path, commit }: Accepted): LastListing =>
    before.seen.get(name) ?? { path, commit: before.commit ?? commit, beside: null };
  const absent = accepted
    .map((one) => ({ accepted: one, ...lastOf(one) }))
    .filter((one) => !claimed.has(one.accepted.name) && fileErrorsAt(one.accepted, one, view).length === 0);
  const lived = new Set(claims.flatMap(({ path }) => ancestorDirectories(path)));
  const folders = new Map(before.folders);
  for (const [path, { id }] of view.folders) if (lived.has(path)) folders.set(path, id);
  const emptied = emptiedBy(absent, lived, before.emptied);
  const names = new Set(accepted.map(({ name }) => name));
  const isAccepted = (name: ClusterName): boolean => names.has(name);
  const missed = await mapLimit(absent, MAX_PARALLEL_GIT_QUERIES, async (one) => {
    const { name, commit } = one.accepted;
    const strays = () => strayed(commit, one.commit);
    const suspicion = await explainAbsence({ ...one, view, claims, emptied, folders, isAccepted, strayed: strays });
    const gone = one.commit !== null && view.commit !== one.commit ? view.commit : null;
    return [name, nextTrackedAbsence(before.missed.get(name), view, suspicion, gone)] as const;
  });
  const last = absent.map(({ accepted: { name }, path, commit, beside }) => [name, { path, commit, beside }] as const);
  return {
    missed: new Map(missed.flatMap(([name, one]) => (one ? [[name, one] as const] : []))),
    seen: new Map([...before.seen, ...last, ...seenIn(claims, view.commit)]),
    commit: null,
    folders,
    emptied,
  };
}

function nextTrackedAbsence(
  known: TrackedAbsence | undefined,
  view: SourceView,
  suspicion: Suspicion | null,
  gone: string | null,
): TrackedAbsence | undefined {
  // Files that changed while they were read prove nothing.
  if (!view.steady && suspicion === null) return known;
  const goesOn = known?.steady && view.steady && (known.suspicion === null || suspicion !== null);
  const { firstAt, firstMono } = goesOn ? known : { firstAt: view.listedAt, firstMono: view.listedMono };
  return { firstAt, firstMono, suspicion, steady: view.steady, commit: known ? known.commit : gone };
}

/**
 * Returns what the specs directory declares for `name`, for the planner.
 * @param accepted the spec's location according to the record, or null if there is no record
 */
export function declaredFor(
  name: ClusterName,
  view: SourceView,
  tracker: AbsenceTracker,
  accepted: Accepted | null,
  graceMs: number,
): Declared {
  const desired = view.documents.get(name);
  if (desired) return { kind: 'document', desired };
  const places = view.conflicts.get(name);
  if (places) return { kind: 'conflict', places };
  const mistakes = accepted ? fileErrorsAt(accepted, tracker.seen.get(name) ?? accepted, view) : [];
  const complaints = view.brokenNames.get(name) ?? mistakes;
  if (complaints.length > 0) return { kind: 'broken', complaints };
  const missed = tracker.missed.get(name);
  return {
    kind: 'absent',
    absence: {
      firstMissedAt: missed?.firstAt ?? null,
      settled: missed !== undefined && view.steady && settlesInMs(missed, view, graceMs) <= 0,
      settlesAt: missed?.steady ? missed.firstAt + graceMs : null,
      suspicion: missed?.suspicion ?? null,
      ...(missed?.commit && { commit: missed.commit }),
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
  lived: ReadonlySet<string>,
  before: ReadonlyMap<string, number>,
): ReadonlyMap<string, number> {
  const lost = new Map<string, number>();
  for (const folder of absent.flatMap(({ path }) => ancestorDirectories(path)))
    lost.set(folder, (lost.get(folder) ?? 0) + 1);
  const all = [...new Set([...before.keys(), ...lost.keys()])].filter((folder) => !lived.has(folder));
  return new Map(all.map((folder) => [folder, Math.max(before.get(folder) ?? 0, lost.get(folder) ?? 0)]));
}

function seenIn(claims: readonly Claim[], commit: string | null): ReadonlyMap<ClusterName, LastListing> {
  const names = new Map<string, Set<ClusterName>>();
  for (const { name, path } of claims) names.set(path, (names.get(path) ?? new Set()).add(name));
  return new Map([...names].flatMap(([path, beside]) => [...beside].map((name) => [name, { path, commit, beside }])));
}

/** Every location that declares a name, whether its spec is valid or not. */
function claimsOf(view: SourceView): readonly Claim[] {
  const good = [...view.documents.values()].map(({ cluster, source }) => ({ ...source, name: cluster }));
  const twice = [...view.conflicts].flatMap(([name, places]) => places.map((place) => ({ ...place, name })));
  const broken = [...view.brokenNames].flatMap(([name, complaints]) =>
    complaints.slice(0, 1).map(({ path, line }) => ({ name, path, line })),
  );
  return [...good, ...twice, ...broken];
}

/** Returns the errors in the files where the spec was accepted and last seen. These errors may hide the spec. */
const fileErrorsAt = (
  accepted: Accepted,
  { path }: { readonly path: string },
  view: SourceView,
): readonly SpecValidationError[] =>
  [...new Set([path, accepted.path])]
    .filter((at) => view.hiding.has(at) && !view.unread.has(at))
    .flatMap((at) => view.fileComplaints.get(at) ?? []);
