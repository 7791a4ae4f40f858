import { describe, expect, it } from 'vitest';
import { defaultSnapshot } from '../../../../src/model/data/snapshot.ts';
import { START } from '../../../support/planner/builders.ts';
import {
  aBackedUpWorld,
  aBackupWorld,
  aSnapshot,
  BACKUPS,
  DAY,
  DB,
  FILES,
  MINUTE,
  waiting,
} from './support/backup-world.ts';

type World = ReturnType<typeof aBackupWorld>;

const backupOf = (bytes: number) => ({ backup: { bytes } });

/** What `skep restore` chooses now, and what it would choose after the loss of the swarm and its record. */
function defaults(world: World) {
  const { notRestored, snapshot } = world.state() ?? {};
  return [(notRestored ?? snapshot)?.id, defaultSnapshot(world.repository)?.id];
}

function backUp(world: World, bytes: number): string | undefined {
  world.request('save');
  world.settle(backupOf(bytes));
  return world.stored().at(-1);
}

describe('after --empty, the default backup', () => {
  function startedEmpty(bytes: number): World {
    const world = aBackupWorld([waiting(DB)]);
    world.repository = [aSnapshot('lost', START - DAY, { marks: ['swarm=lost'] })];
    world.settle();
    world.request('restore', { empty: true });
    world.settle();
    world.repeat(2, backupOf(bytes));
    return world;
  }

  it.each([2_000, 640_000])('is the lost one, while the new data has %i bytes', (bytes) => {
    const world = startedEmpty(bytes);
    expect(defaults(world)).toEqual(['lost', 'lost']);
    expect(world.state()?.warnings).toMatchObject([{ reason: 'NotRestored' }]);
  });

  it.each([2_000, 640_000])('is the new one of %i bytes once an operator accepts it', (bytes) => {
    const world = startedEmpty(bytes);
    const accepted = backUp(world, bytes);
    expect(defaults(world)).toEqual([accepted, accepted]);
    expect(world.state()).toMatchObject({ state: 'Good', warnings: [] });
  });

  it('is the lost one again after its restore is undone', () => {
    const world = startedEmpty(640_000);
    world.request('restore', { snapshot: world.repository[0] as never });
    world.settle();
    expect(world.state()?.notRestored).toBeUndefined();
    world.request('restore');
    world.settle();
    world.repeat(1, backupOf(640_000), MINUTE);
    expect(defaults(world)).toEqual(['lost', 'lost']);
  });
});

describe("after a start without this swarm's own data", () => {
  it('the lost data remains the default through a mistyped and corrected repository', () => {
    const world = aBackedUpWorld();
    const { services } = world.record().backups ?? {};
    const lost = services?.shop_db?.good;
    world.storeBackups({ services: { shop_db: { ...services?.shop_db, notRestored: lost } } });
    const { repository } = world;
    world.declare({ ...BACKUPS, to: 'rest:http://store.example.com/prd/' });
    world.repository = [];
    world.repeat(2, backupOf(640_000), 3 * MINUTE);
    world.declare(BACKUPS);
    world.repository = repository;
    world.repeat(3, backupOf(640_000));
    expect(defaults(world)).toEqual([lost?.id, lost?.id]);
    expect(world.state()?.warnings).toMatchObject([{ reason: 'NotRestored' }]);
  });
});

describe('after the restore of an older, smaller backup', () => {
  function restored(): World {
    const world = aBackedUpWorld();
    const older = aSnapshot('older', START - DAY, { bytes: 100_000 });
    world.repository = [older, ...world.repository];
    world.restore({ snapshot: older });
    world.settle();
    return world;
  }

  it('a backup follows within a minute, and is compared with the restored one', () => {
    const world = restored();
    expect(world.state()?.snapshot?.id).toBe('older');
    world.repeat(1, backupOf(100_000), MINUTE);
    expect(world.state()?.state).toBe('Good');
    expect(defaults(world)).toEqual([`b${world.now}`, `b${world.now}`]);
  });

  it('a backup of lost data is suspect, and the restored backup remains the default', () => {
    const world = restored();
    world.repeat(1, backupOf(2_000), MINUTE);
    expect(world.state()?.state).toBe('Shrank');
    expect(defaults(world)).toEqual(['older', 'older']);
  });

  it('a backup that fails is repeated within a minute', () => {
    const world = restored();
    world.repeat(1, { backup: { problem: 'the database system is starting up' } }, MINUTE);
    world.repeat(1, backupOf(100_000), MINUTE);
    expect(world.state()?.state).toBe('Good');
  });

  it('an undo is followed by a backup that is compared with the replaced data', () => {
    const world = restored();
    world.repeat(1, backupOf(100_000), MINUTE);
    world.request('restore');
    world.settle();
    world.repeat(1, backupOf(100_000), MINUTE);
    expect(world.state()).toMatchObject({ state: 'Shrank', snapshot: { bytes: 1e6 } });
  });
});

describe('the acceptance of a smaller size', () => {
  it('does not cover a backup that is much smaller again', () => {
    const world = aBackedUpWorld();
    const [real] = world.stored();
    world.repeat(1, backupOf(400_000));
    backUp(world, 2_000);
    expect(world.result()?.hasSucceeded).toBe(false);
    expect(defaults(world)).toEqual([real, real]);
  });

  it('covers any size in a snapshot of skep 0.7', () => {
    const accepted = aSnapshot('accepted', 2, { bytes: 10, marks: ['size-accepted'] });
    expect(defaultSnapshot([aSnapshot('large', 1), accepted])).toBe(accepted);
  });
});

describe('a volume without files', () => {
  it('is good until a backup has had data', () => {
    const world = aBackupWorld([FILES]);
    world.settle(backupOf(0));
    expect(world.state()?.state).toBe('Good');
    expect(world.kinds()).toEqual(['backup']);
    world.repeat(1);
    world.repeat(1, backupOf(0));
    expect(world.state()).toMatchObject({ state: 'Failed', snapshot: { bytes: 1e6 } });
  });
});
