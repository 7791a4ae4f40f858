import { describe, expect, it } from 'vitest';
import {
  degradedServices,
  servicesAwaitedOn,
  taskCountsLabel,
} from '../../../../src/controller/plan/drains/task-counts.ts';
import type { ServiceView, TaskView } from '../../../../src/model/swarm/swarm-view.ts';
import { aMember, aService, aSwarm, aTask } from '../../../support/planner/builders.ts';

describe('the task count of a service', () => {
  const members = [
    aMember('a'),
    aMember('b'),
    aMember('drained', { availability: 'drain' }),
    aMember('down', { state: 'down' }),
  ];
  const swarmOf = (services: readonly ServiceView[], ...tasks: readonly TaskView[]) =>
    aSwarm({ members, services, tasks });
  const [z, y] = [aService('z', { replicas: 3 }), aService('y')];
  const on = (service: string, node: string | null, over: Partial<TaskView> = {}) =>
    aTask(service, node, { id: `${service}${node}${JSON.stringify(over)}`, ...over });

  it('is tracked by service name, not by ID', () => {
    const services = ['b', 'c', 'a'].map((name, i) => aService(name, { id: `${i}` }));
    const tasks = services.map(({ id }) => on('', 'a', { id, serviceId: id }));
    expect(servicesAwaitedOn(aMember('a'), swarmOf(services, ...tasks)).map(({ name }) => name)).toEqual([
      'a',
      'b',
      'c',
    ]);
  });

  it('is recorded in order for the services on the node, except jobs', () => {
    const job = aService('job', { mode: 'replicated-job' });
    const tasks = [
      on('z', 'a'),
      on('y', 'a'),
      on('job', 'a'),
      on('z', 'b'),
      on('z', 'drained'),
      on('z', 'down'),
      on('z', null),
    ];
    expect(taskCountsLabel(aMember('a'), swarmOf([z, y, job], ...tasks))).toBe('service-y:1 service-z:2');
    expect(taskCountsLabel(aMember('b'), swarmOf([z], on('z', 'b', { state: 'complete' })))).toBe('');
  });

  it('is reduced when fewer desired tasks are running', () => {
    const left = aMember('x', { labels: { 'skep.strength': 'service-z:2 service-gone:1' } });
    const weaker = (...tasks: readonly TaskView[]) =>
      degradedServices(left, swarmOf([y, z], ...tasks)).map((w) => w.what);
    expect(weaker(on('z', 'a'), on('z', 'b'))).toEqual([]);
    expect(weaker(on('z', 'a'), on('z', 'b', { desired: 'shutdown' }))).toEqual([
      'z has 1 of 2 tasks running on other nodes',
    ]);
    expect(weaker(on('z', 'a'), on('z', 'b', { state: 'starting' }))).toEqual([
      'z has 1 of 2 tasks running on other nodes',
    ]);
  });

  it('is not awaited when the service may be stopped and fits on no node', () => {
    const left = aMember('x', { labels: { 'skep.strength': 'service-db:1' } });
    const weaker = (over: Partial<ServiceView>, task = on('db', null, { state: 'pending' })) =>
      degradedServices(left, swarmOf([aService('db', over)], task)).length;
    const labels = { 'skep.drain': 'force' };
    const bound = { constraints: ['node.hostname==x'] };
    expect(weaker({ labels, ...bound })).toBe(0);
    expect(weaker(bound)).toBe(1);
    expect(weaker({ labels })).toBe(1);
    // Its task is on its way, and nobody else finds room there now.
    const port = { labels, hostPorts: ['80/tcp'], constraints: ['node.hostname==a'] };
    expect(weaker(port, on('db', 'a', { state: 'preparing' }))).toBe(1);
  });
});
