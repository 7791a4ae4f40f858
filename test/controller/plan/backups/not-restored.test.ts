import { describe, expect, it } from 'vitest';
import { emptyRecord } from '../../../../src/controller/plan/stacks/deployment/progress.ts';
import { defaultSnapshot } from '../../../../src/model/data/snapshot.ts';
import { STACK_LABEL } from '../../../../src/model/stack.ts';
import { START } from '../../../support/planner/builders.ts';
import {
  aBackedUpWorld,
  aBackupWorld,
  aSnapshot,
  BACKUPS,
  DAY,
  DB,
  HOME,
  MINUTE,
  OTHER,
} from './support/backup-world.ts';

/** An empty MySQL dump has more than half the size of a small real one, so it does not count as shrunk. */
const EMPTY = { backup: { bytes: 640_000 } };
const KEEP_ONE = { ...BACKUPS, keep: { daily: 1, weekly: 0, monthly: 0 } };

describe('a service that Docker restarted on an empty volume after its node was lost', () => {
  function afterLoss() {
    const world = aBackedUpWorld([DB], KEEP_ONE);
    const [real] = world.stored();
    world.lose(HOME);
    world.unpinnedOn = OTHER;
    world.repeat(20, EMPTY);
    return { world, real };
  }

  it('keeps the backup from the lost node, and offers that one for a restore', () => {
    const { world, real } = afterLoss();
    expect(world.kinds()).toContain('forget');
    expect(world.stored()).toContain(real);
    expect(world.state()).toMatchObject({
      node: HOME,
      restoreTo: OTHER,
      notRestored: { id: real },
      warnings: [{ reason: 'NotRestored' }],
    });
  });

  it('keeps its current data once an operator has pinned it there, and requests a backup', () => {
    const { world } = afterLoss();
    world.update('shop_db', { home: OTHER });
    world.repeat(2, EMPTY, MINUTE);
    world.request('save');
    world.settle(EMPTY);
    expect(world.state()).toMatchObject({ node: OTHER, warnings: [] });
    expect(world.state()?.notRestored).toBeUndefined();
  });

  it('is not confused with a service that skep moved off a node that has left since', () => {
    const world = aBackedUpWorld();
    world.update('shop_db', { home: OTHER });
    world.lose(HOME);
    world.repeat(1);
    expect(world.state()).toMatchObject({ state: 'Good', node: OTHER, warnings: [] });
  });
});

describe('a service that Docker restarted on an empty volume while its node still responds', () => {
  function displaced() {
    const world = aBackedUpWorld([DB], KEEP_ONE);
    const [real] = world.stored();
    for (const node of [HOME, OTHER]) world.change(node, { localData: [{ kind: 'volume', name: 'shop_pg' }] });
    world.unpinnedOn = OTHER;
    world.repeat(4, EMPTY);
    return { world, real };
  }

  it('keeps the backup of its data as the default, in the record and in the repository', () => {
    const { world, real } = displaced();
    expect(world.state()).toMatchObject({ notRestored: { id: real }, warnings: [{ reason: 'NotRestored' }] });
    expect(defaultSnapshot(world.repository)?.id).toBe(real);
  });

  it('has nothing to restore once it has returned to its data', () => {
    const { world, real } = displaced();
    world.unpinnedOn = HOME;
    world.settle();
    expect(world.state()).toMatchObject({ snapshot: { id: real }, warnings: [] });
  });

  it('keeps that default when an operator requests a backup', () => {
    const { world, real } = displaced();
    world.request('save');
    world.repeat(2, EMPTY, MINUTE);
    expect([world.state()?.notRestored?.id, defaultSnapshot(world.repository)?.id]).toEqual([real, real]);
    expect(world.result()?.message).toContain(`lacks its earlier data on ${HOME}. A restore still uses`);
  });

  it('gets the backup of its data back when it returns after that request, and then a new one', () => {
    const { world, real } = displaced();
    world.request('save');
    world.repeat(4, EMPTY);
    world.unpinnedOn = HOME;
    world.settle();
    expect(world.state()).toMatchObject({ snapshot: { id: real }, warnings: [] });
    expect(world.stored()).toContain(real);
    world.repeat(1, {}, MINUTE);
    expect(defaultSnapshot(world.repository)).toMatchObject({ id: world.state()?.snapshot?.id, at: world.now });
  });

  it('does not take a backup that ends after its return for one of its data', () => {
    const { world, real } = displaced();
    world.request('save');
    world.settle({ backup: null });
    world.unpinnedOn = HOME;
    world.settle(EMPTY);
    expect(world.state()).toMatchObject({ snapshot: { id: real }, warnings: [] });
  });

  it('does not accept the empty volume through the backup before a job', () => {
    const { world, real } = displaced();
    const jobBackups = { shop_db: { id: 'job', hash: 'a', at: world.now } };
    world.store({ ...world.record(), deployments: { shop: { ...emptyRecord({ now: 0 } as never), jobBackups } } });
    world.settle(EMPTY);
    expect(world.result()).toMatchObject({ id: 'job', hasSucceeded: true });
    expect([world.state()?.notRestored?.id, defaultSnapshot(world.repository)?.id]).toEqual([real, real]);
  });
});

