import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { runAgent } from '../../src/agent/agent.ts';
import { AGENT_TIMES } from '../../src/agent/agent-options.ts';
import type { LocalNode } from '../../src/agent/own-node.ts';
import { type Failpoint, noFailpoint } from '../../src/base/failpoint.ts';
import { seededRandom } from '../../src/base/random.ts';
import { fail, ok } from '../../src/base/result.ts';
import type { ClusterName, MachineId, NodeId, SwarmId } from '../../src/model/ids.ts';
import type { LocalDataItem } from '../../src/model/swarm/local-data-item.ts';
import { DEFAULT_SWARM_OPTIONS, type SwarmView } from '../../src/model/swarm/swarm-view.ts';
import { appointFounder, type FounderClaim, publish, readFounding } from '../../src/providers/aws/table/founding.ts';
import { readJoinInfo, writeJoinInfo } from '../../src/providers/aws/table/join.ts';
import { claimOrder, type Order, placeOrder, readOrder } from '../../src/providers/aws/table/order.ts';
import { startAgentPoll } from '../../src/providers/aws/table/poll.ts';
import { readReports } from '../../src/providers/aws/table/report.ts';
import { writeNodeRequest } from '../../src/providers/aws/table/request.ts';
import { readHead, readView } from '../../src/providers/aws/table/view.ts';
import { must, signal } from '../conformance/subject.ts';
import { type Collected, collectEvents } from '../controller/loop/support/collect-events.ts';
import { createFakeClock, type FakeClock } from '../support/fake-clock.ts';
import { aMember, aService, aSwarm } from '../support/planner/builders.ts';
import { createMemoryTable } from '../support/table/memory-table.ts';

const CLUSTER = 'demo' as ClusterName;
const ME = 'i-me' as MachineId;
const NODE = 'n-me' as NodeId;
const SWARM = 's-one' as SwarmId;
const OTHER = 's-other' as SwarmId;
const OPTIONS = { ...DEFAULT_SWARM_OPTIONS, addressPools: [], subnetSize: 24, dataPathPort: 4789 };
const VERSION = 12;

