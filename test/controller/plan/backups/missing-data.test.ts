import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../../src/model/ids.ts';
import {
  AWAITING_RESTORE,
  isAwaitingRestore,
  pinnedNodeFromConstraints,
  pinToNode,
} from '../../../../src/model/policy/pinned-node.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aService } from '../../../support/planner/builders.ts';
import { aBackupWorld, BACKUPS, DB, HOME, MINUTE, OTHER, waiting } from './support/backup-world.ts';

const PINNED: ServiceView = { ...DB, ...pinToNode(HOME) };
const IN_DIRECTORY: ServiceView = { ...PINNED, localData: ['/srv/pg'] };
const VOLUME = { kind: 'volume', name: 'shop_pg' } as const;
const REJOINED = 'n-rejoined' as NodeId;
const OLD_DISK = { id: 'old', localData: [VOLUME] };
const NEW_DISK = { id: 'new', localData: [] };

type Disk = { readonly id: string; readonly localData: readonly { readonly kind: 'volume'; readonly name: string }[] };

/** The service has run on its node, whose engine is now in no swarm and has this disk. */
function afterLeaving(disk: Disk, service = PINNED, backups: object | null = BACKUPS) {
  const world = aBackupWorld([service], backups);
  const engine = world.engine(HOME);
  world.change(HOME, { engine: { ...engine, id: OLD_DISK.id }, localData: OLD_DISK.localData });
  world.settle();
  world.tasksRun = false;
  world.change(
    HOME,
    { engine: { ...engine, id: disk.id, swarm: 'inactive', nodeId: null }, localData: disk.localData },
    null,
  );
  const join = ({ id, localData }: Disk = disk, member: object = { availability: 'pause', labels: {} }) =>
    world.change(HOME, { engine: { ...engine, id, nodeId: REJOINED }, localData }, { id: REJOINED, ...member });
  return { world, join };
}

describe('the record of disks', () => {
  const cache = aService('cache', { ...pinToNode(OTHER), localData: ['cache'] });

  it('names the node of each service', () => {
    expect(aBackupWorld([PINNED, cache]).record().disks).toMatchObject({
      shop_db: { node: HOME, volumes: ['shop_pg'] },
      cache: { node: OTHER, volumes: ['cache'] },
    });
  });

  it.each([
    ['a volume on remote storage', { localData: [{ ...VOLUME, kind: 'free' }] }, {}],
    ['a node whose data is disposable', {}, { labels: { 'skep.data': 'discard' } }],
  ] as const)('omits %s', (_, machine, member) => {
    const world = aBackupWorld([PINNED, cache]);
    world.change(HOME, machine, member);
    world.reconcile();
    expect(Object.keys(world.record().disks ?? {})).toEqual(['cache']);
  });
});

