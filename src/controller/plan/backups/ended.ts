import type { Keep } from '../../../model/cluster-spec/backups-schema.ts';
import type { NotedWork, ServiceNote } from '../../../model/data/backups.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import { expired } from './expired.ts';
import { restoredNote } from './restores.ts';

/** A backup with less than this part of the last good one is not taken for good by itself. Our choice. */
const SHRUNK = 0.5;

/** On the record: more would make it large. */
const MOST_KEPT = 60;

/** What is known of a service after work on its data has ended. */
export function noteAfter(
  { expired: _, ...note }: ServiceNote,
  work: NotedWork,
  result: DataResult,
  keep: Keep,
  now: number,
): ServiceNote {
  if (work.act.kind === 'forget') {
    const { unremoved: __, ...rest } = note;
    if (result.problem !== null) return { ...rest, unremoved: result.problem };
    const gone = work.act.backups;
    return { ...rest, kept: (rest.kept ?? []).filter(({ id }) => !gone.includes(id)) };
  }
  if (work.act.kind === 'restore' || work.act.kind === 'undo') return restoredNote(note, work.act, result, now);
  if (work.act.kind === 'prove') return proved(note, work.act.backup, result, now);
  // Without `copiedAt` the next attempt first asks the store, while the service runs.
  const { copiedAt: __, ...known } = note;
  const { failed, shrunk: ___, ...rest } = known;
  const fail = (why: string): ServiceNote => ({ ...known, failed: { at: now, why, count: (failed?.count ?? 0) + 1 } });
  if (result.problem !== null) return fail(result.problem);
  if (work.act.kind === 'copy') return { ...note, copiedAt: now };
  const { made } = result;
  if (!made) return fail('the store does not list the new backup');
  // Copies with marks are no backups: a move makes them of files that change meanwhile.
  const backups = (result.backups ?? []).filter(({ marks }) => marks.length === 0);
  const kept = backups
    .filter(({ bytes }) => bytes > 0)
    .slice(-MOST_KEPT)
    .reverse()
    .map(({ id, at }) => ({ id, at }));
  // After a loss the volume is empty and the record new, and the store has what a person wants back.
  if (made.bytes === 0) return { ...fail('there was nothing to copy'), kept };
  const own = { id: made.id, at: made.at, bytes: made.bytes };
  // The record may be new, and the store older.
  const last = backups.findLast(({ id, bytes }) => id !== made.id && bytes > 0);
  const before = note.good ?? (last && { id: last.id, at: last.at, bytes: last.bytes });
  // `skep backup` has shown the sizes and asked only while the state was Shrank.
  const isAgreed = work.isAsked && note.shrunk && !failed;
  if (before && made.bytes < before.bytes * SHRUNK && !isAgreed) return { ...rest, kept, good: before, shrunk: own };
  // Who asks for one after a mishap wants the one of last night next, which is of the same day.
  const old = work.isAsked ? [] : expired(backups, keep, own.id).filter((id) => id !== note.provedId);
  return { ...rest, kept, good: own, ...(old.length > 0 && { expired: old }) };
}

function proved(
  { unproved: _, ...note }: ServiceNote,
  provedId: string,
  { problem, proof }: DataResult,
  now: number,
): ServiceNote {
  const fail = (why: string): ServiceNote => ({ ...note, unproved: { at: now, why } });
  if (problem !== null || !proof) return fail(problem ?? 'nobody counted what was restored');
  if (proof.count === 0 && note.proof?.count)
    return fail(`it has no ${proof.of}, and the last one had ${note.proof.count}`);
  return { ...note, proof: { at: now, ...proof }, provedId };
}
