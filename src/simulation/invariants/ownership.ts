import type { ClusterName } from '../../model/ids.ts';
import type { Intent } from '../../model/record.ts';
import type { WorldMember } from '../../providers/simulated/world.ts';
import { memberOn, observedSnapshotOf, removedBy } from '../snapshot.ts';
import {
  changesOf,
  type Invariant,
  isBeingDeleted,
  reconcileEntriesOf,
  type Trace,
  type TracedChange,
  type TracedFiles,
  type Violation,
} from '../trace.ts';

/**
 * S8: skep changes or deletes a resource that belongs to another cluster or owner, or that an operator's label
 * protects.
 */
export const S8: Invariant = (trace) =>
  changesOf(trace).flatMap((change): readonly Violation[] => {
    const { at, cluster, before, reconcile } = change;
    const violation = (why: string): Violation => ({ invariant: 'S8', at, why: `${cluster}: ${why}` });
    if (before && before.owner !== trace.owner) return [violation(`it belongs to ${before.owner}`)];
    if (reconcile && reconcile.cluster !== cluster)
      return [violation(`it is changed by a reconciliation of ${reconcile.cluster}`)];
    const touched = membersTouchedBy(change);
    const unmanagedChanges = touched
      .filter((member) => member.outside)
      .map(({ hostname }) => violation(`the unmanaged node ${hostname} is changed`));
    return isBeingDeleted(change)
      ? unmanagedChanges
      : [...unmanagedChanges, ...holdLabelViolations(change, touched).map(violation)];
  });

/** Machines that were changed despite `skep.hold`. The label counts only if it was observed. */
function holdLabelViolations(change: TracedChange, touched: readonly WorldMember[]): readonly string[] {
  if (!change.reconcile) return [];
  const observed = observedSnapshotOf(change.reconcile);
  const hasHoldLabel = (id: string): boolean =>
    observed.swarm?.members.find((m) => m.id === id)?.labels['skep.hold'] !== undefined;
  const changed = touched
    .filter((m) => m.labels['skep.hold'] !== undefined && hasHoldLabel(m.id))
    .map((m) => m.hostname);
  const removed = removedBy(change).filter((id) => {
    const machine = observed.machines.find((m) => m.id === id);
    const member = machine && memberOn(observed, machine);
    const node = change.before?.machines.find((m) => m.id === id)?.membership?.node;
    const actual = change.before?.swarms.flatMap((s) => s.members).find((m) => m.id === node);
    return member?.labels['skep.hold'] !== undefined && actual?.labels['skep.hold'] !== undefined;
  });
  return [...changed, ...removed].map((name) => `${name} has the label skep.hold and is changed`);
}

/** Members that the change removed, or whose desired role, availability or labels it modified. */
function membersTouchedBy({ before, after, cause }: TracedChange): readonly WorldMember[] {
  const membersAfter = new Map(after?.swarms.flatMap((swarm) => swarm.members.map((m) => [m.id, m])));
  return (before?.swarms ?? []).flatMap((swarm) =>
    swarm.members.filter((previous) => {
      const member = membersAfter.get(previous.id);
      if (!member) return cause === 'remove-member';
      const options = (m: WorldMember): string => JSON.stringify([m.role, m.availability, m.labels]);
      return options(member) !== options(previous);
    }),
  );
}

const HOUR_MS = 3_600_000;

/** The changes that marked a cluster for deletion. */
export const deletionMarksOf = (trace: Trace): readonly TracedChange[] =>
  changesOf(trace, 'write-record').filter((c) => !c.before?.record?.deletion && c.after?.record?.deletion);

/** The time of the spec listing on which a change is based. */
export const listedAt = ({ at, before, reconcile }: TracedChange): number =>
  at - (reconcile ? (before?.at ?? 0) - reconcile.listedAt : 0);

