import { describe, expect, it } from 'vitest';
import { afterBackup } from '../../src/controller/plan/backups/backup-result.ts';
import { expiredSnapshots } from '../../src/controller/plan/backups/retention.ts';
import type { ServiceBackupRecord } from '../../src/model/data/backups.ts';
import { defaultSnapshot, type Snapshot, TAG } from '../../src/model/data/snapshot.ts';
import { aBackedUpWorld, aSnapshot, BACKUPS, DAY, STOPS } from '../controller/plan/backups/support/backup-world.ts';
import { aSpec } from '../support/planner/builders.ts';

/** A Wednesday. */
const NOW = Date.parse('2027-03-10T02:00Z');
const ENTRY: ServiceBackupRecord = { since: 0, swarm: 'ours' };
const NOTHING = { daily: 0, weekly: 0, monthly: 0 };

/** Its ID is its age in days. */
const aged = (days: number, more: Partial<Snapshot> = {}) =>
  aSnapshot(String(days), NOW - days * DAY, { marks: [TAG.swarm('ours')], ...more });

describe('retention', () => {
  function retained(snapshots: readonly Snapshot[], keep: object, entry: Partial<ServiceBackupRecord> = {}) {
    const expired = expiredSnapshots(snapshots, { ...ENTRY, ...entry }, { ...NOTHING, ...keep }, NOW);
    return snapshots.flatMap(({ id }) => (expired.includes(id) ? [] : Number(id)));
  }
  const nightly = Array.from({ length: 80 }, (_, days) => aged(days));

  it.each([
    [{ daily: 4 }, [0, 1, 2, 3]],
    [{ weekly: 3 }, [0, 1, 3, 10]],
    [{ monthly: 3 }, [0, 1, 10, 38]],
  ])('retains the newest backup of each period of %j', (keep, ages) => {
    expect(retained(nightly, keep)).toEqual(ages);
  });

  it('retains everything with keep: All', () => {
    expect(expiredSnapshots(nightly, ENTRY, 'All', NOW)).toEqual([]);
  });

  it('retains snapshots of the last 48 hours, and those of other swarms', () => {
    const foreign = [aged(5, { marks: [TAG.swarm('lost')] }), aged(6, { marks: [] })];
    expect(retained([aged(1.99), aged(2.01), ...foreign, aged(7, { marks: [] })], {}, { untagged: ['7'] })).toEqual([
      1.99, 5, 6,
    ]);
  });

  it('retains every snapshot to which the record refers', () => {
    const entry = {
      good: aged(11),
      provedId: '12',
      rowsLost: { tables: 'orders', before: '13' },
      notRestored: aged(14),
      displacedGood: aged(15),
    };
    expect(retained(nightly, {}, entry)).toEqual([0, 1, 11, 12, 13, 14, 15]);
  });

  it('lets no small backup represent its day', () => {
    expect(retained([aged(3, { bytes: 1_000 }), aged(4)], { daily: 1 })).toEqual([4]);
  });
});

describe('a new backup', () => {
  const declared = aSpec({ spec: { backups: { ...BACKUPS, keep: { ...NOTHING, daily: 1 } } } }).spec.backups;
  function entryAfter(bytes: number, { result = {}, isScheduled = true, entry = { good: aged(3) } as object } = {}) {
    const made = aged(0, { bytes });
    const listed = { problem: null, made, backups: [aged(3), made], ...result };
    return declared && afterBackup({ ...ENTRY, ...entry }, { startedAt: NOW, isScheduled }, listed, declared, NOW);
  }

  it('expires older ones only if it is scheduled', () => {
    expect(entryAfter(500_000)).toMatchObject({ good: { id: '0' }, expired: ['3'] });
    expect(entryAfter(500_000, { isScheduled: false })?.expired).toBeUndefined();
  });

  it.each([
    ['has less than half the size', 499_999, {}, 'shrunk'],
    ['is empty', 0, {}, 'failed'],
    ['has failed', 1e6, { problem: 'no space left' }, 'failed'],
    ['is not in the repository', 1e6, { made: undefined }, 'failed'],
  ])('replaces and expires no good one if it %s', (_, bytes, result, field) => {
    const entry = entryAfter(bytes, { result });
    expect([entry?.good?.id, entry?.expired]).toEqual(['3', undefined]);
    expect(entry).toHaveProperty(field);
  });

  it('leaves the last backup of lost data to be restored', () => {
    const backups = [aged(3, { marks: [TAG.swarm('lost')] }), aged(0)];
    expect(entryAfter(1e6, { result: { backups }, entry: {} })?.notRestored?.id).toBe('3');
  });

  it('stops a service with skep.backup: stop, and starts it again', () => {
    const world = aBackedUpWorld([STOPS]);
    world.repeat(1);
    expect(world.placed.map(({ replicas }) => replicas)).toEqual([0, 1]);
  });

  it('is overdue after two failed nights', () => {
    const world = aBackedUpWorld();
    for (const state of ['Failed', 'Old']) {
      world.repeat(1, { backup: { problem: 'no space left' } });
      expect(world.state()?.state).toBe(state);
    }
  });
});

describe('the default backup of a restore', () => {
  it.each<[string, Partial<Snapshot>]>([
    ['1', {}],
    ['1', { bytes: 10, marks: [TAG.accepted] }],
    ['2', { bytes: 10 }],
    ['2', { bytes: 0, marks: [TAG.accepted] }],
    ['2', { marks: [TAG.moving] }],
    ['2', { marks: [TAG.incomplete] }],
    ['2', { marks: [TAG.expectedBytes(3e6)] }],
    ['3', { marks: [TAG.notRestored('3')] }],
    ['3', { bytes: 10, marks: [TAG.restored('3')] }],
  ])('is %s days old if the newest has %j', (id, newest) => {
    expect(defaultSnapshot([aged(1, newest), aged(3), aged(2)])?.id).toBe(id);
  });
});

describe('the weekly restore test', () => {
  it('reports lost rows, and fails for an empty result or an error', () => {
    const world = aBackedUpWorld();
    function entryAfter(count: number, problem: string | null = null) {
      world.repeat(1, { prove: { problem, proof: { of: 'rows', count, tables: { orders: count } } } }, 7 * DAY);
      return world.record().backups?.services.shop_db;
    }
    const before = entryAfter(100)?.provedId;
    expect(entryAfter(49)).toMatchObject({ rowsLost: { before } });
    expect(entryAfter(0)).toMatchObject({ unproved: {}, proof: { count: 49 } });
    expect(entryAfter(50, 'syntax error')).toMatchObject({ unproved: { why: 'syntax error' }, proof: { count: 49 } });
  });
});
