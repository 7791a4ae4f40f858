import { describe, expect, it } from 'vitest';
import { planDrain } from '../../../../src/controller/plan/drains/drain.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { NodeId } from '../../../../src/model/ids.ts';
import { formatUtcTime } from '../../../../src/model/iso-time.ts';
import { rolloutPolicy } from '../../../../src/model/policy/rollout-policy.ts';
import { withSurge } from '../../../../src/model/policy/surge.ts';
import type { Step } from '../../../../src/model/step.ts';
import type { Member, ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aMachine, aMember, aService, aSpec, aTask, START } from '../../../support/planner/builders.ts';
import { checkRow, type Row } from '../../../support/planner/guard-rows.ts';
import {
  ADMITTED,
  aSituation,
  draining,
  FACTS,
  type Situation,
  seen,
  withMember,
} from '../../../support/planner/worlds.ts';

const W1 = 'demo-web-0001';
const W2 = 'demo-web-0002';
const N1 = `n-${W1}` as NodeId;
const N2 = 'n-demo-web-0002' as NodeId;
const HOUR = 3_600_000;
/** Two workers, none declared any more. */
const leaving = aSituation({ managers: 1, web: 2 }, { workers: { web: 0 } });
const forced = aSituation(
  { managers: 1, web: 1 },
  { workers: { web: { count: 0, rollout: { onDrainTimeout: 'Force' } } } },
);
const one = aSituation({ managers: 1, web: 1 }, { workers: { web: 0 } });

/** Service hello runs one task on W1. */
function withHello(at: Situation, service: Partial<ServiceView> = {}, ...nodes: readonly NodeId[]): Situation {
  const tasks = [N1, ...nodes].map((node, i) => aTask('hello', node, { id: `t${i}` }));
  return {
    ...at,
    swarm: { ...at.swarm, services: [aService('hello', { replicas: tasks.length, ...service })], tasks },
  };
}

/** W1 is paused by us, `agoMs` ago, so that some leave it before it is drained. */
const preparing = (agoMs = 1_000, strength = 'service-hello:1'): Partial<Member> => ({
  availability: 'pause',
  labels: {
    ...ADMITTED('web'),
    'skep.intent': 'replace:1',
    'skep.since': String(START - agoMs),
    'skep.strength': strength,
  },
});
const surge = (more: Record<string, string> = {}): Record<string, string> => ({ 'skep.drain': 'surge', ...more });
const keptOffW1 = withSurge({ constraints: [], labels: surge() }, N1, true);

/** W1's batch, `what` of each step that is about it or about a service. */
function batchOf(at: Situation): readonly string[] {
  const { batch } = planCluster(at.declared, seen(at), FACTS);
  return batch.flatMap((step) => wordsOf(step));
}
function wordsOf(step: Step): readonly string[] {
  if (step.kind === 'set-node') return step.hostname === W1 ? [step.availability] : [];
  if (step.kind === 'constrain-service') return [`${step.name} ${step.on ? 'off' : 'on'} ${step.node}`];
  return step.kind === 'remove-machine' && step.machine === W1 ? ['removed'] : [];
}

