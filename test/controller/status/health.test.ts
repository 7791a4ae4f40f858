import { describe, expect, it } from 'vitest';
import { fail } from '../../../src/base/result.ts';
import { indexRowOf } from '../../../src/model/status/index-row.ts';
import type { StatusFile } from '../../../src/model/status/status.ts';
import { aClusterWithJob } from '../plan/jobs/support/a-cluster-with-job.ts';

const condition = ({ status }: StatusFile, name: string) => status.conditions.find(({ type }) => type === name);

async function aHealthyCluster(options: Parameters<typeof aClusterWithJob>[1] = {}) {
  const cluster = await aClusterWithJob('2026-12-01T12:00:00Z', options);
  await cluster.until('2026-12-01T12:05:00Z');
  expect(condition(cluster.sim.status(), 'Healthy')).toMatchObject({ status: 'True', reason: 'AsDeclared' });
  return cluster;
}

describe('the Healthy condition', () => {
  it('is False while a stack has failed, and Ready stays True', async () => {
    const { sim, declare, services, until } = await aHealthyCluster();
    declare({ ...services, web: { image: 'web:2', deploy: { labels: { 'skep.simulated': 'no-image' } } } });
    await until('2026-12-01T12:30:00Z');
    const file = sim.status();
    expect(file.status).toMatchObject({ phase: 'Ready', because: expect.stringMatching(/^stack shop failed: /) });
    expect(condition(file, 'Ready')).toMatchObject({ status: 'True', reason: 'AsDeclared' });
    expect(condition(file, 'Healthy')).toMatchObject({ status: 'False', reason: 'StackFailed' });
    expect(indexRowOf(file)).toMatchObject({ because: file.status.because, problem: { reason: 'StackFailed' } });

    declare(services);
    await until('2026-12-01T13:00:00Z');
    expect(condition(sim.status(), 'Healthy')?.status).toBe('True');
    expect(indexRowOf(sim.status()).problem).toBeUndefined();
  });

  it('is never True while a service that was removed from the files still exists', async () => {
    let isRefused = true;
    const { sim, declare, services, clock, until } = await aHealthyCluster({
      over: ({ stacks, ...world }) => ({
        ...world,
        ...(stacks && {
          stacks: {
            ...stacks,
            remove: async (...args) =>
              isRefused && args[2]?.length
                ? fail({ kind: 'refused', field: null, detail: 'no' })
                : stacks.remove(...args),
          },
        }),
      }),
    });
    declare({ job: services.job });
    const reasons = new Set<string | undefined>();
    for (let i = 0; i < 20; i++) {
      await sim.pass();
      reasons.add(condition(sim.status(), 'Healthy')?.reason);
      await clock.step(5_000);
    }
    expect(reasons).not.toContain('AsDeclared');
    expect(reasons).toContain('StackDegraded');

    isRefused = false;
    await until('2026-12-01T14:00:00Z');
    expect(condition(sim.status(), 'Healthy')?.status).toBe('True');
  });
});
