import { describe, expect, it } from 'vitest';
import type { StackState } from '../../../src/model/stack.ts';
import type { Condition } from '../../../src/model/status/status.ts';
import { evaluateWait, withDeliveryProblem } from '../../../src/operations/wait/evaluate-wait.ts';
import { aStatus } from '../../cli/support/status-builder.ts';

const condition = (type: Condition['type'], status: Condition['status'] = 'True'): Condition => ({
  type,
  status,
  reason: 'R',
  message: 'm',
  lastTransitionTime: '2026-11-21T14:00:00Z',
});
const hold = {
  reason: 'DeletionHeld',
  what: 'delete demo',
  why: 'nobody confirmed',
  since: '',
  release: 'skep confirm demo',
} as const;

describe('waiting for Ready', () => {
  const ready = (file: Parameters<typeof evaluateWait>[0], specHash: string | null = 'hash-1') =>
    evaluateWait(file, { for: 'Ready', specHash }).kind;

  it.each([
    ['no status yet', null, 'waiting'],
    ['all as declared', aStatus(), 'done'],
    ['reconciling', aStatus('demo', { conditions: [condition('Ready'), condition('Reconciling')] }), 'waiting'],
    ['Ready unknown', aStatus('demo', { conditions: [condition('Ready', 'Unknown')] }), 'waiting'],
    ['another generation observed', aStatus('demo', {}, { generation: 2 }), 'waiting'],
    ['in progress', aStatus('demo', { phase: 'Creating' }), 'waiting'],
    ['stalled', aStatus('demo', { phase: 'Degraded', conditions: [condition('Stalled')] }), 'failed'],
    ['held', aStatus('demo', { phase: 'Held' }), 'failed'],
    ['paused', aStatus('demo', { phase: 'Paused' }), 'failed'],
    ['being deleted', aStatus('demo', { phase: 'Deleting' }, { deletionTimestamp: '2026-11-21T14:00:00Z' }), 'failed'],
    ['a tombstone of an earlier cluster', aStatus('demo', { phase: 'Deleted' }), 'waiting'],
    ['retained without a spec', aStatus('demo', { phase: 'Orphaned' }), 'failed'],
  ] as const)('%s', (_, file, kind) => {
    expect(ready(file)).toBe(kind);
  });

  it('ignores the status of another spec version, whether Ready or stalled', () => {
    expect(ready(aStatus(), 'hash-2')).toBe('waiting');
    expect(ready(aStatus('demo', { phase: 'Held', conditions: [condition('Stalled')] }), 'hash-2')).toBe('waiting');
  });

  it('fails when this version was seen but not accepted', () => {
    const file = aStatus('demo', { specHash: 'hash-2', observedSpecHash: 'hash-1', phase: 'Held' });
    expect(ready(file, 'hash-2')).toBe('failed');
    expect(ready(aStatus('demo', { specHash: 'hash-2', observedSpecHash: 'hash-1' }), 'hash-2')).toBe('waiting');
  });

  it('waits for the spec in the specs directory when none is given', () => {
    expect(ready(aStatus('demo', { specHash: 'hash-2' }), null)).toBe('waiting');
    expect(ready(aStatus(), null)).toBe('done');
  });
});

describe('waiting for Deleted', () => {
  it.each([
    ['never existed', null, 'done'],
    ['a tombstone', aStatus('demo', { phase: 'Deleted' }), 'done'],
    ['still unchanged', aStatus(), 'waiting'],
    ['in progress', aStatus('demo', { phase: 'Deleting', specHash: null }), 'waiting'],
    ['stalled while in progress', aStatus('demo', { phase: 'Deleting', conditions: [condition('Stalled')] }), 'failed'],
    ['held', aStatus('demo', { phase: 'Held', holds: [hold] }), 'failed'],
    ['held for another reason before', aStatus('demo', { phase: 'Held' }), 'waiting'],
    ['retained', aStatus('demo', { phase: 'Orphaned' }), 'failed'],
  ] as const)('%s', (_, file, kind) => {
    expect(evaluateWait(file, { for: 'Deleted', specHash: null }).kind).toBe(kind);
  });
});

describe('waiting for StacksReady', () => {
  const stack = (state: StackState['state'], hash = 'h2') => {
    const rest = { because: '', running: 1, declared: 1, commit: null, since: '' };
    return aStatus('demo', { stacks: [{ name: 'shop', state, hash, ...rest }] });
  };
  it.each([
    ['healthy', stack('Healthy'), 'done'],
    ['healthy in an older version', stack('Healthy', 'h1'), 'waiting'],
    ['in progress', stack('Deploying'), 'waiting'],
    ['rolled back', stack('RolledBack'), 'failed'],
    ['rolled back in an older version', stack('RolledBack', 'h1'), 'waiting'],
    ['held', stack('Held'), 'failed'],
    ['not deployed yet', aStatus(), 'waiting'],
  ] as const)('%s', (_, file, kind) => {
    expect(evaluateWait(file, { for: 'StacksReady', specHash: 'hash-1', stacks: { shop: 'h2' } }).kind).toBe(kind);
  });
});