describe('a reinstalled server', () => {
  it('joins at once, and is admitted only once the service is held', () => {
    const { world, join } = afterLeaving(NEW_DISK);
    const kinds = () => world.reconcile(null, ({ kind }) => kind === 'write-record').batch.map(({ kind }) => kind);
    expect(kinds()).toEqual(expect.arrayContaining(['join', 'place-service']));
    join();
    expect(kinds()).not.toContain('set-node');
    world.reconcile();
    world.reconcile();
    expect(kinds()).toContain('set-node');
    expect(world.state()).toMatchObject({ state: 'AwaitingRestore', node: HOME });
    expect(world.state()?.because).toContain(`${HOME} no longer has the disk`);
  });

  it.each<[string, Disk, ServiceView]>([
    ['has the engine ID of its server image', { id: 'old', localData: [] }, PINNED],
    ['has that engine ID, and only other volumes', { id: 'old', localData: [{ ...VOLUME, name: 'logs' }] }, PINNED],
    ['has a new volume of the same name', { id: 'new', localData: [VOLUME] }, PINNED],
    ['had the data in a directory', NEW_DISK, IN_DIRECTORY],
    [
      'is the only eligible node of an unpinned service',
      NEW_DISK,
      { ...DB, constraints: ['node.id==n-demo-web-0001'] },
    ],
  ])('holds the service if it %s', (_, disk, service) => {
    const { world } = afterLeaving(disk, service);
    world.settle();
    expect(isAwaitingRestore(world.service())).toBe(true);
  });

  it.each<[string, Disk, ServiceView, object]>([
    ['rejoins with its disk', OLD_DISK, PINNED, BACKUPS],
    ['rejoins with the disk that has the directory', { id: 'old', localData: [] }, IN_DIRECTORY, BACKUPS],
    ['has too many volumes to list', { id: 'old', localData: [{ ...VOLUME, name: '(3 more)' }] }, PINNED, BACKUPS],
    ['had disposable data', NEW_DISK, { ...PINNED, labels: { ...PINNED.labels, 'skep.data': 'discard' } }, BACKUPS],
    ['is in a throwaway cluster', NEW_DISK, PINNED, { ...BACKUPS, restoreBeforeStart: false }],
  ])('holds nothing if it %s', (_, disk, service, backups) => {
    const { world, join } = afterLeaving(disk, service, backups);
    world.settle();
    join();
    expect(world.reconcile().batch.map(({ kind }) => kind)).toContain('set-node');
    expect(world.placed).toEqual([]);
  });

  it('is neither admitted nor taken for empty until it has listed its volumes', () => {
    const { world, join } = afterLeaving(OLD_DISK);
    join();
    world.change(HOME, { localData: null }, { id: REJOINED, availability: 'pause', labels: {} });
    world.settle();
    expect(world.reconcile().batch.map(({ kind }) => kind)).not.toContain('set-node');
    expect(world.placed).toEqual([]);
  });

  it('does not hold a service that an operator has pinned to another node', () => {
    const { world } = afterLeaving(NEW_DISK);
    world.update('shop_db', { home: OTHER });
    world.settle();
    expect(world.placed).toEqual([]);
  });

  it('keeps the service waiting after --empty for another service', () => {
    const { world, join } = afterLeaving(NEW_DISK);
    world.settle();
    join(NEW_DISK, {});
    world.request('restore', { empty: true, service: 'blog_db' });
    world.settle();
    expect(isAwaitingRestore(world.service())).toBe(true);
  });

  it('releases the service once the spec declares the data disposable', () => {
    const { world, join } = afterLeaving(NEW_DISK);
    world.settle();
    join(NEW_DISK, {});
    world.declare({ ...BACKUPS, restoreBeforeStart: false });
    world.settle();
    expect(pinnedNodeFromConstraints(world.service())).toBe(HOME);
  });

  it('keeps the service waiting although the repository has no backup of it', () => {
    const { world } = afterLeaving(NEW_DISK);
    world.repository = [];
    world.repeat(3, {}, 2 * MINUTE);
    expect(world.state()).toMatchObject({ state: 'AwaitingRestore', because: expect.stringContaining('--empty') });
    expect(world.state()?.nextSteps?.at(-1)).toMatchObject({
      command: expect.stringContaining('--empty'),
      losesData: true,
    });
  });

  it('is not offered what a listing from before its last backup says', () => {
    const world = aBackupWorld([waiting(PINNED)]);
    world.settle();
    world.request('save');
    world.settle();
    world.update('shop_db', { home: AWAITING_RESTORE });
    const { backups, batch } = world.reconcile(null, () => false);
    expect(backups?.[0]?.because).toContain('skep is listing the backups');
    expect(batch.map(({ kind }) => kind)).toContain('list-backups');
    world.settle();
    expect(world.state()?.snapshot?.id).toBe(world.stored().at(-1));
  });

  it('runs the service again when it has its old disk back', () => {
    const { world, join } = afterLeaving(NEW_DISK);
    world.settle();
    join(OLD_DISK, {});
    world.settle();
    expect(pinnedNodeFromConstraints(world.service())).toBe(HOME);
    expect(world.state()?.warnings).toEqual([]);
  });

  it('does not take a new volume for the old one, if its server image gave it the same engine ID', () => {
    const { world, join } = afterLeaving({ id: 'old', localData: [] });
    world.settle();
    join(OLD_DISK, {});
    world.settle();
    expect(isAwaitingRestore(world.service())).toBe(true);
  });

  it('runs the service after --empty, and the lost data remains the default', () => {
    const { world, join } = afterLeaving(NEW_DISK);
    const [lost] = world.stored();
    world.settle();
    join(NEW_DISK, {});
    world.request('restore', { empty: true });
    world.settle();
    expect(world.result()).toMatchObject({ kind: 'StartEmpty', hasSucceeded: true });
    expect(pinnedNodeFromConstraints(world.service())).toBe(HOME);
    expect(world.state()?.notRestored?.id).toBe(lost);
  });

  it('keeps the service waiting if its --empty has expired', () => {
    const { world, join } = afterLeaving(NEW_DISK);
    world.settle();
    join(NEW_DISK, {});
    world.request('restore', { empty: true, until: world.now });
    world.settle();
    expect(world.result()).toMatchObject({ kind: 'StartEmpty', hasSucceeded: false });
    expect(isAwaitingRestore(world.service())).toBe(true);
  });

  it('is not held again after a restore', () => {
    const { world, join } = afterLeaving(NEW_DISK);
    world.settle();
    join(NEW_DISK, {});
    world.restore();
    world.settle();
    expect(world.record().backups?.operation?.phase).toBe('check');
    expect(pinnedNodeFromConstraints(world.service())).toBe(HOME);
  });

  it('holds the service again if it is reinstalled before the restored service has started', () => {
    const { world, join } = afterLeaving(NEW_DISK);
    world.settle();
    join(NEW_DISK, {});
    world.restore();
    world.settle();
    const engine = { ...world.engine(HOME), id: 'third', swarm: 'inactive', nodeId: null } as const;
    world.change(HOME, { engine, localData: [] }, null);
    world.settle();
    expect(isAwaitingRestore(world.service())).toBe(true);
  });

  it('holds a service without backups until an operator confirms', () => {
    const { world, join } = afterLeaving(NEW_DISK, PINNED, null);
    world.settle();
    join(NEW_DISK, {});
    const [hold] = world.reconcile().holds;
    expect(hold).toMatchObject({
      reason: 'DataMissing',
      nextSteps: [
        { text: 'to keep the data, bring that disk back' },
        { command: `skep confirm demo --change ${hold?.change}`, losesData: true },
      ],
    });
    world.request('confirm-change', { change: hold?.change ?? '' });
    // The confirmation is consumed by this write, so the record must remember it.
    world.reconcile(null, ({ kind }) => kind === 'write-record');
    world.settle();
    expect(pinnedNodeFromConstraints(world.service())).toBe(HOME);
    expect(world.reconcile().holds).toEqual([]);
  });
});

