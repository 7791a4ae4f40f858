import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import type { ClusterName, MachineId } from '../../src/model/ids.ts';
import { createTableFiles } from '../../src/providers/aws/table/files.ts';
import { writeReport } from '../../src/providers/aws/table/report.ts';
import { writeView } from '../../src/providers/aws/table/view.ts';
import { must, signal } from '../conformance/subject.ts';
import { aReport } from '../providers/aws/items.ts';
import { aSwarm } from '../support/planner/builders.ts';
import { makeTable, STORES, type TestTable } from './tables.ts';

const SECRET = 'SWMTKN-1-planted';

/** Whoever searches the table for a token must find one wherever it could stand. */
describe.each(STORES)('the text dump of a table on %s', (store) => {
  let made: TestTable;
  beforeAll(async () => {
    made = await makeTable(store);
  });
  afterAll(() => made.close());

  it('includes the content of every item, even if it is compressed', async () => {
    const cluster = 'one' as ClusterName;
    const by = { look: 1, through: 'i-1' as MachineId, ring: null, parts: 'p1', now: Date.now() };
    must(await writeView(made.table, cluster, null, by, ok(aSwarm({ id: SECRET as never })), signal));
    must(await writeReport(made.table, cluster, { arn: 'arn', now: by.now }, { ...aReport, address: SECRET }, signal));
    await createTableFiles(made.table, 'me').write('status', 'one.json', SECRET, 1);
    const found = (await made.texts()).filter((text) => text.includes(SECRET));
    expect(found.map((text) => text.split(' ', 2).join(' '))).toEqual([
      'node/one/arn report',
      'state/me/status one.json',
      'view/one part/p1/0',
    ]);
  });
});
