import { setMaxListeners } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runAgent } from '../../src/agent/agent.ts';
import type { AgentTimes } from '../../src/agent/agent-options.ts';
import type { LocalNode } from '../../src/agent/own-node.ts';
import { systemClock } from '../../src/base/clock.ts';
import type { EventSink } from '../../src/base/events.ts';
import type { Failpoint } from '../../src/base/failpoint.ts';
import { systemRandom } from '../../src/base/random.ts';
import type { MachineId } from '../../src/model/ids.ts';
import type { Machine } from '../../src/model/observed.ts';
import { DEFAULT_SWARM_OPTIONS } from '../../src/model/swarm/swarm-view.ts';
import { createAgentPoller } from '../../src/providers/aws/swarm/agent-poller.ts';
import { createTableSwarm } from '../../src/providers/aws/swarm/table-swarm.ts';
import { readFounding } from '../../src/providers/aws/table/founding.ts';
import { foundingKey } from '../../src/providers/aws/table/keys.ts';
import type { Table } from '../../src/providers/aws/table/table.ts';
import type { Provider } from '../../src/providers/provider.ts';
import type { ClusterRef } from '../../src/providers/refs.ts';
import { createActions } from '../../src/providers/simulated/actions.ts';
import { createSimulatedProvider } from '../../src/providers/simulated/provider.ts';
import { createWorldStore, type WorldStore } from '../../src/providers/simulated/world-store.ts';
import { must, signal } from '../conformance/subject.ts';
import { aRef } from '../support/planner/builders.ts';
import { createSimulatedNode } from '../support/table/simulated-node.ts';
import { LIFECYCLE_STORES, makeTable, STORES, type TestTable } from './tables.ts';

const AGENTS = 20;
/** A round that takes longer fails, and ends its agents before the next one begins. */
const FOUND_MS = 150_000;
/** Where an agent is killed. */
const PLACES = [
  'found-swarm:before',
  'found-swarm:after',
  'write-joining:before',
  'publish-swarm:before',
  'publish-swarm:after',
  'leave-lost:before',
  'none',
];
/** In CI an agent dies once at each place, every other time with its machine; `npm run test:long -- founding` runs 200 on each store. */
const ROUNDS = Number(process.env.SKEP_TEST_FOUNDING_ROUNDS ?? PLACES.length);
/** There the first founder is done only after another one has published, so that it has lost. */
const HAS_LOSER = ['leave-lost:before', 'none'];
const TURN: AgentTimes = {
  activePollMs: 150,
  idlePollMs: 150,
  idleAfterMs: 0,
  maxBackoffMs: 1_000,
  graceMs: 500,
  watchMs: 1_000,
};
const WAITS = { pollMs: 50, responseTimeoutMs: 5_000, startTimeoutMs: 1_500, executeTimeoutMs: 1_000 };
const OPTIONS = { ...DEFAULT_SWARM_OPTIONS, addressPools: ['10.201.0.0/16'], subnetSize: 24, dataPathPort: 4789 };

class Killed extends Error {}

describe.each(LIFECYCLE_STORES)('20 agents and two controllers that appoint different founders, on %s', (store) => {
  let made: TestTable;
  beforeAll(async () => {
    made = await makeTable(store);
  });
  afterAll(() => made.close());

  it.each(Array.from({ length: ROUNDS }, (_, round) => [round, PLACES[round % PLACES.length] ?? '']))(
    'round %i: create one swarm, with agents that crash at %s',
    async (round, place) => {
      // Every other time the machine goes with its agent, as long as it had not published. The places are odd in number, so that
      // each has the other case on the other store, and in the next seven rounds.
      const isGone = (round + STORES.indexOf(store)) % 2 === 1 && !['publish-swarm:after', 'none'].includes(place);
      const race = await startRace(made, `race-${round}`, place, isGone);
      try {
        await Promise.all([race.controller(1), race.controller(2)]);
        await race.allIn();
      } finally {
        await race.stop();
      }
      expect(race.published()).toHaveLength(1);
      expect(race.killed() > 0).toBe(place !== 'none');
      if (HAS_LOSER.includes(place) && !isGone) expect(race.left()).toBeGreaterThan(0);
    },
    2 * FOUND_MS + 30_000,
  );
});

