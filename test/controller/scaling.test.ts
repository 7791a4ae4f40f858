import { describe, expect, it } from 'vitest';
import type { NewService } from '../../src/providers/simulated/actions.ts';
import { aCluster, type Keeper, namesOf } from '../support/planner/healing.ts';

const GIB = 2 ** 30;
/** A simulated engine has 2 CPUs and 4 GiB. */
const service = (name: string, replicas: number, gib: number, more: Partial<NewService> = {}): NewService => ({
  name,
  replicas,
  reservations: { nanoCpus: 0, memoryBytes: gib * GIB },
  constraints: ['node.labels.skep.pool==web'],
  ...more,
});
const RANGE = { managers: 1, workers: { web: { count: { min: 1, max: 5 }, idleAfter: '10m' } } } as const;
const deploy = async (keeper: Keeper, options: NewService) =>
  expect(await keeper.acts.deployService(keeper.cluster, options)).toMatchObject({ ok: true });
const MINUTE = 60_000;
/** Makes passes as the loop does: when skep asked for one, or at the resync. */
async function keepFor(keeper: Keeper, ms: number): Promise<void> {
  const end = keeper.clock.now() + ms;
  while (keeper.clock.now() < end) {
    const { nextMs } = await keeper.pass();
    await keeper.clock.step(Math.min(nextMs ?? MINUTE, end - keeper.clock.now()));
  }
}

describe('an autoscaling pool', () => {
  it('adds a node for each unschedulable task, and scales back in', async () => {
    const keeper = await aCluster(RANGE);
    expect(await namesOf(keeper, 'web')).toHaveLength(1);
    await deploy(keeper, service('api', 3, 3));
    await keeper.keep();
    expect(await namesOf(keeper, 'web')).toHaveLength(3);
    await keepFor(keeper, 30 * MINUTE);
    expect(await namesOf(keeper, 'web')).toHaveLength(3);
    await keeper.acts.removeService(keeper.cluster, 'api');
    await keepFor(keeper, 9 * MINUTE);
    expect(await namesOf(keeper, 'web')).toHaveLength(3);
    await keepFor(keeper, 12 * MINUTE);
    expect(await namesOf(keeper, 'web')).toHaveLength(1);
  });

  it('is Updating, not Degraded, while it scales out', async () => {
    const keeper = await aCluster(RANGE);
    await deploy(keeper, service('api', 3, 3));
    const phases = new Set((await keeper.keep()).map(({ status }) => status.phase));
    expect(await namesOf(keeper, 'web')).toHaveLength(3);
    expect([...phases]).toEqual(['Updating', 'Ready']);
  });
});
