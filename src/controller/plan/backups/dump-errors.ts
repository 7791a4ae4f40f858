import type { ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { DataResult } from '../../../model/data/data-work.ts';

/** What a restore or a restore test records and reports when statements of a dump fail. */

/** Limits the size of the record, which holds the result of each request for a day. */
const LISTED = { errors: 10, characters: 250 };

/**
 * Records in the service's entry that SQL errors stopped the load of `snapshot`. If that is the last good backup, it
 * also counts as a failed restore test, so that the next backup is tested. Without such errors, the entry is unchanged.
 */
export function withDumpErrors(
  entry: ServiceBackupRecord,
  snapshot: string,
  { problem, loadErrors }: DataResult,
  now: number,
): ServiceBackupRecord {
  const [error] = loadErrors?.lines ?? [];
  if (problem === null || error === undefined) return entry;
  const hasErrors = { id: snapshot, error: error.slice(0, LISTED.characters) };
  return { ...entry, hasErrors, ...(snapshot === entry.good?.id && { unproved: { at: now, why: problem } }) };
}

/** The errors that a load has skipped, as a sentence. Undefined if there were none. */
export function describeSkippedErrors({ loadErrors }: DataResult): string | undefined {
  if (!loadErrors?.count) return undefined;
  const { count, lines } = loadErrors;
  const listed = lines.slice(0, LISTED.errors).map((line) => line.slice(0, LISTED.characters));
  const more = count > listed.length ? `; and ${count - listed.length} more` : '';
  return `skep skipped ${count} ${count === 1 ? 'error' : 'errors'} in the dump: ${listed.join('; ')}${more}.`;
}
