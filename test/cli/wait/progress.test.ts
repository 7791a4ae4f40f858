import { expect, it } from 'vitest';
import { createProgressFilter } from '../../../src/cli/wait/progress-filter.ts';
import { storedDiagnosis } from '../../../src/model/diagnosis.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { aStatus, putStatus } from '../support/status-builder.ts';

it('a wait prints its first step at once, and a later one only if it lasts', () => {
  const shouldPrint = createProgressFilter(2_000, true);
  const polls = [
    ['demoting', 0],
    ['no leader', 250],
    ['draining', 1_500],
    ['draining', 3_500],
  ] as const;
  expect(polls.filter(([line, at]) => shouldPrint(line, at))).toEqual([polls[0], polls[3]]);
});

it('a failed wait prints the cause first, and each next step in a line of its own', async () => {
  const { dir, run, stderr } = await createCliHarness();
  const diagnosis = storedDiagnosis({
    cause: 'its update failed',
    nextSteps: [{ text: 'read its log' }, { text: 'roll back' }],
  });
  const stack = { name: 'shop', state: 'Failed', running: 0, declared: 1, hash: 'h', commit: null, since: '' } as const;
  const cause = { reason: 'OutOfMemory', message: 'out of memory', nextStep: '' } as const;
  const services = [{ name: 'shop_web', stack: 'shop', running: 0, declared: 1, cause }];
  await putStatus(dir, aStatus('demo', { stacks: [{ ...stack, ...diagnosis }], services }));
  expect(await run('wait', 'demo', '--for=StacksReady')).toBe(1);
  expect(stderr.text()).toContain(
    'stack shop: its update failed. Cause in shop_web: out of memory\n  Next: read its log\n        roll back\n',
  );
});
