import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readSwarmInbox } from '../../src/agent/inbox.ts';
import { fail, ok } from '../../src/base/result.ts';
import type { ClusterName, NodeId } from '../../src/model/ids.ts';
import type { SwarmView } from '../../src/model/swarm/swarm-view.ts';
import { reportKey } from '../../src/providers/aws/table/keys.ts';
import { readReports, writeReport } from '../../src/providers/aws/table/report.ts';
import { readHead, readView, type ViewHead, writeView } from '../../src/providers/aws/table/view.ts';
import { wakeController } from '../../src/providers/aws/table/wakeup.ts';
import { kindOf, must, signal } from '../conformance/subject.ts';
import { aReport, MACHINE } from '../providers/aws/items.ts';
import { aMember, aSwarm } from '../support/planner/builders.ts';
import { makeTable, STORES, type TestTable } from './tables.ts';

const NOW = 1_700_000_000_000;
const DAY = 86_400_000;

describe.each(STORES)('reports on %s', (store) => {
  let made: TestTable;
  beforeAll(async () => {
    made = await makeTable(store);
  });
  afterAll(() => made.close());

  const arn = (i: number) => `arn:aws:ec2:eu-west-3:123456789012:instance/i-${i}`;
  const at = (i: number) => ({ arn: arn(i), now: NOW });

  it('of 120 nodes are read in order, with two requests', async () => {
    const cluster = 'many' as ClusterName;
    for (const i of [0, 99, 119]) must(await writeReport(made.table, cluster, at(i), aReport, signal));
    const arns = Array.from({ length: 120 }, (_, i) => arn(i));
    const reports = must(await readReports(made.table, cluster, arns, signal)).map(must);
    expect(reports.flatMap((report, i) => (report ? [i] : []))).toEqual([0, 99, 119]);
    expect(reports[99]).toEqual(aReport);
  });

  it('respond to the latest poll that was seen, never to an older one', async () => {
    const cluster = 'looks' as ClusterName;
    must(await writeReport(made.table, cluster, at(1), aReport, signal));
    expect(kindOf(await writeReport(made.table, cluster, at(1), { ...aReport, look: 16 }, signal))).toBe('conflict');
    must(await writeReport(made.table, cluster, at(1), { ...aReport, look: 18 }, signal));
    const [row] = await made.table.read([reportKey(cluster, arn(1))], signal);
    expect(row?.columns.expires).toBe((NOW + 7 * DAY) / 1_000);
  });

  it('can wake the controller', async () => {
    const cluster = 'wakeup' as ClusterName;
    for (const text of ['one', 'two']) must(await wakeController(made.table, cluster, text, signal));
    expect(must(await readSwarmInbox(made.table, cluster, signal)).wakeup).toEqual({ ring: 'two' });
  });

  describe('views', () => {
    let count = 0;
    const by = (look: number, over: object = {}) => ({
      look,
      through: MACHINE,
      ring: null,
      parts: `p${++count}`,
      now: NOW,
      ...over,
    });
    /** Text that does not shrink: 36 characters give some 24 bytes. */
    const noise = (i: number) => Array.from({ length: 4 }, (_, j) => Math.sin(i * 4 + j).toString(36)).join('');
    const aView = (members: number): SwarmView =>
      aSwarm({
        members: Array.from({ length: members }, (_, i) => aMember(noise(i), { id: noise(-i - 1) as NodeId })),
      });
    const headOf = async (cluster: ClusterName) => must(await readHead(made.table, cluster, signal)) as ViewHead;
    const partsOf = async (cluster: ClusterName) => made.table.list(`view/${cluster}`, 'part/', signal);

    it('are read back complete, even if they exceed the item size limit, and leave no stale parts', async () => {
      const cluster = 'view' as ClusterName;
      const large = aView(15_000);
      must(await writeView(made.table, cluster, null, by(1), ok(large), signal));
      expect((await headOf(cluster)).count).toBeGreaterThan(1);
      expect(must(await readView(made.table, cluster, await headOf(cluster), signal))).toEqual(large);
      must(await writeView(made.table, cluster, await headOf(cluster), by(2), ok(aView(1)), signal));
      expect(must(await readView(made.table, cluster, await headOf(cluster), signal))).toEqual(aView(1));
      expect(await partsOf(cluster)).toHaveLength(1);
    });

    it('rewrite only their head if they are unchanged, until the parts are a day old', async () => {
      const cluster = 'same' as ClusterName;
      must(await writeView(made.table, cluster, null, by(1), ok(aView(1)), signal));
      const first = await headOf(cluster);
      must(await writeView(made.table, cluster, first, by(2, { ring: 'ding' }), ok(aView(1)), signal));
      expect(await headOf(cluster)).toEqual({ ...first, look: 2, ring: 'ding' });
      must(
        await writeView(made.table, cluster, await headOf(cluster), by(3, { now: NOW + DAY }), ok(aView(1)), signal),
      );
      const [part, ...others] = await partsOf(cluster);
      expect(others).toEqual([]);
      expect(part?.columns.expires).toBeGreaterThan((NOW + 7 * DAY) / 1_000);
      expect(must(await readView(made.table, cluster, await headOf(cluster), signal))).toEqual(aView(1));
    });

    it('from two concurrent managers result in one complete view and no leftovers', async () => {
      const cluster = 'two' as ClusterName;
      must(await writeView(made.table, cluster, null, by(1), ok(aView(1)), signal));
      const seen = await headOf(cluster);
      const kinds = await Promise.all(
        [2, 3, 4, 5].map(async (size) =>
          kindOf(await writeView(made.open(), cluster, seen, by(2), ok(aView(size)), signal)),
        ),
      );
      expect(kinds.filter((kind) => kind === 'ok')).toHaveLength(1);
      const view = must(await readView(made.table, cluster, await headOf(cluster), signal));
      expect(view.members).toHaveLength(2 + kinds.indexOf('ok'));
      expect(await partsOf(cluster)).toHaveLength(1);
      expect(kindOf(await readView(made.table, cluster, seen, signal))).toBe('conflict');
    });

    it('are overwritten by a manager without a view only at a later poll, not at the same one', async () => {
      const cluster = 'cut-off' as ClusterName;
      const nothing = fail({ kind: 'no-leader' as const, detail: 'no leader' });
      must(await writeView(made.table, cluster, null, by(4), ok(aView(1)), signal));
      const seen = await headOf(cluster);
      expect(kindOf(await writeView(made.table, cluster, seen, by(4), nothing, signal))).toBe('conflict');
      expect(kindOf(await writeView(made.table, cluster, seen, by(3), ok(aView(2)), signal))).toBe('conflict');
      must(await writeView(made.table, cluster, seen, by(5), nothing, signal));
      expect(kindOf(await readView(made.table, cluster, await headOf(cluster), signal))).toBe('no-leader');
      expect(await partsOf(cluster)).toEqual([]);
      must(await writeView(made.table, cluster, await headOf(cluster), by(5), ok(aView(1)), signal));
      expect(must(await readView(made.table, cluster, await headOf(cluster), signal))).toEqual(aView(1));
    });
  });
});