const ROWS: readonly Row[] = [
  {
    guard: 'safety 5: unplaceable tasks are reported before the drain',
    at: withHello(one, { constraints: ['node.labels.tier==web'] }),
    never: 'set-node',
    held: 'Unplaceable',
  },
  {
    guard: 'safety 5: unplaceable tasks are also reported under Force',
    at: withHello(forced, { restart: 'none' }),
    never: 'set-node',
    held: 'Unplaceable',
  },
  {
    guard: 'safety 5: nodes that leave together provide no capacity for each other',
    at: withHello(leaving, { constraints: ['node.labels.skep.pool==web'] }, N2),
    never: 'set-node',
    held: 'Unplaceable',
  },
  {
    guard: 'safety 5: a node that is being prepared is checked again before its drain',
    at: withHello(withMember(one, W1, preparing()), { constraints: ['node.labels.tier==web'] }),
    never: 'set-node',
    held: 'Unplaceable',
  },
  {
    guard: 'skep.drain=wait is never forced',
    at: withHello(withMember(forced, W1, draining('web', HOUR)), { labels: { 'skep.drain': 'wait' } }),
    never: 'remove-machine',
    held: 'DrainTimedOut',
  },
  {
    guard: 'safety 5: a job is never interrupted before the timeout',
    at: withHello(withMember(one, W1, preparing()), { mode: 'replicated-job' }),
    never: 'set-node',
    waits: /tasks of hello are still running on the node/,
  },
  {
    guard: 'safety 5: a job that does not finish causes a hold when drains are not forced',
    at: withHello(withMember(one, W1, preparing(HOUR)), { mode: 'replicated-job' }),
    never: 'set-node',
    held: 'DrainTimedOut',
  },
  {
    guard: 'safety 5: an update in progress is awaited, because its spec may not work',
    at: withHello(withMember(one, W1, preparing()), { updating: true }),
    never: 'set-node',
    waits: /hello is being updated/,
  },
  {
    guard: 'safety 5: a node is reactivated only when no skep constraint excludes it',
    at: withHello(withMember(aSituation({ managers: 1, web: 1 }, { workers: { web: 1 } }), W1, preparing()), keptOffW1),
    never: 'set-node',
    steps: ['constrain-service'],
  },
  {
    guard: 'safety 5: a service that is moved first is awaited',
    at: withHello(withMember(one, W1, preparing()), keptOffW1),
    never: 'set-node',
    waits: /tasks of hello are still running on the node/,
  },
  {
    guard: 'safety 5: a moved service must regain its task count',
    at: {
      ...withHello(withMember(one, W1, preparing()), keptOffW1),
      swarm: { ...withHello(withMember(one, W1, preparing()), keptOffW1).swarm, tasks: [] },
    },
    never: 'set-node',
    waits: /hello has 0 of 1/,
  },
  {
    guard: 'S8: a service without the label is never constrained',
    at: withHello(one),
    never: 'constrain-service',
    steps: ['set-node'],
  },
  {
    guard: "S8: a user's constraint that excludes a node is preserved",
    at: withHello(aSituation({ managers: 1, web: 1 }, { workers: { web: 1 } }), {
      labels: surge(),
      constraints: [`node.id!=${N2}`],
    }),
    never: 'constrain-service',
  },
];

it('a long drain wait reports its deadline and how to stop waiting', () => {
  const waitsAfter = (ms: number): string => {
    const at = withHello(withMember(one, W1, draining('web', ms)));
    return planCluster(at.declared, seen(at), FACTS)
      .waits.map(({ what }) => what)
      .join();
  };
  expect(waitsAfter(29_000)).toBe(`draining ${W1}: tasks of hello are still running on the node`);
  expect(waitsAfter(30_000)).toBe(
    `draining ${W1}: tasks of hello are still running on the node, until ${formatUtcTime(START + 870_000)} at most; to stop waiting: skep docker demo -- service update --label-add skep.drain=skip hello`,
  );
});

describe('drain guards', () => {
  it.each(ROWS.map((row) => [row.guard, row] as const))('%s', (_, row) => checkRow(row));
});

