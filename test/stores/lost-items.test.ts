import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { foundingKey, recordKey } from '../../src/providers/aws/table/keys.ts';
import { createTableRecords } from '../../src/providers/aws/table/records.ts';
import { signal } from '../conformance/subject.ts';
import { openAwsTerminal } from '../support/aws/aws-terminal.ts';
import { cleanMoto } from '../support/aws/clean-moto.ts';
import { expectConverged, namesOf, reconcileFor, recordOf } from '../support/planner/healing.ts';
import { createMemoryTable } from '../support/table/memory-table.ts';
import { createTableLife } from '../support/table/table-life.ts';
import { makeTableAt } from './tables.ts';

const guide = await readFile(new URL('../../docs/guides/table.md', import.meta.url), 'utf8');
const [fromBackup = '', withoutBackup = ''] = [...guide.matchAll(/```sh\n(.*?)```/gs)].map(([, script]) => script);
const [restore = '', ...copy] = fromBackup.split('\n');

// moto restores a table as it is now, so that command runs before the loss.
it.each([
  ['from point-in-time recovery', restore, copy.join('\n'), 0],
  ['without a backup', ':', withoutBackup, 1],
])(
  'a cluster whose table lost its items is held until the guide restores them %s',
  async (_, before, after, rebuilds) => {
    const { url } = await cleanMoto();
    const [stored, terminal] = await Promise.all([makeTableAt(url), openAwsTerminal(url)]);
    const directory = await mkdtemp(join(tmpdir(), 'skep-items-'));
    // The agents make thousands of requests, so they use a copy of the table in memory.
    const memory = createMemoryTable();
    const records = { ...createTableRecords(memory, 'me'), table: stored.name };
    const { sim, stop } = createTableLife(memory, (provider) => ({ ...provider, records }));
    onTestFinished(async () => {
      await stop();
      stored.close();
      await rm(directory, { recursive: true });
    });
    const keys = [recordKey(sim.cluster), foundingKey(sim.cluster)];
    async function transfer(from: typeof stored.table, to: typeof stored.table): Promise<void> {
      for (const key of keys) {
        const [row] = await from.read([key], signal);
        await (row ? to.write(key, row, null, signal) : to.remove(key, null, signal));
      }
    }
    sim.declare({ managers: 1, workers: { web: 1 } });
    await sim.keep();
    const [machines, { swarmId }] = [await namesOf(sim), await recordOf(sim)];
    const variables = `NAME=demo TABLE=${stored.name} TIME=2026-12-20T18:00:00Z SWARM=${swarmId}`;
    const type = (script: string) =>
      terminal(`set -e; cd '${directory}'; AWS_REGION=eu-west-3 AWS_DEFAULT_REGION=eu-west-3 ${variables}\n${script}`);
    await transfer(memory, stored.table);
    await type(before);

    (memory.rows as Map<string, unknown>).clear();
    await transfer(memory, stored.table);
    await reconcileFor(sim, 120_000);
    expect(sim.status().status.holds).toMatchObject([
      { why: expect.stringContaining(stored.name), release: expect.stringContaining('table.md#restore-lost-items') },
    ]);

    await type(after);
    await transfer(stored.table, memory);
    sim.declare({ managers: 1, workers: { web: 2 } });
    await sim.keep();
    await expectConverged(sim, 1, 2);
    expect(await namesOf(sim)).toEqual(expect.arrayContaining([...machines]));
    expect(sim.events.filter(({ code }) => code === 'SKP214')).toHaveLength(rebuilds);
  },
);
