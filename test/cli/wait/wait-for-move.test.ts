import { join } from 'node:path';
import { expect, it } from 'vitest';
import { waitForMove } from '../../../src/cli/wait/wait-for-move.ts';
import { createCliHarness, NOW } from '../support/cli-context.ts';
import { aStatus, putStatus } from '../support/status-builder.ts';

it.each([
  ['NotMoved', 0],
  ['Moved', 1],
] as const)('the cancellation of a move that ends as %s exits %i', async (state, code) => {
  const { dir, context } = await createCliHarness();
  const askedAt = new Date(NOW).toISOString();
  const move = { service: 'db', from: 'w1', to: 'w2', state, because: '', askedAt, awaySeconds: 3 };
  await putStatus(dir, aStatus('demo', { move }));
  const awaited = { name: 'demo', service: 'db', replicas: 1, since: NOW, statusDir: join(dir, 'status') };
  expect(await waitForMove({ ...awaited, isCancelled: true }, context)).toBe(code);
});
