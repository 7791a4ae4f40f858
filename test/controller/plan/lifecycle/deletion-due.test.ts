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

it.each<[string, number, number]>([
  ['when its document was missing for the grace time, as it was told', deletesIn(LONG_GONE, 0), 0],
  ['the grace time after a first look', deletesIn(missedFor(100), null), GRACE - 100],
  ['the whole grace time after a first look that came late', deletesIn(missedFor(9_000), null), GRACE],
  ['the whole grace time after something else held it, e.g. other deletions', deletesIn(LONG_GONE, null), GRACE],
  ['at the time that was told', deletesIn(LONG_GONE, 12_000), 12_000],
  ['no sooner than its absence counts', deletesIn(missedFor(5_000), 12_000), GRACE - 5_000],
  ['the whole grace time after a pause', deletesIn(LONG_GONE, 0, [said('pause', -9_000), said('resume', -100)]), GRACE],
  ['the whole grace time after a pause that ran out', deletesIn(LONG_GONE, 0, [said('pause', -9e5, -100)]), GRACE],
  ['as told, when a pause ended before that', deletesIn(LONG_GONE, 0, [said('pause', -9e5, -GRACE)]), 0],
  ['now, when somebody named it since', deletesIn(LONG_GONE, null, [said('resume', -200), said('confirm', -100)]), 0],
  [
    'not by an intent that a pause took back',
    deletesIn(LONG_GONE, null, [said('confirm', -9e5), said('pause', -9e4, -1)]),
    GRACE,
  ],
])('a cluster is deleted %s', (_, deletesInMs, expected) => expect(deletesInMs).toBe(expected));

it('a cluster is deleted only by a listing that was made when its time was over', () => {
  expect(deletesIn(LONG_GONE, -100, [], -5_000)).toBe(-100);
  expect(deletesIn(LONG_GONE, -100, [], -900)).toBe(0);
});
