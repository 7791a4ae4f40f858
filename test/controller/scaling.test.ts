import { describe, expect, it } from 'vitest';
import type { NewService } from '../../src/providers/simulated/actions.ts';
import { aCluster, namesOf, type SimulatedController } from '../support/planner/healing.ts';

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
const deploy = async (sim: SimulatedController, options: NewService) =>
  expect(await sim.acts.deployService(sim.cluster, options)).toMatchObject({ ok: true });
const MINUTE = 60_000;
/** Makes passes as the loop does: when skep asked for one, or at the resync. */
async function reconcileFor(sim: SimulatedController, ms: number): Promise<void> {
  const end = sim.clock.now() + ms;
  while (sim.clock.now() < end) {
    const { nextMs } = await sim.pass();
    await sim.clock.step(Math.min(nextMs ?? MINUTE, end - sim.clock.now()));
  }
}

describe('an autoscaling pool', () => {
  it('adds a node for each unschedulable task, and scales back in', async () => {
    const sim = await aCluster(RANGE);
    expect(await namesOf(sim, 'web')).toHaveLength(1);
    await deploy(sim, service('api', 3, 3));
    await sim.keep();
    expect(await namesOf(sim, 'web')).toHaveLength(3);
    await reconcileFor(sim, 30 * MINUTE);
    expect(await namesOf(sim, 'web')).toHaveLength(3);
    await sim.acts.removeService(sim.cluster, 'api');
    await reconcileFor(sim, 9 * MINUTE);
    expect(await namesOf(sim, 'web')).toHaveLength(3);
    await reconcileFor(sim, 12 * MINUTE);
    expect(await namesOf(sim, 'web')).toHaveLength(1);
  });

  it('is Updating, not Degraded, while it scales out', async () => {
    const sim = await aCluster(RANGE);
    await deploy(sim, service('api', 3, 3));
    const phases = new Set((await sim.keep()).map(({ status }) => status.phase));
    expect(await namesOf(sim, 'web')).toHaveLength(3);
    expect([...phases]).toEqual(['Updating', 'Ready']);
  });
});
