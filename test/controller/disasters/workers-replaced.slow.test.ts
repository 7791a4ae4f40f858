import { describe, expect, it } from 'vitest';
import type { World } from '../../../src/providers/simulated/world.ts';
import { injectBootFaults } from '../../../src/simulation/startup-faults.ts';
import { type Film, film, runningIn, swarmIn } from '../../support/planner/film.ts';
import { aCluster, expectWhole, holdsOf, type Keeper, namesOf } from '../../support/planner/healing.ts';

/** What happened when workers were replaced, and what skep does instead. README.md tells what was learnt. */

const MINUTE = 60_000;
const WORKERS = { web: 3 };
const NEWER = { engine: { config: { debug: true } } };
const ON_WEB = ['node.labels.skep.pool==web'];

async function replaced(labels: Record<string, string>): Promise<{ keeper: Keeper; seen: Film }> {
  const keeper = await aCluster({ managers: 1, workers: WORKERS });
  const updateOrder = labels['skep.drain'] === 'surge' ? 'start-first' : 'stop-first';
  await keeper.acts.deployService(keeper.cluster, {
    name: 'shop',
    replicas: 6,
    constraints: ON_WEB,
    labels,
    updateOrder,
  });
  await keeper.clock.step(10_000);
  const before = await namesOf(keeper, 'web');
  keeper.declare({ managers: 1, workers: WORKERS, spec: NEWER });
  const seen = await film(keeper, 60 * MINUTE);
  await expectWhole(keeper, 1, 3);
  expect((await namesOf(keeper, 'web')).filter((id) => before.includes(id))).toEqual([]);
  return { keeper, seen };
}

const pairs = (seen: Film): readonly (readonly [World, World])[] =>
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
    const keeper = await aCluster({ managers: 1, workers: WORKERS });
    const old = await namesOf(keeper);
    /** Machines that are made from now on never boot. */
    const passFor = async (ms: number): Promise<void> => {
      for (const end = keeper.clock.now() + ms; keeper.clock.now() < end; ) {
        await keeper.pass();
        const never = { how: 'never', left: 100 } as const;
        const nature = new AbortController().signal;
        await keeper.worlds.change(keeper.cluster, null, nature, ({ world }) => injectBootFaults(world, never));
        await keeper.clock.step(5_000);
      }
    };
    for (const id of await namesOf(keeper, 'web')) await keeper.acts.freeze(keeper.cluster, id);
    await keeper.clock.step(MINUTE);
    keeper.declare({ managers: 1, workers: WORKERS, spec: NEWER });
    await passFor(20 * MINUTE);
    expect(await namesOf(keeper)).toEqual(old);
    expect(holdsOf(keeper)).toContain('Braked');
    for (const id of await namesOf(keeper, 'web')) await keeper.acts.thaw(keeper.cluster, id);
    await passFor(60 * MINUTE);
    const now = await namesOf(keeper);
    expect(now).toEqual(expect.arrayContaining([...old]));
    expect(now.length).toBeLessThanOrEqual(old.length + 1);
    expect(holdsOf(keeper)).toEqual(['StartupFailed']);
  });
});
