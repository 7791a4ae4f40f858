import { describe, expect, it } from 'vitest';
import { aService, START } from '../../../support/planner/builders.ts';
import { aBackedUpWorld, aBackupWorld, aSnapshot, BACKUPS, DAY, DB, MINUTE } from './support/backup-world.ts';

const KEEP_ONE = { ...BACKUPS, keep: { daily: 1, weekly: 0, monthly: 0 } };

describe('retention', () => {
  it('removes old snapshots of this swarm, and keeps the last verified one', () => {
    const world = aBackedUpWorld([DB], KEEP_ONE);
    const [verified] = world.stored();
    world.repeat(5);
    expect(world.stored()).toEqual([verified, `b${world.now - DAY}`, `b${world.now}`]);
  });

  it('removes nothing that is younger than 48 hours, so hourly backups do not displace each other', () => {
    const world = aBackedUpWorld([DB], { ...KEEP_ONE, at: '0 * * * *' });
    world.repeat(72, {}, 60 * MINUTE);
    expect(world.repository.filter(({ at }) => world.now - at < 2 * DAY)).toHaveLength(48);
    expect(world.repository).toHaveLength(49);
  });

  it.each([
    ['tagged with another swarm', ['swarm=lost']],
    ['without a swarm tag', []],
  ])('never removes a snapshot %s', (_, marks) => {
    const world = aBackupWorld([DB], KEEP_ONE);
    // The new, empty database is more than half as large as the lost one, so its backup passes for good.
    world.repository = [aSnapshot('older', START - 9 * DAY, { marks }), aSnapshot('real', START - MINUTE, { marks })];
    world.settle({ backup: { bytes: 640_000 } });
    expect(world.state()?.warnings).toMatchObject([{ reason: 'NotRestored' }]);
    world.repeat(10, { backup: { bytes: 640_000 } });
    expect(world.kinds()).toContain('forget');
    expect(world.stored().slice(0, 2)).toEqual(['older', 'real']);
  });

  it('finds the last good backup in the repository after a second rebuild', () => {
    const world = aBackupWorld();
    world.repository = [
      aSnapshot('real', START - 2 * MINUTE, { marks: ['swarm=first'] }),
      aSnapshot('empty', START - MINUTE, { marks: ['swarm=second'], bytes: 2_000 }),
    ];
    world.settle({ backup: { bytes: 2_000 } });
    expect(world.state()).toMatchObject({ state: 'Shrank', snapshot: { id: 'real' } });
  });

  it('removes nothing while backups are much smaller, until an operator accepts the size', () => {
    const world = aBackedUpWorld([DB], KEEP_ONE);
    const small = { backup: { bytes: 2_000 } };
    world.repeat(10, small);
    expect(world.kinds()).not.toContain('forget');
    expect(world.state()).toMatchObject({ state: 'Shrank', snapshot: { bytes: 1e6 } });
    world.request('save');
    world.settle(small);
    expect(world.repository.at(-1)?.marks).toContain('size-accepted');
    expect(world.state()).toMatchObject({ state: 'Good', snapshot: { bytes: 2_000 } });
    expect(world.kinds()).not.toContain('forget');
    world.repeat(1, small);
    expect(world.kinds()).toContain('forget');
  });

  it.each([
    ['refuses', { problem: '403 Forbidden' }],
    ['still lists the snapshots', { backups: [aSnapshot(`b${START + 4 * MINUTE + DAY}`, 0)] }],
  ])('warns when the repository %s, and tries again only after the next backup', (_, forget) => {
    const world = aBackedUpWorld([DB], KEEP_ONE);
    world.repeat(3, { forget });
    expect(world.kinds().filter((kind) => kind === 'forget')).toHaveLength(1);
    expect(world.state()).toMatchObject({ state: 'Good', warnings: [{ reason: 'PruneFailed' }] });
  });

  it('warns when another swarm keeps backing up the same service', () => {
    const world = aBackedUpWorld();
    world.repository = [...world.repository, aSnapshot('theirs', world.now, { marks: ['swarm=old'] })];
    world.repeat(1);
    expect(world.state()?.warnings).toMatchObject([{ reason: 'OtherSwarmActive' }]);
  });
});

describe('the prune of the repository', () => {
  const prunesOf = ({ begun }: ReturnType<typeof aBackupWorld>) =>
    begun.filter((act) => act.kind === 'forget' && !act.skipsPrune);

  function anHourlyWorld() {
    const world = aBackedUpWorld([DB], { ...KEEP_ONE, at: '0 * * * *' });
    world.repeat(54, {}, 60 * MINUTE);
    world.begun = [];
    return world;
  }

  it('runs once for all services, after their scheduled backups', () => {
    const others = ['blog_db', 'wiki_db'].map((name) => aService(name, { image: 'postgres:17', localData: [name] }));
    const world = aBackedUpWorld([DB, ...others], KEEP_ONE);
    world.repeat(3);
    world.begun = [];
    world.repeat(1);
    expect(world.kinds().filter((kind) => kind === 'backup')).toHaveLength(3);
    expect(world.begun).toContainEqual(expect.objectContaining({ skipsPrune: true }));
    expect(prunesOf(world)).toEqual([world.begun.at(-1)]);
  });

  it('runs once a day with an hourly schedule', () => {
    const world = anHourlyWorld();
    world.repeat(24, {}, 60 * MINUTE);
    expect(prunesOf(world)).toHaveLength(1);
  });

  it.each([{}, { problem: 'no space' }])('runs at once for a full repository, and only once: %j', (forget) => {
    const world = anHourlyWorld();
    world.repeat(2, { backup: { problem: 'no space', isRepositoryFull: true }, forget }, 60 * MINUTE);
    expect(world.kinds()).toEqual(['backup', 'forget', 'backup']);
    expect(prunesOf(world)).toMatchObject([{ backups: [] }]);
  });
});
