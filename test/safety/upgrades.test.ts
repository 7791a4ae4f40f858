import { describe, expect, it } from 'vitest';
import { changing, OLD_MOUNT, ROWS, SAME_ROWS } from '../controller/plan/backups/support/upgrade-world.ts';

describe('a new major version of a database', () => {
  it.each([
    ['postgres:18', 'postgres:17', {}, 'cannot be downgraded'],
    ['postgres:17', 'postgres:18', { targets: OLD_MOUNT }, 'change the mount'],
    ['postgres:17', 'postgres:18', { backups: null }, 'no spec.backups'],
  ])('is not converted from %s to %s with %j', (from, to, files, cause) => {
    expect(changing(from, to, files).stack()).toMatchObject({ state: 'Held', because: expect.stringContaining(cause) });
  });

  it('replaces the data of PostgreSQL only after a confirmation, and if every table has its rows', () => {
    const { world, confirm, run, deploys } = changing('postgres:17', 'postgres:18');
    const otherRows = { backup: ROWS, stage: { proof: { ...ROWS.proof, tables: { a: 4, b: 3 } } } };
    for (const endings of [{ backup: { problem: 'no space' } }, otherRows, SAME_ROWS]) {
      expect([deploys(), world.kinds().includes('swap'), world.service().replicas]).toEqual([false, false, 1]);
      confirm();
      run(endings);
    }
    expect([deploys(), world.kinds().at(-1)]).toEqual([true, 'swap']);
  });

  it('returns to the old version and its data if the new one does not run', () => {
    const { world, confirm, run } = changing('postgres:17', 'postgres:18');
    world.brokenImage = 'postgres:18';
    confirm();
    world.settle(SAME_ROWS);
    world.now += 6 * 60_000;
    run();
    expect([world.kinds().slice(-2), world.service().image, world.service().replicas]).toEqual([
      ['swap', 'swap'],
      'postgres:17',
      1,
    ]);
  });

  it('opens the data of MySQL only after a new, good backup', () => {
    const { world, confirm, run, deploys } = changing('mysql:8.0', 'mysql:8.4');
    for (const backup of [{ problem: 'access denied' }, {}]) {
      expect(deploys()).toBe(false);
      confirm();
      run({ backup });
      world.reconcile(null, ({ kind }) => kind === 'write-record');
    }
    expect(deploys()).toBe(true);
  });
});
