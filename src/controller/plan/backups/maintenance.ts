import type { ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { DataResult, RestoreTestCounts } from '../../../model/data/data-work.ts';
import type { MaintenanceOperation } from '../../../model/data/operation.ts';
import type { PhaseInput, Transition } from './transition.ts';

/** The restore test and pruning. Each is one piece of container work that leaves the service alone. */

/** Limits the size of the record: row counts are kept for this many of the largest tables. */
const MAX_TABLES = 300;
/** Smaller tables, such as queues and sessions, often lose most of their rows. */
const MIN_ROWS = 10;
const MAX_TABLES_NAMED = 5;

export function advanceMaintenance(operation: MaintenanceOperation, input: PhaseInput): Transition {
  const { at, declared, note, work, result } = input;
  const finish: Transition = { next: { ...operation, phase: 'finish', since: at.now }, work: null };
  if (!declared || !work) return finish;
  if (result === null) return {};
  const { act } = work;
  if (act.kind === 'prove') return { ...finish, note: afterTest(note, act.backup, result, at.now) };
  return act.kind === 'forget' ? { ...finish, note: afterPruning(note, act.backups, result) } : finish;
}

function afterPruning(
  before: ServiceBackupRecord,
  removed: readonly string[],
  result: DataResult,
): ServiceBackupRecord {
  const { expired, unremoved, untagged, ...note } = before;
  const listed = result.backups?.map(({ id }) => id);
  const survivors = removed.filter((id) => listed?.includes(id));
  const problem = result.problem ?? (survivors.length > 0 ? `the repository still lists ${survivors[0]}` : null);
  if (problem !== null) return { ...note, ...(untagged && { untagged }), unremoved: problem };
  const left = untagged?.filter((id) => !removed.includes(id)) ?? [];
  const kept = (note.kept ?? []).filter(({ id }) => !removed.includes(id));
  return { ...note, kept, ...(left.length > 0 && { untagged: left }) };
}

function afterTest(
  before: ServiceBackupRecord,
  snapshot: string,
  result: DataResult,
  now: number,
): ServiceBackupRecord {
  const { problem, proof, caveat } = result;
  const fail = (why: string): ServiceBackupRecord => ({ ...before, unproved: { at: now, why } });
  if (problem !== null || !proof) return fail(problem ?? 'the restored data was not counted');
  if (proof.count === 0 && before.proof?.count)
    return fail(`the backup has no ${proof.of}, and the previously tested one had ${before.proof.count}`);
  const { unproved, rowsLost, testCaveat, ...note } = before;
  const lost = describeLostRows(before.proof?.tables ?? {}, proof);
  return {
    ...note,
    proof: { at: now, of: proof.of, count: proof.count, ...(proof.tables && { tables: largest(proof.tables) }) },
    provedId: snapshot,
    ...(lost !== null && before.provedId !== undefined && { rowsLost: { tables: lost, before: before.provedId } }),
    ...(caveat !== undefined && { testCaveat: caveat }),
  };
}

/** Null: no table has lost more than half of its rows. A dropped table has lost all of them. */
function describeLostRows(before: Readonly<Record<string, number>>, { tables }: RestoreTestCounts): string | null {
  if (!tables) return null;
  const lost = Object.entries(before)
    .filter(([table, rows]) => (tables[table] ?? 0) < rows / 2)
    .sort(([, a], [, b]) => b - a)
    .map(([table, rows]) => `${table} (${rows} to ${tables[table] ?? 0})`);
  if (lost.length === 0) return null;
  const more = lost.length > MAX_TABLES_NAMED ? ` and ${lost.length - MAX_TABLES_NAMED} more` : '';
  return `${lost.slice(0, MAX_TABLES_NAMED).join(', ')}${more}`;
}

const largest = (tables: Readonly<Record<string, number>>): Record<string, number> =>
  Object.fromEntries(
    Object.entries(tables)
      .filter(([, rows]) => rows >= MIN_ROWS)
      .sort(([, a], [, b]) => b - a)
      .slice(0, MAX_TABLES),
  );
