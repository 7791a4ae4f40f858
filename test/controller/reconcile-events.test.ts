import { describe, expect, it } from 'vitest';
import { fail } from '../../src/base/result.ts';
import { emitReconcileEvents } from '../../src/controller/reconcile-events.ts';
import type { StackState } from '../../src/model/stack.ts';
import type { StatusFile } from '../../src/model/status/status.ts';
import { type Step, stepKeyOf } from '../../src/model/step.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { collectEvents } from './loop/support/collect-events.ts';

const withStack = (state: StackState['state']) =>
  aStatus('demo', {
    stacks: [
      {
        name: 'shop',
        state,
        because: '2 of 2 tasks run',
        running: 2,
        declared: 2,
        hash: 'h',
        commit: '1a2b3c4d5e',
        since: '',
      },
    ],
  });

describe('reconciliation events', () => {
  it.each([
    ['Deploying', 'Healthy', ['shop is Healthy (commit 1a2b3c4d): 2 of 2 tasks run']],
    ['Deploying', 'RolledBack', ['shop is RolledBack (commit 1a2b3c4d): 2 of 2 tasks run']],
    ['Deploying', 'Deploying', []],
    // A node was replaced, and nothing deployed.
    ['Degraded', 'Healthy', []],
  ] as const)('report the outcome of a deployment: %s, then %s', (before, after, told) => {
    const sink = collectEvents();
    emitReconcileEvents(sink, withStack(before), withStack(after), { results: [] });
    expect(sink.events.filter(({ code }) => code === 'SKP211').map(({ data }) => data?.what)).toEqual(told);
  });
});

it('a version conflict is a warning only when it repeats', () => {
  const step = { kind: 'remove-machine', machine: 'w1', why: '' } as Step;
  const results = [{ step, result: fail({ kind: 'conflict', what: 'w1' } as const), durationMs: 1 }];
  const codesAfter = (before: StatusFile) => {
    const sink = collectEvents();
    emitReconcileEvents(sink, before, aStatus('demo'), { results });
    return sink.events.map(({ code }) => code);
  };
  expect(codesAfter(aStatus('demo'))).toEqual(['SKP308']);
  const lastFailure = { step: stepKeyOf(step), problem: 'conflict' } as const;
  expect(codesAfter(aStatus('demo', { lastFailure }))).toEqual(['SKP303']);
});

function eventsOf(code: string, before: StatusFile, after: StatusFile) {
  const sink = collectEvents();
  emitReconcileEvents(sink, before, after, { results: [] });
  return sink.events.filter((event) => event.code === code).map(({ data }) => data?.what);
}

it('the return to Ready says that it concerns only the nodes, if a stack has a problem', () => {
  const before = aStatus('demo', { phase: 'Degraded' });
  expect(eventsOf('SKP202', before, withStack('Degraded')).join()).toContain('Ready: the nodes are ready, but ');
  expect(eventsOf('SKP202', before, withStack('Healthy')).join()).not.toContain('but');
});