describe('waiting for Deployed', () => {
  const since = '2026-11-21T14:00:00Z';
  const stack = { name: 'shop', because: '', running: 1, declared: 1, hash: 'files', commit: null, since };
  const healthy = { stacks: [{ ...stack, state: 'Healthy' as const }] };
  const failed = { stacks: [{ ...stack, state: 'Failed' as const }] };

  const cause = { reason: 'Crashed', message: 'its process exits with code 3', nextStep: '' } as const;
  const crashingIn = (stack: string) => ({ services: [{ name: 'web', stack, running: 1, declared: 1, cause }] });

  it.each([
    ['ready nodes and healthy stacks', healthy, 'done'],
    ['a crash loop in a stack', { ...healthy, ...crashingIn('shop') }, 'waiting'],
    ['a crash loop in a stack that skep does not deploy', { ...healthy, ...crashingIn('x') }, 'done'],
    ['healthy stacks while nodes are replaced', { ...healthy, phase: 'Updating' }, 'waiting'],
    ['a failed stack while nodes are replaced', { ...failed, phase: 'Updating' }, 'failed'],
    ['a paused cluster', { ...healthy, phase: 'Paused' }, 'failed'],
    ['a status that could not be refreshed', { ...healthy, staleSince: since }, 'waiting'],
  ] as const)('%s', (_, fields, kind) => {
    const target = { for: 'Deployed', specHash: 'hash-1', stacks: { shop: 'files' } } as const;
    expect(evaluateWait(aStatus('demo', fields), target).kind).toBe(kind);
  });
});

it('names a failed fetch only while the controller has not seen the files', () => {
  const notices = [{ kind: 'ControllerTask', what: 'cannot fetch main', cure: 'push the branch' }] as const;
  const file = aStatus('demo', { notices: [...notices], observedSpecHash: 'old' });
  const target = { for: 'Ready', specHash: 'new' } as const;
  expect(withDeliveryProblem(evaluateWait(file, target), file, undefined, target)).toMatchObject({
    reason: expect.stringMatching(/has not seen this version .*: cannot fetch main$/),
  });
  const other = { kind: 'waiting', reason: 'a node is starting' } as const;
  expect(withDeliveryProblem(other, file, undefined, target)).toEqual(other);
});

describe("the wait of skep deploy, after a colleague's version has replaced its spec", () => {
  const route = { host: 'shop.test', service: 'shop_web', port: 80 };
  const target = {
    for: 'Deployed',
    specHash: 'mine',
    stacks: { shop: 'files-2' },
    only: { stack: 'shop', after: [], needsCluster: false },
    successor: { earlierHash: 'earlier', routes: [route] },
  } as const;
  const rest = { because: '', running: 1, declared: 1, commit: null, since: '2026-11-21T14:00:00Z' };
  it.each([
    ['with the same files and routes', 'later', 'files-2', 80, 'done'],
    ['with other files', 'later', 'files-1', 80, 'waiting'],
    ['with another port', 'later', 'files-2', 81, 'waiting'],
    ['but not the version before it', 'earlier', 'files-2', 80, 'waiting'],
  ])('%s', (_, specHash, hash, port, kind) => {
    const stack = { name: 'shop', state: 'Healthy', hash, ...rest } as const;
    const routes = [{ ...route, port, stack: 'shop', state: 'Configured', because: '' } as const];
    const file = aStatus('demo', { specHash, observedSpecHash: specHash, stacks: [stack], routes });
    expect(evaluateWait(file, target).kind).toBe(kind);
  });

  it("waits for a restart of the proxy only if the stack's routes have changed", () => {
    const routes = [{ ...route, stack: 'shop', state: 'Configured', because: '', isUpdating: true } as const];
    const stacks = [{ name: 'shop', state: 'Healthy', hash: 'files-2', ...rest } as const];
    const file = aStatus('demo', { specHash: 'mine', observedSpecHash: 'mine', routes, stacks });
    const kindOf = (keepsRoutes: boolean) =>
      evaluateWait(file, { ...target, stacks: {}, only: { ...target.only, keepsRoutes } }).kind;
    expect([kindOf(false), kindOf(true)]).toEqual(['waiting', 'done']);
  });

  it('waits for a stack that the status does not list yet, even if its files are unknown', () => {
    const file = aStatus('demo', { specHash: 'mine', observedSpecHash: 'mine' });
    expect(evaluateWait(file, { ...target, stacks: {} }).kind).toBe('waiting');
  });
});

it.each([
  ['Unreached', 'waiting'],
  ['SpecInvalid', 'failed'],
])('the wait for one stack, whose spec is not applied yet to a cluster stalled by %s, is %s', (reason, kind) => {
  const stalled = { type: 'Stalled', status: 'True', reason, message: '', lastTransitionTime: '' } as const;
  const file = aStatus('demo', { phase: 'Degraded', specHash: 'new', observedSpecHash: 'old', conditions: [stalled] });
  const target = { for: 'Deployed', specHash: 'new' } as const;
  expect(evaluateWait(file, { ...target, only: { stack: 'shop', after: [], needsCluster: false } }).kind).toBe(kind);
  expect(evaluateWait(file, target).kind).toBe('failed');
});
