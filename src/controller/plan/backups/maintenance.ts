import type { ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { DataAction, DataResult, RestoreTestCounts } from '../../../model/data/data-work.ts';
import type { MaintenanceOperation } from '../../../model/data/operation.ts';
import { withDumpErrors } from './dump-errors.ts';
import type { PhaseInput, Transition } from './transition.ts';
import { withUpgradeCheck } from './upgrade-check.ts';

/** The restore test, the check of a held upgrade, and pruning. Each runs in one container and does not affect the service. */

/** Limits the size of the record: row counts are kept for this many of the largest tables. */
const MAX_TABLES = 300;
/** Smaller tables, such as queues and sessions, often lose most of their rows. */
const MIN_ROWS = 10;
const MAX_TABLES_NAMED = 5;
/** The first failure may be that of a busy node or a network, so the test is repeated once, unless the dump is at fault. */
const RETRY_MS = 30 * 60_000;

/**
 * Waits (`{}`) for the result of a restore test, an upgrade check or pruning, then records it and finishes the
 * operation. Finishes without a result if `spec.backups` was removed or no work is recorded.
 */
export function advanceMaintenance(operation: MaintenanceOperation, input: PhaseInput): Transition {
  const { situation, declared, entry, work, result } = input;
  const finish: Transition = { next: { ...operation, phase: 'finish', since: situation.now }, work: null };
  if (!declared || !work) return finish;
  if (result === null) return {};
  const { act } = work;
  if (operation.checksUpgrade !== undefined)
    return { ...finish, entry: withUpgradeCheck(entry, operation.checksUpgrade, result) };
  if (act.kind === 'prove') return { ...finish, entry: afterTest(entry, act.backup, result, situation.now) };
  return act.kind === 'forget' ? { ...finish, entry: afterPruning(entry, act, result, situation.now) } : finish;
}

/**
 * The service's entry after pruning. It counts as failed (`unremoved`) also if the repository still lists a removed
 * snapshot.
 */
function afterPruning(
  previous: ServiceBackupRecord,
  { backups: removed, skipsPrune }: Extract<DataAction, { kind: 'forget' }>,
  result: DataResult,
  now: number,
): ServiceBackupRecord {
  const { expired, unremoved, untagged, forgottenAt, ...entry } = previous;
  const listed = result.backups?.map(({ id }) => id);
  const survivors = removed.filter((id) => listed?.includes(id));
  const problem = result.problem ?? (survivors.length > 0 ? `the repository still lists ${survivors[0]}` : null);
  if (problem !== null) return { ...entry, ...(untagged && { untagged }), unremoved: problem };
  const remaining = untagged?.filter((id) => !removed.includes(id)) ?? [];
  const retained = (entry.kept ?? []).filter(({ id }) => !removed.includes(id));
  return {
    ...entry,
    ...(skipsPrune ? { forgottenAt: now } : { prunedAt: now }),
    kept: retained,
    ...(remaining.length > 0 && { untagged: remaining }),
  };
}

/**
 * The service's entry after a restore test of `snapshot`. A success stores the counts as `proof`, and a failure sets
 * `unproved`. An empty result fails if the previous test found data.
 */
function afterTest(
  previous: ServiceBackupRecord,
  snapshot: string,
  result: DataResult,
  now: number,
): ServiceBackupRecord {
  const { problem, proof, caveat } = result;
  const mayBeTransient = problem !== null && !result.loadErrors?.count && !previous.unproved;
  const fail = (reason: string): ServiceBackupRecord => ({
    ...withDumpErrors(previous, snapshot, result, now),
    unproved: { at: now, why: reason, ...(mayBeTransient && { retryAt: now + RETRY_MS }) },
  });
  if (problem !== null || !proof) return fail(problem ?? 'the restored data was not counted');
  if (proof.count === 0 && previous.proof?.count)
    return fail(`the backup has no ${proof.of}, and the previously tested one had ${previous.proof.count}`);
  const { unproved, hasErrors, rowsLost, testCaveat, ...entry } = previous;
  const lostRows = describeLostRows(previous.proof?.tables ?? {}, proof);
  return {
    ...entry,
    proof: { at: now, of: proof.of, count: proof.count, ...(proof.tables && { tables: largestTables(proof.tables) }) },
    provedId: snapshot,
    ...(lostRows !== null &&
      previous.provedId !== undefined && { rowsLost: { tables: lostRows, before: previous.provedId } }),
    ...(caveat !== undefined && { testCaveat: caveat }),
  };
}

/**
 * Lists the tables that have lost more than half of their rows since the previous restore test. Null if none has. A
 * dropped table has lost all of them.
 */
function describeLostRows(previous: Readonly<Record<string, number>>, { tables }: RestoreTestCounts): string | null {
  if (!tables) return null;
  const lost = Object.entries(previous)
    .filter(([table, rows]) => (tables[table] ?? 0) < rows / 2)
    .sort(([, a], [, b]) => b - a)
    .map(([table, rows]) => `${table} (${rows} to ${tables[table] ?? 0})`);
  if (lost.length === 0) return null;
  const suffix = lost.length > MAX_TABLES_NAMED ? ` and ${lost.length - MAX_TABLES_NAMED} more` : '';
  return `${lost.slice(0, MAX_TABLES_NAMED).join(', ')}${suffix}`;
}

const largestTables = (tables: Readonly<Record<string, number>>): Record<string, number> =>
  Object.fromEntries(
    Object.entries(tables)
      .filter(([, rows]) => rows >= MIN_ROWS)
      .sort(([, a], [, b]) => b - a)
      .slice(0, MAX_TABLES),
  );
