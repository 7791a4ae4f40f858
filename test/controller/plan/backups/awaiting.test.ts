import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../../../src/base/result.ts';
import { situationOf } from '../../../../src/controller/plan/situation.ts';
import { planStacks } from '../../../../src/controller/plan/stacks/stacks.ts';
import type { Snapshot } from '../../../../src/model/data/snapshot.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { isAwaitingRestore, pinnedNodeFromConstraints } from '../../../../src/model/policy/pinned-node.ts';
import type { DesiredService } from '../../../../src/model/stack.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aDesired, anInfrastructure, aService, START } from '../../../support/planner/builders.ts';
import { aSituation, FACTS, withMachine } from '../../../support/planner/worlds.ts';
import { aBackupWorld, aSnapshot, BACKUPS, DAY, DB, HOME, MINUTE, OTHER, waiting } from './support/backup-world.ts';

const LOST = aSnapshot('lost', START - DAY, { marks: ['swarm=lost', `node=${OTHER}`] });

describe('the deployment of a stack', () => {
  interface Case {
    /** What the repository lists, or why it cannot. Null: it has not been listed. */
    readonly listed?: readonly Snapshot[] | string | null;
    readonly listedAt?: number;
    readonly volumeOn?: string;
    readonly live?: readonly ServiceView[];
    readonly backups?: object;
    readonly record?: object;
    /** True: the database depends on the worker, which shares its volume. */
    readonly isOrdered?: boolean;
  }
  const declared = (name: string, data?: object): DesiredService => ({
    ...{ name, hash: name, ports: [], isLive: false },
    ...(data && { data: { sources: ['shop_pg'], constraints: [], ...data } }),
  });
  const SERVICES = [declared('shop_db', { isBackedUp: true }), declared('shop_web'), declared('shop_worker', {})];
  const inStack = (service: ServiceView, hash: string): ServiceView => ({
    ...service,
    labels: { ...service.labels, 'com.docker.stack.namespace': 'shop', 'skep.deployed': hash },
    deployment: { specHash: 's', monitorMs: 5_000, startedAt: START - DAY },
  });

  function plan({ listed = [LOST], listedAt = START, volumeOn, live = [], backups, record, isOrdered }: Case = {}) {
    const stacks = [{ name: 'shop', compose: ['shop.yaml'], ...(isOrdered && { order: 'DependsOn' }) }];
    const services = SERVICES.map((one) =>
      isOrdered && one.name === 'shop_db' ? { ...one, dependsOn: ['shop_worker'] } : one,
    );
    const spec = {
      provider: 'local',
      stacks,
      workers: [{ name: 'web', count: 2 }],
      backups: { ...BACKUPS, ...backups },
    };
    const desired = aDesired({ spec });
    let world = aSituation({ managers: 1, web: 2 }, {}, { spec: desired.spec, specHash: desired.specHash, ...record });
    for (const { id } of world.machines)
      world = withMachine(world, id, { localData: id === volumeOn ? [{ kind: 'volume', name: 'shop_pg' }] : [] });
    const result = typeof listed === 'string' ? fail(listed) : ok({ hasRepository: true, snapshots: listed ?? [] });
    const listing = { isRunning: false, last: { at: listedAt, machine: HOME as MachineId, result } };
    const observed = {
      swarm: ok({ ...world.swarm, services: live, tasks: [] }),
      now: START,
      stacks: [{ name: 'shop', desired: ok({ hash: 'h', services }), inProgress: null, last: null }],
      data: { helper: ok(null), repositoryError: null, ...(listed !== null && { listing }) },
    };
    const at = situationOf(desired, world.record, anInfrastructure(world.machines), observed, FACTS, true);
    const { states, steps, needsListing } = planStacks(at, true);
    const deploy = steps.find((step) => step.kind === 'deploy');
    const held = deploy && Object.entries(deploy.kept).flatMap(([name, kept]) => (isAwaitingRestore(kept) ? name : []));
    return {
      state: states[0]?.state,
      because: states[0]?.because,
      needsListing,
      held,
      ...(isOrdered && { wave: deploy?.services }),
    };
  }

  it('creates a service that awaits a restore in the first wave, before a dependency can create its volume', () => {
    expect(plan({ isOrdered: true })).toMatchObject({
      wave: ['shop_db', 'shop_web', 'shop_worker'],
      held: ['shop_db', 'shop_worker'],
    });
    expect(plan({ isOrdered: true, listed: [] })).toMatchObject({ wave: ['shop_web', 'shop_worker'], held: [] });
  });

  it.each<[string, Case]>([
    ['has not been listed', { listed: null }],
    ['was listed too long ago', { listed: [], listedAt: START - 2 * MINUTE }],
  ])('waits while the repository %s', (_, input) =>
    expect(plan(input)).toMatchObject({ state: 'Waiting', needsListing: true, held: undefined }),
  );

  it.each<[string, Case]>([
    ['the repository has its data', {}],
    ['its stack had another name', { listed: [{ ...LOST, service: 'old_shop_db', marks: ['volume=old_shop_pg'] }] }],
    ['the repository cannot be read', { listed: 'wrong password' }],
    [
      'only a move left an empty volume',
      { volumeOn: HOME, record: { backups: { services: {}, outdated: { [HOME]: ['shop_pg'] } } } },
    ],
  ])('holds back a new service, and those that share its volume, when %s', (_, input) =>
    expect(plan(input).held).toEqual(['shop_db', 'shop_worker']),
  );

  it.each<[string, Case]>([
    ['the repository has no backup of it', { listed: [{ ...LOST, service: 'other_db' }] }],
    [
      'a service of that name had other volumes',
      { listed: [{ ...LOST, service: 'wiki_db', marks: ['volume=wiki_data'] }] },
    ],
    [
      'the same service still runs in another stack',
      { listed: [{ ...LOST, service: 'wiki_db', marks: ['volume=wiki_pg'] }], live: [aService('wiki_db')] },
    ],
    ['a node has its volume', { volumeOn: OTHER, listed: null }],
    ['the spec opts out', { backups: { restoreBeforeStart: false }, listed: null }],
    ['the service already exists', { live: [inStack(DB, 'old')], listed: null }],
  ])('holds back nothing when %s', (_, input) => expect(plan(input).held).toEqual([]));

  it('keeps a service waiting through a new version of the files', () =>
    expect(plan({ live: [inStack(waiting(DB), 'old')], listed: null }).held).toEqual(['shop_db', 'shop_worker']));

  it('is held with the command to run, instead of failing after its timeout', () => {
    const live = [waiting(DB), aService('shop_web'), aService('shop_worker')].map((one) => inStack(one, one.name));
    const services = Object.fromEntries(live.map(({ name }) => [name, 's']));
    const record = { deployments: { shop: { hash: 'h', at: START - DAY, commit: null, services, isClean: false } } };
    expect(plan({ live, record })).toMatchObject({
      state: 'Held',
      because: expect.stringContaining('skep restore demo'),
    });
  });
});

