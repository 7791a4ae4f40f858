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
  const seen = shared && { ...anInfrastructure([]).shared, ...shared };
  const after = isSpread === undefined ? undefined : { specHash: record.specHash, asDeclared: false, isSpread };
  return pruneIntents(record, FACTS, { now: START, shared: seen }, after).map(({ id }) => id);
};
const change = said('confirm-change', 'a1', { change: 'a1' });
const held = [{ digest: 'a1', what: 'x', why: 'y', differences: [] }];

describe('what people said is kept', () => {
  it.each<[string, () => readonly string[], readonly string[]]>([
    [
      'until the document was seen again: a deletion',
      () => kept([said('confirm', 'old'), said('confirm', 'new', { at: START })]),
      ['new'],
    ],
    ['as long as the change waits for it', () => kept([change], { held }), ['a1']],
    [
      'until it expires: the consent to takeovers, which no hold waits for',
      () => kept([START, START + 1].map((until, i) => said('confirm-change', `${i}`, { takeovers: ['a1'], until }))),
      ['1'],
    ],
    ['no longer', () => kept([change]), []],
    ['while the change goes on', () => kept([change], { underWay: 'x' }), ['a1']],
    ['while nobody can see the change', () => kept([change], null), ['a1']],
    ['as the last retry', () => kept([said('retry', '1'), said('retry', '2')]), ['2']],
    ['as the last rebalance', () => kept([said('rebalance', '1'), said('rebalance', '2')]), ['2']],
    ['not when that is over', () => kept([said('rebalance')], {}, true), []],
    [
      'as the last recovery and the last backup',
      () => kept(['recover', 'recover', 'backup', 'backup'].map((kind, i) => said(kind as Intent['kind'], `${i}`))),
      ['1', '3'],
    ],
    [
      'whatever else was said since',
      () => kept([said('retry'), said('pause'), said('rebalance')]),
      ['retry', 'pause', 'rebalance'],
    ],
    ['as the last pause', () => kept([said('pause', '1'), said('pause', '2')]), ['2']],
    ['not once somebody resumed', () => kept([said('pause'), said('resume')]), []],
    ['until a pause runs out', () => kept([said('pause', '1', { until: START + 1 })]), ['1']],
    ['no longer', () => kept([said('pause', '1', { until: START })]), []],
  ])('%s', (_, found, expected) => expect(found()).toEqual(expected));

  it('20 at most, once one of them is spent', () => {
    const many = Array.from({ length: 21 }, (_, i) => said('confirm', `${i}`, { at: START }));
    expect(kept(many)).toHaveLength(21);
    expect(kept([said('resume'), ...many])).toEqual(many.slice(1).map(({ id }) => id));
  });
});
