import { describe, expect, it } from 'vitest';
import { ok } from '../../../../../src/base/result.ts';
import { planCluster } from '../../../../../src/controller/plan/plan-cluster.ts';
import { situationOf } from '../../../../../src/controller/plan/situation.ts';
import { planStacks } from '../../../../../src/controller/plan/stacks/stacks.ts';
import type { StorageFacts } from '../../../../../src/model/data/storage.ts';
import type { ClusterRecord } from '../../../../../src/model/record.ts';
import type { DeclaredData } from '../../../../../src/model/stack.ts';
import type { StackRecord } from '../../../../../src/model/stack-record.ts';
import type { LocalDataItem } from '../../../../../src/model/swarm/local-data-item.ts';
import type { ServiceView } from '../../../../../src/model/swarm/swarm-view.ts';
import { aDesired, anInfrastructure, aService, aTask, START } from '../../../../support/planner/builders.ts';
import { aSituation, FACTS, seen as seenIn, withMachine, withMember } from '../../../../support/planner/worlds.ts';

const [W1, W2] = ['demo-web-0001', 'demo-web-0002'];
const VOLUME: LocalDataItem = { kind: 'volume', name: 'shop_db' };
const on = (node: string): DeclaredData => ({ sources: ['shop_db'], constraints: [`node.hostname == ${node}`] });
const STACK_RECORD: StackRecord = {
  hash: 'h1',
  at: START - 60_000,
  commit: null,
  services: { shop_db: 's1' },
  isClean: true,
  releases: [],
};

const DISCARDED: StorageFacts = {
  ...{ localData: ['shop_db'], labels: { 'skep.data': 'discard' }, mode: 'replicated' as const, replicas: 1 },
  ...{ constraints: [`node.hostname==${W2}`], maxReplicasPerNode: 0, hostPorts: [] },
};

interface Case {
  /** What the new version of the file says. */
  readonly data?: DeclaredData | null;
  readonly service?: Partial<ServiceView> | null;
  /** Where its task runs. */
  readonly runsOn?: string | null;
  /** Where the volume is. */
  readonly disks?: readonly string[];
  readonly record?: Partial<ClusterRecord>;
  readonly stackRecord?: Partial<StackRecord>;
  readonly pool?: object;
  /** What the engines call the volume. */
  readonly kind?: LocalDataItem['kind'];
  readonly labels?: Readonly<Record<string, string>>;
}

/** A database that runs on w1, and whose file was changed. */
function plan({
  data = on(W2),
  service,
  runsOn = W1,
  disks = [W1],
  record,
  stackRecord,
  pool,
  labels,
  ...rest
}: Case = {}) {
  const workers = [{ name: 'web', count: 2, ...pool }];
  const stacks = [{ name: 'shop', compose: ['shop.yaml'] }];
  const desired = aDesired({ spec: { provider: 'local', stacks, workers } });
  const more = { deployments: { shop: { ...STACK_RECORD, ...stackRecord } }, ...record };
  let world = aSituation({ managers: 1, web: 2 }, {}, { spec: desired.spec, specHash: desired.specHash, ...more });
  for (const id of [W1, W2])
    world = withMachine(world, id, { localData: disks.includes(id) ? [{ ...VOLUME, ...rest }] : [] });
  if (labels) world = withMember(world, W1, { labels: { ...world.swarm.members[1]?.labels, ...labels } });
  const living = aService('shop_db', {
    labels: { 'com.docker.stack.namespace': 'shop', 'skep.deployed': 'd1' },
    deployment: { specHash: 's1', monitorMs: 5_000, startedAt: START - 30_000 },
    localData: ['shop_db'],
    constraints: [`node.hostname==${W1}`],
    ...service,
  });
  const tasks = runsOn ? [aTask('shop_db', `n-${runsOn}`)] : [];
  const swarm = { ok: true, value: { ...world.swarm, services: service === null ? [] : [living], tasks } } as const;
  const desiredStack = {
    hash: 'h2',
    services: [
      {
        name: 'shop_db',
        hash: 'd2',
        ports: [],
        isLive: false,
        ...(data ? { data } : { storage: DISCARDED }),
      },
    ],
  };
  const look = { name: 'shop', desired: ok(desiredStack), inProgress: null, last: null };
  const seen = { swarm, now: START, stacks: [look] };
  const { differences } = planCluster(
    { kind: 'document', desired },
    seenIn({ ...world, swarm: swarm.value }, { stacks: [look] }),
    FACTS,
  );
  const at = situationOf(desired, world.record, anInfrastructure(world.machines), seen, FACTS, true);
  const { states, steps, records } = planStacks(at, true);
  const { state, because = '', change = '' } = states[0] ?? {};
  const kept = steps.flatMap((step) => (step.kind === 'deploy' ? [step.kept.shop_db] : []))[0];
  return { state, because, change, kinds: steps.map(({ kind }) => kind), stackRecord: records.shop, kept, differences };
}

