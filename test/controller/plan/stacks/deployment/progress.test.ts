import { describe, expect, it } from 'vitest';
import { phaseOf, reopen } from '../../../../../src/controller/plan/stacks/deployment/progress.ts';
import type { StackSituation } from '../../../../../src/controller/plan/stacks/stack-plan.ts';
import type { DeploymentRecord } from '../../../../../src/model/deployment.ts';
import type { StackRecord } from '../../../../../src/model/stack-record.ts';

const NOW = 1_000_000;
const stack = { declared: { watch: '1m' }, desired: { hash: 'new' }, situation: { now: NOW } } as StackSituation;
const record: StackRecord = { hash: 'new', at: 0, commit: null, services: {}, isClean: false };
const deployment: DeploymentRecord = { hash: 'new', phase: 'done', startedAt: 0, services: {} };
const released = (ageMs: number, hash = 'new') => ({
  releases: [{ hash, at: NOW - ageMs, commit: null, services: {}, verified: {}, jobs: [] }],
});
const suspected = { services: { web: { failure: { reason: 'Crashed', at: 0 } } } } as const;

describe('the phase of a deployment', () => {
  it.each<[DeploymentRecord['phase'], string, Partial<StackRecord>, Partial<DeploymentRecord>?]>([
    ['check', 'a new stack', { hash: '' }],
    ['check', 'new files', { hash: 'old', isClean: true }],
    ['check', 'files that replace an attempt', { hash: '', attempt: { hash: 'old' } }],
    ['submit', 'an attempt', { hash: '', attempt: { hash: 'new' } }],
    ['submit', 'a repair', { hash: '', attempt: { hash: 'new' }, ...released(0) }],
    ['settle', 'submitted files', released(0, 'old')],
    ['watch', 'a recent release', released(60_000)],
    ['watch', 'a recent outage', released(90_000), { services: { web: { outage: { cause: '', endedAt: NOW } } } }],
    ['watch', 'an open verdict', released(90_000), suspected],
    ['done', 'a final verdict', released(90_000), { ...suspected, failure: 'crashed' }],
    ['done', 'an older release', released(60_001)],
    ['done', 'a healthy stack without saved releases', { isClean: true }],
  ])('is %s for %s', (phase, _, fields, progress) => {
    expect(phaseOf(stack, { ...record, ...fields }, { ...deployment, ...progress })).toBe(phase);
  });

  it.each(['submission', 'retry', 'rerun', 'cancelledWithdrawal', 'rollback'] as const)(
    'returns to submit for a %s',
    (reason) => {
      const reopened = reopen({ ...record, ...released(90_000), isClean: true }, reason, { hash: 'new' });
      expect(phaseOf(stack, reopened, deployment)).toBe('submit');
    },
  );
});
