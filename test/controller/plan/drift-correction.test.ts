import { describe, expect, it } from 'vitest';
import { correctionsAfter, correctWithBackoff } from '../../../src/controller/plan/drift-correction.ts';
import type { ClusterRecord } from '../../../src/model/record.ts';
import { aDesired, aRecord, START } from '../../support/planner/builders.ts';
import { plannersView } from '../../support/planner/rollout-worlds.ts';
import { aSituation } from '../../support/planner/worlds.ts';

/** Something is put right at once, then after 1 s, 2 s, 4 s …, five minutes at most. */

const desired = aDesired();
const step = { kind: 'leave', machine: 'm1' as never, why: 'test' } as const;
const difference = { subject: 'node x', changes: ['tier is db', 'rack is 7'], step };
const applied = { specHash: desired.specHash, labels: {} };
const on = (over: Partial<ClusterRecord>) => plannersView(aSituation({}, {}), { desired, record: aRecord(over) });
const again = (count: number, agoMs: number) =>
  correctWithBackoff(difference, on({ applied, corrections: { 'node x': { count, at: START - agoMs } } }));

describe('drift', () => {
  it('is corrected immediately, and reported', () => {
    expect(correctWithBackoff(difference, on({ applied }))).toEqual({
      ...{ steps: [step], holds: [], waits: [], corrected: ['node x'] },
      drift: [{ what: 'node x', difference: 'tier is db, rack is 7', answer: 'corrected', count: 0 }],
    });
  });

  it('is not reported as drift before the cluster first matched its spec', () => {
    expect(correctWithBackoff(difference, on({ applied: { specHash: 'another', labels: {} } }))).toMatchObject({
      steps: [step],
      drift: [],
    });
  });

  it.each([
    [1, 999, 50],
    [1, 0, 1_000],
    [1, 300, 700],
    [3, 1_000, 3_000],
    [20, 60_000, 240_000],
  ])('that was corrected %i times, most recently %i ms ago, waits %i ms', (count, agoMs, recheckMs) => {
    const found = again(count, agoMs);
    expect(found).toMatchObject({ steps: [], corrected: [], waits: [{ recheckMs }], drift: [{ count }] });
    expect(found.drift[0]?.answer).toMatch(`it has recurred ${count} times`);
  });

  it.each([
    [1, 1_000],
    [3, 4_000],
    [20, 300_000],
    [20, -1],
  ])('that was corrected %i times is corrected again after %i ms', (count, agoMs) => {
    expect(again(count, agoMs)).toMatchObject({ steps: [step], waits: [] });
  });
});

describe('the correction count', () => {
  it('increases, and resets after ten minutes without a correction', () => {
    const before = { a: { count: 2, at: START - 5 }, b: { count: 9, at: START - 600_000 }, c: { count: 1, at: START } };
    expect(correctionsAfter(before, ['a', 'd'], START)).toEqual({
      ...{ a: { count: 3, at: START }, c: { count: 1, at: START }, d: { count: 1, at: START } },
    });
  });
});
