import { describe, expect, it } from 'vitest';
import { withinBudget } from '../../../src/controller/plan/backups/record-budget.ts';
import { recordSizeNotices } from '../../../src/controller/status/record-size-notice.ts';
import { decodeRecord, SWARM_CONFIG, TABLE_ITEM, usageOf } from '../../../src/model/record-size.ts';
import { aSpec } from '../../support/planner/builders.ts';
import { aLargeRecord } from '../../support/planner/large-record.ts';

describe.each([
  ['aws', TABLE_ITEM, 800],
  ['hosts', SWARM_CONFIG, 680],
] as const)('the size of a record on %s', (provider, store, nearlyFull) => {
  const { spec, ...rest } = aSpec();
  const recordWith = (services: number) => aLargeRecord(services, { spec: { ...rest, spec: { ...spec, provider } } });

  it('is not reported with 300 backed-up services', () => expect(recordSizeNotices(recordWith(300))).toEqual([]));

  it('is reported while the record still fits', () => {
    const record = recordWith(nearlyFull);
    expect(usageOf(JSON.stringify(record), store)).toBeLessThan(1);
    expect(recordSizeNotices(record)).toMatchObject([{ kind: 'RecordNearlyFull' }]);
  });
});

it('a cluster with many services keeps the newest snapshots and the largest tables of each', () => {
  const kept = [5, 4, 3, 2, 1].map((at) => ({ id: `s${at}`, at }));
  const tables = { a: 1, b: 9, c: 8, d: 7, e: 6, f: 5 };
  const entry = { since: 0, kept, proof: { at: 0, of: 'rows', count: 36, tables } } as const;
  expect(withinBudget(entry, 15)).toEqual(entry);
  const { a, ...largest } = tables;
  expect(withinBudget(entry, 1_000)).toEqual({
    ...entry,
    kept: kept.slice(0, 3),
    proof: { ...entry.proof, tables: largest },
  });
});

it('a damaged compressed record is unreadable text', () => expect(decodeRecord(Uint8Array.of(1, 2))).toBe(''));
