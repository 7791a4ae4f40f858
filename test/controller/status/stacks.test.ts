import { expect, it } from 'vitest';
import { stacksOf } from '../../../src/controller/status/stacks.ts';
import type { StatusInput } from '../../../src/controller/status/status-input.ts';
import type { StackState } from '../../../src/model/stack.ts';
import { shownStacksOf } from '../../../src/report/stacks.ts';
import { aStatus } from '../../cli/support/status-builder.ts';
import { START } from '../../support/planner/builders.ts';

type Stacks = ReturnType<typeof stacksOf>;

const SILENT: StackState = {
  name: 'shop',
  state: 'Waiting',
  because: 'the swarm is unreachable',
  running: 0,
  declared: 0,
  hash: 'h1',
  commit: null,
  recheckMs: null,
  isUnseen: true,
};
const told = (stacks: Stacks, state: StackState): Stacks =>
  stacksOf({
    plan: { stacks: [state] },
    before: { status: { stacks } },
    observed: { cluster: 'demo', now: START },
  } as unknown as StatusInput);

it('a stack keeps its last known state while the swarm is unreachable, unless its files have changed', () => {
  const { recheckMs: _, isUnseen: __, ...seen } = SILENT;
  const before = { ...seen, state: 'Healthy', because: '2 of 2 tasks run', running: 2, since: 'then' } as const;
  const once = told([before], SILENT);
  expect(once).toEqual([{ ...before, because: 'the swarm is unreachable; last known state: 2 of 2 tasks run' }]);
  expect(shownStacksOf(aStatus('demo', { stacks: once, swarm: null }).status)).toMatchObject([{ sign: '?' }]);
  expect(told(once, SILENT), 'it is said once').toEqual(once);
  expect(told([before], { ...SILENT, hash: 'h2' })).toMatchObject([{ state: 'Waiting', hash: 'h2' }]);
});
