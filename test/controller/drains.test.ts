import { describe, expect, it } from 'vitest';
import type { NewService } from '../../src/providers/simulated/actions.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

type SimulatedController = ReturnType<typeof createSimulatedController>;
type World = Awaited<ReturnType<SimulatedController['world']>>;

/** A manager and three workers, one of which is too many; `services` run on the workers. */
async function shrinking(...services: readonly NewService[]): Promise<SimulatedController> {
  const sim = createSimulatedController();
  sim.declare({ workers: { web: 3 } });
  await sim.keep();
  for (const service of services) {
    const constraints = ['node.labels.skep.pool==web', ...(service.constraints ?? [])];
    await sim.acts.deployService(sim.cluster, { ...service, constraints });
  }
  await sim.clock.step(2_000);
  sim.declare({ workers: { web: 2 } });
  return sim;
}

/** Kept until it rests; every world on the way. */
async function watched(sim: SimulatedController, limitMs = 120_000): Promise<readonly World[]> {
  const seen: World[] = [];
  const end = sim.clock.now() + limitMs;
  for (;;) {
    const outcome = await sim.pass();
    const world = await sim.world();
    seen.push(world);
    if (outcome.rest && !outcome.failed) return seen;
    if (sim.clock.now() > end) throw new Error(`still ${sim.status().status.because}`);
    await sim.clock.step(Math.min(outcome.nextMs ?? 1_000, 100));
  }
}

const running = ({ swarm }: World, name: string): number => {
  const id = swarm?.services.find((s) => s.name === name)?.id;
  return swarm?.tasks.filter((t) => t.serviceId === id && t.desired === 'running' && t.state === 'running').length ?? 0;
};
const drains = ({ swarm }: World): boolean => swarm?.members.some((m) => m.availability === 'drain') ?? false;

describe('a drain in a simulated cluster', () => {
  it('never reduces the replicas of a service that is moved start-first, and cleans up afterwards', async () => {
    const surge = { 'skep.drain': 'surge' };
    const sim = await shrinking({ name: 'db', replicas: 6, labels: surge, updateOrder: 'start-first' });
    const seen = await watched(sim);
    expect(Math.min(...seen.map((w) => running(w, 'db')))).toBe(6);
    expect(seen.at(-1)?.machines).toHaveLength(3);
    const { services = [] } = (await sim.world()).swarm ?? {};
    expect(services).toMatchObject([{ constraints: ['node.labels.skep.pool==web'], labels: surge }]);
    expect(seen.some(drains)).toBe(true);
  });

  it('briefly reduces the replicas of a service without the label, because Docker stops first', async () => {
    const sim = await shrinking({ name: 'db', replicas: 6, updateOrder: 'start-first' });
    const seen = await watched(sim);
    expect(Math.min(...seen.map((w) => running(w, 'db')))).toBeLessThan(6);
    expect(running(await sim.world(), 'db')).toBe(6);
  });

  it.each([
    ['waits until a global service has stopped', {}, true],
    ['does not wait for a global service that is labelled skip', { 'skep.drain': 'skip' }, false],
  ])('%s', async (_, labels, waits) => {
    const sim = await shrinking({ name: 'proxy', replicas: 'global', stopMs: 20_000, labels });
    const start = sim.clock.now();
    expect((await watched(sim)).at(-1)?.machines).toHaveLength(3);
    expect(sim.clock.now() - start >= 20_000).toBe(waits);
  });

  it('waits for jobs to finish, schedules no new ones on the node, and then drains', async () => {
    const sim = await shrinking({ name: 'sums', replicas: 6, job: true, jobMs: 20_000 });
    const seen = await watched(sim);
    const first = seen.findIndex(drains);
    expect(running(seen[0] as World, 'sums')).toBe(0); // a job's tasks are wanted complete
    const tasks = (w: World | undefined) => w?.swarm?.tasks.filter((t) => t.state === 'running').length;
    expect(tasks(seen[0])).toBe(6);
    expect(tasks(seen[first])).toBe(0);
    expect(seen.at(-1)?.machines).toHaveLength(3);
  });

  it('holds while a task would be unschedulable, and continues once there is capacity', async () => {
    const sim = await shrinking({ name: 'db', replicas: 3, maxReplicasPerNode: 1 });
    await sim.keep();
    expect(sim.status().status.holds).toMatchObject([{ reason: 'Unplaceable' }]);
    expect((await sim.world()).machines).toHaveLength(4);
    await sim.acts.deployService(sim.cluster, { name: 'db', replicas: 2, maxReplicasPerNode: 1 });
    await sim.keep();
    expect((await sim.world()).machines).toHaveLength(3);
  });

  it('removes its constraint if the pool is scaled back up meanwhile', async () => {
    const options = { name: 'db', replicas: 6, labels: { 'skep.drain': 'surge' }, updateOrder: 'start-first' } as const;
    const sim = await shrinking(options);
    const isKeptOff = async () => {
      const { swarm } = await sim.world();
      return swarm?.services.some((s) => s.labels['skep.drain.from'] !== undefined) ?? false;
    };
    while (!(await isKeptOff())) {
      await sim.pass();
      await sim.clock.step(50);
    }
    sim.declare({ workers: { web: 3 } });
    expect(Math.min(...(await watched(sim)).map((w) => running(w, 'db')))).toBe(6);
    expect(await isKeptOff()).toBe(false);
    expect((await sim.world()).swarm?.members.map((m) => m.availability)).toEqual(Array(4).fill('active'));
  });
});

