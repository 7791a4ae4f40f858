import { expect, it } from 'vitest';
import { waitForMove } from '../../../src/cli/wait/wait-for-move.ts';
import { createCliHarness } from '../support/cli-context.ts';

it('the wait for a move fails once its request has been queued for more than a day', async () => {
  const { context, dir, stderr } = await createCliHarness();
  const since = context.clock.now() - 25 * 3_600_000;
  const awaited = { name: 'demo', service: 'db', to: 'w2', since, statusDir: dir, readMove: async () => undefined };
  expect(await waitForMove(awaited, context)).toBe(1);
  expect(stderr.text()).toContain('did not start within a day');
});
