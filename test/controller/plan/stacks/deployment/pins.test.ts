import { describe, expect, it } from 'vitest';
import { ok } from '../../../../../src/base/result.ts';
import { advanceData } from '../../../../../src/controller/plan/data/advance.ts';
import { leftBehindHold } from '../../../../../src/controller/plan/drains/left-behind.ts';
import { type LiveSituation, situationOf } from '../../../../../src/controller/plan/situation.ts';
import { planStacks } from '../../../../../src/controller/plan/stacks/stacks.ts';
import { isCurrent, nodesOfCopies } from '../../../../../src/model/data/volumes.ts';
import { NOWHERE, withPinnedNode } from '../../../../../src/model/policy/pinned-node.ts';
import type { DeclaredData, ObservedStack } from '../../../../../src/model/stack.ts';
import type { Member, ServiceView, StackFacts } from '../../../../../src/model/swarm/swarm-view.ts';
import { aDesired, anInfrastructure, aService, aTask, START } from '../../../../support/planner/builders.ts';
import { aSituation, FACTS, withMachine, withMember } from '../../../../support/planner/worlds.ts';

const [M1, W1, W2, W3] = ['demo-managers-0001', 'demo-web-0001', 'demo-web-0002', 'demo-web-0003'];
const LABELS = { 'com.docker.stack.namespace': 'shop', 'skep.deployed': 'd1' };
const pinTo = (node: string) => ({
  constraints: [`node.id==n-${node}`],
  labels: { 'skep.pin': `node.id==n-${node}` },
});

const SWAP = { sources: ['shop_data'], swap: { kind: 'swap', sources: ['shop_data'], mark: '_1' } };

interface Case {
  readonly data?: Partial<DeclaredData> | null;
  /** False: the files are those that were deployed. */
  readonly isChanged?: boolean;
  readonly service?: Partial<ServiceView> | null;
  readonly facts?: Partial<StackFacts>;
  readonly runsOn?: readonly string[];
  readonly disks?: readonly string[];
  readonly remembered?: readonly string[];
  readonly w1?: Partial<Member>;
  readonly confirmed?: string;
  readonly look?: Partial<ObservedStack>;
}

/** A database without constraints that runs on w1, and whose file was changed. */
function plan({ data = {}, isChanged = true, service, runsOn = [W1], disks = runsOn, ...rest }: Case = {}) {
  const stacks = [{ name: 'shop', compose: ['shop.yaml'] }];
  const desired = aDesired({ spec: { provider: 'local', stacks, workers: [{ name: 'web', count: 3 }] } });
  const stackRecord = {
    hash: 'h1',
    at: START - 60_000,
    commit: null,
    services: { shop_db: 's1' },
    isClean: true,
    releases: [],
  };
  const intent = { id: 'c', kind: 'confirm-change', by: 'me', at: START, reason: null, until: null } as const;
  const record = {
    spec: desired.spec,
    specHash: desired.specHash,
    deployments: { shop: stackRecord },
    intents: rest.confirmed ? [{ ...intent, change: rest.confirmed }] : [],
    ...(rest.remembered && { volumes: { shop_db: { volumes: ['shop_data'], nodes: rest.remembered } } }),
  };
  let world = withMember(aSituation({ managers: 1, web: 3 }, {}, record), W1, rest.w1 ?? {});
  for (const id of [W1, W2, W3])
    world = withMachine(world, id, { localData: disks.includes(id) ? [{ kind: 'volume', name: 'shop_data' }] : [] });
  const running = aService('shop_db', {
    deployment: { specHash: 's1', monitorMs: 5_000, startedAt: START - 30_000, ...rest.facts },
    localData: ['shop_data'],
    replicas: Math.max(1, runsOn.length),
    ...service,
    labels: { ...LABELS, ...service?.labels },
  });
  const tasks = runsOn.map((node) => aTask('shop_db', `n-${node}`));
  const swarm = { ...world.swarm, services: service === null ? [] : [running], tasks };
  const declared = data && { data: { sources: ['shop_data'], constraints: [], ...data } };
  const db = { name: 'shop_db', hash: isChanged ? 'd2' : 'd1', ports: [], isLive: false, ...declared };
  const desiredStack = { hash: isChanged ? 'h2' : 'h1', services: [db] };
  const look = { name: 'shop', desired: ok(desiredStack), inProgress: null, last: null, ...rest.look };
  const seen = { swarm: ok(swarm), now: START, stacks: [look] };
  const at = situationOf(desired, world.record, anInfrastructure(world.machines), seen, FACTS, true) as LiveSituation;
  const { states, steps, records } = planStacks(at, true);
  const { state, because = '', change = '' } = states[0] ?? {};
  const kept = steps.flatMap((step) => (step.kind === 'deploy' ? [step.kept.shop_db] : []))[0];
  const copies = advanceData(at, records).filter(isCurrent);
  return { at, state, because, change, steps, kept, copies, remembered: copies[0] && nodesOfCopies(copies) };
}

