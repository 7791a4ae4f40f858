import { expect, it } from 'vitest';
import { evaluateDeletion } from '../../../../src/controller/plan/lifecycle/may-be-deleted.ts';
import type { Absence } from '../../../../src/model/declared.ts';
import type { Intent } from '../../../../src/model/record.ts';
import { aRecord, aSpec, START } from '../../../support/planner/builders.ts';
import { FACTS } from '../../../support/planner/worlds.ts';

const GRACE = 30_000;
const said = (kind: Intent['kind'], at: number, until: number | null = null): Intent => ({
  ...{ id: `${kind}-${at}`, kind, by: 'ann', at: START + at, reason: null },
  until: until === null ? null : START + until,
});
const LONG_GONE: Absence = {
  firstMissedAt: START - 9e6,
  settled: true,
  settlesAt: START - 9e6 + GRACE,
  suspicion: null,
};
const missedFor = (ms: number): Absence => ({
  ...{ firstMissedAt: START - ms, settled: false, settlesAt: START - ms + GRACE, suspicion: null },
});

/** In how many ms the cluster is deleted. 0: now. */
function deletesIn(absence: Absence, told: number | null, intents: readonly Intent[] = [], listed = 0): number {
  const announced = { graceMs: GRACE, deletesAt: told === null ? null : START + told };
  const record = aRecord({ spec: aSpec({ spec: { deletionPolicy: 'Delete' } }), intents });
  const verdict = evaluateDeletion(record, absence, { ...FACTS, announced, listedAt: START + listed }, START);
  if (verdict.kind === 'allowed') return 0;
  return verdict.kind === 'wait' && verdict.wait.deletesAt !== undefined ? verdict.wait.deletesAt - START : Number.NaN;
}

it.each<[string, () => number, number]>([
  ['as announced, when its spec has been missing for the grace period', () => deletesIn(LONG_GONE, 0), 0],
  ['one grace period after the first observation', () => deletesIn(missedFor(100), null), GRACE - 100],
  ['a full grace period after a late first observation', () => deletesIn(missedFor(9_000), null), GRACE],
  ['a full grace period after another hold, such as other deletions', () => deletesIn(LONG_GONE, null), GRACE],
  ['at the announced time', () => deletesIn(LONG_GONE, 12_000), 12_000],
  ['no sooner than its absence is confirmed', () => deletesIn(missedFor(5_000), 12_000), GRACE - 5_000],
  [
    'a full grace period after a pause',
    () => deletesIn(LONG_GONE, 0, [said('pause', -9_000), said('resume', -100)]),
    GRACE,
  ],
  ['a full grace period after a pause that expired', () => deletesIn(LONG_GONE, 0, [said('pause', -9e5, -100)]), GRACE],
  [
    'as announced, when a pause ended before the announcement',
    () => deletesIn(LONG_GONE, 0, [said('pause', -9e5, -GRACE)]),
    0,
  ],
  [
    'immediately, when an operator has since confirmed it by name',
    () => deletesIn(LONG_GONE, null, [said('resume', -200), said('confirm', -100)]),
    0,
  ],
  [
    'without regard to an intent that a pause revoked',
    () => deletesIn(LONG_GONE, null, [said('confirm', -9e5), said('pause', -9e4, -1)]),
    GRACE,
  ],
])('a cluster is deleted %s', (_, deletesInMs, expected) => expect(deletesInMs()).toBe(expected));

it('a cluster is deleted only on the basis of a listing taken after its grace period', () => {
  expect(deletesIn(LONG_GONE, -100, [], -5_000)).toBe(-100);
  expect(deletesIn(LONG_GONE, -100, [], -900)).toBe(0);
});