function confirmed(change: Case) {
  const intent = { id: 'c', kind: 'confirm-change', by: 'me', at: START, reason: null, until: null } as const;
  return plan({ ...change, record: { intents: [{ ...intent, change: plan(change).change }] } });
}

const DEPLOYED = { state: 'Deploying', kinds: ['deploy'] };
const HELD = { state: 'Held', kinds: [] };

describe('the deployment of a service with data', () => {
  it('is held when the compose files move it to another node, and proceeds once an operator confirms', () => {
    const held = plan();
    expect(held).toMatchObject(HELD);
    expect(held.because).toBe(
      `its files would start shop_db without shop_db of ${W1}; to keep the data, let shop_db run on ${W1}; skep confirm demo --change ${held.change} deploys the stack without the data, which stays in place`,
    );
    expect(held.differences, 'the plan of a change says it before').toContainEqual({
      sign: '!',
      subject: 'stack shop',
      change: `is held: ${held.because}`,
    });
    const intent = { id: 'c', by: 'me', at: START, reason: null, until: null, change: held.change } as const;
    const agreed = plan({ record: { intents: [{ ...intent, kind: 'confirm-change' }] } });
    expect(agreed).toMatchObject({ ...DEPLOYED, stackRecord: { hash: '', allowedFor: 'h2' } });
    // The confirmation is spent, and skep died before docker began.
    expect(plan({ stackRecord: { ...agreed.stackRecord, services: {} } })).toMatchObject(DEPLOYED);
  });

  it('requires a new confirmation when the files or the data change', () => {
    const { allowed = [] } = confirmed({}).stackRecord ?? {};
    expect(plan({ stackRecord: { allowed } })).toMatchObject(DEPLOYED);
    expect(plan({ runsOn: W2, disks: [W1, W2], data: on(W1), stackRecord: { allowed } })).toMatchObject(HELD);
  });

  it('continues a deployment that an operator confirmed under skep 0.7', () => {
    expect(plan({ stackRecord: { hash: '', agreed: 'digest', attempt: { hash: 'h2' } } })).toMatchObject(DEPLOYED);
    expect(plan({ stackRecord: { hash: '', agreed: 'digest', attempt: { hash: 'h1' } } })).toMatchObject(HELD);
  });

  it.each<[string, Case]>([
    ['the files leave it where it is', { data: on(W1) }],
    ['the files let it run anywhere', { data: { ...on(W1), constraints: [] } }],
    ['its data may be discarded', { data: null }],
    ['the data of its node may be discarded', { labels: { 'skep.data': 'discard' } }],
    ['the data of its pool may be discarded', { pool: { localData: 'Discard' } }],
    ['it is global, and has a copy on each node', { service: { mode: 'global', constraints: [] }, disks: [W1, W2] }],
    ['it never had data', { service: null, runsOn: null, disks: [] }],
    ['no task uses the data, and the node has a copy', { runsOn: null, disks: [W1, W2] }],
  ])('proceeds when %s', (_, change) => {
    expect(plan(change)).toMatchObject(DEPLOYED);
  });

  it.each<[string, Case]>([
    ['it is global, and has the only copy', { service: { mode: 'global' } }],
    ['the task started after its engine was queried', { disks: [] }],
    ['no task runs, as on a node that is down', { runsOn: null }],
    ['the service was removed, and its volume stayed', { service: null, runsOn: null }],
    ['the other node has an older copy', { disks: [W1, W2] }],
  ])('is also held when %s', (_, change) => {
    expect(plan(change)).toMatchObject(HELD);
  });
});