describe('a server that an operator joins', () => {
  const NEW_KEY = { engine: null, silence: { kind: 'host-key-changed' } } as const;

  it('has its pinned service held from the moment that it presents a new host key, until its disk is seen', () => {
    const { world, join } = afterLeaving(OLD_DISK);
    const engine = world.engine(HOME);
    world.change(HOME, NEW_KEY, { state: 'down' });
    world.settle();
    expect(world.state()).toMatchObject({ state: 'AwaitingRestore', because: expect.stringContaining('host key') });
    world.change(HOME, { engine }, null);
    join(OLD_DISK, {});
    world.settle();
    expect(pinnedNodeFromConstraints(world.service())).toBe(HOME);
  });

  it.each([
    ['is only off', { engine: null, silence: { kind: 'no-answer' } }, 'down'],
    ['has a new host key, and is still in the swarm', NEW_KEY, 'ready'],
  ] as const)('holds nothing while it %s', (_, machine, state) => {
    const { world } = afterLeaving(OLD_DISK);
    world.change(HOME, machine, { state });
    world.settle();
    expect(world.placed).toEqual([]);
  });

  function afterEmptyStart(backups: object | null) {
    const { world } = afterLeaving(NEW_DISK, PINNED, backups);
    const [lost] = world.stored();
    world.tasksRun = true;
    // The tasks of this world name their node by its first ID.
    const { data } = world.record();
    world.store({
      ...world.record(),
      data: { ...data, disks: data?.disks.map((disk) => ({ ...disk, nodeId: 'earlier' })) },
    });
    world.change(HOME, { engine: { ...world.engine(HOME), swarm: 'active', nodeId: `n-${HOME}` as NodeId } });
    world.settle();
    expect(world.placed).toEqual([]);
    return { world, lost };
  }

  it('marks the data as not restored if Docker has already started the service there', () => {
    const { world, lost } = afterEmptyStart(BACKUPS);
    expect(world.state()?.notRestored?.id).toBe(lost);
    expect(world.reconcile().holds).toEqual([]);
  });

  it('reports such a start of a service without backups until an operator confirms', () => {
    const { world } = afterEmptyStart(null);
    const [hold] = world.reconcile().holds;
    expect(hold).toMatchObject({ reason: 'DataMissing', why: expect.stringContaining('Docker started the service') });
    world.request('confirm-change', { change: hold?.change ?? '' });
    world.settle();
    expect(world.reconcile().holds).toEqual([]);
  });
});
