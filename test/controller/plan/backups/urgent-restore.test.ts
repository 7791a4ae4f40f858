import { describe, expect, it } from 'vitest';
import { aService } from '../../../support/planner/builders.ts';
import { aBackedUpWorld, aBackupWorld, DB } from './support/backup-world.ts';

describe('a requested restore', () => {
  it('cancels a running restore test, which then runs again', () => {
    const world = aBackupWorld();
    world.settle({ prove: null });
    world.restore();
    world.settle({ prove: null });
    expect(world.result()).toMatchObject({ kind: 'Restore', hasSucceeded: true });
    world.repeat(1);
    expect(world.kinds()).toEqual(['backup', 'prove', 'stage', 'swap', 'backup', 'prove']);
    expect(world.state()?.restoreTestFailed).toBeUndefined();
  });

  it('cancels a scheduled backup without counting it as failed', () => {
    const world = aBackedUpWorld();
    world.repeat(1, { backup: null });
    world.restore();
    world.settle({ backup: null, stage: null });
    expect(world.kinds()).toEqual(['backup', 'stage']);
    expect(world.record().backups?.services.shop_db?.failed).toBeUndefined();
  });

  it('does not cancel anything if it cannot start', () => {
    const world = aBackupWorld();
    world.settle({ prove: null });
    world.restore({ to: 'nowhere' });
    world.settle({ prove: null });
    expect(world.record().backups?.operation).toMatchObject({ kind: 'verify', phase: 'run' });
  });

  it('goes before requested backups of other services, but not of its own', () => {
    const wiki = aService('shop_wiki', { localData: ['pages'], labels: { 'skep.backup': 'files' } });
    const world = aBackedUpWorld([DB, wiki]);
    const snapshot = world.repository.find(({ way }) => way === 'postgres') as never;
    world.request('save', { service: 'shop_wiki' });
    world.request('save');
    world.restore({ snapshot });
    world.settle();
    expect(world.record().backups?.results?.map(({ kind, service }) => `${kind} ${service}`)).toEqual([
      'Backup shop_db',
      'Restore shop_db',
      'Backup shop_wiki',
    ]);
  });
});

describe('a dump with SQL errors', () => {
  const loadErrors = { count: 1, lines: ['line 9: ERROR: violates foreign key constraint'] };

  function refused() {
    const world = aBackedUpWorld();
    world.restore();
    world.settle({ stage: { problem: 'could not load the dump', loadErrors } });
    return world;
  }

  it('is refused with the flag to add, and is marked until a restore test passes', () => {
    const world = refused();
    expect(world.result()).toMatchObject({ hasSucceeded: false, message: expect.stringContaining('--ignore-errors') });
    expect(world.state()).toMatchObject({
      restoreTestFailed: expect.any(String),
      warnings: [{ reason: 'DumpErrors' }],
    });
    world.repeat(1);
    expect(world.state()?.warnings).toEqual([]);
  });

  it('is restored with --ignore-errors, which lists the errors', () => {
    const world = refused();
    world.restore({ ignoreErrors: true });
    world.settle({ stage: { loadErrors } });
    expect(world.begun.at(-2)).toMatchObject({ kind: 'stage', ignoreErrors: true });
    expect(world.result()).toMatchObject({ hasSucceeded: true, message: expect.stringContaining('line 9: ERROR') });
  });
});