async function startRace(made: TestTable, name: string, place: string, isGone: boolean) {
  const worlds: WorldStore = createWorldStore({ at: 'memory', clock: systemClock, random: systemRandom });
  const world = createSimulatedProvider({ owner: 'me', clock: systemClock, worlds });
  const ref: ClusterRef = aRef({ name, managers: 3, spec: { simulated: { bootTime: '1ms' } } });
  const ids = Array.from({ length: AGENTS }, (_, i) => `${name}-managers-m${String(i).padStart(3, '0')}` as MachineId);
  const machineRequests = ids.map((id) => ({ id, pool: 'managers', zone: 'a', hash: 'v1:one' }));
  must(await world.infrastructure.ensure(ref, { forwardTo: [] }, signal));
  must(await world.infrastructure.resize(ref, { pool: 'managers', count: AGENTS, machines: machineRequests }, signal));

  const stop = new AbortController();
  setMaxListeners(0, stop.signal); // twenty agents
  const running: Promise<void>[] = [];
  const dead = new Set<MachineId>();
  const published = new Set<unknown>();
  let killed = 0;
  let left = 0;
  let late: MachineId | null = null;

  /** Ends the process at `place`, for the first two agents that come there. */
  const dying = (machine: MachineId): Failpoint => {
    return (at) => {
      if (at !== place || killed >= 2 || dead.has(machine)) return;
      killed += 1;
      dead.add(machine);
      throw new Killed(at);
    };
  };

  /** The first one that founds hears of its swarm only when another one is published. */
  const found = (node: LocalNode, machine: MachineId): LocalNode['initSwarm'] => {
    return async (options, signal) => {
      const made = await node.initSwarm(options, signal);
      if (HAS_LOSER.includes(place)) late ??= machine;
      while (late === machine && published.size === 0) await systemClock.sleep(50, signal);
      return made;
    };
  };

  async function live(machine: MachineId, table: Table): Promise<void> {
    const own = createSimulatedNode(world, ref, machine);
    const node = { ...own, initSwarm: found(own, machine) };
    const me = { cluster: ref.cluster, machine, arn: arnOf('', machine), address: machine, table, node };
    const sink: EventSink = {
      emit(code) {
        if (code === 'SKP604') left += 1;
      },
    };
    const needs = { clock: systemClock, random: systemRandom, sink, times: TURN };
    try {
      await runAgent({ ...me, ...needs, leaving: () => null, failpoint: dying(machine) }, stop.signal);
    } catch (error) {
      if (!((error as Error).cause instanceof Killed)) throw error;
      if (isGone) must(await createActions(worlds).removeMachine(ref.cluster, machine));
      else await live(machine, table); // started again by the service manager, with nothing in its memory
    }
  }

  /** Notes what is ever published, whoever does it. */
  function noting(table: Table): Table {
    const key = foundingKey(ref.cluster);
    return {
      ...table,
      async write(at, row, condition, inner) {
        const written = await table.write(at, row, condition, inner);
        if (written.taken && at.pk === key.pk && row.columns.swarm !== undefined) published.add(row.columns.swarm);
        return written;
      },
    };
  }

  const tables = [noting(made.table), noting(made.open())];
  for (const [i, id] of ids.entries()) running.push(live(id, tables[i % 2] as Table));
  const machines = async (): Promise<readonly Machine[]> =>
    must(await world.infrastructure.observe(ref, signal)).machines;

  return {
    published: () => [...published],
    killed: () => killed,
    /** How many swarms were left since nobody had published them. */
    left: () => left,
    /** Names founders until there is a swarm, then has all join. Each begins at another end of the list. */
    async controller(term: number): Promise<void> {
      const table = made.open();
      const options = { table, arnOf, clock: systemClock, random: systemRandom, times: WAITS };
      const swarm: Provider['swarm'] = createTableSwarm(options, createAgentPoller(options));
      const at = { ...ref, term };
      const founded = async (): Promise<boolean> => must(await readFounding(table, ref.cluster, signal))?.swarm != null;
      const end = Date.now() + FOUND_MS;
      for (let i = 0; !(await founded()); i += 1) {
        if (Date.now() > end) throw new Error(`no swarm after ${FOUND_MS} ms under term ${term}`);
        const there = (await machines()).map(({ id }) => id);
        const order = term === 1 ? there : [...there].reverse();
        await swarm.init(at, order[i % order.length] as MachineId, OPTIONS, signal);
      }
      const rest = (await machines()).filter(({ engine }) => engine?.swarm === 'inactive');
      await Promise.all(rest.map(({ id }) => swarm.join(at, id, id, signal)));
    },
    /** Every machine that is there is a member of the swarm that was published, and of no other. */
    async allIn(): Promise<void> {
      const at = { ...ref, term: 2 };
      const options = { table: made.table, arnOf, clock: systemClock, random: systemRandom, times: WAITS };
      const swarm = createTableSwarm(options, createAgentPoller(options));
      for (const end = Date.now() + FOUND_MS; ;) {
        const there = await machines();
        const inside = worlds
          .read(ref.cluster)
          ?.swarms.find(({ id }) => published.has(id))
          ?.members.map(({ hostname }) => hostname);
        const out = there.filter(({ id, engine }) => engine?.swarm !== 'active' || !inside?.includes(id));
        if (out.length === 0) return;
        if (Date.now() > end) throw new Error(`not in the swarm: ${out.map(({ id }) => id).join(', ')}`);
        const aloof = out.filter(({ engine }) => engine?.swarm === 'inactive');
        await Promise.all(aloof.map(({ id }) => swarm.join(at, id, id, signal)));
        await systemClock.sleep(100);
      }
    },
    async stop(): Promise<void> {
      stop.abort();
      await Promise.all(running);
    },
  };
}

const arnOf = (_: string, machine: MachineId): string => `arn/${machine}`;