describe('a drain', () => {
  it.each<[string, Situation, readonly string[]]>([
    ['starts immediately when no preparation is needed', withHello(one), ['drain']],
    ['pauses the node first when a job runs there', withHello(one, { mode: 'replicated-job' }), ['pause']],
    ['pauses the node first when a service is being updated', withHello(one, { updating: true }), ['pause']],
    ['pauses the node first when a service must be moved first', withHello(one, { labels: surge() }), ['pause']],
    ['does not wait for a job labeled skip', withHello(one, { mode: 'replicated-job', labels: skip() }), ['drain']],
    ['is not held by a service labeled skip', withHello(one, { restart: 'none', labels: skip() }), ['drain']],
    ['proceeds for a service labeled force', withHello(one, { restart: 'none', labels: force() }), ['drain']],
    [
      'moves a service off the paused node',
      withHello(withMember(one, W1, preparing()), { labels: surge() }),
      [`hello off ${N1}`],
    ],
    [
      'leaves a service alone while it is being updated externally',
      withHello(withMember(one, W1, preparing()), { labels: surge(), updating: true }),
      [],
    ],
    [
      'is prepared again when the node was reactivated manually',
      withHello(withMember(one, W1, { ...preparing(), availability: 'active' }), { labels: surge() }),
      ['pause'],
    ],
    [
      'labels a manually paused node as drained by skep before it waits for a job',
      withHello(withMember(one, W1, { availability: 'pause' }), { mode: 'replicated-job' }),
      ['pause'],
    ],
    [
      'starts even if a service that need not move first has lost tasks',
      withMember(elsewhere(one, 'down', 1), W1, preparing()),
      ['drain'],
    ],
    [
      'is incomplete until the timeout while tasks run on the node',
      withHello(withMember(forced, W1, draining('web', 15 * 60_000))),
      [],
    ],
    [
      'completes at the timeout under Force',
      withHello(withMember(forced, W1, draining('web', 15 * 60_000 + 1))),
      ['removed'],
    ],
    ['starts when all services that move first have moved', movedOff(withMember(one, W1, preparing())), ['drain']],
    [
      'starts at the timeout under Force',
      withHello(withMember(forced, W1, preparing(HOUR)), { mode: 'replicated-job' }),
      ['drain'],
    ],
    [
      'completes at the timeout for a service labeled force',
      withHello(withMember(one, W1, draining('web', HOUR)), { labels: force() }),
      ['removed'],
    ],
    [
      'does not wait for tasks of a service labeled skip',
      withHello(withMember(one, W1, draining('web', 1_000, 'service-hello:1')), { labels: skip() }),
      ['removed'],
    ],
    ['does not wait for a finished job once the node is drained', withMember(one, W1, draining('web')), ['removed']],
    ['pauses the node first when a global job runs there', withHello(one, { mode: 'global-job' }), ['pause']],
    [
      'does not wait for a global service that is labelled skip',
      withHello(withMember(one, W1, draining('web')), { mode: 'global', replicas: null, labels: skip() }),
      ['removed'],
    ],
    [
      'does not trust the running state of tasks on a down node',
      withHello(withMember(one, W1, { ...draining('web'), state: 'down' })),
      ['removed'],
    ],
    [
      'does not wait for tasks that are no longer desired',
      elsewhere(withMember(one, W1, draining('web', 1_000, 'service-hello:3')), 'ready', 1),
      ['removed'],
    ],
    [
      'does not count tasks on a node that is down',
      elsewhere(withMember(one, W1, draining('web', 1_000, 'service-hello:1')), 'down', 1),
      [],
    ],
    [
      'removes the constraint once the node is drained',
      withHello(withMember(one, W1, draining('web')), keptOffW1),
      [`hello on ${N1}`],
    ],
  ])('%s', (_, at, expected) => {
    expect(batchOf(at)).toEqual(expect.arrayContaining([...expected]));
    expect(batchOf(at)).toHaveLength(expected.length);
  });

  it('reports when it started, and what must move first', () => {
    const late = withHello(withMember(one, W1, draining('web', 16 * 60_000)));
    const heldAt = (now: number) => planCluster(late.declared, seen(late, { now }), FACTS).holds[0]?.why;
    const { now } = seen(late);
    const since = formatUtcTime(now - 16 * 60_000);
    expect(heldAt(now)).toBe(
      `the drain has taken longer than 15m, since ${since}: tasks of hello are still running on the node`,
    );
    // Else each look would write the status file anew.
    expect(heldAt(now + 5_000)).toBe(heldAt(now));
    const why = (at: Situation) => planCluster(at.declared, seen(at), FACTS).batch.map((step) => step.why);
    expect(why(withHello(one))).toEqual(['web: 0 declared, 1 present']);
    expect(why(withHello(one, { mode: 'replicated-job' }))).toEqual(['web: 0 declared, 1 present; hello first']);
  });

  it('does not check for local data when the pool discards it', () => {
    const careless = aSituation({ managers: 1, web: 1 }, { workers: { web: { count: 0, localData: 'Discard' } } });
    expect(batchOf(withHello(one, { localData: ['pg'] }))).toEqual([]);
    expect(batchOf(withHello(careless, { localData: ['pg'] }))).toEqual(['drain']);
  });

  it('counts capacity on nodes that a rollout holds back, because they are reactivated for pending tasks', () => {
    const heldBack = { availability: 'pause', labels: { ...ADMITTED('web'), 'skep.intent': 'hold-back:1' } } as const;
    const ask = (member: Partial<Member>) => {
      const { swarm } = withMember(withHello(leaving, { constraints: ['node.labels.skep.pool==web'] }), W2, member);
      const pool = { localData: 'Protect', rollout: rolloutPolicy(aSpec().spec.rollout, {}, 2) } as const;
      const member1 = swarm.members.find(({ hostname }) => hostname === W1) as Member;
      const machine = aMachine(W1);
      const who = { machine, member: member1 };
      return planDrain('demo', { ...who, swarm, pool, now: START, term: 1, why: 'test', intent: 'replace' }).kind;
    };
    expect(ask(heldBack)).toBe('begin');
    expect(ask({ availability: 'pause' })).toBe('held');
  });

  it('moves services one at a time, by skep.drain.order, then by name', () => {
    const at = withMember(one, W1, preparing(1_000, 'service-a:1 service-b:1'));
    const services = [
      aService('a', { labels: surge() }),
      aService('b', { labels: surge({ 'skep.drain.order': '-1' }) }),
    ];
    const tasks = [aTask('a', N1), aTask('b', N1)];
    expect(batchOf({ ...at, swarm: { ...at.swarm, services, tasks } })).toEqual([`b off ${N1}`]);
    const moved = { ...services[1], ...withSurge({ constraints: [], labels: surge() }, N1, true) } as ServiceView;
    const half = [services[0], moved] as ServiceView[];
    const away = [aTask('a', N1), aTask('b', 'n-demo-managers-0001')];
    expect(batchOf({ ...at, swarm: { ...at.swarm, services: half, tasks } })).toEqual([]);
    expect(batchOf({ ...at, swarm: { ...at.swarm, services: half, tasks: [aTask('a', N1)] } })).toEqual([]);
    expect(batchOf({ ...at, swarm: { ...at.swarm, services: half, tasks: away } })).toEqual([`a off ${N1}`]);
  });

  it('removes constraints left by a crash, whether the node stays or is gone', () => {
    const steady = aSituation({ managers: 1, web: 1 }, { workers: { web: 1 } });
    expect(batchOf(withHello(steady, keptOffW1))).toEqual([`hello on ${N1}`]);
    const byHand = withMember(steady, W1, { availability: 'pause' });
    expect(batchOf(withHello(byHand, keptOffW1))).toEqual([`hello on ${N1}`]);
    const gone = withSurge({ constraints: [], labels: {} }, 'n-gone' as NodeId, true);
    expect(batchOf(withHello(steady, gone))).toEqual(['hello on n-gone']);
  });

  it('is labeled with its intent, and recognized by either intent', () => {
    for (const intent of ['remove', 'replace']) {
      const labels = { ...draining('web').labels, 'skep.intent': `${intent}:7` };
      const at = withMember(one, W1, { availability: 'drain', labels });
      expect(batchOf(at), intent).toEqual(['removed']);
      expect(batchOf(withHello(at)), intent).toEqual([]);
    }
  });

  it('starts its own timeout once the services that move first have moved', () => {
    const at = movedOff(withMember(one, W1, preparing(HOUR)));
    const [step] = planCluster(at.declared, seen(at), FACTS).batch.filter((s) => s.kind === 'set-node');
    expect(step).toMatchObject({ availability: 'drain' });
    expect(step?.kind === 'set-node' && step.labels['skep.since']).toBe(String(START));
    expect(step?.kind === 'set-node' && step.labels['skep.strength']).toBe('service-hello:1');
  });
});

function skip(): Record<string, string> {
  return { 'skep.drain': 'skip' };
}
function force(): Record<string, string> {
  return { 'skep.drain': 'force' };
}
/** Hello runs on the manager by now. */
function movedOff(at: Situation): Situation {
  const tasks = [aTask('hello', 'n-demo-managers-0001')];
  return { ...at, swarm: { ...at.swarm, services: [aService('hello', keptOffW1)], tasks } };
}
/** So many tasks of hello are wanted, and one runs, on a member that is nobody's machine. */
function elsewhere(at: Situation, state: Member['state'], replicas: number): Situation {
  const members = [...at.swarm.members, aMember('laptop', { state })];
  const services = [aService('hello', { replicas })];
  return { ...at, swarm: { ...at.swarm, members, services, tasks: [aTask('hello', 'laptop')] } };
}
