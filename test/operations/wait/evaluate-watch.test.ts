import { describe, expect, it } from 'vitest';
import { evaluateWatch } from '../../../src/operations/wait/evaluate-watch.ts';

const deployment = { hash: 'a', phase: 'watch', result: 'Succeeded' };

describe('the watch of a release', () => {
  it.each<[string, string, object, object?]>([
    ['watching', 'skep 0.11 calls the stack Degraded for an exit with 0', { state: 'Degraded' }],
    ['failed', 'an operator has started a rollback', { rollback: { by: 'ana' } }],
    ['failed', 'the stack is gone', { name: 'other' }],
    ['unknown', 'the stack waits for a backup', { state: 'Waiting', deployment: undefined }],
    ['unknown', 'the status is stale', {}, { staleSince: '2027-01-01T00:00:00Z' }],
    ['unknown', 'the cluster is paused', {}, { phase: 'Paused' }],
    ['passed', 'later files cannot be read', { state: 'Failed', hash: null, deployment: undefined }],
  ])('is %s if %s', (kind, _, stack, status) => {
    const stacks = [{ name: 'shop', hash: 'a', state: 'Healthy', deployment, ...stack }];
    expect(evaluateWatch({ stacks, ...status } as never, 'shop', 'a').kind).toBe(kind);
  });
});