describe('a change of spec.backups.to', () => {
  it('finds the backup of the lost swarm after a mistyped address is corrected', () => {
    const world = aBackupWorld();
    world.settle(EMPTY);
    world.repository = [aSnapshot('real', START - MINUTE, { marks: ['swarm=lost'] })];
    world.declare({ ...BACKUPS, to: 'rest:http://correct.example.com/' });
    expect(world.state()).toMatchObject({ state: 'Waiting', snapshot: null });
    world.repeat(1, EMPTY, 3 * MINUTE);
    expect(world.state()).toMatchObject({ notRestored: { id: 'real' }, warnings: [{ reason: 'NotRestored' }] });
  });

  it("replaces the lost backup of another repository with this repository's", () => {
    const world = aBackupWorld();
    world.repository = [aSnapshot('foreign', START - MINUTE, { marks: ['swarm=other'] })];
    world.settle(EMPTY);
    expect(world.state()?.notRestored?.id).toBe('foreign');
    world.repository = [aSnapshot('real', START - MINUTE, { marks: ['swarm=lost'] })];
    world.declare({ ...BACKUPS, to: 'rest:http://correct.example.com/' });
    world.repeat(2, EMPTY, 3 * MINUTE);
    expect(world.state()?.notRestored?.id).toBe('real');
  });
});

describe('a service that no longer mounts the volume on which it last ran', () => {
  it.each([
    [{ isGivenUp: true }, true],
    [{}, false],
  ])('is reported as not restored only after a confirmed deployment: %j', (confirmation, isReported) => {
    const world = aBackedUpWorld([{ ...DB, labels: { [STACK_LABEL]: 'shop' } }]);
    const { disks, volumes } = world.record().data ?? {};
    const old = { ...volumes?.shop_pg?.[0], ...confirmation };
    world.store({ ...world.record(), data: { disks, volumes: { shop_old: [old] } } });
    world.repeat(2, EMPTY);
    expect(world.state()?.notRestored?.id).toBe(isReported ? world.stored()[0] : undefined);
  });
});

describe('the first scheduled backup in a rebuilt swarm', () => {
  const TAGS = ['swarm=lost', `node=${HOME}`, 'volume=shop_pg'];
  const SURVIVED = { volumesCreatedAt: START - 2 * DAY };

  function notRestoredAfter(backup: object, marks = TAGS): string | undefined {
    const world = aBackupWorld([DB]);
    world.repository = [aSnapshot('lost', START - DAY, { marks })];
    world.repeat(2, { backup }, 3 * MINUTE);
    expect(world.stored().length).toBeGreaterThan(1);
    return world.state()?.notRestored?.id;
  }

  it('accepts the volume that the lost swarm backed up', () => {
    expect(notRestoredAfter(SURVIVED)).toBeUndefined();
    expect(notRestoredAfter(SURVIVED, TAGS.slice(0, 2))).toBeUndefined();
  });

  it.each([
    ['is newer than the backup', { volumesCreatedAt: START - MINUTE }, TAGS],
    ['has an unknown age', {}, TAGS],
    ['is on another node', SURVIVED, TAGS.with(1, `node=${OTHER}`)],
    ['has another name', SURVIVED, TAGS.with(2, 'volume=shop_data')],
    ['is almost empty', { ...SURVIVED, bytes: 2_000 }, TAGS],
  ])('reports NotRestored if the volume %s', (_, backup, marks) => {
    expect(notRestoredAfter(backup, marks)).toBe('lost');
  });
});
