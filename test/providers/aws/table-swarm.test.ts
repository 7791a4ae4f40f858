import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readNodeInbox } from '../../../src/agent/inbox.ts';
import { seededRandom } from '../../../src/base/random.ts';
import { ok } from '../../../src/base/result.ts';
import type { ClusterName, MachineId, NodeId, SwarmId } from '../../../src/model/ids.ts';
import { DEFAULT_SWARM_OPTIONS } from '../../../src/model/swarm/swarm-view.ts';
import { createAgentPoller } from '../../../src/providers/aws/swarm/agent-poller.ts';
import { TABLE_SWARM_TIMES } from '../../../src/providers/aws/swarm/swarm-options.ts';
import { createTableSwarm } from '../../../src/providers/aws/swarm/table-swarm.ts';
import { type FounderClaim, publish, readFounding } from '../../../src/providers/aws/table/founding.ts';
import {
  claimOrder,
  completeOrder,
  type Order,
  placeOrder,
  readOrder,
} from '../../../src/providers/aws/table/order.ts';
import { readAgentPoll, startAgentPoll } from '../../../src/providers/aws/table/poll.ts';
import { writeReport } from '../../../src/providers/aws/table/report.ts';
import { readHead, writeView } from '../../../src/providers/aws/table/view.ts';
import { kindOf, must, signal } from '../../conformance/subject.ts';
import { createFakeClock, type FakeClock } from '../../support/fake-clock.ts';
import { aMachine, aRef, aSwarm } from '../../support/planner/builders.ts';
import { createMemoryTable } from '../../support/table/memory-table.ts';
import { aReport } from './items.ts';

const CLUSTER = 'demo' as ClusterName;
const [ONE, TWO] = ['i-one' as MachineId, 'i-two' as MachineId];
const OPTIONS = { ...DEFAULT_SWARM_OPTIONS, addressPools: [], subnetSize: 24, dataPathPort: 4789 };
const DENIED = { name: 'AccessDeniedException', $metadata: { httpStatusCode: 400 } };
const NODE = { id: 'n-1' as NodeId, version: 12 };
const { startTimeoutMs, executeTimeoutMs, responseTimeoutMs } = TABLE_SWARM_TIMES;

