import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { Plan } from '../../../../src/model/plan.ts';
import type { PoolSize, PoolSizes } from '../../../../src/model/policy/pool-size.ts';
import type { ClusterRecord, Intent } from '../../../../src/model/record.ts';
import type { ServiceView, TaskView } from '../../../../src/model/swarm/swarm-view.ts';
import { aService, aTask, type SpecOptions, START } from '../../../support/planner/builders.ts';
import {
  aSituation,
  FACTS,
  JOINING,
  type Situation,
  seen,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

/** Each test changes one thing in a world where a node would come, or go, at once. A node has 4 GiB. */
const GIB = 2 ** 30;
const LONG_AGO = START - 86_400_000;
const RANGE = { count: { min: 1, max: 4 } };
const size = (count: number, over: Partial<PoolSize> = {}): PoolSize => ({
  count,
  most: count,
  since: LONG_AGO,
  ...over,
});
const web = (n: number): string => `n-demo-web-000${n}`;

interface Overrides {
  readonly there?: Readonly<Record<string, number>>;
  readonly workers?: SpecOptions['workers'];
  readonly spec?: SpecOptions['spec'];
  readonly sizes?: PoolSizes;
  readonly services?: readonly ServiceView[];
  readonly tasks?: readonly TaskView[];
  readonly record?: Partial<ClusterRecord>;
}

function world({
  there = { managers: 1, web: 2 },
  workers = { web: RANGE },
  spec = {},
  ...over
}: Overrides = {}): Situation {
  const sizes = over.sizes ?? { web: size(there.web ?? 0) };
  const at = aSituation(there, { managers: 1, workers, spec }, { sizes, ...over.record });
  return { ...at, swarm: { ...at.swarm, services: over.services ?? [], tasks: over.tasks ?? [] } };
}
const plan = (at: Situation, now = START): Plan => planCluster(at.declared, seen(at, { now }), FACTS);
function sizesIn({ batch }: Plan): PoolSizes | null {
  const [step] = batch;
  return step?.kind === 'write-record' ? (step.next.sizes ?? null) : null;
}
/** How many nodes each pool has from now on. */
const counts = (at: Situation, now?: number) =>
  Object.fromEntries(
    Object.entries(sizesIn(plan(at, now)) ?? at.record.sizes ?? {}).map(([name, { count }]) => [name, count]),
  );

const large = (name: string, over: Partial<ServiceView> = {}): ServiceView =>
  aService(name, {
    reservations: { nanoCpus: 0, memoryBytes: 3 * GIB },
    constraints: ['node.labels.skep.pool!=managers'],
    ...over,
  });
const waiting = (service: string, n: number, over: Partial<TaskView> = {}): readonly TaskView[] =>
  Array.from({ length: n }, (_, i) =>
    aTask(service, null, { id: `${service}${i}`, state: 'pending', detail: 'no suitable node (…)', ...over }),
  );
const FULL = [aTask('old', web(1)), aTask('old', web(2))];
const OLD = large('old', { replicas: 2 });

describe('an autoscaled pool scales up', () => {
  it('for all tasks that lack capacity at once, up to its maximum', () => {
    expect(counts(world({ services: [OLD, large('new')], tasks: [...FULL, ...waiting('new', 1)] }))).toEqual({
      web: 3,
    });
    expect(counts(world({ services: [OLD, large('new')], tasks: [...FULL, ...waiting('new', 9)] }))).toEqual({
      web: 4,
    });
  });

  it.each<[string, Partial<ServiceView>, Partial<TaskView>]>([
    ['larger than a node', { reservations: { nanoCpus: 0, memoryBytes: 5 * GIB } }, {}],
    ['that may not run there', { constraints: ['node.labels.tier==gpu'] }, {}],
    ['of a global service', { mode: 'global' }, {}],
    ['that needs a GPU', { hasDevices: true }, {}],
    ['built for another platform', { platforms: [{ os: 'linux', arch: 'arm64' }] }, {}],
    ['that waits for its predecessor to stop', {}, { desired: 'ready' }],
    ['that Docker rejects despite free capacity', { reservations: { nanoCpus: 0, memoryBytes: GIB } }, {}],
  ])('not for a task %s', (_, service, task) => {
    expect(
      counts(world({ services: [OLD, large('new', service)], tasks: [...FULL, ...waiting('new', 1, task)] })),
    ).toEqual({ web: 2 });
  });

  it('for a task whose image also supports its platform', () => {
    const platforms = [
      { os: 'linux', arch: 'arm64' },
      { os: 'linux', arch: 'amd64' },
    ];
    const at = world({ services: [OLD, large('new', { platforms })], tasks: [...FULL, ...waiting('new', 1)] });
    expect(counts(at)).toEqual({ web: 3 });
  });

  it('no further than its maximum, and reports how to raise the limit', () => {
    const there = { managers: 1, web: 4 };
    const tasks = [1, 2, 3, 4].map((n) => aTask('old', web(n)));
    const at = world({ there, services: [OLD, large('new')], tasks: [...tasks, ...waiting('new', 2)] });
    expect(plan(at).sizes?.web).toBe(
      '4 of 1–4 nodes; at maximum size, with no capacity for 2 tasks of new: skep scale demo web=1..5 raises the limit',
    );
  });

  it('not again for tasks that will fit on a pending node', () => {
    const tasks = [...FULL, ...waiting('new', 2)];
    const at = world({
      services: [OLD, large('new')],
      tasks,
      there: { managers: 1, web: 3 },
      sizes: { web: size(4, { since: START }) },
    });
    expect(counts(withMember(at, 'demo-web-0003', JOINING))).toEqual({ web: 4 });
  });

  it('by one while its node size is unknown', () => {
    const empty = { there: { managers: 1, web: 0 }, workers: { web: { count: { min: 0, max: 4 } } } };
    const ask = { ...empty, services: [large('new')], tasks: waiting('new', 3) };
    expect(counts(world(ask))).toEqual({ web: 1 });
    const { machineHash = '' } =
      (world(ask).declared as { desired: { pools: readonly { machineHash: string }[] } }).desired.pools[1] ?? {};
    const node = {
      machineHash,
      resources: { nanoCpus: 2e9, memoryBytes: 4 * GIB },
      platform: { os: 'linux', arch: 'x86_64' },
    };
    expect(counts(world({ ...ask, sizes: { web: size(0, { node }) } }))).toEqual({ web: 3 });
  });

  it('in spec order, skipping a pool whose machines are overdue', () => {
    const two = { there: { managers: 1, web: 1, dear: 1 }, workers: { web: RANGE, dear: RANGE } };
    const tasks = [aTask('old', web(1)), aTask('old', 'n-demo-dear-0001'), ...waiting('new', 1)];
    const ask = { ...two, services: [OLD, large('new')], tasks };
    expect(counts(world({ ...ask, sizes: { web: size(1), dear: size(1) } }))).toEqual({ web: 2, dear: 1 });
    const late = (short: number) => ({ ...ask, sizes: { web: size(2, { short, since: short }), dear: size(1) } });
    expect(counts(world(late(START - 60_000)))).toEqual({ web: 2, dear: 1 });
    expect(counts(world(late(START - 600_000)))).toEqual({ web: 2, dear: 2 });
  });

  it('on self-hosted servers only while unused ones are available', () => {
    const names = ['demo-managers-0001', 'demo-web-0001', 'demo-web-0002', 'spare'];
    const machines = names.map((name, i) => ({
      ...{ name, ssh: `root@10.0.0.${i + 1}` },
      ...(i === 0 && { pool: 'managers' }),
    }));
    const spec = { provider: 'hosts', hosts: { machines } };
    const at = world({ spec, services: [OLD, large('new')], tasks: [...FULL, ...waiting('new', 2)] });
    expect(counts(at)).toEqual({ web: 3 });
  });

  it('not while its spec is missing', () => {
    const at = world({ services: [OLD, large('new')], tasks: [...FULL, ...waiting('new', 1)] });
    const absence = { firstMissedAt: START, settled: false, settlesAt: START + 1, suspicion: null };
    expect(counts({ ...at, declared: { kind: 'absent', absence } })).toEqual({ web: 2 });
  });

  it("on an operator's request, until the request expires", () => {
    const intent: Intent = {
      id: 'x',
      kind: 'scale',
      by: 'ana',
      at: LONG_AGO,
      reason: null,
      until: START + 1,
      size: { pool: 'web', count: 3 },
    };
    const at = world({ record: { intents: [intent] } });
    expect(counts(at)).toEqual({ web: 3 });
    expect(plan(at).sizes?.web, 'a colleague can see why').toContain('ana requested at least 3 until ');
    expect(counts(world({ record: { intents: [{ ...intent, until: START }] } }))).toEqual({ web: 2 });
  });
});

describe('an autoscaled pool scales down', () => {
  /** Fewer were enough for the whole of `idleAfter`. */
  const IDLE = { web: size(2, { most: 1, since: START - 600_000 }) };

  it('when fewer nodes have been sufficient for idleAfter, and not before', () => {
    expect(sizesIn(plan(world()))).toMatchObject({ web: { count: 2, most: 1, since: START } });
    expect(counts(world({ sizes: IDLE }), START - 1)).toEqual({ web: 2 });
    expect(counts(world({ sizes: IDLE }))).toEqual({ web: 1 });
  });

  const small = (over: Partial<ServiceView> = {}) =>
    aService('db', {
      reservations: { nanoCpus: 0, memoryBytes: GIB },
      constraints: ['node.labels.skep.pool==web'],
      ...over,
    });
  const both = { sizes: IDLE, tasks: [aTask('db', web(1)), aTask('db', web(2))] };

  const SINGLES = [aTask('db', web(1)), aTask('b', web(2))];

  it.each<[string, Overrides, number]>([
    [
      'its tasks fit on the other nodes',
      {
        services: [small()],
        tasks: [...both.tasks, aTask('db', web(1), { id: '3' }), aTask('db', web(2), { id: '4' })],
      },
      1,
    ],
    ['a service would keep half of its tasks', { services: [small()], ...both }, 1],
    [
      'a service is moved start-first',
      {
        services: [small({ labels: { 'skep.drain': 'surge' } }), small({ id: 'service-b', name: 'b' })],
        tasks: SINGLES,
      },
      1,
    ],
    [
      'a maintenance window is open, even if a service has a brief outage',
      {
        services: [small(), small({ id: 'service-b', name: 'b' })],
        tasks: SINGLES,
        spec: { maintenance: { windows: [{ start: '* * * * *', duration: '1d' }] } },
      },
      1,
    ],
  ])('when %s', (_, overrides, count) => {
    expect(counts(world({ ...overrides, sizes: IDLE }))).toEqual({ web: count });
  });

  it.each<[string, Overrides, RegExp]>([
    [
      'a service has its only task there',
      { services: [small(), small({ id: 'service-b', name: 'b' })], tasks: [aTask('db', web(1)), aTask('b', web(2))] },
      /db has its only task on demo-web-0001 \(label it skep.drain=surge\)/,
    ],
    [
      'a service has no reservations',
      { services: [small({ reservations: { nanoCpus: 0, memoryBytes: 0 } })], tasks: both.tasks },
      /has no reservations/,
    ],
    ['a job runs', { services: [small({ mode: 'replicated-job' })], tasks: both.tasks }, /job db is running on/],
    [
      'the node has local data',
      { services: [small({ localData: ['vol'] })], tasks: both.tasks },
      /demo-web-0001 is retained, because its disk has data that no other node has: volume vol of service db; .*\(can lose data\), run skep docker demo -- node update --label-add skep.data=discard demo-web-0001/,
    ],
    ['the tasks do not fit elsewhere', { services: [OLD], tasks: FULL }, /lack capacity for another node's tasks/],
    ['tasks would not restart', { services: [small({ restart: 'none' })], tasks: both.tasks }, /would not restart/],
  ])('not when %s, and reports why', (_, overrides, why) => {
    const at = world({ ...overrides, sizes: IDLE });
    expect(counts(at)).toEqual({ web: 2 });
    expect(plan(at).sizes?.web).toMatch(why);
  });

  it.each<[string, Situation]>([
    [
      'a node has skep.hold',
      ['0001', '0002'].reduce(
        (at, n) =>
          withMember(at, `demo-web-${n}`, {
            labels: { 'skep.pool': 'web', 'skep.zone': 'a', 'skep.lifecycle': 'on-demand', 'skep.hold': 'ana' },
          }),
        world({ sizes: IDLE }),
      ),
    ],
    ['a node is still joining', withMember(world({ sizes: IDLE }), 'demo-web-0001', JOINING)],
    ['an operator drained a node', withMember(world({ sizes: IDLE }), 'demo-web-0001', { availability: 'drain' })],
    [
      'the swarm has no heartbeat from a node yet',
      withMember(world({ sizes: IDLE }), 'demo-web-0001', { state: 'unknown' }),
    ],
    [
      'no maintenance window is open',
      world({ sizes: IDLE, spec: { maintenance: { windows: [{ start: '0 3 * * 1', duration: '1h' }] } } }),
    ],
    ['nodes are outdated', withMachine(world({ sizes: IDLE }), 'demo-web-0001', { hash: 'v1:old' })],
    ['a pending task could fit on a node', world({ sizes: IDLE, services: [small()], tasks: waiting('db', 1) })],
    [
      'the spec is missing',
      {
        ...world({ sizes: IDLE }),
        declared: {
          kind: 'absent',
          absence: { firstMissedAt: START, settled: false, settlesAt: START + 1, suspicion: null },
        },
      },
    ],
  ])('not while %s', (_, at) => expect(counts(at)).toEqual({ web: 2 }));

  it('by the node that was evaluated, and not at all if new tasks arrived meanwhile', () => {
    const lowered = { there: { managers: 1, web: 2 }, sizes: { web: size(1, { since: START }) } };
    const drained = (at: Situation) => plan(at).batch.flatMap((s) => (s.kind === 'set-node' ? s.hostname : []));
    expect(drained(world({ ...lowered, services: [small()], tasks: [aTask('db', web(1))] }))).toEqual([
      'demo-web-0002',
    ]);
    const again = world({
      ...lowered,
      services: [small(), small({ id: 'service-b', name: 'b' })],
      tasks: [aTask('db', web(1)), aTask('b', web(2))],
    });
    expect(drained(again)).toEqual([]);
    expect(counts(again)).toEqual({ web: 2 });
  });
});

describe('an autoscaling range', () => {
  it('starts from the existing machine count when it is new, before any other step', () => {
    const at = world({ there: { managers: 1, web: 3 }, record: { sizes: {} } });
    expect(plan(at).batch.map(({ kind }) => kind)).toEqual(['write-record']);
    expect(counts(at)).toEqual({ web: 3 });
  });

  it('applies immediately when it is narrowed', () => {
    const at = world({ there: { managers: 1, web: 3 }, workers: { web: { count: { min: 1, max: 2 } } } });
    expect(counts(at)).toEqual({ web: 2 });
    const then = { ...at, record: { ...at.record, sizes: { web: size(2) } } };
    expect(plan(then).batch.map(({ kind }) => kind)).toContain('set-node');
  });
});
