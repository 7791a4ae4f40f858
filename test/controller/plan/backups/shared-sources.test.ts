import { describe, expect, it } from 'vitest';
import { AWAITING_RESTORE, isAwaitingRestore, pinToNode } from '../../../../src/model/policy/pinned-node.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aService } from '../../../support/planner/builders.ts';
import { aBackedUpWorld, aBackupWorld, aSnapshot, DB, FILES, HOME, OTHER, STOPS } from './support/backup-world.ts';

const STOP = { home: AWAITING_RESTORE, replicas: 0 };
const web = (more: Partial<ServiceView>) => aService('shop_web', { labels: { 'skep.backup': 'files' }, ...more });
const WEB_SNAPSHOT = aSnapshot('web', 1, { service: 'shop_web', way: 'files' });

describe('a restore of files', () => {
  it.each([
    ['a database that it mounts read-only', DB, { readOnlyData: ['shop_pg'] }],
    ['a database that it mounts writable', DB, {}],
    [
      'a read-only volume that its writer backs up',
      { ...FILES, localData: ['shop_pg'] },
      { readOnlyData: ['shop_pg'] },
    ],
  ])('neither replaces nor stops %s', (_, owner, mounts) => {
    const world = aBackedUpWorld([owner, web({ localData: ['uploads', 'shop_pg'], ...mounts })]);
    world.restore({ service: 'shop_web', snapshot: WEB_SNAPSHOT });
    world.settle();
    expect(world.begun).toMatchObject([{ sources: ['uploads'] }, { sources: ['uploads'] }]);
    expect(world.placed).toEqual([STOP, { home: HOME, replicas: 1 }]);
    expect(world.result()?.hasSucceeded).toBe(true);
  });

  it('replaces a read-only volume that no other service backs up', () => {
    const world = aBackedUpWorld([web({ localData: ['uploads', 'themes'], readOnlyData: ['themes'] })]);
    world.restore({ service: 'shop_web', snapshot: WEB_SNAPSHOT });
    world.settle();
    expect(world.begun[0]).toMatchObject({ kind: 'stage', sources: ['uploads', 'themes'] });
  });

  it('reports what the backup lacked', () => {
    const world = aBackedUpWorld([FILES]);
    world.restore();
    world.settle({ stage: { caveat: 'The backup does not have themes.' } });
    expect(world.result()?.message).toMatch(/Warning: The backup does not have themes\.$/);
  });

  it('stops a service that reads part of the directory, and does not pin it', () => {
    const proxy = aService('shop_proxy', { readOnlyData: ['/srv/app/static'] });
    const unrelated = aService('shop_other', { readOnlyData: ['/srv/application'] });
    const world = aBackedUpWorld([{ ...FILES, localData: ['/srv/app'] }, proxy, unrelated]);
    world.restore();
    world.settle();
    expect(world.placed).toEqual([STOP, STOP, { home: HOME, replicas: 1 }, { home: null, replicas: 1 }]);
    expect(world.result()?.hasSucceeded).toBe(true);
  });

  it('starts a service of the stack that reads the whole directory on the same node', () => {
    const proxy = aService('shop_proxy', { readOnlyData: ['/srv/app'] });
    const world = aBackedUpWorld([{ ...FILES, localData: ['/srv/app'] }, proxy]);
    world.restore();
    world.settle();
    expect(world.placed).toEqual([STOP, STOP, { home: HOME, replicas: 1 }, { home: HOME, replicas: 1 }]);
  });

  it.each(['pluginData', 'networkData'])('stops a user of %s on another node, and leaves it there', (field) => {
    const mounts = { localData: [], [field]: ['share'] };
    const world = aBackedUpWorld([
      { ...FILES, ...mounts },
      aService('shop_worker', { ...mounts, ...pinToNode(OTHER) }),
    ]);
    world.restore();
    world.settle();
    expect(world.placed).toEqual([STOP, STOP, { home: HOME, replicas: 1 }, { home: OTHER, replicas: 1 }]);
    expect(world.result()?.hasSucceeded).toBe(true);
  });
});

describe('after a total loss', () => {
  const awaiting = { constraints: [`node.hostname==${AWAITING_RESTORE}`] };

  it('a service keeps waiting for a shared volume that the dump does not restore', () => {
    const db = { ...DB, localData: ['shop_pg', 'exports'], databaseData: ['shop_pg'], ...awaiting };
    const world = aBackupWorld([db, web({ localData: ['exports'], ...awaiting })]);
    world.repository = [WEB_SNAPSHOT, aSnapshot('dump', 1)];
    world.restore({ to: HOME });
    world.settle();
    expect([world.service(), world.service('shop_web')].map(isAwaitingRestore)).toEqual([false, true]);
    world.restore({ service: 'shop_web', snapshot: WEB_SNAPSHOT });
    world.settle();
    expect([world.service(), world.service('shop_web')].map(isAwaitingRestore)).toEqual([false, false]);
  });

  it('a global service keeps waiting when its restore fails', () => {
    const world = aBackupWorld([{ ...DB, mode: 'global', replicas: null, ...awaiting }]);
    world.repository = [aSnapshot('dump', 1)];
    world.restore({ to: HOME });
    world.settle({ swap: { problem: 'the disk is full', isUnchanged: true } });
    expect(world.result()?.message).toContain('the disk is full');
    expect(isAwaitingRestore(world.service())).toBe(true);
  });
});

describe('an anonymous volume', () => {
  const scratch = { localData: ['pictures', '/tmp'], anonymousData: ['/tmp'] };

  it('is not backed up as a directory of the node', () => {
    const world = aBackupWorld([{ ...STOPS, ...scratch }]);
    world.settle();
    expect(world.begun.slice(0, 2)).toMatchObject([{ sources: ['pictures'] }, { sources: ['pictures'] }]);
  });

  it('is not shared with another service that has one at the same path', () => {
    const other = aService('shop_cache', { localData: ['/tmp'], anonymousData: ['/tmp'] });
    const world = aBackedUpWorld([{ ...FILES, ...scratch }, other]);
    world.restore();
    world.settle();
    expect(world.placed).toEqual([STOP, { home: HOME, replicas: 1 }]);
  });

  it('is not discarded by stopping a service that has nothing else', () => {
    const world = aBackupWorld([{ ...STOPS, localData: ['/data'], anonymousData: ['/data'] }]);
    world.settle();
    expect([world.placed, world.begun]).toEqual([[], []]);
  });
});
