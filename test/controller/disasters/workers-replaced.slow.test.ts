import { describe, expect, it } from 'vitest';
import type { World } from '../../../src/providers/simulated/world.ts';
import { injectBootFaults } from '../../../src/simulation/startup-faults.ts';
import {
  aCluster,
  expectConverged,
  holdsOf,
  namesOf,
  type SimulatedController,
} from '../../support/planner/healing.ts';
import { recordWorlds, runningIn, swarmIn, type WorldHistory } from '../../support/planner/record-worlds.ts';

/** What happened when workers were replaced, and what skep does instead. README.md tells what was learnt. */

const MINUTE = 60_000;
const WORKERS = { web: 3 };
const NEWER = { engine: { config: { debug: true } } };
const ON_WEB = ['node.labels.skep.pool==web'];

async function replaced(labels: Record<string, string>): Promise<{ sim: SimulatedController; seen: WorldHistory }> {
  const sim = await aCluster({ managers: 1, workers: WORKERS });
  const updateOrder = labels['skep.drain'] === 'surge' ? 'start-first' : 'stop-first';
  await sim.acts.deployService(sim.cluster, {
    name: 'shop',
    replicas: 6,
    constraints: ON_WEB,
    labels,
    updateOrder,
  });
  await sim.clock.step(10_000);
  const before = await namesOf(sim, 'web');
  sim.declare({ managers: 1, workers: WORKERS, spec: NEWER });
  const seen = await recordWorlds(sim, 60 * MINUTE);
  await expectConverged(sim, 1, 3);
  expect((await namesOf(sim, 'web')).filter((id) => before.includes(id))).toEqual([]);
  return { sim, seen };
}

const pairs = (seen: WorldHistory): readonly (readonly [World, World])[] =>
  seen.slice(1).map((world, i) => [seen[i] as World, world] as const);
const drainedIn = (world: World): readonly string[] =>
  swarmIn(world)
    .members.filter((m) => m.availability === 'drain')
    .map((m) => m.id);

/**
 * https://github.com/docker-archive/for-aws/issues/165
 * Another instance type for workers; old ones were terminated before their tasks ran elsewhere, minutes without
 * service.
 */
describe('docker-archive/for-aws #165', () => {
  it('removes a worker and starts the next drain only after all its tasks run elsewhere', async () => {
    const { seen } = await replaced({});
    const went = pairs(seen).flatMap(([before, after]) =>
      before.machines
        .filter((m) => m.pool === 'web' && !after.machines.some(({ id }) => id === m.id))
        .map((m) => ({ m, before })),
    );
    expect(went).toHaveLength(3);
    expect(went.map(({ m, before }) => [runningIn(before, 'shop', m), runningIn(before, 'shop')])).toEqual(
      Array(3).fill([0, 6]),
    );
    const begun = pairs(seen).filter(([before, after]) =>
      drainedIn(after).some((id) => !drainedIn(before).includes(id)),
    );
    expect(begun.map(([before]) => runningIn(before, 'shop'))).toEqual(Array(begun.length).fill(6));
    // Docker stops a task before it starts the next: what one node carries is the most that ever lacks.
    expect(Math.min(...seen.map((world) => runningIn(world, 'shop')))).toBeGreaterThanOrEqual(3);
  });

  it('never runs a service labeled skep.drain=surge below its replica count', async () => {
    const { seen } = await replaced({ 'skep.drain': 'surge' });
    expect(Math.min(...seen.map((world) => runningIn(world, 'shop')))).toBe(6);
  });
});

/**
 * https://github.com/kubernetes-sigs/cluster-api/pull/13020
 * A rollout began while no machine was available, and went on although the new ones never came.
 */
describe('kubernetes-sigs/cluster-api #13020', () => {
  it('removes no old worker while none is available or the new ones never join', async () => {
    const sim = await aCluster({ managers: 1, workers: WORKERS });
    const old = await namesOf(sim);
    /** Machines that are made from now on never boot. */
    const passFor = async (ms: number): Promise<void> => {
      for (const end = sim.clock.now() + ms; sim.clock.now() < end;) {
        await sim.pass();
        const never = { how: 'never', left: 100 } as const;
        const nature = new AbortController().signal;
        await sim.worlds.change(sim.cluster, null, nature, ({ world }) => injectBootFaults(world, never));
        await sim.clock.step(5_000);
      }
    };
    for (const id of await namesOf(sim, 'web')) await sim.acts.freeze(sim.cluster, id);
    await sim.clock.step(MINUTE);
    sim.declare({ managers: 1, workers: WORKERS, spec: NEWER });
    await passFor(20 * MINUTE);
    expect(await namesOf(sim)).toEqual(old);
    expect(holdsOf(sim)).toContain('Braked');
    for (const id of await namesOf(sim, 'web')) await sim.acts.thaw(sim.cluster, id);
    await passFor(60 * MINUTE);
    const now = await namesOf(sim);
    expect(now).toEqual(expect.arrayContaining([...old]));
    expect(now.length).toBeLessThanOrEqual(old.length + 1);
    expect(holdsOf(sim)).toEqual(['StartupFailed']);
  });
});
