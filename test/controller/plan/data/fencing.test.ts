import { describe, expect, it } from 'vitest';
import { unlabellingSteps } from '../../../../src/controller/plan/lifecycle/adoption.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import { sharedVolumeNotices } from '../../../../src/controller/status/shared-volumes.ts';
import type { MachineId, NodeId } from '../../../../src/model/ids.ts';
import type { Machine } from '../../../../src/model/observed.ts';
import { type Member, PLAIN_SERVICE, type ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aTask } from '../../../support/planner/builders.ts';
import {
  ADMITTED,
  aSituation,
  draining,
  FACTS,
  seen,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';
import { aDataCluster, HOME, labelled, postgres, shop } from './data-cluster.ts';

const NODE = 'demo-web-0001';
const WORKER = { placement: { constraints: ['node.role==worker'] } };
const FENCED = { availability: 'pause', labels: { ...ADMITTED('web'), 'skep.availability': 'pause' } } as const;
const DATABASE = { image: 'postgres:17', databaseData: ['data'] };
const writing = (...writers: string[]): Partial<Machine> => ({
  localData: [{ kind: 'volume', name: 'data', writers }],
});

interface Case {
  readonly member: Partial<Member>;
  readonly machine?: Partial<Machine>;
  readonly service?: Partial<ServiceView>;
  /** False: the swarm no longer lists the old task. */
  readonly isListed?: boolean;
  readonly spec?: Record<string, unknown>;
}

function situationOf({ member, machine = {}, service = DATABASE, isListed = true, spec = {} }: Case) {
  const base = aSituation({ managers: 1, web: 2 }, { managers: 1, workers: { web: 2 }, spec });
  const task = { id: 't', serviceId: 's', nodeId: `n-${NODE}` as NodeId, detail: null, restarts: 0 };
  const swarm = {
    ...base.swarm,
    services: [{ ...PLAIN_SERVICE, id: 's', name: 'db', localData: ['data'], ...service }],
    tasks: isListed ? [{ ...task, desired: 'shutdown', state: 'running' }] : [],
  };
  return withMachine(withMember({ ...base, swarm }, NODE, member), NODE, machine);
}

function changesOf(given: Case) {
  const situation = situationOf(given);
  return planCluster(situation.declared, seen(situation), FACTS).batch.flatMap((step) =>
    step.kind === 'set-node' ? { availability: step.availability, labels: step.labels } : [],
  );
}

describe('a node that is down', () => {
  const down = { state: 'down' } as const;

  it.each([
    ['a database', DATABASE],
    ['a database on every node', { ...DATABASE, mode: 'global' as const, replicas: null }],
    ['Redis', { otherDatabaseTargets: { data: '/data' } }],
    ['a pinned service with data', { constraints: [`node.hostname==${NODE}`] }],
  ])('is paused if it ran %s', (_, service) => {
    expect(changesOf({ member: down, machine: { engine: null }, service })).toEqual([FENCED]);
  });

  it.each<[string, Partial<Case>]>([
    ['it ran only services that may overlap', { service: {} }],
    ['the data may be discarded', { service: { ...DATABASE, labels: { 'skep.data': 'discard' } } }],
    ['its machine is stopped', { machine: { state: 'stopped', engine: null } }],
    ['it has a hold label', { member: { ...down, labels: { ...ADMITTED('web'), 'skep.hold': 'mine' } } }],
    ['an operator drained it', { member: { ...down, availability: 'drain' } }],
    ['an operator activated it after skep had paused it', { member: { ...down, labels: FENCED.labels } }],
    ['the cluster is paused', { spec: { paused: true } }],
  ])('is left alone if %s', (_, given) => {
    expect(changesOf({ member: down, ...given })).toEqual([]);
  });

  it('is activated when skep stops managing the swarm', () => {
    const { swarm } = situationOf({ member: { ...down, ...FENCED } });
    expect(unlabellingSteps(swarm).map(({ availability }) => availability)).toEqual(['active', 'active', 'active']);
  });
});

describe('a node that skep paused, and that is back', () => {
  const ACTIVE = { availability: 'active', labels: ADMITTED('web') };

  it.each<[string, Partial<Case>]>([
    ['its engine reports the old container', { machine: writing('db') }],
    ['its engine reports a container that the swarm has forgotten', { machine: writing('db'), isListed: false }],
    ['only the swarm tells, and lists the old task', { machine: { localData: null } }],
  ])('stays paused while %s', (_, given) => {
    expect(changesOf({ member: FENCED, ...given })).toEqual([]);
  });

  it.each<[string, Partial<Case>]>([
    ['its engine reports no writer', { machine: writing() }],
    ['only the swarm tells, and the old task has ended', { machine: { localData: null }, isListed: false }],
    ['the cluster has been paused since', { machine: writing(), spec: { paused: true } }],
  ])('is activated if %s, which is no drift', (_, given) => {
    expect(changesOf({ member: FENCED, ...given })).toEqual([ACTIVE]);
    const situation = situationOf({ member: FENCED, ...given });
    expect(planCluster(situation.declared, seen(situation), FACTS).drift).toEqual([]);
  });

  it('stays drained if an operator drained it meanwhile', () => {
    const member = { ...FENCED, availability: 'drain' } as const;
    expect(changesOf({ member, machine: writing('db') })).toEqual([{ ...ACTIVE, availability: 'drain' }]);
  });
});

it('a drain that is cancelled while the old container runs leaves the node paused', () => {
  expect(changesOf({ member: draining('web'), machine: writing('db') })).toEqual([FENCED]);
});

describe('a replacement that Docker has started while the old container may still run', () => {
  const down = { state: 'down' } as const;
  const NFS = { ...DATABASE, localData: [], networkData: ['data'] };
  const SHARED = { ...DATABASE, localData: ['/pg'], databaseData: ['/pg'], labels: { 'skep.data': 'shared' } };

  it.each<[string, Case, string, boolean]>([
    ['on the same node', { member: {} }, NODE, true],
    ['on network storage', { member: down, service: NFS }, 'demo-web-0002', true],
    ['on a bind mount that is declared shared', { member: down, service: SHARED }, 'demo-web-0002', true],
    ['on a volume of another node', { member: down }, 'demo-web-0002', false],
    [
      'after the machine has stopped',
      { member: down, service: NFS, machine: { state: 'stopped' } },
      'demo-web-0002',
      false,
    ],
  ])('is reported if both can write one directory: %s', (_, given, node, isReported) => {
    const { swarm, machines } = situationOf(given);
    const tasks = [...swarm.tasks, aTask('db', `n-${node}`, { serviceId: 's' })];
    const notice = { kind: 'TwoWriters', what: expect.stringContaining(`db on ${NODE}`) };
    expect(sharedVolumeNotices({ ...swarm, tasks }, machines, 0)).toMatchObject(isReported ? [notice] : []);
  });
});

describe('a partition while no controller runs', () => {
  it('is reported for a day if two servers have overlapped', async () => {
    const cluster = await aDataCluster(shop({ db: postgres('data', labelled(HOME, WORKER)) }));
    const { sim } = cluster;
    const reports = () => cluster.status().notices?.filter(({ kind }) => kind === 'TwoWriters') ?? [];
    const node = cluster.nodeOf('shop_db') as MachineId;
    await cluster.commit(shop({ db: postgres('data', { ...labelled(HOME, WORKER), image: 'postgres:17.2' }) }));
    expect(reports()).toEqual([]);
    for (const act of [sim.acts.cutOff, sim.acts.heal]) {
      await act(sim.cluster, node);
      await sim.clock.step(60_000);
      await sim.world();
    }
    await cluster.reconcile(2);
    expect(cluster.containers()).toHaveLength(1);
    expect(reports()).toMatchObject([{ what: expect.stringContaining(`in shop_data on ${node} until`) }]);
    await sim.clock.step(24 * 3_600_000);
    await cluster.reconcile(1);
    expect(reports()).toEqual([]);
  });
});
