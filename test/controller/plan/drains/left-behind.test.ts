import { describe, expect, it } from 'vitest';
import { planDrain } from '../../../../src/controller/plan/drains/drain.ts';
import { leftBehindHold } from '../../../../src/controller/plan/drains/left-behind.ts';
import { findStrandingSteps } from '../../../../src/controller/plan/drains/stranded.ts';
import { isUneven } from '../../../../src/controller/plan/services/rebalance.ts';
import { clearedBy, commandStep, losingData } from '../../../../src/model/diagnosis.ts';
import type { Machine } from '../../../../src/model/observed.ts';
import { rolloutPolicy } from '../../../../src/model/policy/rollout-policy.ts';
import type { Step } from '../../../../src/model/step.ts';
import type { Member, ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aMachine, aMember, aService, aSpec, aSwarm, aTask, START } from '../../../support/planner/builders.ts';

interface At {
  readonly service?: Partial<ServiceView>;
  /** The nodes of its tasks. */
  readonly on?: readonly string[];
  readonly localData?: Machine['localData'];
  readonly labels?: Member['labels'];
  readonly other?: Partial<Member>;
}

const swarmOf = ({ service = {}, on = ['a'], labels = {}, other = {} }: At) =>
  aSwarm({
    members: [aMember('a', { labels }), aMember('b', other)],
    services: [aService('db', { localData: ['rows'], ...service })],
    tasks: on.map((node, i) => aTask('db', node, { id: `t${i}` })),
  });

/** What is said when the tasks of `db` have to leave node `a`, which comes back. */
function hold(at: At) {
  const swarm = swarmOf(at);
  const [member] = swarm.members as readonly [Member];
  const machine = aMachine('a', at.localData === undefined ? {} : { localData: at.localData });
  return leftBehindHold('demo', { machine, member }, swarm, 'drain a');
}

const BIND = 'skep docker demo -- service update --constraint-add node.hostname==a db';
const DISCARD = 'skep docker demo -- service update --label-add skep.data=discard db';

describe('local data that a rescheduled service would leave behind', () => {
  it('is reported with the commands to pin the service and to discard the data', () => {
    expect(hold({})).toEqual({
      reason: 'LocalDataHeld',
      what: 'drain a',
      machine: 'a',
      why: 'service db would start on another node without rows on a',
      ...clearedBy(
        commandStep('pin db to its data: ', BIND),
        losingData(commandStep('or let it start without its data: ', DISCARD)),
      ),
    });
  });

  it('is reported with compose file lines for a stack service, so that the fix survives the next deployment', () => {
    const deployment = { specHash: '', monitorMs: 0, startedAt: null };
    expect(hold({ service: { deployment } })?.release).toBe(
      'in the compose file of db: add node.hostname==a to its deploy.placement.constraints; or in the compose file of db: add skep.data: discard to its deploy.labels to let it start without its data',
    );
  });

  it('gets no single node to pin to when tasks run on several', () => {
    expect(hold({ on: ['a', 'b'] })?.release).toBe(`let it start without its data: ${DISCARD}`);
  });

  it.each<[string, At]>([
    ['a bind mount', { service: { localData: ['/srv/db'] }, localData: [{ kind: 'folder', name: '/srv/db' }] }],
    ['a bind mount that the engine does not report', { service: { localData: ['/srv/db'] }, localData: null }],
    ['a volume of another driver', { service: { localData: [], pluginData: ['rows'] }, localData: [volume('rows')] }],
    ['even if the other node is currently down or drained', { other: { state: 'down', availability: 'drain' } }],
    [
      'even if the other node currently lacks capacity',
      { service: { reservations: { nanoCpus: 9e12, memoryBytes: 0 } } },
    ],
    ['even if the service may be stopped', { service: { labels: { 'skep.drain': 'force' } } }],
  ])('is detected: %s', (_, at) => {
    expect(hold(at)?.reason).toBe('LocalDataHeld');
  });

  it.each<[string, At]>([
    ['its service is pinned to the node and waits for it', { service: { constraints: ['node.hostname==a'] } }],
    [
      'the node is still listed under its previous member ID',
      { service: { constraints: ['node.hostname==a'] }, other: { hostname: 'a', state: 'down' } },
    ],
    ['every other node already runs a task of the service', { on: ['a', 'b'], service: { maxReplicasPerNode: 1 } }],
    ['the task runs elsewhere', { on: ['b'], localData: [volume('rows')] }],
    ['each node has its own copy', { service: { mode: 'global' } }],
    ['an operator discarded it', { service: { labels: { 'skep.data': 'discard' } } }],
    ['an operator discarded all data on the node', { labels: { 'skep.data': 'discard' } }],
    ['the volume is on network storage', { localData: [{ kind: 'free', name: 'rows' }] }],
    ['the volume is anonymous and is removed with each task', { service: { localData: ['/scratch'] }, localData: [] }],
  ])('is not reported when %s', (_, at) => {
    expect(hold(at)).toBeNull();
  });
});

