import { expect, it } from 'vitest';
import { createKeeper } from '../support/planner/keeper.ts';

it('a status write that fails on a full disk is retried, and the cluster is still created', async () => {
  const keeper = createKeeper();
  keeper.declare({ workers: { web: 1 } });
  const { write } = keeper.ports.statuses;
  keeper.ports.statuses.write = () => Promise.reject(new Error('ENOSPC: no space left on device'));
  let outcome = await keeper.pass();
  while (!outcome.failed) {
    await keeper.clock.step(outcome.nextMs ?? 1_000);
    outcome = await keeper.pass();
  }
  expect(outcome.rest).toMatchObject({ ok: false, because: expect.stringContaining('ENOSPC') });
  expect((await keeper.world()).machines).toHaveLength(2);
  expect(keeper.events.map(({ code }) => code)).toContain('SKP415');
  keeper.ports.statuses.write = write;
  await keeper.keep();
  expect(keeper.status().status.phase).toBe('Ready');
});
