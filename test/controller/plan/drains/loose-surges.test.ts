import { describe, expect, it } from 'vitest';
import { planSurgeCleanup } from '../../../../src/controller/plan/drains/surge.ts';
import type { NodeId } from '../../../../src/model/ids.ts';
import { withSurge } from '../../../../src/model/policy/surge.ts';
import type { Step } from '../../../../src/model/step.ts';
import type { Member, ServiceView, TaskView } from '../../../../src/model/swarm/swarm-view.ts';
import { aMember, aService, aSwarm, aTask } from '../../../support/planner/builders.ts';

const A = 'a' as NodeId;

describe('the constraint that keeps a service off a node', () => {
  const removed = (member: Partial<Member>) => {
    const service = aService('b', withSurge({ constraints: [], labels: {} }, A, true));
    const members = [aMember(A, { availability: 'pause', ...member })];
    return planSurgeCleanup('demo', [], aSwarm({ members, services: [service] })).steps.map((step) => step.kind);
  };
  const leaving = (intent: string) => ({ labels: { 'skep.intent': `${intent}:1` } });
  it.each<[string, Partial<Member>, number]>([
    ['stays while the node is being vacated for removal', leaving('remove'), 0],
    ['stays while the node is being vacated for replacement', leaving('replace'), 0],
    ['is removed when the node is down', { ...leaving('remove'), state: 'down' }, 1],
    ['is removed when the node is drained', { ...leaving('remove'), availability: 'drain' }, 1],
    ['is removed when the node is no longer leaving', {}, 1],
    ['is removed when the node is only held back', leaving('hold-back'), 1],
  ])('%s', (_, member, count) => {
    expect(removed(member)).toEqual(Array.from({ length: count }, () => 'constrain-service'));
  });
});

describe('a node that is being reactivated', () => {
  const back: Step = {
    ...{ kind: 'set-node', node: A, version: 1, hostname: 'old', availability: 'active' },
    ...{ labels: {}, why: 'its drain is no longer wanted' },
  };
  const leaving = aMember(A, { availability: 'pause', labels: { 'skep.intent': 'remove:1' } });
  const plan = (service: Partial<ServiceView>, ...tasks: readonly Partial<TaskView>[]) =>
    planSurgeCleanup(
      'demo',
      [back],
      aSwarm({
        members: [leaving, aMember('b')],
        services: [aService('web', service)],
        tasks: tasks.map((task, i) => aTask('web', i === 0 ? A : 'b', task)),
      }),
    );
  const surged = withSurge({ constraints: [], labels: {} }, A, true);

  it('becomes active immediately when no skep constraint excludes it', () => {
    expect(plan({ constraints: [`node.id!=${A}`] })).toEqual({ steps: [back], holds: [], waits: [] });
  });

  it('becomes active only after the constraint is removed, because Docker would stop the task on an active node', () => {
    const { steps, ...rest } = plan(surged, {});
    expect(steps).toMatchObject([{ kind: 'constrain-service', node: A, on: false }]);
    expect(rest).toEqual({ holds: [], waits: [] });
  });

  it('waits while a replacement for its task is starting', () => {
    const { steps, waits } = plan({ ...surged, updating: true }, {}, { state: 'starting' });
    expect(steps).toEqual([]);
    expect(waits).toMatchObject([{ what: 'web is being updated; then it may run on all nodes again' }]);
    const kinds = (...tasks: readonly Partial<TaskView>[]) =>
      plan({ ...surged, updating: true }, ...tasks).steps.map(({ kind }) => kind);
    expect(kinds({}, {}), 'it has come up').toEqual(['constrain-service']);
    expect(kinds({}, { state: 'pending', nodeId: null }), 'it finds no place').toEqual(['constrain-service']);
  });

  it('is held when removing the constraint would restart a paused update', () => {
    const { steps, holds } = plan(surged, { spared: true });
    expect(steps).toEqual([]);
    expect(holds).toMatchObject([
      { reason: 'Unplaceable', release: expect.stringMatching(/ -- service rollback web/) },
    ]);
  });
});
