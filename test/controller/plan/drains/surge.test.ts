import { describe, expect, it } from 'vitest';
import { planSurge } from '../../../../src/controller/plan/drains/surge.ts';
import type { NodeId } from '../../../../src/model/ids.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aMember, aService, aSwarm, aTask } from '../../../support/planner/builders.ts';

/** Services leave a node start-first, one after the other, before it is drained. */

const A = 'a' as NodeId;
const surge = (order?: string): Partial<ServiceView> => ({
  labels: { 'skep.drain': 'surge', ...(order !== undefined && { 'skep.drain.order': order }) },
});
/** Each runs one task on the node that is left. */
function next(services: readonly ServiceView[], strength = '') {
  const labels = { 'skep.intent': 'remove:1', 'skep.strength': strength };
  const leaving = aMember(A, { hostname: 'old', availability: 'pause', labels });
  const tasks = services.map(({ name }) => aTask(name, A));
  return planSurge(leaving, aSwarm({ members: [leaving, aMember('b')], services, tasks }));
}

describe('the next service to move off a node before its drain', () => {
  it('is the first by drain order, then by name, among those that opt in', () => {
    const services = [
      aService('a'),
      aService('job', { ...surge('-9'), mode: 'replicated-job' }),
      aService('a-last', surge('2')),
      aService('c', surge()),
      aService('b', { ...surge(), version: 7, updateOrder: 'start-first' }),
    ];
    expect(next(services)).toEqual({
      ...{ kind: 'constrain-service', service: 'service-b', name: 'b', version: 7, node: A, hostname: 'old', on: true },
      why: 'the service moves off old first',
    });
  });

  it('gets a brief outage warning when its update order causes one', () => {
    expect(next([aService('b', surge())])?.why).toBe(
      'the service moves off old first (its update order is stop-first: expect a brief outage)',
    );
  });

  it('waits only until the previous service has regained its task count', () => {
    const afterX = (over: Partial<ServiceView>) => next([aService('b', surge()), aService('x', over)], 'service-x:9');
    expect(afterX({ ...surge('9'), replicas: 9 })).toBeNull();
    expect(afterX({ replicas: 9 })).toMatchObject({ name: 'b' });
  });
});