describe('the deployment of a service with a local volume', () => {
  it.each<[string, Case]>([
    ['where it runs', {}],
    ['where it runs, if another node has an older copy', { disks: [W1, W2], remembered: [W1] }],
    ['with its only volume, while it has no task', { runsOn: [], disks: [W1] }],
    ['where it last ran, of several with a volume', { runsOn: [], disks: [W1, W2], remembered: [W1] }],
    ['with its volume, after the service was removed', { service: null, runsOn: [], disks: [W1] }],
  ])('is pinned to the node %s', (_, change) => {
    expect(plan(change).kept).toEqual(pinTo(W1));
  });

  it('keeps several replicas off the nodes without their data, also while one replica is down', () => {
    const constraints = [`node.hostname!=${M1}`, `node.hostname!=${W3}`];
    expect(plan({ data: { replicas: 2 }, runsOn: [W1, W2] }).kept).toMatchObject({ constraints });
    expect(
      plan({ data: { replicas: 2 }, service: { replicas: 2 }, remembered: [W1, W2], disks: [W1, W2] }).kept,
    ).toMatchObject({ constraints });
  });

  it('pins the running version too if Docker may roll back to it', () => {
    expect(plan({ data: { rollsBack: true } }).steps).toMatchObject([{ pinFirst: ['shop_db'] }]);
    expect(plan().steps[0]).not.toHaveProperty('pinFirst');
  });

  it.each<[string, Case]>([
    ['is global or has skep.data: discard', { data: null }],
    ['runs on a node whose data may be discarded', { w1: { labels: { 'skep.data': 'discard' } } }],
    ['is already constrained to its node', { data: { constraints: [`node.hostname==${W1}`] } }],
    ['has no volume yet', { runsOn: [] }],
  ])('is not pinned if the service %s', (_, change) => {
    expect(plan(change).kept).toEqual({ constraints: [], labels: {} });
  });

  it.each<[string, Case, string]>([
    ['its node is paused', { w1: { availability: 'pause' } }, 'accepts no tasks'],
    ['its node is down', { w1: { state: 'down' }, runsOn: [], disks: [W1], remembered: [W1] }, 'accepts no tasks'],
    ['it is unknown which copy has the data', { runsOn: [], disks: [W1, W2] }, `copies of its volumes on ${W1}, ${W2}`],
    ['the new task does not fit beside the old one', { data: { needsSpareNode: true } }, 'stop-first'],
  ])('is held until it is confirmed if %s', (_, change, because) => {
    const held = plan(change);
    expect(held).toMatchObject({ state: 'Held', steps: [], because: expect.stringContaining(because) });
    expect(plan({ ...change, confirmed: held.change }).kept).toEqual({ constraints: [], labels: {} });
  });

  it.each([W1, NOWHERE])('retains the pinned node %s that a restore or a move assigned', (home) => {
    const placed = withPinnedNode({ constraints: [], labels: {} }, home);
    expect(plan({ service: placed, runsOn: [] }).kept).toEqual(placed);
  });

  it('is held if it last ran on another node than the one whose constraint was removed', () => {
    const service = { labels: { 'skep.data': 'home', 'skep.home': W1 } };
    const strayed = plan({ data: { hasHome: true }, service, runsOn: [], disks: [W2], remembered: [W2] });
    expect(strayed).toMatchObject({
      state: 'Held',
      steps: [],
      because: expect.stringContaining(`shop_db has run on ${W2} since its pin to ${W1} was removed`),
    });
  });

  it('returns to the node on which it last ran, if the file names the node that this hold suggests', () => {
    const service = { labels: { 'skep.data': 'home', 'skep.home': W1 } };
    const strayed = { service, runsOn: [], disks: [W1, W2], remembered: [W2] };
    const [constraint = ''] = /node\.hostname==\S+/.exec(plan({ ...strayed, data: { hasHome: true } }).because) ?? [];
    expect(constraint).toBe(`node.hostname==${W2}`);
    const edited: Case = { ...strayed, data: { hasHome: true, constraints: [constraint] } };
    expect(plan(edited).kept).toMatchObject({ labels: { 'skep.home': W2 } });
  });

  it('unpins the service when the label skep.data: home is removed from the file', () => {
    const service = withPinnedNode({ constraints: [], labels: { 'skep.data': 'home' } }, W1);
    expect(plan({ service }).kept).toEqual(pinTo(W1));
  });
});

