import { describe, expect, it } from 'vitest';
import { planDroppedTasks } from '../../../../src/controller/plan/services/dropped-tasks.ts';
import type { Situation } from '../../../../src/controller/plan/situation.ts';
import { STACK_LABEL } from '../../../../src/model/stack.ts';
import { PLAIN_SERVICE, type ServiceView, type TaskView } from '../../../../src/model/swarm/swarm-view.ts';
import { aMember, aSwarm } from '../../../support/planner/builders.ts';

const node = aMember('n1', { hostname: 'w1' });
const pending: TaskView = {
  ...{ id: 't', serviceId: 's', nodeId: null, desired: 'running', state: 'pending' },
  ...{ detail: null, restarts: 0 },
};
const dropped: TaskView = { ...pending, isDropped: true };

function restarted(tasks: readonly TaskView[], service: Partial<ServiceView> = {}): readonly string[] {
  const services = [{ ...PLAIN_SERVICE, id: 's', name: 'shop_db', labels: { [STACK_LABEL]: 'shop' }, ...service }];
  const situation = { swarm: aSwarm({ members: [node], services, tasks }), stacks: [{ name: 'shop' }] };
  return planDroppedTasks(situation as unknown as Situation).flatMap((step) => ('name' in step ? step.name : []));
}

describe('a service whose pending task Docker no longer schedules', () => {
  it('is restarted once a node can run it', () => {
    expect(restarted([dropped], { constraints: ['node.hostname==w2'] })).toEqual([]);
    expect(restarted([dropped], { constraints: ['node.hostname==w1'] })).toEqual(['shop_db']);
    expect(restarted([pending])).toEqual([]);
  });

  it('is left alone if a restart would stop a task or run a job, or if skep did not deploy it', () => {
    expect(restarted([dropped, { ...pending, id: 'u', nodeId: node.id, state: 'running' }])).toEqual([]);
    expect(restarted([dropped], { mode: 'replicated-job' })).toEqual([]);
    expect(restarted([dropped], { labels: {} })).toEqual([]);
  });
});
