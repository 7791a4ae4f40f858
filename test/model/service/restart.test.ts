import { describe, expect, it } from 'vitest';
import { withoutStopFirst, withStopFirst } from '../../../src/model/policy/stop-first.ts';
import { planRestart } from '../../../src/model/service/restart.ts';
import { aMember, anInspection, aTask, CRASHED } from './support.ts';

const DATA = { localData: ['data'] };
const plan = (...args: Parameters<typeof anInspection>) => {
  const result = planRestart('demo', anInspection(...args));
  return result.ok ? result.value : result.problem;
};

describe('the plan of a restart', () => {
  it('pins to the node of the running task, whatever its history', () =>
    expect(plan([aTask(1, { ...CRASHED, node: 'w2' }), aTask(2)], DATA)).toEqual({
      dataNodes: ['w1'],
      mustStopFirst: true,
      pin: ['node.id==id-w1'],
    }));

  it('stops a service with plain files first only if it is a database, or two tasks do not fit on its node', () => {
    const files = { ...DATA, labels: { 'skep.plain-files': 'true' } };
    expect(plan([aTask(1)], files)).toMatchObject({ pin: ['node.id==id-w1'], mustStopFirst: false });
    for (const obstacle of [{ image: 'redis:7' }, { hostPorts: ['80/tcp'] }, { maxReplicasPerNode: 1 }])
      expect(plan([aTask(1)], { ...files, ...obstacle })).toMatchObject({ mustStopFirst: true });
  });

  it('excludes the other nodes for several replicas', () =>
    expect(plan([aTask(1), aTask(2, { name: 'web.2', node: 'w2' })], { ...DATA, replicas: 2 })).toEqual({
      dataNodes: ['w1', 'w2'],
      mustStopFirst: true,
      pin: ['node.hostname!=w3'],
    }));

  it('is refused for a database on an anonymous volume, whether its mounts or its last backup show that', () => {
    const volatile = { volatileDirectory: '/var/lib/mysql' };
    expect(plan([aTask(1)], volatile)).toContain('/var/lib/mysql is on no named volume');
    expect(plan([aTask(1)], { ...volatile, labels: { 'skep.data': 'discard' } })).toEqual({
      dataNodes: [],
      pin: [],
      mustStopFirst: false,
    });
    const inspection = anInspection([aTask(1)], DATA);
    const backups = [{ service: inspection.service.name, warnings: [{ reason: 'AnonymousVolume' }] }];
    expect(planRestart('demo', inspection, [], backups).ok).toBe(false);
  });

  it('protects the volumes of plugins', () =>
    expect(plan([aTask(1)], { pluginData: ['lvm'] })).toMatchObject({ pin: ['node.id==id-w1'] }));

  it('is refused if replicas on several nodes each have their own volume', () => {
    const tasks = [aTask(1), aTask(2, { name: 'web.2', node: 'w2' })];
    expect(plan(tasks, { localData: ['data-{{.Task.Slot}}'], replicas: 2 })).toContain('its own volume');
  });

  it('keeps the pin of an interrupted restart', () =>
    expect(
      plan([aTask(1)], { ...DATA, constraints: ['node.id==id-w1'], labels: { 'skep.pin': 'node.id==id-w1' } }),
    ).toMatchObject({
      pin: ['node.id==id-w1'],
    }));

  it('needs no pin for a constrained or global service, and no protection for disposable data', () => {
    const unpinned = { dataNodes: ['w1'], pin: [], mustStopFirst: true };
    expect(plan([aTask(1)], { ...DATA, constraints: ['node.hostname==w1'] })).toEqual(unpinned);
    expect(plan([aTask(1)], { ...DATA, mode: 'global', replicas: null })).toEqual(unpinned);
    expect(plan([aTask(1)], { ...DATA, labels: { 'skep.data': 'discard' } })).toEqual({
      dataNodes: [],
      pin: [],
      mustStopFirst: false,
    });
  });

  it('is refused if the service could lose its data or its last task', () => {
    expect(plan([aTask(1, { ...CRASHED, node: 'w2' }), aTask(2, CRASHED)], DATA)).toContain('has run on w1, w2');
    expect(plan([], DATA)).toContain('no task that shows');
    expect(plan([aTask(1)], { ...DATA, anonymousData: ['/cache'] })).toContain('anonymous volume at /cache');
    const nodes = [aMember('w1', { availability: 'pause' }), aMember('w2')];
    expect(plan([aTask(1)], DATA, { nodes })).toContain('w1, which accepts no tasks');
    expect(plan([aTask(1)], {}, { update: 'updating' })).toContain('still updating');
  });
});

it('a service that has run to completion is not restarted', () => {
  const completed = aTask(1, { state: 'complete', desired: 'shutdown', exitCode: 0 });
  expect(plan([completed], { restart: 'on-failure', done: 1 })).toContain('has run to completion');
  expect(plan([completed], { restart: 'on-failure' })).toEqual({ dataNodes: [], pin: [], mustStopFirst: false });
});

describe('the temporary stop-first order', () => {
  it('covers updates and rollbacks, and is undone exactly, even if it was applied twice', () => {
    const spec = {
      Labels: { a: 'b' },
      UpdateConfig: { Order: 'stop-first' },
      RollbackConfig: { Order: 'start-first', Delay: 1 },
    };
    const overridden = withStopFirst(withStopFirst(spec));
    expect(overridden.RollbackConfig).toEqual({ Order: 'stop-first', Delay: 1 });
    expect(withoutStopFirst(overridden)).toEqual(spec);
  });
});
