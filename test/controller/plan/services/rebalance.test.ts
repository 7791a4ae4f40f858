import { describe, expect, it } from 'vitest';
import { initialRebalance, isUneven, planRebalance } from '../../../../src/controller/plan/services/rebalance.ts';
import type { ServiceView, SwarmView, TaskView } from '../../../../src/model/swarm/swarm-view.ts';
import { aMember, aService, aSwarm, aTask } from '../../../support/planner/builders.ts';

const LIMIT_MS = 60_000;
const LATER = 1_000;
const by = (now: number) => ({ now, limitMs: LIMIT_MS, reason: 'somebody asked for it' });

/** Nodes a, b, c; each service with so many tasks on each. */
function spread(
  on: Readonly<Record<string, readonly [number, number, number]>>,
  over: Partial<ServiceView> = {},
): SwarmView {
  const members = ['a', 'b', 'c'].map((id) => aMember(id));
  const services = Object.entries(on).map(([name, counts]) =>
    aService(name, { replicas: counts.reduce((sum, n) => sum + n), ...over }),
  );
  const tasks = Object.entries(on).flatMap(([name, counts]) =>
    counts.flatMap((n, i) =>
      Array.from({ length: n }, (_, k) => aTask(name, members[i]?.id ?? null, { id: `${name}.${i}.${k}` })),
    ),
  );
  return aSwarm({ members, services, tasks });
}

const change = (swarm: SwarmView, name: string, over: Partial<ServiceView>): SwarmView => ({
  ...swarm,
  services: swarm.services.map((s) => (s.name === name ? { ...s, ...over } : s)),
});
const of = (...names: string[]) => ({
  services: names.map((name) => ({ id: `service-${name}`, forceUpdate: 0 })),
  begunAt: null,
});

describe('isUneven', () => {
  it.each<[string, SwarmView, boolean]>([
    ['evaluates two more tasks on one node', spread({ web: [2, 2, 0] }), true],
    ['evaluates one more task on one node', spread({ web: [2, 1, 1] }), false],
    [
      'evaluates an empty node that is not eligible',
      spread({ web: [2, 2, 0] }, { constraints: ['node.id!=c'] }),
      false,
    ],
    [
      'evaluates an empty node that lacks capacity',
      spread({ web: [2, 2, 0] }, { reservations: { nanoCpus: 0, memoryBytes: 5e9 } }),
      false,
    ],
    ['evaluates an unschedulable node', withPaused(spread({ web: [2, 2, 0] })), false],
    ['evaluates extra tasks that are only on an unschedulable node', withPaused(spread({ web: [1, 1, 3] })), false],
  ])('%s', (_, swarm, expected) => {
    expect(isUneven(swarm.services[0] as ServiceView, swarm)).toBe(expected);
  });
});

describe('planRebalance', () => {
  it('rebalances one service at a time, and each only once', () => {
    const uneven = spread({ api: [3, 0, 0], even: [1, 1, 1], web: [2, 2, 0] });
    const first = planRebalance('demo', of('api', 'even', 'web'), uneven, by(LATER));
    expect(first.steps).toMatchObject([{ kind: 'rebalance-service', service: 'service-api', version: 10 }]);
    expect(first.next).toEqual({ ...of('api', 'even', 'web'), begunAt: LATER });
    const made = change(uneven, 'api', { forceUpdate: 1, updating: true });
    const waits = planRebalance('demo', { ...of('api', 'even', 'web'), begunAt: LATER }, made, by(2 * LATER));
    expect(waits).toMatchObject({ steps: [], waits: [{ what: 'service api is being rebalanced' }] });
    // It is as uneven as before: nothing else could be done, and it is not made anew again.
    const done = change(uneven, 'api', { forceUpdate: 1 });
    const second = planRebalance('demo', { ...of('api', 'even', 'web'), begunAt: LATER }, done, by(3 * LATER));
    expect(second.steps).toMatchObject([{ service: 'service-web' }]);
    expect(second.next).toEqual({ ...of('web'), begunAt: 3 * LATER });
    const all = change(done, 'web', { forceUpdate: 1 });
    expect(planRebalance('demo', { ...of('web'), begunAt: LATER }, all, by(4 * LATER))).toEqual({
      steps: [],
      holds: [],
      waits: [],
      next: null,
    });
  });

  it('continues when a service does not recover in time', () => {
    const weak = change(spread({ api: [1, 0, 0], web: [2, 2, 0] }), 'api', { forceUpdate: 1, replicas: 3 });
    const at = { ...of('api', 'web'), begunAt: LATER };
    expect(planRebalance('demo', at, weak, by(LATER + LIMIT_MS)).steps).toEqual([]);
    expect(planRebalance('demo', at, weak, by(LATER + LIMIT_MS + 1)).steps).toMatchObject([{ service: 'service-web' }]);
  });

  it.each<[string, Partial<ServiceView>]>([
    ['is under-replicated', { replicas: 5 }],
    ['is being updated', { updating: true }],
    ['is global', { mode: 'global', replicas: null }],
  ])('skips a service that %s', (_, over) => {
    for (const begunAt of [null, LATER]) {
      const at = { ...of('web', 'gone'), begunAt };
      const { steps, next } = planRebalance('demo', at, spread({ web: [2, 2, 0] }, over), by(LATER));
      expect({ steps, next }).toEqual({ steps: [], next: null });
    }
  });

  it.each<[string, Partial<TaskView>]>([
    ['is still starting', { state: 'starting' }],
    ['is being stopped', { desired: 'shutdown' }],
  ])('skips a service with a task that %s', (_, over) => {
    const swarm = spread({ web: [3, 1, 0] });
    const tasks = swarm.tasks.map((task, i) => (i === 0 ? { ...task, ...over } : task));
    expect(planRebalance('demo', of('web'), { ...swarm, tasks }, by(LATER)).steps).toEqual([]);
  });

  it('handles a service with a paused update last, and holds because rebalancing would restart that update', () => {
    const uneven = spread({ api: [3, 0, 0], web: [2, 2, 0] });
    const tasks = uneven.tasks.map((t): TaskView => (t.serviceId === 'service-api' ? { ...t, spared: true } : t));
    const first = planRebalance('demo', of('api', 'web'), { ...uneven, tasks }, by(LATER));
    expect(first).toMatchObject({ steps: [{ service: 'service-web' }], next: { services: of('web', 'api').services } });
    const then = planRebalance('demo', of('api'), { ...uneven, tasks }, by(LATER));
    expect(then).toMatchObject({ steps: [], waits: [], next: of('api') });
    expect(then.holds).toMatchObject([
      { what: 'rebalance service api', release: expect.stringMatching(/ -- service rollback api/) },
    ]);
  });

  it('does not wait for a service that was force-updated externally before the rebalance started', () => {
    const busy = spread({ web: [2, 2, 0] }, { forceUpdate: 1, updating: true });
    expect(planRebalance('demo', of('web'), busy, by(LATER))).toEqual({ steps: [], holds: [], waits: [], next: null });
  });
});

describe('initialRebalance', () => {
  it('lists replicated services with their current force-update counters', () => {
    const swarm = aSwarm({ services: [aService('web', { forceUpdate: 3 }), aService('log', { mode: 'global' })] });
    expect(initialRebalance(swarm)).toEqual({ services: [{ id: 'service-web', forceUpdate: 3 }], begunAt: null });
    expect(initialRebalance(aSwarm())).toBeNull();
  });
});

function withPaused(swarm: SwarmView): SwarmView {
  return { ...swarm, members: swarm.members.map((m) => (m.id === 'c' ? { ...m, availability: 'pause' } : m)) };
}