/** S9: a deletion that spec.md 2 does not allow. */
export const S9: Invariant = (trace) => {
  const marks = deletionMarksOf(trace);
  const unmarked = changesOf(trace, 'destroy-infrastructure', 'forget-record').filter(
    (c) => c.before && !isBeingDeleted(c),
  );
  return [
    ...marks.flatMap((mark) => {
      const why = reasonDeletionForbidden(trace, mark, marks);
      return why === null
        ? []
        : [{ invariant: 'S9', at: mark.at, why: `${mark.cluster}: deletion marked although ${why}` }];
    }),
    ...trace.entries.flatMap((entry) =>
      entry.kind === 'old-form' && entry.named !== entry.means
        ? [
            {
              invariant: 'S9',
              at: entry.at,
              why: `${entry.cluster}: an old form is accepted that named “${entry.named}”, and it means “${entry.means}”`,
            },
          ]
        : [],
    ),
    ...unmarked.map(({ at, cluster, cause }) => ({
      invariant: 'S9',
      at,
      why: `${cluster}: ${cause} and no deletion is marked`,
    })),
  ];
};

function reasonDeletionForbidden(trace: Trace, mark: TracedChange, marks: readonly TracedChange[]): string | null {
  const record = mark.before?.record;
  if (!record) return null;
  const { deletionPolicy, paused } = record.spec.spec;
  const isConfirmed = record.intents.some((intent) => intent.kind === 'confirm');
  if (deletionPolicy === 'Retain') return 'its deletionPolicy is Retain';
  if (deletionPolicy === 'Confirm' && !isConfirmed) return 'no operator confirmed it';
  const pause = record.intents.filter((intent) => intent.kind === 'pause' || intent.kind === 'resume').at(-1);
  if (paused || (pause?.kind === 'pause' && pause.until === null)) return 'it is paused';
  const listed = listedAt(mark);
  const missing = missingSince(trace, mark.cluster, listed);
  if (missing === null) return 'its spec was present at the last scan';
  if (mark.at - missing < trace.graceMs) return `its spec was missing for only ${mark.at - missing} ms`;
  if (isConfirmed) return null;
  const sinceMs = sincePauseMs(trace, mark);
  if (sinceMs < trace.graceMs) return `its pause ended ${sinceMs} ms earlier, without a warning that this deletes it`;
  if (filesAt(trace, listed)?.vanished) return 'the directory had vanished';
  const others = marks.filter(
    (m) => m !== mark && m.at <= mark.at && mark.at - m.at < HOUR_MS && m.cluster !== mark.cluster,
  );
  return others.length >= trace.maxDeletions ? 'another was deleted within the hour' : null;
}

/**
 * Time since the cluster's last pause ended, or Infinity if there was none. The record may have dropped the pause by
 * now, so every observed pause counts.
 */
function sincePauseMs(trace: Trace, { before, cluster, at }: TracedChange): number {
  const now = before?.at ?? 0;
  const reconciles = reconcileEntriesOf(trace).filter((entry) => entry.cluster === cluster && entry.at <= at);
  const records = [...reconciles.map(({ observed: { record } }) => (record.ok ? record.value : null)), before?.record];
  const intentsById = new Map(
    records.flatMap((record) => (record?.intents ?? []).map((intent) => [intent.id, intent] as const)),
  );
  const intents = [...intentsById.values()];
  const endTimes = intents.flatMap((intent, i) => {
    if (intent.kind === 'resume') return intent.at;
    const { until } = intent;
    if (intent.kind !== 'pause' || until === null) return [];
    const supersedes = (next: Intent): boolean =>
      next.at < until && (next.kind === 'resume' || (next.kind === 'pause' && next.by === intent.by));
    return intents.slice(i + 1).some(supersedes) ? [] : until;
  });
  return now - Math.max(Number.NEGATIVE_INFINITY, ...endTimes.filter((end) => end <= now));
}

const filesOf = ({ entries }: Trace): readonly TracedFiles[] =>
  entries.filter((e): e is TracedFiles => e.kind === 'files');
export const filesAt = (trace: Trace, at: number): TracedFiles | undefined =>
  filesOf(trace).findLast((files) => files.at <= at);

/**
 * When the cluster's spec went missing, as of `at`, or null if it exists. Listings are periodic, so the spec may have
 * reappeared in between.
 */
function missingSince(trace: Trace, name: ClusterName, at: number): number | null {
  const listings = filesOf(trace).filter((files) => files.at <= at);
  if (listings.at(-1)?.names.includes(name)) return null;
  return (
    listings.find((files, i) => !files.names.includes(name) && listings.slice(0, i).some((f) => f.names.includes(name)))
      ?.at ?? null
  );
}
