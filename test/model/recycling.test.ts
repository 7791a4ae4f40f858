import { describe, expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import { serviceHealthOf } from '../../src/model/service/health.ts';
import type { TaskDetail } from '../../src/model/service/inspection.ts';
import { recyclingOf } from '../../src/model/service/recycling.ts';

const NOW = 1_000_000;
const task = { name: 'worker.1', isCurrentSpec: true, error: null, changedAt: NOW };
const exited = { ...task, createdAt: 1, desired: 'shutdown', state: 'complete' };
const next = { ...task, createdAt: 2, desired: 'ready', state: 'ready' };

describe('a replica that has exited with 0', () => {
  it.each<[string, Partial<TaskDetail>, Partial<TaskDetail>, number | undefined]>([
    ['waits during any restart delay', {}, { changedAt: 0 }, 1],
    ['waits while its next task starts', {}, { desired: 'running', state: 'starting' }, 1],
    ['is missing if that start hangs', {}, { desired: 'running', state: 'starting', changedAt: 0 }, 0],
    ['is missing if no node takes it', {}, { state: 'pending', error: 'no suitable node' }, 0],
    ['does not recycle itself if it was unhealthy', { unhealthy: true }, {}, undefined],
    ['does not recycle itself if its engine stopped it', { engineRestart: 'during' }, {}, undefined],
    ['does not recycle itself if it has crashed since', {}, { desired: 'shutdown', state: 'failed' }, undefined],
  ])('%s', (_, exit, successor, waiting) => {
    const tasks = [
      { ...exited, ...exit },
      { ...next, ...successor },
    ] as TaskDetail[];
    expect(recyclingOf(tasks, () => false, NOW).recycling?.waiting).toBe(waiting);
  });
});

it.each([
  ['Healthy', 0, { worker: 'a' }],
  ['Failing', 1, { worker: 'a' }],
  ['Failing', 0, {}],
])('a worker is %s if it keeps exiting with %i, and the record expects %o', (health, exitCode, recycling) => {
  const status = {
    servicesBelowStrength: [],
    notices: [{ kind: 'RecurringCrashes', subject: { name: 'worker' } }],
    observation: {
      record: ok({ deployments: { shop: { recycling } } }),
      swarm: ok({ services: [{ name: 'worker', recurringCrash: { exitCode } }] }),
    },
  };
  expect(serviceHealthOf({ name: 'worker', running: 1, declared: 1 }, status as never)).toBe(health);
});
