import { fail, ok, type Result } from '../../../base/result.ts';
import { nameTakenBy } from '../../../model/another-owner.ts';
import type { ClusterName } from '../../../model/ids.ts';
import { type Problem, refusalProblem } from '../../../model/problem.ts';
import { createRecordReader } from '../../../model/record-reader.ts';
import { decodeRecord, encodeRecord, TABLE_ITEM } from '../../../model/record-size.ts';
import type { Records } from '../../records.ts';
import { callAws } from '../problems.ts';
import { RECORDS, recordKey } from './keys.ts';
import type { Row } from './row.ts';
import type { Table } from './table.ts';

/** One owner's records. A serialized record includes its format version, and all providers parse it the same way. */
export function createTableRecords(table: Table, owner: string): Records {
  const reader = createRecordReader();
  const describeRecord = (cluster: ClusterName): string => `the cluster record of ${cluster}`;

  return {
    async list(signal) {
      const rows = await callAws('the records', signal, () => table.list(RECORDS, '', signal));
      if (!rows.ok) return rows;
      const owned = rows.value.filter(({ columns }) => columns.owner === owner);
      return ok(
        owned.map(({ sk, body }) => {
          const cluster = sk as ClusterName;
          return { cluster, record: reader.read(cluster, decodeRecord(body)) };
        }),
      );
    },
    async read(cluster, signal) {
      const rows = await callAws(describeRecord(cluster), signal, () => table.read([recordKey(cluster)], signal));
      if (!rows.ok) return rows;
      const row = rows.value[0];
      if (row?.columns.owner === owner) return reader.read(cluster, decodeRecord(row.body));
      reader.forget(cluster);
      return ok(null);
    },
    async swap(cluster, expectedRevision, next, signal): Promise<Result<void, Problem>> {
      if (next && next.revision !== (expectedRevision ?? 0) + 1)
        throw new Error(`revision ${next.revision} does not follow ${expectedRevision}`);
      const key = recordKey(cluster);
      const condition =
        expectedRevision === null ? { orAbsent: true as const } : { is: { owner, revision: expectedRevision } };
      const written = await callAws(describeRecord(cluster), signal, () => {
        if (!next) return table.remove(key, condition, signal);
        const { term, revision } = next;
        const body = encodeRecord(JSON.stringify(next), TABLE_ITEM);
        return table.write(key, { columns: { owner, term, revision }, body }, condition, signal);
      });
      if (!written.ok) return written;
      return written.value.taken ? ok(undefined) : fail(writeProblemOf(cluster, written.value.stored));
    },
  };

  function writeProblemOf(cluster: ClusterName, stored: Row | null): Problem {
    if (!stored || stored.columns.owner === owner) return { kind: 'conflict', what: describeRecord(cluster) };
    const taken = nameTakenBy({ owner: String(stored.columns.owner), cluster }, 'in this account and region');
    return refusalProblem(taken, 'metadata.name');
  }
}
