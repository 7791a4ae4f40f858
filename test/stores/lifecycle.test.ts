import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ClusterName, MachineId, SwarmId } from '../../src/model/ids.ts';
import { appointFounder, readFounding } from '../../src/providers/aws/table/founding.ts';
import { writeJoinInfo } from '../../src/providers/aws/table/join.ts';
import { RECORDS } from '../../src/providers/aws/table/keys.ts';
import { deleteLeftoverItems, listLeftoverItems } from '../../src/providers/aws/table/leftovers.ts';
import type { Table } from '../../src/providers/aws/table/table.ts';
import { wakeController } from '../../src/providers/aws/table/wakeup.ts';
import { kindOf, must, signal } from '../conformance/subject.ts';
import { aFounding } from '../providers/aws/items.ts';
import { expectConverged, namesOf, reconcileFor, recordOf } from '../support/planner/healing.ts';
import { createTableLife } from '../support/table/table-life.ts';
import { LIFECYCLE_STORES, makeTable, type TestTable } from './tables.ts';

const MINUTE = 60_000;
const DEMO = 'demo' as ClusterName;

/** Whole lives of a cluster whose nodes nobody reaches but through the table: up to 1,500 requests, most of them one after the other. */
describe.each(LIFECYCLE_STORES)('a cluster managed through agents and a table on %s', (store) => {
  let made: TestTable;
  beforeAll(async () => {
    made = await makeTable(store);
  });
  afterAll(() => made.close());

  const founding = async () => must(await readFounding(made.table, DEMO, signal));

  it('is reinitialized after losing all its managers only when an operator requests it', async () => {
    const { sim, stop } = createTableLife(made.table);
    try {
      sim.declare({ managers: 3, workers: { web: 2 } });
      await sim.keep();
      const { swarmId } = await recordOf(sim);
      expect(await founding()).toMatchObject({ swarm: swarmId });
      const workers = await namesOf(sim, 'web');
      for (const id of await namesOf(sim, 'managers')) await sim.acts.removeMachine(sim.cluster, id);
      await reconcileFor(sim, MINUTE);
      expect(sim.status().status.holds.map(({ reason }) => reason)).toEqual(['QuorumLost']);
      expect(await founding()).toMatchObject({ swarm: swarmId });

      const at = sim.clock.now();
      const recovery = { how: 'start-over', swarmId: swarmId as SwarmId, removes: [] } as const;
      const until = at + 15 * MINUTE;
      sim.intents.push({ id: 'r1', kind: 'recover', by: 'ann', at, reason: null, until, recovery });
      await sim.keep(15 * MINUTE);
      await expectConverged(sim, 3, 2);
      expect(await namesOf(sim, 'web')).toEqual(workers);
      const record = await recordOf(sim);
      expect(record.swarmId).not.toBe(swarmId);
      expect(record).not.toHaveProperty('givenUp');
      expect(await founding()).toMatchObject({ swarm: record.swarmId });
    } finally {
      await stop();
    }
  });

  it("is reinitialized automatically if its founder's machine is lost right after publishing", async () => {
    const own = await makeTable(store);
    const gone: string[] = [];
    const table: Table = {
      ...own.table,
      async write(key, row, ...rest) {
        const written = await own.table.write(key, row, ...rest);
        if (key.pk.startsWith('founding/') && row.columns.swarm !== undefined && gone.length === 0) {
          gone.push(must(await readFounding(own.table, DEMO, signal))?.founder ?? '');
          await sim.acts.removeMachine(sim.cluster, gone[0] as MachineId);
        }
        return written;
      },
    };
    const { sim, stop } = createTableLife(table);
    try {
      sim.declare({ managers: 3 });
      await sim.keep(10 * MINUTE);
      await expectConverged(sim, 3, 0);
      expect(await namesOf(sim)).not.toContain(gone[0]);
      const last = must(await readFounding(own.table, DEMO, signal));
      expect(last?.swarm).toBe((await recordOf(sim)).swarmId);
      expect(last?.founder).not.toBe(gone[0]);
    } finally {
      await stop();
      own.close();
    }
  });

  it('is deleted from the table completely despite controller crashes, and can be created again', async () => {
    const own = await makeTable(store);
    let deaths = 0;
    let isDying = false;
    /** The item is gone, and the process with it. */
    const table: Table = {
      ...own.table,
      async remove(...args) {
        const removed = await own.table.remove(...args);
        if (!isDying || args[0].pk === RECORDS) return removed;
        deaths += 1;
        throw new TypeError('the process died');
      },
    };
    const { sim, stop } = createTableLife(table);
    const pass = () => sim.pass().catch((error) => expect(String(error)).toContain('died'));
    try {
      sim.declare({ managers: 1, workers: { web: 1 } });
      await sim.keep();
      const joining = { addresses: [], workerToken: 'of the loser of a founding' };
      must(await writeJoinInfo(own.table, DEMO, 'another' as SwarmId, null, joining, signal));
      must(await wakeController(own.table, DEMO, 'ding', signal));
      await own.table.write({ pk: 'history/me', sk: 'then' }, { columns: {}, body: '' }, null, signal);
      must(await wakeController(own.table, 'demo-b' as ClusterName, 'ding', signal));
      const kinds = new Set((await own.keys()).map((key) => key.split(/[/ ]/)[0]));
      expect([...kinds].sort()).toEqual(['ask', 'bell', 'founding', 'history', 'join', 'node', 'order', 'view']);

      isDying = true;
      const gone = { firstMissedAt: 0, settled: true, settlesAt: null, suspicion: null };
      sim.say({ kind: 'absent', absence: gone });
      while (must(await sim.provider.records.read(DEMO, signal)) !== null) {
        await pass();
        await sim.clock.step(5_000);
      }
      expect(deaths).toBeGreaterThan(5);
      expect(await own.keys()).toEqual(['bell/demo-b -', 'history/me then']);

      isDying = false;
      sim.declare({ managers: 1, workers: { web: 1 } });
      await sim.keep();
      await expectConverged(sim, 1, 1);
    } finally {
      await stop();
      own.close();
    }
  });

  it('is not cleared by an earlier controller once it was recreated', async () => {
    const again = 'again' as ClusterName;
    must(await appointFounder(made.table, again, { ...aFounding, term: 5 }, null, signal));
    const options = { table: made.table, arnOf: (_: string, machine: MachineId) => `arn/${machine}` };
    expect(kindOf(await deleteLeftoverItems(options, { cluster: again, term: 4 }, signal))).toBe('conflict');
    expect(must(await listLeftoverItems(options, again, signal))).toHaveLength(1);
    must(await deleteLeftoverItems(options, { cluster: again, term: 5 }, signal));
    expect(must(await listLeftoverItems(options, again, signal))).toEqual([]);
  });
});
