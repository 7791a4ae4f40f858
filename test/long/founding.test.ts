import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { noFailpoint } from '../../src/base/failpoint.ts';
import { systemRandom } from '../../src/base/random.ts';
import type { MachineId } from '../../src/model/ids.ts';
import { DEFAULT_SWARM_OPTIONS } from '../../src/model/swarm/swarm-view.ts';
import { createAgentPoller } from '../../src/providers/aws/swarm/agent-poller.ts';
import { createTableSwarm } from '../../src/providers/aws/swarm/table-swarm.ts';
import { readFounding } from '../../src/providers/aws/table/founding.ts';
import { createLocalProvider } from '../../src/providers/local/provider.ts';
import type { Provider } from '../../src/providers/provider.ts';
import type { ClusterRef } from '../../src/providers/refs.ts';
import { must, signal } from '../conformance/subject.ts';
import { makeTableAt, type TestTable } from '../stores/tables.ts';
import { arnOf, followInstances } from '../support/aws/instances.ts';
import { type Publications, watchPublications } from '../support/aws/publications.ts';
import { type StandIn, startDynamoDbLocal } from '../support/aws/stand-ins.ts';
import { containersOf, eventually, membersOf } from '../support/engine/docker-oracle.ts';
import { NODE_FLAGS, NODE_IMAGES, type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { aRef } from '../support/planner/builders.ts';

/** `npm run test:long -- founding` runs 10 rounds of 20 nodes. */
const [ROUNDS, NODES] = process.env.SKEP_TEST_FOUNDING_LONG ? [10, 20] : [2, 5];
/** Where the first founder of each controller is killed at its first try. */
const PLACES = [
  'publish-swarm:before',
  'found-swarm:after',
  'write-joining:before',
  'publish-swarm:after',
  'found-swarm:before',
];
/** Shorter than the shipped ones: others are named while a founder is still at work. All in ms. */
const WAITS = { pollMs: 100, responseTimeoutMs: 10_000, startTimeoutMs: 3_000, executeTimeoutMs: 1_000 };
const OPTIONS = { ...DEFAULT_SWARM_OPTIONS, addressPools: ['10.199.0.0/16'], subnetSize: 24, dataPathPort: 4789 };
/** The first controller's founder has begun by then, and has not ended. */
const AT_WORK_MS = 700;
/** Of a round, from its nodes' agents to one swarm of all; and for what is left of it to go. */
const ROUND_MS = NODES * 48_000;
const CLEAR_MS = NODES * 12_000;

/** Each node has a real engine and a process `skep agent` of its own; what became of them is asked of Docker in each node. */
describe(`${NODES} real nodes and two controllers of different terms that appoint different founders`, {
  // Making the nodes takes a part of it too. A round that fails clears up after itself before the next one begins.
  timeout: ROUND_MS + 2 * CLEAR_MS,
}, () => {
  let engine: RealEngine;
  let store: StandIn;
  let publications: Publications;
  let made: TestTable;
  let local: Provider;

  beforeAll(async () => {
    [engine, store] = await Promise.all([startEngine('founding'), startDynamoDbLocal()]);
    publications = await watchPublications(store.url);
    made = await makeTableAt(publications.url);
    const needs = { clock: systemClock, random: systemRandom, failpoint: noFailpoint };
    local = createLocalProvider({ owner: 'me', dockerHost: engine.dockerHost, ...needs });
  });
  afterAll(async () => {
    await local?.close();
    made?.close();
    await publications?.close();
    await Promise.all([engine?.down(), store?.end()]);
  });

  const nodesOf = (name: string) => containersOf(engine, name) as Promise<readonly MachineId[]>;
  /** What a node's own engine says: its state, its member, and whether it is a manager. */
  async function sayOf(id: string) {
    const format = '{{.Swarm.LocalNodeState}} {{.Swarm.NodeID}} {{.Swarm.ControlAvailable}}';
    const [state, member, isManager] = (await engine.inNode(id, 'info', '-f', format)).split(' ');
    return { id, state, member, isManager: isManager === 'true' };
  }

  async function makeNodes(name: string, subnet: number): Promise<ClusterRef> {
    const how = { image: NODE_IMAGES.newest, ...NODE_FLAGS, subnet: engine.subnet(subnet) };
    const ref = aRef({ name, managers: 3, spec: { provider: 'local', local: how } });
    const machines = Array.from({ length: NODES }, (_, i) => {
      const id = `${name}-managers-m${String(i).padStart(3, '0')}` as MachineId;
      return { id, pool: 'managers', zone: 'a', hash: 'v1:one' };
    });
    must(await local.infrastructure.ensure(ref, { forwardTo: [] }, signal));
    must(await local.infrastructure.resize(ref, { pool: 'managers', count: NODES, machines }, signal));
    return ref;
  }

  function controllerOf(ref: ClusterRef, term: number, over: AbortSignal) {
    const table = made.open();
    const options = { table, arnOf, clock: systemClock, random: systemRandom, times: WAITS };
    const swarm = createTableSwarm(options, createAgentPoller(options));
    const at = { ...ref, term };
    return {
      /** Names one founder after the other, each controller from another end of the list, until there is a swarm. */
      async found(): Promise<void> {
        const isFounded = async () => {
          const founding = await readFounding(table, ref.cluster, signal);
          return founding.ok && founding.value?.swarm != null; // a table that is late is asked again
        };
        for (let i = 0; !(await isFounded()); i += 1) {
          over.throwIfAborted();
          const there = await nodesOf(ref.cluster);
          const order = term === 1 ? there : [...there].reverse();
          await swarm.init(at, order[i % order.length] as MachineId, OPTIONS, signal);
          await systemClock.sleep(200);
        }
      },
      async joinRest(): Promise<boolean> {
        const said = await Promise.all((await nodesOf(ref.cluster)).map(sayOf));
        const out = said.filter(({ state }) => state !== 'active');
        const aloof = out.filter(({ state }) => state === 'inactive').map(({ id }) => id as MachineId);
        await Promise.all(aloof.map((id) => swarm.join(at, id, id, signal)));
        // Whoever lost says that it manages a swarm, its own, until it has left that.
        return out.length === 0 && said.filter(({ isManager }) => isManager).length === 1;
      },
    };
  }

  it.each(Array.from({ length: ROUNDS }, (_, round) => [round, PLACES[round % PLACES.length] ?? '']))(
    'round %i: create one swarm, with founders that crash at %s',
    async (round, failpoint) => {
      const name = `fr${round}`;
      const ref = await makeNodes(name, round);
      // Every other time the machine goes with its agent, as long as it had not published.
      const isGone = round % 2 === 1 && failpoint !== 'publish-swarm:after';
      const gone: string[] = [];
      const onKilled = async (machine: string): Promise<void> => {
        if (!isGone) return;
        gone.push(machine);
        await engine.docker('rm', '-f', '-v', machine);
      };
      const there = await nodesOf(name);
      const failpoints = { [there.at(0) ?? '']: failpoint, [there.at(-1) ?? '']: failpoint };
      const at = { table: made.name, dynamodb: publications.url, failpoints, onKilled };
      const instances = await followInstances(engine, name, at);
      const count = (code: string): number => instances.log().split(`"code":"${code}"`).length - 1;
      const over = AbortSignal.timeout(ROUND_MS);
      const end = Date.now() + ROUND_MS;
      const leftMs = (): number => end - Date.now();
      try {
        await eventually('the agents run', leftMs(), async () => count('SKP601') >= NODES);
        const began = Date.now();
        const seconds = (): string => ((Date.now() - began) / 1_000).toFixed(1);
        const controllers = [controllerOf(ref, 1, over), controllerOf(ref, 2, over)] as const;
        const first = controllers[0].found();
        await systemClock.sleep(AT_WORK_MS);
        await Promise.all([first, controllers[1].found()]);
        const founded = seconds();
        await eventually('all are in a swarm', leftMs(), () => controllers[1].joinRest());
        const figures = `founded after ${founded} s, all in it after ${seconds()} s`;

        const nodes = await nodesOf(name);
        const said = await Promise.all(nodes.map(sayOf));
        const managers = said.filter(({ isManager }) => isManager).map(({ id }) => id);
        expect(managers).toHaveLength(1);
        const [manager = ''] = managers;
        const swarm = await engine.inNode(manager, 'info', '-f', '{{.Swarm.Cluster.ID}}');
        expect(publications.of(name)).toEqual([swarm]);
        const listed = (await engine.inNode(manager, 'node', 'ls', '-q')).split('\n');
        expect(said.map(({ member }) => member).sort()).toEqual(listed.sort());
        await eventually('all are ready', 30_000, async () =>
          (await membersOf(engine, manager)).every(({ status }) => status === 'ready'),
        );
        expect(instances.killed().length).toBeGreaterThan(0);
        expect(nodes).toHaveLength(NODES - gone.length);
        expect(gone.length > 0).toBe(isGone);
        const dead = `${instances.killed().length} founders died at ${failpoint}, ${gone.length} with their machines`;
        const lost = `${count('SKP604')} swarms that nobody published were left`;
        console.info(`round ${round}: ${nodes.length} nodes, ${dead}; one swarm published, ${lost}, ${figures}`);
      } finally {
        await instances.stop();
        await eventually('nothing is left', CLEAR_MS, async () => {
          const left = await nodesOf(name);
          await Promise.all(left.map((id) => local.infrastructure.removeMachine(ref, id, signal)));
          return (await local.infrastructure.destroy(ref, signal)).ok;
        });
      }
    },
  );
});
