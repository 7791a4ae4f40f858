import { expect, it } from 'vitest';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

it('a status write that fails on a full disk is retried, and the cluster is still created', async () => {
  const sim = createSimulatedController();
  sim.declare({ workers: { web: 1 } });
  const { write } = sim.ports.statuses;
  sim.ports.statuses.write = () => Promise.reject(new Error('ENOSPC: no space left on device'));
  let outcome = await sim.pass();
  while (!outcome.failed) {
    await sim.clock.step(outcome.nextMs ?? 1_000);
    outcome = await sim.pass();
  }
  expect(outcome.rest).toMatchObject({ ok: false, because: expect.stringContaining('ENOSPC') });
  expect((await sim.world()).machines).toHaveLength(2);
  expect(sim.events.map(({ code }) => code)).toContain('SKP415');
  sim.ports.statuses.write = write;
  await sim.keep();
  expect(sim.status().status.phase).toBe('Ready');
});
