import { describe, expect, it } from 'vitest';
import { pinnedNodeFromConstraints, pinToNode } from '../../../../src/model/policy/pinned-node.ts';
import { START } from '../../../support/planner/builders.ts';
import { aBackupWorld, aSnapshot, BACKUPS, DAY, DB, FILES, HOME, MINUTE, STOPS } from './support/backup-world.ts';

/** The entries are written as commit c8a07c68 wrote them. */
describe('a record of skep 0.6', () => {
  const MARK = '_before_20261223_021005';
  const good = { id: 'own-2', at: START - 4 * DAY, bytes: 1e6 };
  const kept = [good, { id: 'own-1', at: START - 5 * DAY }, { id: 'lost', at: START - 7 * DAY }];
  const entry = { since: START - 6 * DAY, triedAt: START, good, kept, proof: { at: START, of: 'rows', count: 7 } };
  const work = { id: '7-shop_db', machine: HOME, service: 'shop_db', at: START };
  const restored = { asked: START, from: good.at, mark: MARK, isUnderWay: true, isThere: true, thereAt: START };
  const still = { replicas: 1, home: HOME, since: START, version: 1 };

  function upgraded(service: typeof DB, more: object, inProgress?: object) {
    const world = aBackupWorld([service], { ...BACKUPS, keep: { daily: 1, weekly: 0, monthly: 0 } });
    world.repository = kept.toReversed().map(({ id, at }) => aSnapshot(id, at));
    world.storeBackups({
      services: { shop_db: { ...entry, ...more } },
      ...(inProgress && { work: { ...work, ...inProgress } }),
    });
    return world;
  }

  it('keeps its last good backup, and causes no extra one', () => {
    const world = upgraded(DB, {});
    world.settle();
    expect(world.begun).toEqual([]);
    expect(world.state()).toMatchObject({ snapshot: good, restorable: kept.map(({ at }) => at) });
  });

  it('lets retention remove the untagged snapshots that this swarm took, and no earlier one', () => {
    const world = upgraded(DB, {});
    world.repeat(1);
    expect(world.stored()).toEqual(['lost', `b${world.now}`]);
  });

  it('does not prune what 0.6 was about to remove', () => {
    const world = upgraded(DB, { expired: ['lost'] }, { act: { kind: 'forget', backups: ['lost'] } });
    world.settle();
    expect(world.begun).toEqual([]);
    expect(world.record().backups).not.toHaveProperty('work');
  });

  it('starts a service that 0.6 had stopped for a backup', () => {
    const act = { kind: 'backup', way: 'files', sources: ['pictures'] };
    const world = upgraded({ ...STOPS, replicas: 0, constraints: pinToNode(HOME).constraints }, {}, { act, still });
    world.settle();
    expect(world.placed).toEqual([{ replicas: 1 }]);
  });

  it('completes a restore of files that 0.6 was putting in place', () => {
    const act = { kind: 'restore', way: 'files', backup: good.id, sources: ['pictures'], mark: MARK, bytes: 1e6 };
    const world = upgraded({ ...FILES, replicas: 0 }, { restored }, { act, still });
    world.request('restore', { at: START, from: good.at });
    world.settle();
    expect(world.begun).toEqual([{ ...act, on: HOME }]);
    expect([pinnedNodeFromConstraints(world.service()), world.service().replicas]).toEqual([HOME, 1]);
    expect(world.record().backups?.results).toMatchObject([{ kind: 'Restore', hasSucceeded: true }]);
  });

  it('reports a restore that 0.6 had accepted and not started as failed', () => {
    const world = upgraded(DB, { restored });
    world.settle();
    expect(world.begun).toEqual([]);
    expect(world.record().backups?.results).toMatchObject([{ kind: 'Restore', hasSucceeded: false }]);
  });

  it('restores the backup that a request of 0.6 names by its time', () => {
    const world = upgraded(DB, {});
    world.request('restore', { from: good.at });
    world.settle();
    expect(world.begun[0]).toMatchObject({ kind: 'stage', backup: good.id });
  });

  it.each([
    ['a database, in the running server', DB, 'postgres', 0],
    ['files, while the service is stopped', FILES, 'files', 2],
  ])('undoes a restore by 0.6 of %s', (_, service, way, updates) => {
    const { isUnderWay: __, ...ended } = { ...restored, endedAt: START + MINUTE };
    const world = upgraded(service, { restored: ended, aside: { mark: MARK, from: good.at } });
    world.request('restore');
    world.settle();
    expect(world.begun).toMatchObject([{ kind: 'undo', way, before: MARK }]);
    expect(world.placed).toHaveLength(updates);
    expect(world.result()).toMatchObject({ kind: 'Undo', hasSucceeded: true });
  });
});