describe('the pin of a deployment', () => {
  const pinned = (change: Case = {}) =>
    plan({ isChanged: false, ...change, service: { ...pinTo(W1), ...change.service } });

  it.each<[string, Case]>([
    ['the new task runs', {}],
    ['further replicas wait for another node', { service: { replicas: 3 } }],
    ['its node is no longer in the swarm', { service: pinTo('lost'), runsOn: [] }],
  ])('is removed when %s', (_, change) => {
    expect(pinned(change).steps).toMatchObject([{ kind: 'unpin-services', services: ['shop_db'] }]);
  });

  it.each<[string, Case]>([
    ['no task runs', { runsOn: [], disks: [W1] }],
    ['the task has only just started', { facts: { startedAt: START - 1_000 } }],
    ['the update is under way', { service: { updating: true } }],
    ['the update is paused', { facts: { stopped: 'paused' } }],
    ['the service is a job, which would run again', { service: { mode: 'replicated-job' } }],
  ])('stays while %s', (_, change) => {
    expect(pinned(change).steps).toEqual([]);
  });

  it('is superseded by the pin of a move', () => {
    expect(withPinnedNode(pinTo(W1), W2)).toEqual({
      constraints: [`node.hostname==${W2}`],
      labels: { 'skep.home': W2 },
    });
  });

  it('does not allow a drain, because the pin may be removed at any time', () => {
    const { nodes, swarm } = pinned().at;
    const { machine = null, member } = nodes.find((node) => node.machine.id === W1) ?? {};
    expect(member && swarm && leftBehindHold('demo', { machine, member }, swarm, 'drain')).toMatchObject({
      reason: 'LocalDataHeld',
    });
  });
});

describe('a service that left its volume on w1 and runs on w2', () => {
  const LEFT: Case = { runsOn: [W2], disks: [W1, W2], remembered: [W1] };

  it('is not deployed until the operator chooses a copy', () => {
    const held = plan(LEFT);
    expect(held).toMatchObject({ state: 'Held', steps: [], remembered: [W1] });
    expect(held.because).toContain(`shop_db runs on ${W2}, but its earlier volume shop_data is on ${W1}`);
    expect(plan({ ...LEFT, confirmed: held.change })).toMatchObject({ kept: pinTo(W2), copies: [{ isGivenUp: true }] });
  });

  it('is not pinned to the new copy', () => {
    expect(plan({ ...LEFT, isChanged: false, data: { hasHome: true } })).toMatchObject({ state: 'Held', steps: [] });
  });

  it('returns when its file names w1, and is not advised to stay', () => {
    const back = { ...LEFT, data: { constraints: [`node.hostname==${W1}`] } };
    const held = plan(back);
    expect(held.because).not.toContain('to keep the data');
    expect(plan({ ...back, confirmed: held.change }).steps).toMatchObject([{ kind: 'deploy' }]);
  });

  it('is advised to return to w1 when w2 is drained', () => {
    const { nodes, swarm } = plan(LEFT).at;
    const { machine = null, member } = nodes.find((node) => node.machine.id === W2) ?? {};
    const hold = member && swarm && leftBehindHold('demo', { machine, member }, swarm, 'drain');
    expect(hold?.release).toContain(`node.hostname==${W1}`);
  });
});