/** One agent on a node that does what it is told and counts it. */
describe('an agent', () => {
  let clock: FakeClock;
  let table: ReturnType<typeof createMemoryTable>;
  let did: string[];
  let view: SwarmView;
  let isIn: boolean;
  let engineAnswers: boolean;
  /** Nobody is at the addresses that stand in the table. */
  let isStale: boolean;
  /** The address through which it tried to join, each time. */
  let through: (string | undefined)[];
  let token: string;
  let leavingMs: number;
  /** Null: the listing fails. */
  let localData: readonly LocalDataItem[] | null;
  let stop: AbortController;
  let ended: Promise<void>;
  let sink: Collected;

  const node: LocalNode = {
    engine: async () => {
      const engine = { version: '28.5', error: null };
      if (!engineAnswers) return fail({ kind: 'unreachable', what: ME, detail: 'silent' });
      if (!isIn) return ok({ ...engine, swarm: 'inactive', nodeId: null, isManager: false });
      const isManager = view.members.some(({ id, manager }) => id === NODE && manager);
      return ok({ ...engine, swarm: 'active', nodeId: NODE, isManager, ...(isManager ? { peers: [NODE] } : {}) });
    },
    localData: async () => (localData ? ok(localData) : fail({ kind: 'unreachable', what: ME, detail: 'timeout' })),
    observe: async () => ok(view),
    invitation: async () => ok({ swarm: view.id, token, managers: ['10.0.0.1:2377'] }),
    async initSwarm() {
      did.push('found');
      isIn = true;
      return ok(undefined);
    },
    async join({ swarm, managers }) {
      through.push(managers[0]);
      if (isStale) return fail({ kind: 'unreachable', what: ME, detail: 'no connection' });
      did.push(`join ${swarm}`);
      isIn = true;
      return ok(undefined);
    },
    async leave() {
      await clock.sleep(leavingMs);
      did.push('leave');
      isIn = false;
      return ok(undefined);
    },
    async forceNew() {
      did.push('force-new');
      return ok(undefined);
    },
    async apply(act) {
      did.push(`${act.verb} at ${'version' in act ? act.version : '-'}`);
      return ok(VERSION + 1);
    },
  };

  function start(failpoint: Failpoint = noFailpoint): void {
    stop = new AbortController();
    const me = { cluster: CLUSTER, machine: ME, arn: 'arn/me', address: '10.0.0.1', hash: 'v1:one', table, node };
    const needs = { clock, random: seededRandom(1), failpoint, sink, times: AGENT_TIMES };
    ended = runAgent({ ...me, ...needs, leaving: () => null }, stop.signal);
  }
  /** Ends the agent when it comes to `place`, then starts it anew. */
  async function dieAt(place: string): Promise<void> {
    start((at) => {
      if (at === place) throw new Error(`killed at ${at}`);
    });
    const died = expect(ended).rejects.toThrow(`killed at ${place}`);
    await clock.step(3_000);
    await died;
    start();
    await clock.step(20_000);
  }
  async function end(): Promise<void> {
    stop.abort();
    await ended;
  }
  beforeEach(() => {
    clock = createFakeClock();
    table = createMemoryTable();
    did = [];
    isIn = true;
    engineAnswers = true;
    isStale = false;
    through = [];
    token = 'SWMTKN-one';
    leavingMs = 0;
    localData = [];
    view = managed();
    sink = collectEvents();
  });
  afterEach(end);

  const managed = (over: Partial<SwarmView> = {}): SwarmView =>
    aSwarm({ id: SWARM, members: [aMember(NODE, { hostname: ME, ...LEADS }), aMember('n-2' as NodeId)], ...over });
  const alone = (id: SwarmId, over: Partial<SwarmView> = {}): SwarmView =>
    managed({ id, members: [aMember(NODE, { hostname: ME, ...LEADS })], services: [], ...over });
  const appointed = async (founder: MachineId, swarm: SwarmId | null, term = 4): Promise<FounderClaim> => {
    must(
      await appointFounder(table, CLUSTER, { founder, nonce: `by-${founder}`, term, options: OPTIONS }, null, signal),
    );
    const founding = must(await readFounding(table, CLUSTER, signal)) as FounderClaim;
    if (swarm) must(await publish(table, CLUSTER, founding, swarm, signal));
    return founding;
  };
  const order = async (act: object, term = 4): Promise<void> =>
    void must(await placeOrder(table, CLUSTER, null, { id: 'o1', term, act: act as never, limitMs: 10_000 }, signal));
  const ordered = async (): Promise<Order> => must(await readOrder(table, CLUSTER, signal)) as Order;
  const report = async () => {
    const [read] = must(await readReports(table, CLUSTER, ['arn/me'], signal));
    return read?.ok ? read.value : null;
  };
  const asked = async (verb: 'join' | 'leave' | 'force-new', id = 'r1', term = 4): Promise<void> =>
    void must(await writeNodeRequest(table, CLUSTER, ME, { id, term, verb, limitMs: 10_000 }, signal));
  const PROMOTE = { verb: 'promote', node: 'n-2', version: VERSION };

  describe('reports', () => {
    it('its engine with the poll that predates its start, and again only after a change', async () => {
      let reports = 0;
      const { write } = table;
      table.write = (key, ...rest) => {
        if (key.sk === 'report') reports += 1;
        return write(key, ...rest);
      };
      start();
      await clock.step(3_000);
      expect(await report()).toMatchObject({ look: 0, address: '10.0.0.1', hash: 'v1:one', engine: { nodeId: NODE } });
      expect(reports).toBe(1);
      must(await startAgentPoll(table, CLUSTER, 4, signal));
      await clock.step(2_000);
      expect(await report()).toMatchObject({ look: 1 });
      expect(table.rows.get(BELL)).toBeUndefined();
      engineAnswers = false;
      await clock.step(2_000);
      expect(await report()).toMatchObject({ look: 1, engine: null });
      expect(table.rows.get(BELL)).toBeDefined();
      expect(reports).toBe(3);
    });

    it('its local data with each poll, and the last known data only if the engine is unreachable', async () => {
      const pg: LocalDataItem = { kind: 'volume', name: 'pg' };
      start();
      await clock.step(3_000);
      expect(await report()).toMatchObject({ things: [] });
      localData = [pg];
      must(await startAgentPoll(table, CLUSTER, 4, signal));
      await clock.step(2_000);
      expect(await report()).toMatchObject({ look: 1, things: [pg] });
      localData = null;
      must(await startAgentPoll(table, CLUSTER, 4, signal));
      await clock.step(2_000);
      expect(await report()).toMatchObject({ look: 2, engine: { version: '28.5' }, things: null });
      engineAnswers = false;
      await clock.step(2_000);
      expect(await report()).toMatchObject({ engine: null, things: [pg] });
    });

    it('nothing after its cluster was removed from the table, until it is polled again', async () => {
      start();
      must(await startAgentPoll(table, CLUSTER, 4, signal));
      await clock.step(3_000);
      expect(await report()).toMatchObject({ look: 1 });
      await table.remove({ pk: 'node/demo/arn/me', sk: 'report' }, null, signal);
      isIn = false;
      await clock.step(2_000);
      expect(await report()).toBeNull();
      await table.remove({ pk: 'ask/demo', sk: 'look' }, null, signal);
      await clock.step(5_000);
      expect(await report()).toBeNull();
      for (const _ of [1, 2]) must(await startAgentPoll(table, CLUSTER, 4, signal));
      await clock.step(3_000);
      expect(await report()).toMatchObject({ look: 2, engine: { swarm: 'inactive' } });
    });
  });

  describe('that is the founder', () => {
    beforeEach(() => {
      isIn = false;
      view = alone(SWARM);
    });

    it('initializes the swarm once, writes the join information, and then publishes the swarm', async () => {
      await appointed(ME, null);
      start();
      await clock.step(5_000);
      expect(did).toEqual(['found']);
      expect(must(await readFounding(table, CLUSTER, signal))).toMatchObject({ swarm: SWARM });
      expect(must(await readJoinInfo(table, CLUSTER, SWARM, signal))).toMatchObject({ workerToken: token });
      expect(await report()).toMatchObject({ request: { id: `by-${ME}`, problem: null } });
    });

    it('reads the publication before deciding, if the response was lost', async () => {
      await appointed(ME, null);
      const { write } = table;
      table.write = async (key, row, ...rest) => {
        const written = await write(key, row, ...rest);
        if (row.columns.swarm !== undefined) throw Object.assign(new Error('socket hang up'), { name: 'TimeoutError' });
        return written;
      };
      start();
      await clock.step(5_000);
      expect(did).toEqual(['found']);
      expect(sink.codes()).toContain('SKP602');
      expect(await report()).toMatchObject({ request: { id: `by-${ME}`, problem: null } });
    });

    it('does nothing if another founder is appointed, or the term has ended', async () => {
      await appointed('i-other' as MachineId, null);
      must(await startAgentPoll(table, CLUSTER, 5, signal));
      start();
      await clock.step(3_000);
      await appointed(ME, null, 4);
      await clock.step(3_000);
      expect(did).toEqual([]);
    });

    it('reuses the swarm from before its restart, unless that has other members or services', async () => {
      isIn = true;
      view = managed();
      await appointed(ME, null);
      start();
      await clock.step(3_000);
      expect(must(await readFounding(table, CLUSTER, signal))).toMatchObject({ swarm: null });
      expect(await report()).toMatchObject({ request: { problem: { kind: 'refused' } } });
      view = alone(SWARM);
      await clock.step(60_000);
      expect(must(await readFounding(table, CLUSTER, signal))).toMatchObject({ swarm: SWARM });
      expect(did).toEqual([]);
    });

    it('backs off after each failure', async () => {
      engineAnswers = false;
      await appointed(ME, null);
      start();
      await clock.step(120_000);
      const times = sink.codes().filter((code) => code === 'SKP605').length;
      expect(times).toBeGreaterThan(3);
      expect(times).toBeLessThan(12);
    });
  });

  describe('whose swarm is not the published one', () => {
    it.each([
      ['leaves its swarm if that is empty', alone(OTHER), ['leave']],
      ['keeps a swarm with a second member', managed({ id: OTHER }), []],
      ['keeps a swarm with a service', alone(OTHER, { services: [aService('web')] }), []],
    ])('%s', async (_, mine, expected) => {
      view = mine;
      await appointed('i-other' as MachineId, SWARM);
      start();
      await clock.step(5_000);
      expect(did).toEqual(expected);
      expect(must(await readHead(table, CLUSTER, signal))).toBeNull();
    });

    it('keeps its swarm if no founder was ever appointed', async () => {
      view = alone(OTHER);
      start();
      await clock.step(5_000);
      expect(did).toEqual([]);
    });

    it('executes no orders', async () => {
      view = managed({ id: OTHER });
      await appointed('i-other' as MachineId, SWARM);
      await order(PROMOTE);
      start();
      await clock.step(20_000);
      expect(await ordered()).toMatchObject({ state: 'open' });
    });
  });

  describe('on the leader', () => {
    beforeEach(() => appointed('i-other' as MachineId, SWARM));

    it('executes an order at the planned version, and reports who executed it', async () => {
      await order(PROMOTE);
      start();
      await clock.step(4_000);
      expect(did).toEqual([`promote at ${VERSION}`]);
      const answer = { problem: null, through: ME, swarm: SWARM, version: VERSION + 1 };
      expect(await ordered()).toMatchObject({ state: 'done', answer });
    });

    it('rejects an order from an older term, and an unknown verb', async () => {
      must(await startAgentPoll(table, CLUSTER, 5, signal));
      await order(PROMOTE, 4);
      start();
      await clock.step(4_000);
      expect(await ordered()).toMatchObject({ state: 'done', answer: { problem: { kind: 'refused' } } });
      const last = await ordered();
      must(
        await placeOrder(
          table,
          CLUSTER,
          last,
          { id: 'o2', term: 5, act: { verb: 'fly' } as never, limitMs: 9_000 },
          signal,
        ),
      );
      await clock.step(4_000);
      expect(await ordered()).toMatchObject({ id: 'o2', state: 'done', answer: { problem: { kind: 'refused' } } });
      expect(did).toEqual([]);
    });

    it('ignores an order that another manager claimed, or that it claimed before a restart', async () => {
      await order(PROMOTE);
      must(await claimOrder(table, CLUSTER, await ordered(), 'earlier', signal));
      start();
      await clock.step(20_000);
      expect(did).toEqual([]);
      expect(await ordered()).toMatchObject({ state: 'claimed', claim: 'earlier' });
    });

    it.each([
      ['claim-order:before', 'done', [`promote at ${VERSION}`]],
      ['claim-order:after', 'claimed', []],
      ['settle-order:before', 'claimed', [`promote at ${VERSION}`]],
    ])('never executes an order twice: killed at %s, the order is %s', async (place, state, expected) => {
      await order(PROMOTE);
      await dieAt(place);
      expect(did).toEqual(expected);
      expect(await ordered()).toMatchObject({ state });
    });

    it('leaves its own demotion to other managers, and executes it if none does', async () => {
      await order({ verb: 'demote', node: NODE, version: VERSION });
      start();
      await clock.step(AGENT_TIMES.graceMs - 1_000);
      expect(did).toEqual([]);
      await clock.step(4_000);
      expect(did).toEqual([`demote at ${VERSION}`]);
    });

    it('writes the view for each poll and after each change, and renews the join information', async () => {
      start();
      await clock.step(AGENT_TIMES.watchMs + 2_000);
      const seen = async () => {
        const head = must(await readHead(table, CLUSTER, signal));
        return head && { look: head.look, view: must(await readView(table, CLUSTER, head, signal)) };
      };
      await expect.poll(seen).toEqual({ look: 0, view });
      must(await startAgentPoll(table, CLUSTER, 4, signal));
      await clock.step(2_500);
      await expect.poll(seen).toMatchObject({ look: 1 });
      view = managed({ version: view.version + 1 });
      token = 'SWMTKN-rotated';
      await clock.step(AGENT_TIMES.watchMs + 2_000);
      await expect.poll(seen).toEqual({ look: 1, view });
      await expect
        .poll(async () => must(await readJoinInfo(table, CLUSTER, SWARM, signal)))
        .toMatchObject({ workerToken: token, revision: 2 });
    });
  });

  describe('on a follower', () => {
    beforeEach(async () => {
      const follows = { role: 'manager', manager: { leader: false, reachability: 'reachable' } } as const;
      view = managed({ members: [aMember(NODE, { hostname: ME, ...follows })] });
      await appointed('i-other' as MachineId, SWARM);
    });

    it('handles a poll or an order only after a delay', async () => {
      must(await startAgentPoll(table, CLUSTER, 4, signal));
      await order(PROMOTE);
      start();
      await clock.step(AGENT_TIMES.graceMs - 500);
      expect([did, must(await readHead(table, CLUSTER, signal))]).toEqual([[], null]);
      await clock.step(4_000);
      expect(did).toEqual([`promote at ${VERSION}`]);
      await expect
        .poll(async () => must(await readHead(table, CLUSTER, signal)))
        .toMatchObject({ look: 1, through: ME });
    });

    it('does not start an expired order', async () => {
      must(
        await placeOrder(table, CLUSTER, null, { id: 'o1', term: 4, act: PROMOTE as never, limitMs: 2_000 }, signal),
      );
      start();
      await clock.step(30_000);
      expect(await ordered()).toMatchObject({ state: 'open' });
    });
  });

  describe('that receives a request', () => {
    it('joins the swarm only once it is published, with the join information from the table', async () => {
      isIn = false;
      await asked('join');
      start();
      await clock.step(3_000);
      expect(await report()).toMatchObject({ request: { id: 'r1', problem: { detail: 'there is no swarm yet' } } });
      await appointed('i-other' as MachineId, SWARM);
      await asked('join', 'r2');
      await clock.step(3_000);
      expect(await report()).toMatchObject({
        request: { id: 'r2', problem: { detail: expect.stringMatching(/has no join information/) } },
      });
      must(
        await writeJoinInfo(table, CLUSTER, SWARM, null, { addresses: ['10.0.0.9:2377'], workerToken: 'x' }, signal),
      );
      await asked('join', 'r3');
      await clock.step(3_000);
      expect(did).toEqual([`join ${SWARM}`]);
      await asked('join', 'r4');
      await clock.step(3_000);
      expect(did).toEqual([`join ${SWARM}`]);
      expect(await report()).toMatchObject({ request: { id: 'r4', problem: null }, engine: { swarm: 'active' } });
    });

    it('reports the address that it failed to join, and tries another one next time', async () => {
      isIn = false;
      isStale = true;
      await appointed('i-other' as MachineId, SWARM);
      const joining = { addresses: ['10.0.0.8:2377', '10.0.0.9:2377'], workerToken: 'x' };
      must(await writeJoinInfo(table, CLUSTER, SWARM, null, joining, signal));
      await asked('join');
      start();
      await clock.step(3_000);
      const detail = expect.stringMatching(
        /10.0.0.8:2377, the first of 2 managers \(revision 1\), did not accept this node/,
      );
      expect(await report()).toMatchObject({ request: { problem: { kind: 'unreachable', detail } } });
      expect(did).toEqual([]);
      for (const id of ['r2', 'r3']) {
        await asked('join', id);
        await clock.step(3_000);
      }
      expect(through).toEqual(['10.0.0.8:2377', '10.0.0.9:2377', '10.0.0.8:2377']);
    });

    it.each(['leave', 'force-new'] as const)('executes "%s" once, and not again after a restart', async (verb) => {
      await appointed('i-other' as MachineId, SWARM);
      start();
      await clock.step(2_000);
      await asked(verb);
      await clock.step(5_000);
      expect(did).toEqual([verb]);
      isIn = true;
      await end();
      start();
      await clock.step(5_000);
      expect(did).toEqual([verb]);
      expect(await report()).toMatchObject({ request: { id: 'r1', problem: { kind: 'refused' } } });
      await asked(verb, 'r2');
      await clock.step(3_000);
      expect(did).toEqual([verb, verb]);
    });

    it.each(['membership:before', 'membership:after'])('joins once, even if it is killed at %s', async (place) => {
      isIn = false;
      await appointed('i-other' as MachineId, SWARM);
      must(
        await writeJoinInfo(table, CLUSTER, SWARM, null, { addresses: ['10.0.0.9:2377'], workerToken: 'x' }, signal),
      );
      await asked('join');
      await dieAt(place);
      expect(did).toEqual([`join ${SWARM}`]);
      expect(await report()).toMatchObject({ request: { id: 'r1', problem: null }, engine: { swarm: 'active' } });
    });

    it('does not start an expired request', async () => {
      start();
      await clock.step(2_000);
      leavingMs = 15_000;
      await asked('leave', 'r1');
      await clock.step(2_000);
      await asked('force-new', 'r2');
      await clock.step(30_000);
      expect(did).toEqual(['leave']);
      expect(await report()).toMatchObject({ request: { id: 'r2', problem: { detail: 'the request has expired' } } });
    });

    it('rejects a request from an older term', async () => {
      must(await startAgentPoll(table, CLUSTER, 5, signal));
      start();
      await clock.step(2_000);
      await asked('leave', 'r1', 4);
      await clock.step(3_000);
      expect(did).toEqual([]);
      expect(await report()).toMatchObject({ request: { problem: { kind: 'refused' } } });
    });
  });

  it('backs off while the table is unreachable, and keeps running', async () => {
    let reads = 0;
    const { read } = table;
    table.read = async () => {
      reads += 1;
      throw Object.assign(new Error('no connection'), { name: 'TimeoutError' });
    };
    start();
    await clock.step(120_000);
    expect(reads).toBeLessThan(15);
    expect(sink.codes().filter((code) => code === 'SKP605')).toHaveLength(1);
    table.read = read;
    await clock.step(40_000);
    expect(await report()).toMatchObject({ engine: { nodeId: NODE } });
  });
});

const LEADS = { role: 'manager', manager: { leader: true, reachability: 'reachable' } } as const;
const BELL = JSON.stringify(['bell/demo', '-']);
