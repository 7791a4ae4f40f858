import { expect, it } from 'vitest';
import { revertAdvice } from '../../../src/report/releases.ts';
import { aStatus } from '../support/status-builder.ts';

it.each([
  ['127.0.0.1:0/shop/web:0123456789abcdef', 'keep those migrations'],
  ['shop/web:2', 'restore its current definition'],
])('the advice for a revert with a changed job of the image %s is to %s', (image, advice) => {
  const stack = {
    name: 'shop',
    state: 'RolledBack',
    because: '',
    running: 1,
    declared: 1,
    hash: 'h',
    commit: null,
    since: '',
  } as const;
  const lastHealthy = { at: '', commit: null, changedJobs: ['shop_migrate'] };
  const [warning] = revertAdvice(
    aStatus('demo').status,
    { ...stack, lastHealthy, services: [{ name: 'shop_migrate', image }] },
    [],
  );
  expect(warning).toContain(advice);
});
