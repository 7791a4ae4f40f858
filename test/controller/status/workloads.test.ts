import { expect, it } from 'vitest';
import { servicesOf } from '../../../src/controller/status/workloads.ts';
import { aService, aTask } from '../../support/planner/builders.ts';
import { aSituation } from '../../support/planner/worlds.ts';

it('a service that has completed is not reported as missing tasks', () => {
  const { swarm } = aSituation({ managers: 1 }, {});
  if (!swarm) throw new Error('there is one');
  const facts = { specHash: '', monitorMs: 0, startedAt: null };
  const services = [
    aService('busy', { mode: 'replicated-job', replicas: 1 }),
    aService('job', { mode: 'replicated-job', replicas: 1 }),
    aService('migration', { replicas: 1, deployment: { ...facts, done: 1 } }),
    aService('web', { replicas: 2 }),
  ];
  const [node] = swarm.members;
  const tasks = ['busy', 'web'].map((name) => aTask(name, node?.id ?? ''));
  expect(servicesOf({ ...swarm, services, tasks }).map(({ running, declared }) => [running, declared])).toEqual([
    [1, 1],
    [0, 0],
    [0, 0],
    [1, 2],
  ]);
});

it('a server that exited with 0 and is not restarted has a cause', () => {
  const { swarm } = aSituation({ managers: 1 }, {});
  if (!swarm) throw new Error('there is one');
  const facts = { specHash: '', monitorMs: 0, startedAt: null };
  const services = [
    aService('migration', { restart: 'on-failure', deployment: { ...facts, done: 1 } }),
    aService('web', { restart: 'on-failure', deployment: { ...facts, givenUp: 1 } }),
  ];
  expect(servicesOf({ ...swarm, services, tasks: [] }).map(({ cause }) => cause?.nextStep)).toEqual([
    undefined,
    'set deploy.restart_policy.condition: any, or with format: Compose, restart: unless-stopped',
  ]);
});