describe('a pinned service whose volume is renamed', () => {
  const RENAMED: DeclaredData = { ...on(W1), sources: ['shop_pg'] };

  it('is held until an operator confirms', () => {
    const held = plan({ data: RENAMED });
    expect(held).toMatchObject({ ...HELD, because: expect.stringContaining('shop_db on shop_pg instead of shop_db') });
    const intent = { id: 'c', by: 'me', at: START, reason: null, until: null, change: held.change } as const;
    const agreed = plan({ data: RENAMED, record: { intents: [{ ...intent, kind: 'confirm-change' }] } });
    expect(agreed).toMatchObject({ ...DEPLOYED, stackRecord: { allowedFor: 'h2' } });
  });

  it.each<[string, Case]>([
    ['it drops a volume and is no longer pinned', { data: { ...RENAMED, sources: [] }, service: { constraints: [] } }],
    ['it only gets another volume', { data: { ...RENAMED, sources: ['shop_db', 'shop_pg'] } }],
    ['the old volume does not exist', { data: RENAMED, disks: [], runsOn: null }],
    ['the old volume is disposable', { data: RENAMED, kind: 'free' }],
  ])('is not held when %s', (_, change) => expect(plan(change)).toMatchObject(DEPLOYED));
});

describe('a stack service with skep.data: home', () => {
  const HOME: DeclaredData = { sources: ['shop_db'], constraints: [], hasHome: true };
  const AT_W1 = { constraints: [`node.hostname==${W1}`], labels: { 'skep.home': W1 } };
  const labels = { 'com.docker.stack.namespace': 'shop', 'skep.deployed': 'd1', 'skep.home': W1 };
  const SETTLED = { labels, constraints: AT_W1.constraints };
  const FRESH = { labels: { ...labels, 'skep.home': undefined as never }, constraints: [] };

  it.each<[string, Case]>([
    ['where it runs', { service: FRESH }],
    ['where its volume remains, after its stack was removed', { service: null, runsOn: null }],
  ])('is pinned %s', (_, change) => {
    const { kept, ...plan1 } = plan({ data: HOME, ...change });
    expect(plan1).toMatchObject(DEPLOYED);
    expect(kept).toMatchObject(AT_W1);
  });

  it('stays pinned while its node is down', () => {
    expect(plan({ data: HOME, service: SETTLED, runsOn: null, disks: [] }).kept).toMatchObject(AT_W1);
  });

  it.each<[string, Case, readonly string[]]>([
    ['is pinned once it runs', {}, ['deploy']],
    [
      'is pinned again when its constraint is removed',
      { service: { labels: { ...labels, 'skep.deployed': 'd2' } } },
      ['deploy'],
    ],
    ['is pinned even in a pool whose data may be discarded', { pool: { localData: 'Discard' } }, ['deploy']],
    ['is not pinned for data on a file server', { kind: 'free' }, []],
    ['is not pinned before it runs', { runsOn: null }, []],
  ])('%s', (_, change, kinds) => {
    const { 'skep.home': _home, ...fresh } = { ...labels, 'skep.deployed': 'd2' };
    const service = { labels: fresh, constraints: [], ...change.service };
    expect(plan({ data: HOME, stackRecord: { hash: 'h2' }, ...change, service }).kinds).toEqual(kinds);
  });

  it('starts wherever Docker schedules it when there is no data', () => {
    expect(plan({ data: HOME, service: null, runsOn: null, disks: [] }).kept).toBeUndefined();
  });

  it.each<[string, Case, string]>([
    [
      'two nodes have its data',
      { service: null, runsOn: null, disks: [W1, W2] },
      `${W1} and ${W2} have data for shop_db`,
    ],
    [
      'it runs on a node other than its pinned node',
      { service: SETTLED, runsOn: W2 },
      `${W2} and ${W1} have data for shop_db`,
    ],
  ])("requires an operator's decision when %s", (_, change, because) => {
    const held = plan({ data: HOME, ...change });
    expect(held).toMatchObject({ ...HELD, change: '' });
    expect(held.because).toContain(because);
  });

  it('moves to another node when its compose files name that node and an operator confirms', () => {
    const away: Case = { data: { ...on(W2), hasHome: true }, service: SETTLED, runsOn: null, disks: [] };
    expect(plan(away)).toMatchObject(HELD);
    expect(confirmed(away)).toMatchObject({ ...DEPLOYED, kept: { labels: { 'skep.home': W2 } } });
  });
});
