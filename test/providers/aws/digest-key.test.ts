import { describe, expect, it } from 'vitest';
import type { ClusterName } from '../../../src/model/ids.ts';
import { getOrCreateDigestKey } from '../../../src/providers/aws/table/digest-key.ts';
import { deleteLeftoverItems, listLeftoverItems } from '../../../src/providers/aws/table/leftovers.ts';
import type { Table } from '../../../src/providers/aws/table/table.ts';
import { createMemoryTable } from '../../support/table/memory-table.ts';

const { signal } = new AbortController();
const cluster = 'one' as ClusterName;
const take = (table: Table, key: string) => getOrCreateDigestKey(table, cluster, { key, term: 2 }, signal);

describe('the digest key of a cluster', () => {
  it('is created once', async () => {
    const table = createMemoryTable();
    expect(await take(table, 'first')).toEqual({ ok: true, value: 'first' });
    expect(await take(table, 'second')).toEqual({ ok: true, value: 'first' });
  });

  it('is the first one written when two are created concurrently', async () => {
    const table = createMemoryTable();
    let reads = 0;
    const late: Table = { ...table, read: async (keys, stop) => (reads++ === 0 ? [null] : table.read(keys, stop)) };
    await take(table, 'first');
    expect(await take(late, 'second')).toEqual({ ok: true, value: 'first' });
  });

  it('is deleted with the cluster, but not by a controller with an older term', async () => {
    const table = createMemoryTable();
    await take(table, 'first');
    const options = { table, arnOf: () => '' };
    expect(await deleteLeftoverItems(options, { cluster, term: 1 }, signal)).toMatchObject({ ok: false });
    expect(await listLeftoverItems(options, cluster, signal)).toMatchObject({ value: [{ pk: 'key/one' }] });
    expect(await deleteLeftoverItems(options, { cluster, term: 2 }, signal)).toEqual({ ok: true });
    expect(table.rows.size).toBe(0);
  });
});