describe('the remembered location of a volume', () => {
  it('follows a restore once that has replaced the data, and not before', () => {
    const { at } = plan({ disks: [W1, W2], remembered: [W2] });
    const during = (data: string) => {
      const operation = { kind: 'restore', service: 'shop_db', node: W1, phase: 'start', stopped: {}, ...SWAP, data };
      const record = { ...at.record, backups: { services: {}, operation } as never };
      return advanceData({ ...at, record }, {}).map(({ disk, mark }) => [disk?.node, mark]);
    };
    expect(during('old')).toEqual([[W2, undefined]]);
    expect(during('new')).toEqual([
      [W1, undefined],
      [W2, 'superseded'],
    ]);
  });

  it('is left behind on a silent EC2 instance by a restore, until the instance responds', () => {
    const { at } = plan({ disks: [W1, W2], remembered: [W2] });
    const operation = {
      kind: 'restore',
      service: 'shop_db',
      node: W1,
      phase: 'start',
      stopped: {},
      ...SWAP,
      data: 'new',
    };
    const restoring = { ...at, record: { ...at.record, backups: { services: {}, operation } as never } };
    const stopped = { engine: null, instance: { state: 'stopped' } } as const;
    const nodes = at.nodes.map((node) =>
      node.machine.id === W2 ? { ...node, machine: { ...node.machine, ...stopped } } : node,
    );
    const restored = advanceData({ ...restoring, nodes }, {});
    const stillSilent = advanceData({ ...at, nodes, copies: restored }, {});
    const returned = advanceData({ ...at, copies: stillSilent }, {});
    const stoppedAgain = advanceData({ ...at, nodes, copies: returned }, {});
    const onW2 = [restored, stillSilent, returned, stoppedAgain].map((copies) =>
      copies.find(({ disk }) => disk?.node === W2),
    );
    expect(onW2.map((copy) => copy && (copy.isLeftBehind ?? false))).toEqual([true, true, false, false]);
  });

  it.each<[string, Case, readonly string[] | undefined]>([
    ['is where the service runs', {}, [W1]],
    ['is not where a task has only just started', { facts: { startedAt: START - 1_000 } }, undefined],
    ['stays while no task runs', { runsOn: [], disks: [W1], remembered: [W1] }, [W1]],
    ['stays after the service is removed', { service: null, runsOn: [], disks: [W1], remembered: [W1] }, [W1]],
    ['is dropped with the volume of a removed service', { service: null, runsOn: [], remembered: [W1] }, undefined],
    ['stays when its node is lost', { remembered: ['lost'] }, ['lost']],
    ['changes when the earlier volume is removed', { remembered: [W2] }, [W1]],
    ['grows with the replicas', { runsOn: [W1, W2], remembered: [W1] }, [W1, W2]],
    ['shrinks with the replicas', { disks: [W1, W2], remembered: [W1, W2] }, [W1]],
    [
      'changes when the file names another node',
      { disks: [W1, W2], remembered: [W2], data: { constraints: [`node.hostname==${W1}`] } },
      [W1],
    ],
    [
      'changes when a move pins the service to another node',
      { disks: [W1, W2], remembered: [W2], service: withPinnedNode({ constraints: [], labels: {} }, W1) },
      [W1],
    ],
    [
      'stays when a constraint that the file lacks moves the service',
      { disks: [W1, W2], remembered: [W2], service: { constraints: [`node.hostname==${W1}`] } },
      [W2],
    ],
    [
      'is dropped when the data may be discarded',
      { remembered: [W1], service: { labels: { 'skep.data': 'discard' } } },
      undefined,
    ],
  ])('%s', (_, change, nodes) => {
    expect(plan(change).remembered).toEqual(nodes);
  });
});
