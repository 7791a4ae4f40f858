import { describe, expect, it } from 'vitest';
import { pruneIntents } from '../../../src/controller/plan/record.ts';
import type { SharedInfrastructure } from '../../../src/model/observed.ts';
import type { Intent } from '../../../src/model/record.ts';
import { anInfrastructure, aRecord, START } from '../../support/planner/builders.ts';
import { FACTS } from '../../support/planner/worlds.ts';

const said = (kind: Intent['kind'], id = kind as string, over: Partial<Intent> = {}): Intent => ({
  ...{ id, kind, by: 'ann', at: START - 10, reason: null, until: null },
  ...over,
});
/** @param isSpread left out: nobody knows what is true after this pass */
const kept = (intents: readonly Intent[], shared: Partial<SharedInfrastructure> | null = {}, isSpread?: boolean) => {
  const record = aRecord({ intents });
  const seen = shared && { ...anInfrastructure([]), shared: { ...anInfrastructure([]).shared, ...shared } };
  const after = isSpread === undefined ? undefined : { specHash: record.specHash, asDeclared: false, isSpread };
  return pruneIntents(record, FACTS, { now: START, infrastructure: seen }, after).map(({ id }) => id);
};
const change = said('confirm-change', 'a1', { change: 'a1' });
const held = [{ digest: 'a1', what: 'x', why: 'y', differences: [] }];

describe('intents are retained', () => {
  it.each<[string, () => readonly string[], readonly string[]]>([
    [
      'until the spec reappears, for a deletion',
      () => kept([said('confirm', 'old'), said('confirm', 'new', { at: START })]),
      ['new'],
    ],
    ['while the change waits for the confirmation', () => kept([change], { held }), ['a1']],
    [
      'until expiry, for a takeover consent that no hold waits for',
      () => kept([START, START + 1].map((until, i) => said('confirm-change', `${i}`, { takeovers: ['a1'], until }))),
      ['1'],
    ],
    ['no longer once the takeover consent has expired', () => kept([change]), []],
    ['while the change is in progress', () => kept([change], { underWay: 'x' }), ['a1']],
    ['while the change cannot be observed', () => kept([change], null), ['a1']],
    ['for the latest retry', () => kept([said('retry', '1'), said('retry', '2')]), ['2']],
    ['for the latest rebalance', () => kept([said('rebalance', '1'), said('rebalance', '2')]), ['2']],
    ['not for a completed rebalance', () => kept([said('rebalance')], {}, true), []],
    [
      'for the latest recovery and the latest backup',
      () => kept(['recover', 'recover', 'backup', 'backup'].map((kind, i) => said(kind as Intent['kind'], `${i}`))),
      ['1', '3'],
    ],
    [
      'regardless of later intents of other kinds',
      () => kept([said('retry'), said('pause'), said('rebalance')]),
      ['retry', 'pause', 'rebalance'],
    ],
    ['for the latest pause', () => kept([said('pause', '1'), said('pause', '2')]), ['2']],
    ['not for a pause that was resumed', () => kept([said('pause'), said('resume')]), []],
    ['until a pause expires', () => kept([said('pause', '1', { until: START + 1 })]), ['1']],
    ['no longer once a pause has expired', () => kept([said('pause', '1', { until: START })]), []],
  ])('%s', (_, found, expected) => expect(found()).toEqual(expected));

  it('up to a limit of 20, once one of them has expired', () => {
    const many = Array.from({ length: 21 }, (_, i) => said('confirm', `${i}`, { at: START }));
    expect(kept(many)).toHaveLength(21);
    expect(kept([said('resume'), ...many])).toEqual(many.slice(1).map(({ id }) => id));
  });
});
