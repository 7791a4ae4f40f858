import { describe, expect, it, onTestFinished } from 'vitest';
import { ok } from '../../src/base/result.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import { TABLE_ITEM } from '../../src/model/record-size.ts';
import { recordKey } from '../../src/providers/aws/table/keys.ts';
import { createTableRecords } from '../../src/providers/aws/table/records.ts';
import type { Table } from '../../src/providers/aws/table/table.ts';
import type { Provider } from '../../src/providers/provider.ts';
import { recordsConformance } from '../conformance/records-conformance.ts';
import { type Subject, signal } from '../conformance/subject.ts';
import { aRecord, aSpec } from '../support/planner/builders.ts';
import { makeTable, STORES } from './tables.ts';

/** Records need no machine: of the rest of a provider the suite only wants that it comes and goes. */
function aProvider(table: Table, owner: string): Provider {
  const shared = { state: 'absent', leftovers: 0 };
  const infrastructure = {
    ensure: async () => ok(undefined),
    observe: async () => ok({ machines: [], shared }),
    destroy: async () => ok(undefined),
  };
  return { records: createTableRecords(table, owner), infrastructure } as unknown as Provider;
}

for (const store of STORES) {
  recordsConformance(store, async (): Promise<Subject> => {
    const { table, open, close } = await makeTable(store);
    return {
      provider: aProvider(table, 'me'),
      newProvider: (owner: 'same' | 'other') => aProvider(open(), owner === 'same' ? 'me' : 'other'),
      ref: (name: string) => ({ cluster: name as ClusterName, spec: aSpec({ name }) }),
      eventually: <T>(check: () => Promise<T>) => check(),
      cleanup: async () => close(),
    } as unknown as Subject;
  });
}

describe.each(STORES)('a record at the size limit on %s', (store) => {
  it('is stored compressed, and is also read as the text that earlier versions stored', async () => {
    const { table, close } = await makeTable(store);
    onTestFinished(close);
    const records = createTableRecords(table, 'me');
    const padded = (revision: number, length: number) =>
      aRecord({ revision, hashInputs: { padding: { text: 'x'.repeat(length) } } });
    const room = TABLE_ITEM.limitBytes - JSON.stringify(padded(1, 0)).length;
    for (const record of [padded(1, room), padded(2, room + 1)]) {
      const { cluster, revision } = record;
      expect(await records.swap(cluster, revision - 1 || null, record, signal)).toEqual(ok(undefined));
      expect(typeof (await table.read([recordKey(cluster)], signal))[0]?.body).toBe('object');
      expect(await records.read(cluster, signal)).toEqual(ok(record));
    }
    const old = padded(3, room);
    await table.write(recordKey(old.cluster), { columns: { owner: 'me' }, body: JSON.stringify(old) }, null, signal);
    expect(await records.read(old.cluster, signal)).toEqual(ok(old));
  });
});
