import { describe, expect, it } from 'vitest';
import { countNodes } from '../../src/controller/status/nodes-status.ts';
import { headlineProblemOf } from '../../src/model/status/health.ts';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import type { ServiceView, TaskView } from '../../src/model/swarm/swarm-view.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { aMember, anInfrastructure, aService, aSwarm, aTask } from '../support/planner/builders.ts';

const reasonOf = (fields: Partial<ClusterStatus>) => headlineProblemOf(aStatus('demo', fields).status)?.reason;

describe('the headline', () => {
  it('shows a service that has left its volume', () => {
    expect(reasonOf({ notices: [{ kind: 'VolumeLeft', what: 'db left w1', cure: '' }] })).toBe('VolumeLeft');
  });

  it.each([
    ['NotRestored', 'NotRestored'],
    ['RowsLost', 'BackupShrank'],
    ['IntervalAdjusted', undefined],
  ] as const)('shows the backup warning %s as %s', (reason, shown) => {
    const backup = { service: 'db', state: 'Good', because: '', lastGoodAt: null, bytes: null } as const;
    expect(reasonOf({ backups: [{ ...backup, warnings: [{ reason, message: '' }] }] })).toBe(shown);
  });

  it.each<readonly [string, Partial<ServiceView>, readonly Partial<TaskView>[], string | undefined]>([
    [
      'a global service without a running task',
      { mode: 'global', replicas: null },
      [{ state: 'pending' }],
      'ServiceDown',
    ],
    [
      'a global service that is starting on one node',
      { mode: 'global', replicas: null },
      [{}, { state: 'pending' }],
      undefined,
    ],
    ['a service whose only task has failed', { replicas: 1 }, [], 'ServiceDown'],
    ['a one-shot service that has completed', { replicas: 1, done: 1 }, [], undefined],
  ])('evaluates %s', (_, service, tasks, shown) => {
    const swarm = aSwarm({
      members: [aMember('w1')],
      services: [aService('web', service)],
      tasks: tasks.map((task) => aTask('web', 'w1', task)),
    });
    const { servicesBelowStrength } = countNodes(null, anInfrastructure([]), swarm, null);
    expect(reasonOf({ servicesBelowStrength })).toBe(shown);
  });
});
