import { describe, expect, it } from 'vitest';
import { nextRecord } from '../../../../src/controller/plan/record.ts';
import { isAborted, isRolloutForced } from '../../../../src/controller/plan/rollout/pace.ts';
import { expand } from '../../../../src/model/desired.ts';
import type { Intent } from '../../../../src/model/record.ts';
import { aDesired, aRecord, aSpec, SOURCE, START } from '../../../support/planner/builders.ts';
import { plannersView } from '../../../support/planner/rollout-worlds.ts';
import { aSituation } from '../../../support/planner/worlds.ts';

const intent = (kind: Intent['kind'], specHash: string | null = null): Intent => ({
  id: kind,
  kind,
  by: 'ann',
  at: START,
  reason: null,
  until: null,
  specHash,
});
const said = (...kinds: Intent['kind'][]) =>
  aRecord({ firstReadyAt: START, intents: kinds.map((kind) => intent(kind)) });

describe('the latest rollout intent wins', () => {
  it.each<[Intent['kind'][], boolean, boolean]>([
    // said, aborted, now
    [[], false, false],
    [['abort'], true, false],
    [['rollout'], false, true],
    [['abort', 'rollout'], false, true],
    [['rollout', 'abort'], true, false],
    [['abort', 'retry'], false, false],
    [['retry', 'abort'], true, false],
    [['rollout', 'retry'], false, true],
    [['abort', 'confirm'], true, false],
  ])('%j: aborted %s, now %s', (kinds, aborted, now) => {
    const record = said(...kinds);
    expect(isAborted(record)).toBe(aborted ? record.intents.findLast((i) => i.kind === 'abort') : null);
    expect(isRolloutForced(record)).toBe(now);
  });
});

describe('a rollout intent', () => {
  const kept = (intents: readonly Intent[], { ready = false, other = false } = {}) => {
    const desired = other ? expand(aSpec({ spec: { simulated: { zones: ['z'] } } }), SOURCE) : aDesired();
    const record = aRecord({ firstReadyAt: START, intents });
    const next = nextRecord(plannersView(aSituation({}, {}), { desired, record }), { ready });
    return (next ?? record).intents.map(({ kind }) => kind);
  };
  const changed = expand(aSpec({ spec: { simulated: { zones: ['z'] } } }), SOURCE).specHash;

  it.each(['abort', 'rollout'] as const)('%s is retained while its rollout is in progress', (kind) => {
    expect(kept([intent(kind)])).toEqual([kind]);
  });

  it.each(['abort', 'rollout'] as const)('%s expires when the cluster matches its spec', (kind) => {
    expect(kept([intent(kind)], { ready: true })).toEqual([]);
  });

  it.each(['abort', 'rollout'] as const)(
    '%s expires when the spec changes, unless it refers to the new spec',
    (kind) => {
      expect(kept([intent(kind)], { other: true })).toEqual([]);
      expect(kept([intent(kind, aDesired().specHash)], { other: true })).toEqual([]);
      expect(kept([intent(kind, changed)], { other: true })).toEqual([kind]);
    },
  );

  it('for a rebalance is retained until completion, if it is the latest', () => {
    const kept = (isSpread: boolean) => {
      const record = aRecord({
        firstReadyAt: START,
        intents: [intent('rebalance'), { ...intent('rebalance'), id: 'again' }],
      });
      const at = plannersView(aSituation({}, {}), { desired: aDesired(), record });
      return (nextRecord(at, { ready: true, isSpread }) ?? record).intents.map(({ id }) => id);
    };
    expect(kept(false)).toEqual(['again']);
    expect(kept(true)).toEqual([]);
  });

  it('is removed when a later one supersedes it', () => {
    expect(kept([intent('abort'), intent('rollout')])).toEqual(['rollout']);
    expect(kept([intent('rollout'), intent('abort')])).toEqual(['abort']);
    expect(kept([intent('abort'), intent('retry')])).toEqual(['retry']);
  });
});