describe('a service that a drain would stop permanently', () => {
  const held = (sim: SimulatedController) => sim.status().status.holds;

  it('is left alone while its update is paused, and moves once that is rolled back', async () => {
    const web: NewService = {
      name: 'web',
      replicas: 6,
      updateOrder: 'start-first',
      constraints: ['node.labels.skep.pool==web'],
    };
    const sim = await shrinking(web);
    await sim.acts.deployService(sim.cluster, { ...web, broken: true });
    const seen = await watched(sim);
    expect(Math.min(...seen.map((w) => running(w, 'web')))).toBe(6);
    expect(held(sim)).toMatchObject([{ why: /its update is paused/, release: /service rollback web/ }].map(matching));
    await sim.acts.deployService(sim.cluster, web);
    await sim.keep();
    expect([held(sim), running(await sim.world(), 'web')]).toEqual([[], 6]);
    expect((await sim.world()).machines).toHaveLength(3);
  });

  it('stays excluded from a node whose removal was canceled while its update is paused, to avoid stopping another task', async () => {
    const labels = { 'skep.drain': 'surge' };
    const sim = await shrinking({ name: 'web', replicas: 6, labels });
    const web = async () => (await sim.world()).swarm?.services[0];
    while ((await web())?.labels['skep.drain.from'] === undefined) {
      await sim.pass();
      await sim.clock.step(50);
    }
    /** As `docker service update` does it: what skep put there stays. */
    const update = async (change: Partial<NewService>) => {
      const { constraints = [], labels: all = {} } = (await web()) ?? {};
      const options = { name: 'web', replicas: 6, constraints: [...constraints], labels: { ...all } };
      await sim.acts.deployService(sim.cluster, { ...options, ...change });
    };
    await update({ broken: true });
    await sim.keep();
    expect(running(await sim.world(), 'web')).toBe(5);
    sim.declare({ workers: { web: 3 } });
    await sim.keep();
    expect([running(await sim.world(), 'web'), held(sim)]).toMatchObject([
      5,
      [{ what: /^let .* accept tasks again$/, why: /paused update/, release: /service rollback web/ }].map(matching),
    ]);
    await update({});
    await sim.keep();
    expect([running(await sim.world(), 'web'), held(sim)]).toEqual([6, []]);
    expect((await sim.world()).swarm?.members.map((m) => m.availability)).toEqual(Array(4).fill('active'));
  });

  it('keeps its last restart attempt: each move uses one, and an update resets them', async () => {
    const db = { name: 'db', replicas: 6, restartMaxAttempts: 1, constraints: ['node.labels.skep.pool==web'] };
    const sim = await shrinking(db);
    await sim.keep();
    expect(running(await sim.world(), 'db')).toBe(6);
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    expect(running(await sim.world(), 'db')).toBe(6);
    expect(held(sim)).toMatchObject(
      [{ why: /restart attempts are exhausted/, release: /service update --force db/ }].map(matching),
    );
  });
});

const matching = ({ why, release }: { readonly why: RegExp; readonly release: RegExp }) => ({
  reason: 'Unplaceable',
  why: expect.stringMatching(why),
  release: expect.stringMatching(release),
});

describe('rebalancing', () => {
  it('spreads services over the new nodes after a rollout, if the spec enables it', async () => {
    const spreadOf = async (rebalance: boolean): Promise<number> => {
      const sim = createSimulatedController();
      const options = { workers: { web: 3 } };
      const rollout = { rebalance, settle: '1s', maxSurge: 0, maxUnavailable: 1 };
      sim.declare({ ...options, spec: { rollout } });
      await sim.keep();
      const constraints = ['node.labels.skep.pool==web'];
      await sim.acts.deployService(sim.cluster, { name: 'db', replicas: 9, constraints });
      await sim.clock.step(2_000);
      sim.declare({ ...options, spec: { rollout, engine: { config: { debug: true } } } });
      await sim.keep(3_600_000);
      const { swarm } = await sim.world();
      const counts = swarm?.members
        .filter((m) => m.labels['skep.pool'] === 'web')
        .map((m) => swarm.tasks.filter((t) => t.nodeId === m.id && t.state === 'running').length);
      expect(counts?.reduce((sum, n) => sum + n)).toBe(9);
      return Math.max(...(counts ?? [])) - Math.min(...(counts ?? []));
    };
    expect(await spreadOf(false)).toBeGreaterThan(1);
    expect(await spreadOf(true)).toBeLessThanOrEqual(1);
  });
});