describe('a service with local data', () => {
  const set = (over: Partial<Step>): Step =>
    ({
      kind: 'set-node',
      node: 'a',
      version: 1,
      hostname: 'a',
      availability: 'active',
      labels: {},
      why: '',
      ...over,
    }) as Step;

  it('holds a declared drain, and label changes that would stop its task', () => {
    const drain = set({ availability: 'drain' } as Partial<Step>);
    expect(findStrandingSteps('demo', [drain], swarmOf({})).holds).toMatchObject([
      { reason: 'LocalDataHeld', what: 'drain a' },
    ]);
    const ssd = { disk: 'ssd' };
    const labelled = { service: { constraints: ['node.labels.disk==ssd'] }, labels: ssd, other: { labels: ssd } };
    expect(findStrandingSteps('demo', [set({})], swarmOf(labelled)).holds).toMatchObject([
      { what: 'change the labels of a' },
    ]);
    expect(findStrandingSteps('demo', [set({ labels: ssd } as Partial<Step>)], swarmOf(labelled)).holds).toEqual([]);
  });

  it('is not rebalanced', () => {
    const on = ['a', 'a'];
    const uneven = (at: At) => {
      const swarm = swarmOf({ on, ...at });
      return isUneven(swarm.services[0] as ServiceView, swarm);
    };
    expect(uneven({})).toBe(false);
    expect(uneven({ service: { localData: [] } })).toBe(true);
  });
});

function volume(name: string) {
  return { kind: 'volume', name } as const;
}

describe('a database on an anonymous volume, on a node that is upgraded or rebooted', () => {
  function drain(at: At) {
    const pinned = { constraints: ['node.hostname==a'], labels: { 'skep.drain': 'force', ...at.service?.labels } };
    const swarm = swarmOf({ ...at, service: { ...pinned, volatileDirectory: '/var/lib/postgresql/data' } });
    const [member] = swarm.members as readonly [Member];
    const pool = { localData: 'Protect', rollout: rolloutPolicy(aSpec().spec.rollout, {}, 2) } as const;
    const request = { machine: aMachine('a'), member, swarm, pool, comesBack: true, intent: 'replace' } as const;
    return planDrain('demo', { ...request, now: START, term: 1, why: 'test' });
  }

  it('holds the drain, although it is pinned and may be stopped', () =>
    expect(drain({})).toMatchObject({
      kind: 'held',
      hold: { reason: 'LocalDataHeld', release: expect.stringContaining(DISCARD) },
    }));

  it.each<[string, At]>([
    ['its data is disposable', { service: { labels: { 'skep.data': 'discard' } } }],
    ["the node's data is disposable", { labels: { 'skep.data': 'discard' } }],
    ['it has no task there', { on: [] }],
  ])('does not hold it if %s', (_, at) => expect(drain(at).kind).toBe('begin'));
});

describe('a job with data on a node that returns after its drain', () => {
  const job = { mode: 'replicated-job', localData: ['rows'] } as const;
  const pool = { localData: 'Protect', rollout: rolloutPolicy(aSpec().spec.rollout, {}, 2) } as const;
  function drain(labels: ServiceView['labels'], member: Partial<Member> = {}, more: object = {}) {
    const tasks = [aTask('db', 'a', { desired: 'complete' })];
    const node = aMember('a', member);
    const swarm = aSwarm({ members: [node, aMember('b')], services: [aService('db', { ...job, labels })], tasks });
    const ask = { machine: aMachine('a'), member: node, swarm, pool, comesBack: true, intent: 'replace' } as const;
    return planDrain('demo', { ...ask, now: START, term: 1, why: 'test', ...more });
  }
  const paused = { availability: 'pause', labels: { 'skep.intent': 'replace:1', 'skep.since': '0' } } as const;
  const forced = { ...pool, rollout: { ...pool.rollout, onDrainTimeout: 'Force' } };

  it('finishes before the node is drained', () =>
    expect(drain({})).toMatchObject({ kind: 'begin', step: { availability: 'pause' } }));

  it.each([
    ['the drain does not wait for the job', () => drain({ 'skep.drain': 'skip' })],
    ['the job has exceeded the timeout', () => drain({}, paused, { pool: forced })],
  ])('holds the drain when %s', (_, ask) => {
    const release = `db finishes; or let it start without its data: ${DISCARD}`;
    expect(ask()).toMatchObject({ kind: 'held', hold: { reason: 'LocalDataHeld', release } });
  });

  it('holds a declared drain, which does not wait for jobs', () => {
    const tasks = [aTask('db', 'a', { desired: 'complete' })];
    const swarm = aSwarm({ members: [aMember('a'), aMember('b')], services: [aService('db', job)], tasks });
    const named = { version: 1, hostname: 'a', labels: {}, why: '' };
    const drained = { kind: 'set-node', node: 'a', availability: 'drain', ...named } as unknown as Step;
    expect(findStrandingSteps('demo', [drained], swarm).holds).toMatchObject([
      { reason: 'LocalDataHeld', what: 'drain a' },
    ]);
  });

  it('is stopped when an operator discarded its data', () =>
    expect(drain({ 'skep.drain': 'skip', 'skep.data': 'discard' })).toMatchObject({ step: { availability: 'drain' } }));
});