describe('a service that awaits a restore', () => {
  const WORKER = aService('shop_worker', { localData: ['shop_pg'] });
  function aRebuiltWorld(services = [DB], repository = [LOST]) {
    const world = aBackupWorld(services.map(waiting));
    world.repository = repository;
    return world;
  }

  it('is offered the last good backup, on the node that the backup came from', () => {
    const world = aRebuiltWorld([DB], [LOST, aSnapshot('empty', START, { bytes: 2_000 })]);
    world.repeat(3);
    expect([...world.begun, ...world.placed]).toEqual([]);
    expect(world.state()).toMatchObject({ state: 'AwaitingRestore', snapshot: { id: 'lost' }, restoreTo: OTHER });
  });

  it('starts with the services that share its volume once the data is restored, and is then backed up under this swarm', () => {
    const world = aRebuiltWorld([DB, WORKER]);
    world.settle();
    world.restore();
    world.settle();
    expect([world.service(), world.service('shop_worker')].map(pinnedNodeFromConstraints)).toEqual([OTHER, OTHER]);
    expect(world.state()?.state).toBe('Waiting');
    world.repeat(1, {}, 3 * MINUTE);
    expect(world.state()).toMatchObject({ state: 'Good', warnings: [] });
  });

  it('leaves a service that shares its volume waiting while another volume of that service is not restored', () => {
    const wiki = aService('shop_wiki', { localData: ['shop_pg', 'pages'], labels: { 'skep.backup': 'files' } });
    const world = aRebuiltWorld([DB, wiki], [{ ...LOST, id: 'wiki', service: 'shop_wiki', way: 'files' }, LOST]);
    world.restore();
    world.settle();
    expect(world.state('shop_wiki')).toMatchObject({ state: 'AwaitingRestore', restoreTo: OTHER });
    expect(world.service('shop_wiki').replicas).toBe(1);
  });

  it('starts empty on request, with the services that share its volume, and retains the old backup', () => {
    const world = aRebuiltWorld([DB, WORKER]);
    world.request('restore', { empty: true });
    world.settle();
    expect([world.service(), world.service('shop_worker')].map(pinnedNodeFromConstraints)).toEqual([HOME, HOME]);
    expect(world.result()).toMatchObject({ kind: 'StartEmpty', hasSucceeded: true });
    world.repeat(12, { backup: { bytes: 2_000 } });
    expect(world.state()).toMatchObject({ state: 'Shrank', notRestored: { id: 'lost' } });
    expect(world.stored()).toContain('lost');
  });

  it.each([
    ['has had its backup', null],
    ['has refused the password', 'wrong password'],
  ])('keeps waiting when the address of a repository that %s is mistyped', (_, listingError) => {
    const world = aRebuiltWorld();
    world.listingError = listingError;
    world.settle();
    world.declare({ ...BACKUPS, to: 'rest:http://store.example.com/prd/' });
    world.repository = [];
    world.listingError = null;
    world.repeat(2, {}, 11 * MINUTE);
    expect(world.placed).toEqual([]);
    expect(world.state()?.because).toContain('check the address');
  });

  it('waits while the repository cannot be read, tries other nodes, and starts when it turns out to be empty', () => {
    const world = aRebuiltWorld([DB], []);
    world.listingError = 'wrong password';
    world.repeat(3, {}, 2 * MINUTE);
    expect(new Set(world.listedOn).size).toBe(3);
    expect(world.state()).toMatchObject({
      state: 'AwaitingRestore',
      because: expect.stringContaining('wrong password'),
    });
    world.listingError = null;
    world.repeat(1, {}, 2 * MINUTE);
    expect(world.placed).toEqual([{ home: null }]);
  });
});
