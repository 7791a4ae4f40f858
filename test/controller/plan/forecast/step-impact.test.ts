import { describe, expect, it } from 'vitest';
import { annotateSteps } from '../../../../src/controller/plan/forecast/forecast.ts';
import type { NodeId } from '../../../../src/model/ids.ts';
import type { Observed } from '../../../../src/model/observed.ts';
import type { StepImpact } from '../../../../src/model/plan.ts';
import type { Step } from '../../../../src/model/step.ts';
import { anObserved, aService, aTask } from '../../../support/planner/builders.ts';
import { silent } from '../../../support/planner/guard-rows.ts';
import { aSituation, seen } from '../../../support/planner/worlds.ts';

/** What people read of a step before it is taken. */

const at = aSituation({ managers: 3, web: 2 }, { managers: 3, workers: { web: 2 } });
const [W1, W2] = ['n-demo-web-0001', 'n-demo-web-0002'] as [NodeId, NodeId];
const node = { node: W1, version: 10, hostname: 'demo-web-0001', why: 'test' };
const drain: Step = { ...node, kind: 'set-node', availability: 'drain', labels: {} };

function noteOf(step: Step, before: Observed, after = before): StepImpact | undefined {
  return annotateSteps({ steps: [step], before, after, waitMs: 7, durations: {} })[0]?.impact;
}

describe('a drain', () => {
  const services = [
    aService('shop'),
    aService('ended'),
    aService('elsewhere'),
    aService('agent', { mode: 'global', replicas: null }),
    aService('api', { labels: { 'skep.drain': 'surge' } }),
  ];
  const tasks = services.map(({ name }) =>
    aTask(name, name === 'elsewhere' ? W2 : W1, name === 'ended' ? { state: 'complete' } : {}),
  );
  const before = seen({ ...at, swarm: { ...at.swarm, services, tasks } });

  it('lists the services with a brief outage, excluding global and start-first services', () => {
    expect(noteOf(drain, before)).toEqual({ marginAfter: 1, blinks: ['shop'], waitMs: 7, takesMs: 5_000 });
  });

  it('interrupts a service with tasks on two nodes only if its batch drains both', () => {
    const state = seen({ ...at, swarm: { ...at.swarm, services, tasks: [aTask('shop', W1), aTask('shop', W2)] } });
    const steps = [drain, { ...drain, node: W2 }];
    const [first] = annotateSteps({ steps, before: state, after: state, waitMs: 0, durations: {} });
    expect([noteOf(drain, state)?.blinks, first?.impact.blinks]).toEqual([[], ['shop']]);
  });

  it('is the only step that causes an outage', () => {
    expect(noteOf({ ...drain, availability: 'pause' }, before)?.blinks).toEqual([]);
    expect(noteOf({ ...node, kind: 'promote' }, before)?.blinks).toEqual([]);
  });

  it('reports no outage and takes no time when no swarm is observed', () => {
    for (const unseen of [anObserved(), seen(at, silent)])
      expect(noteOf(drain, unseen)).toEqual({ marginAfter: null, blinks: [], waitMs: 7, takesMs: 0 });
  });
});

describe('the manager fault tolerance of a step', () => {
  it('is the value after its batch completes', () => {
    const one = aSituation({ managers: 1 }, {});
    expect(noteOf({ ...node, kind: 'demote' }, seen(at), seen(one))?.marginAfter).toBe(0);
  });
});