/** What the port does when agents do not answer, or other controllers were there. */
describe('the table-backed swarm provider', () => {
  let clock: FakeClock;
  let table: ReturnType<typeof createMemoryTable>;
  let stop: boolean;
  let time: Promise<void>;
  const ref = (term?: number) => ({ ...aRef({ name: CLUSTER }), ...(term === undefined ? {} : { term }) });

  /** A controller. */
  function open() {
    const arnOf = (_: string, id: MachineId): string => `arn/${id}`;
    const options = { table, arnOf, clock, random: seededRandom(1), times: TABLE_SWARM_TIMES };
    const looks = createAgentPoller(options);
    return { looks, swarm: createTableSwarm(options, looks) };
  }
  /** Time that goes on whenever everybody waits. */
  beforeEach(() => {
    clock = createFakeClock();
    table = createMemoryTable();
    stop = false;
    time = (async () => {
      while (!stop) if (!(await clock.next())) await new Promise((go) => setTimeout(go, 1));
    })();
  });
  afterEach(async () => {
    stop = true;
    await time;
  });
  const order = async (): Promise<Order> => must(await readOrder(table, CLUSTER, signal)) as Order;
  const founding = async (): Promise<FounderClaim> => must(await readFounding(table, CLUSTER, signal)) as FounderClaim;
  const report = async (id: MachineId, look: number, over = {}) =>
    must(
      await writeReport(
        table,
        CLUSTER,
        { arn: `arn/${id}`, now: clock.now() },
        { ...aReport, machine: id, look, ...over },
        signal,
      ),
    );

  describe('orders', () => {
    it('are abandoned and never started if no agent claims them', async () => {
      const began = clock.monotonic();
      expect(kindOf(await open().swarm.promote(ref(4), ONE, NODE, signal))).toBe('unreachable');
      expect(clock.monotonic() - began).toBeGreaterThanOrEqual(startTimeoutMs + executeTimeoutMs);
      const left = await order();
      expect(left).toMatchObject({ state: 'given-up', claim: null });
      expect(kindOf(await claimOrder(table, CLUSTER, left, 'late', signal))).toBe('conflict');
    });

    it('of an earlier controller are awaited, and then force a new plan', async () => {
      const act = { verb: 'remove', node: NODE.id, force: false } as const;
      must(await placeOrder(table, CLUSTER, null, { id: 'old', term: 3, act, limitMs: startTimeoutMs }, signal));
      must(await claimOrder(table, CLUSTER, await order(), 'agent', signal));
      const asked = open().swarm.promote(ref(4), ONE, NODE, signal);
      await clock.sleep(2_000);
      expect(await order()).toMatchObject({ id: 'old', state: 'claimed' });
      const answer = { problem: null, through: ONE, swarm: null, version: null };
      must(await completeOrder(table, CLUSTER, await order(), answer, signal));
      expect(kindOf(await asked)).toBe('conflict');
      expect(await order()).toMatchObject({ id: 'old', state: 'done' });
    });

    it('are queued within one controller, and rejected from an older term', async () => {
      const { swarm } = open();
      const agent = (async () => {
        for (let done = 0; done < 3;) {
          await clock.sleep(100);
          const now = must(await readOrder(table, CLUSTER, signal));
          if (now?.state !== 'open') continue;
          must(await claimOrder(table, CLUSTER, now, `c${done}`, signal));
          const answer = { problem: null, through: ONE, swarm: null, version: null };
          must(await completeOrder(table, CLUSTER, await order(), answer, signal));
          done += 1;
        }
      })();
      const all = [1, 2, 3].map((version) => swarm.promote(ref(4), ONE, { ...NODE, version }, signal));
      expect((await Promise.all(all)).map(kindOf)).toEqual(['ok', 'ok', 'ok']);
      await agent;
      expect(kindOf(await swarm.promote(ref(3), ONE, NODE, signal))).toBe('conflict');
      await expect(async () => swarm.promote(ref(), ONE, NODE, signal)).rejects.toThrow(
        'without holding the leader lease',
      );
    });
  });

  describe('swarm initialization', () => {
    it('keeps a valid founder appointment, and renews one from an older term', async () => {
      const { swarm } = open();
      expect(kindOf(await swarm.init(ref(4), ONE, OPTIONS, signal))).toBe('unreachable');
      const first = await founding();
      expect(first).toMatchObject({ founder: ONE, term: 4, swarm: null });
      await swarm.init(ref(4), ONE, OPTIONS, signal);
      expect((await founding()).nonce).toBe(first.nonce);
      await swarm.init(ref(5), ONE, OPTIONS, signal);
      expect(await founding()).toMatchObject({ founder: ONE, term: 5 });
      expect((await founding()).nonce).not.toBe(first.nonce);
      expect(kindOf(await swarm.init(ref(4), TWO, OPTIONS, signal))).toBe('conflict');
    });

    it('appoints no second founder once a swarm was published, whichever members remain', async () => {
      const { swarm } = open();
      await swarm.init(ref(4), ONE, OPTIONS, signal);
      must(await publish(table, CLUSTER, await founding(), 's-1' as SwarmId, signal));
      expect(kindOf(await swarm.init(ref(4), TWO, OPTIONS, signal))).toBe('refused');
      expect(await founding()).toMatchObject({ founder: ONE, swarm: 's-1' });
    });

    it('appoints a new founder only if the swarm was abandoned or its founder no longer exists', async () => {
      const { swarm } = open();
      await swarm.init(ref(4), ONE, OPTIONS, signal);
      must(await publish(table, CLUSTER, await founding(), 's-1' as SwarmId, signal));
      const instead = (...givenUp: string[]) => swarm.init(ref(4), TWO, { ...OPTIONS, givenUp }, signal);
      expect(kindOf(await instead('s-7', TWO))).toBe('refused');
      expect(kindOf(await instead('s-1'))).toBe('unreachable'); // no agent is there
      expect(await founding()).toMatchObject({ founder: TWO, swarm: null, options: OPTIONS });
      expect(await founding()).not.toHaveProperty('options.givenUp');
      must(await publish(table, CLUSTER, await founding(), 's-2' as SwarmId, signal));
      expect(kindOf(await instead('s-1'))).toBe('refused');
      expect(kindOf(await instead('s-1', TWO))).toBe('unreachable');
      expect(await founding()).toMatchObject({ founder: TWO, swarm: null });
    });

    it('reports why the founder failed', async () => {
      const { swarm } = open();
      const asked = swarm.init(ref(4), ONE, OPTIONS, signal);
      await clock.sleep(1_000);
      const problem = { kind: 'refused' as const, field: null, detail: 'in another swarm' };
      await report(ONE, 0, { request: { id: (await founding()).nonce, problem } });
      expect(await asked).toEqual({ ok: false, problem });
    });
  });

  describe('polls', () => {
    const machine = aMachine(ONE, { engine: aReport.engine });

    it('wait for every machine that ever reported, and mark which reports are fresh', async () => {
      await report(ONE, 0);
      await report(TWO, 0);
      const began = clock.monotonic();
      const asked = open().looks.reports(ref(4), [ONE, TWO, 'i-new' as MachineId], signal);
      await clock.sleep(1_000);
      expect(must(await readAgentPoll(table, CLUSTER, signal))).toMatchObject({ look: 1, term: 4 });
      await report(ONE, 1);
      const seen = must(await asked);
      expect(clock.monotonic() - began).toBeGreaterThanOrEqual(responseTimeoutMs);
      expect(seen.map((each) => each?.isFresh ?? null)).toEqual([true, false, null]);
    });

    it('wait less for a node that missed three polls, without treating it as fresh, until it returns', async () => {
      const { looks } = open();
      let isBack = false;
      await report(ONE, 0);
      await report(TWO, 0);
      async function look() {
        const began = clock.monotonic();
        const asked = looks.reports(ref(4), [ONE, TWO], signal);
        await clock.sleep(1_000);
        const { look } = must(await readAgentPoll(table, CLUSTER, signal)) ?? { look: 0 };
        await report(ONE, look);
        if (isBack) await report(TWO, look);
        const isFresh = must(await asked).map((each) => each?.isFresh);
        return { isFresh, tookMs: clock.monotonic() - began };
      }
      for (let i = 0; i < 3; i += 1) {
        const { isFresh, tookMs } = await look();
        expect(isFresh).toEqual([true, false]);
        expect(tookMs).toBeGreaterThanOrEqual(responseTimeoutMs);
      }
      const silent = await look();
      expect(silent.isFresh).toEqual([true, false]);
      expect(silent.tookMs).toBeGreaterThanOrEqual(2_000);
      expect(silent.tookMs).toBeLessThan(3_000);
      isBack = true;
      expect(await look()).toMatchObject({ isFresh: [true, true] });
      isBack = false;
      expect((await look()).tookMs).toBeGreaterThanOrEqual(responseTimeoutMs);
    });

    it('are not started by a read-only caller, which trusts only responses to the latest poll', async () => {
      await report(TWO, 0);
      const by = { look: 0, through: TWO, ring: null, parts: 'p0', now: clock.now() };
      must(await writeView(table, CLUSTER, null, by, ok(aSwarm()), signal));
      must(await startAgentPoll(table, CLUSTER, 4, signal));
      await report(ONE, 1);
      const { looks, swarm } = open();
      expect(must(await looks.reports(ref(), [ONE, TWO], signal))).toMatchObject([
        { isFresh: true },
        { isFresh: false },
      ]);
      expect(kindOf(await swarm.observe(ref(), [machine], signal))).toBe('unreachable');
      expect(must(await looks.lastView(ref(), signal)).id).toBe(aSwarm().id);
      expect(must(await readAgentPoll(table, CLUSTER, signal))).toEqual({ look: 1, term: 4 });
    });

    it('are started by a command under the stored term, so that a node that died since the last poll is not fresh', async () => {
      must(await startAgentPoll(table, CLUSTER, 4, signal, 3));
      await report(ONE, 1);
      await report(TWO, 1);
      const asked = open().looks.reports({ ...ref(), asksNodes: true }, [ONE, TWO], signal);
      await clock.sleep(1_000);
      await report(ONE, 2);
      expect(must(await asked)).toMatchObject([{ isFresh: true }, { isFresh: false }]);
      expect(must(await readAgentPoll(table, CLUSTER, signal))).toMatchObject({ look: 2, term: 4, managers: 3 });
    });

    it('serve a command with read-only credentials only while a controller keeps starting them', async () => {
      must(await startAgentPoll(table, CLUSTER, 4, signal, 1, clock.now()));
      await report(ONE, 1);
      table.write = () => Promise.reject(Object.assign(new Error('not authorized'), DENIED));
      const ask = () => open().looks.reports({ ...ref(), asksNodes: true }, [ONE], signal);
      expect(must(await ask())).toMatchObject([{ isFresh: true }]);
      await clock.sleep(181_000);
      expect(await ask()).toMatchObject({ problem: { detail: expect.stringContaining('no controller has polled') } });
    });

    it('are not started by a command for a cluster that has none, so that a deleted cluster leaves no items', async () => {
      must(await open().looks.reports({ ...ref(), asksNodes: true }, [ONE], signal));
      expect(must(await readAgentPoll(table, CLUSTER, signal))).toBeNull();
    });

    it('accept only a view that was written after they started', async () => {
      const { swarm } = open();
      const by = { look: 0, through: ONE, ring: null, parts: 'p0', now: clock.now() };
      must(await writeView(table, CLUSTER, null, by, ok(aSwarm()), signal));
      expect(kindOf(await swarm.observe(ref(4), [machine], signal))).toBe('unreachable');
      const lookNow = async () => must(await readAgentPoll(table, CLUSTER, signal))?.look ?? 0;
      const before = await lookNow();
      const asked = swarm.observe(ref(4), [machine], signal);
      while ((await lookNow()) === before) await clock.sleep(10);
      const look = await lookNow();
      const head = must(await readHead(table, CLUSTER, signal));
      must(await writeView(table, CLUSTER, head, { ...by, look, parts: 'p1' }, ok(aSwarm({ version: 99 })), signal));
      expect(must(await asked)).toMatchObject({ version: 99 });
    });

    it('are not started without machines, so that a deleted cluster leaves no items', async () => {
      expect(must(await open().looks.reports(ref(4), [], signal))).toEqual([]);
      expect(must(await readAgentPoll(table, CLUSTER, signal))).toBeNull();
    });

    it('fail with an older term', async () => {
      must(await startAgentPoll(table, CLUSTER, 5, signal));
      expect(kindOf(await open().swarm.observe(ref(4), [machine], signal))).toBe('conflict');
    });
  });

  it('reports an unknown outcome when a node does not respond', async () => {
    expect(kindOf(await open().swarm.leave(ref(4), ONE, signal))).toBe('unreachable');
    expect(must(await readNodeInbox(table, CLUSTER, ONE, signal)).request).toMatchObject({ verb: 'leave', term: 4 });
  });
});
