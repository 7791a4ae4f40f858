import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { followContainers } from '../support/engine/docker-events.ts';
import { eventually, runningTasks } from '../support/engine/docker-oracle.ts';
import { engineIn, NODE_IMAGES } from '../support/engine/real-engine.ts';
import { createSwarmApi, type SwarmApi } from '../support/engine/swarm-api.ts';
import { type ControllerProcess, startController } from '../support/real-cluster/controller-process.ts';
import { type QuorumSeen, sampleQuorum } from '../support/real-cluster/quorum-sampler.ts';
import { now, type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';
import { type LoadSeen, startLoad } from '../support/real-cluster/request-load.ts';

/** A whole roll took 60–135 s on two cores, with others at work beside it; the longer ones die at every effect. */
const ROLL_MS = 400_000;
/** The limit for replacing one node. */
const NODE_MS = 100_000;
const WORKERS = 2;
const overrides = (image: string) => ({
  managers: 3 as const,
  workers: { web: WORKERS },
  spec: { rollout: { settle: '2s', drainTimeout: '2m' } },
  local: { image },
});
/** Failpoints of one roll, in their order: in a drain, before the promotion's answer, between demotion and termination. */
const THREE = ['drain:after', 'promote:during', 'demote:after'];
/** Every effect of an upgrade. */
const EFFECTS = [
  'write-record',
  'grow-pool',
  'load-image',
  'join',
  'set-node',
  'drain',
  'remove-machine',
  'write-status',
  'promote',
  'demote',
  'remove-member',
];
/** A drain is sent as any change of a node; a status file is replaced in one rename. */
const WITHOUT_BETWEEN = ['drain', 'write-status'];
/** The failpoints of each roll: a few, after which a standby takes over; then all of them, in a roll for each of the three places. */
const ROLLS: readonly (readonly string[])[] = [
  THREE,
  ...['before', 'during', 'after'].map((moment) =>
    EFFECTS.filter((e) => moment !== 'during' || !WITHOUT_BETWEEN.includes(e)).map((e) => `${e}:${moment}`),
  ),
];

/** From 20.10 to 28.5 and back again, under load: Docker says what became of the cluster, a client what it was answered. */
describe('3 managers and 2 workers replaced by another engine version', () => {
  let c: RealCluster;
  let api: SwarmApi;
  let image: string = NODE_IMAGES.oldest;
  let swarm = '';
  let before: readonly string[] = [];
  let since = '';
  let load: { stop(): Promise<LoadSeen> };
  let quorum: { stop(): Promise<QuorumSeen> };

  beforeAll(async () => {
    c = await startRealCluster('up', 1, overrides(image), '20.10,28.5,service');
    api = createSwarmApi(c.engine, c.name);
    swarm = await c.swarmId();
  });
  afterAll(async () => {
    api?.close();
    await c?.down();
  });
  beforeEach(async () => {
    before = await c.nodes();
    load = await startLoad(c, api, { pool: 'web', nodes: WORKERS });
    quorum = sampleQuorum(api);
  });
  afterEach(async () => {
    await quorum.stop();
    await load.stop();
  });

  /** The other image is declared. */
  const begin = async (): Promise<void> => {
    image = image === NODE_IMAGES.oldest ? NODE_IMAGES.newest : NODE_IMAGES.oldest;
    since = now();
    await c.commit(overrides(image));
    await c.until('rolling', (f) => f.status.phase !== 'Ready');
  };
  /** Other machines, the same swarm, all engines of the new version, every service at strength, nothing left over. */
  const isDone = async (): Promise<{ asked: LoadSeen; said: QuorumSeen }> => {
    await c.until(
      'done',
      (f) => f.status.phase === 'Ready' && f.metadata.generation === f.status.observedGeneration,
      ROLL_MS,
    );
    await c.untilReady(3 + WORKERS, since);
    const nodes = await c.nodes();
    expect(nodes.filter((name) => before.includes(name))).toEqual([]);
    const manager = await c.node('managers');
    for (const node of nodes) {
      const version = await c.engine.inNode(node, 'version', '-f', '{{.Server.Version}}');
      expect(version).toMatch(new RegExp(`^${engineIn(image)}`));
    }
    expect(await c.swarmId()).toBe(swarm);
    expect(await runningTasks(c.engine, manager, 'web')).toHaveLength(WORKERS);
    expect(await runningTasks(c.engine, manager, 'crowd')).toHaveLength(6);
    expect((await c.members()).filter((m) => m.availability !== 'active' || m.labels['skep.intent'])).toEqual([]);
    const said = await quorum.stop();
    const asked = await load.stop();
    const { samples, ...sums } = said;
    console.log(`${image}: requests ${JSON.stringify(asked)}; ${samples.length} samples ${JSON.stringify(sums)}`);
    expect(asked.failed).toBe(0);
    expect(asked.ok).toBeGreaterThan(300);
    return { asked, said };
  };
  const expectWholeQuorum = ({ settledMargin, leastMargin, samples }: QuorumSeen): void => {
    expect(samples.length).toBeGreaterThan(500);
    expect(settledMargin).toBeGreaterThanOrEqual(1);
    expect(leastMargin).toBeGreaterThanOrEqual(0);
  };
  const expectOneMove = ({ movesPerTask }: LoadSeen): void => {
    for (const moves of Object.values(movesPerTask)) expect(moves).toBeLessThanOrEqual(1.2);
  };

  const UNTOUCHED = 'no request fails, the quorum has one to spare, each task moves once';
  const expectUntouched = (asked: LoadSeen, said: QuorumSeen): void => {
    expect(asked.broken).toBe(0);
    expectWholeQuorum(said);
    expectOneMove(asked);
  };

  it(UNTOUCHED, async () => {
    await begin();
    const { asked, said } = await isDone();
    expectUntouched(asked, said);
  });

  it.each(ROLLS.map((points) => ({ points, at: points.join(', ') })))(
    `${UNTOUCHED}, after kill -9 of the controller at $at; nothing is done twice, even if a standby takes over`,
    async ({ points }) => {
      const made = followContainers(`kept-${c.name}`, c.name, 'create');
      const gone = followContainers(`kept-${c.name}`, c.name, 'destroy');
      await begin();
      // The longer lists hit the replacement of the managers, which risks the quorum.
      if (points !== THREE)
        await c.until('past the canary', (f) => before.some((old) => f.status.nodes.every(({ name }) => name !== old)));
      await crashAtEach(points);
      c.restart();
      const standby = points === THREE ? await takeOver() : null;
      try {
        const { asked, said } = await isDone();
        expectUntouched(asked, said);
        expect([...(await made.stop())].sort()).toEqual(await c.nodes());
        expect([...(await gone.stop())].sort()).toEqual(before);
      } finally {
        await standby?.stop();
        if (standby) c.restart();
      }
    },
  );

  /**
   * Kills a controller once at each point, in whichever order they are reached. Steps run concurrently, so a kill can
   * skip another point of that node, and a fixed order could run out of managers to replace.
   */
  async function crashAtEach(points: readonly string[]): Promise<void> {
    const pending = new Set(points);
    await c.controller.kill();
    while (pending.size > 0) {
      const armed = [...pending].join();
      c.restart({ SKEP_TEST_FAILPOINTS: armed });
      await eventually(`it dies at one of ${armed}`, NODE_MS, async () => c.controller.child.signalCode === 'SIGKILL');
      await c.controller.ended;
      const [, reached = ''] = /^failpoint (\S+)$/m.exec(c.controller.log()) ?? [];
      expect(pending.delete(reached), c.controller.log()).toBe(true);
    }
  }

  /** A second controller stands by; the first dies while machines are on their way. */
  async function takeOver(): Promise<ControllerProcess> {
    await eventually('the first one leads', 30_000, async () => c.controller.log().includes('SKP401'));
    const standby = startController(c.workspace, c.engine.dockerHost, {}, ['--resync', '5s']);
    await eventually('it stands by', 30_000, async () => standby.log().includes('SKP402'));
    await c.until('a machine is on its way', (f) => /boots|join|drain/.test(f.status.because));
    await c.controller.kill();
    return standby;
  }

  it('recover automatically if a worker and the leader are killed during the upgrade', async () => {
    await begin();
    await c.until('the canary lives', (f) =>
      f.status.nodes.some((n) => n.name.includes('-managers-') && !before.includes(n.name)),
    );
    const [worker] = (await c.nodes('web')).filter((name) => before.includes(name));
    await c.engine.docker('kill', worker ?? '');
    await c.until(
      'a second manager',
      (f) => f.status.nodes.filter((n) => n.name.includes('-managers-') && !before.includes(n.name)).length === 2,
    );
    const leader = (await c.members()).find((m) => m.manager === 'leader');
    await c.engine.docker('kill', leader?.hostname ?? '');
    const { said } = await isDone();
    expect(said.leastMargin).toBeGreaterThanOrEqual(-1);
    expect(said.samples.at(-1)?.margin).toBe(1);
  });
});
