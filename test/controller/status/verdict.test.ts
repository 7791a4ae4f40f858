import { expect, it } from 'vitest';
import { evaluateCluster, type VerdictInput } from '../../../src/controller/status/verdict.ts';
import type { Plan } from '../../../src/model/plan.ts';
import { anObserved, aRecord, START } from '../../support/planner/builders.ts';

const WAITS: Plan = {
  ...{ batch: [], holds: [], differences: [], drift: [], asDeclared: false },
  waits: [{ what: 'm1 settles', recheckMs: 1_000 }],
};

it('a held in-place upgrade is reported as an update, not a problem, when it resumes', () => {
  const rollout = { startedAt: START, state: 'well', since: START, weak: [] } as const;
  const phaseWith = (over: Parameters<typeof aRecord>[0]) => {
    const record = aRecord({ firstReadyAt: START, ...over });
    const observed = anObserved({ record: { ok: true, value: record } });
    const told = { declared: { kind: 'broken', errors: [] }, observed, plan: WAITS, record, failed: [] };
    return evaluateCluster(told as unknown as VerdictInput, { phase: 'Held', observedGeneration: record.generation })
      .phase;
  };
  expect([phaseWith({ rollout }), phaseWith({ rollout: null })]).toEqual(['Updating', 'Degraded']);
});
