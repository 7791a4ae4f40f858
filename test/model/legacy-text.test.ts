import { describe, expect, it } from 'vitest';
import {
  isLegacyNoLeader,
  isLegacyReleasePause,
  legacySkippedRuns,
  withoutLegacyDeleteAdvice,
} from '../../src/model/status/legacy-text.ts';
import { isReleased, phaseLabelOf, untimedMessageOf } from '../../src/model/status/summary.ts';

describe('a status written by a released version', () => {
  it('is shown without its timestamps', () => {
    const because = 'waits: w1 boots; not Ready since 2026-11-21 14:02:11 UTC; looks again in a moment.';
    expect(untimedMessageOf({ because })).toBe('waits: w1 boots');
  });

  it('distinguishes a released cluster from a deleted one', () => {
    expect(phaseLabelOf({ phase: 'Deleted', because: 'given back: the swarm runs on.' })).toBe('Released');
    expect(phaseLabelOf({ phase: 'Deleted', because: 'deleted; nothing of it is left.' })).toBe('Deleted');
  });

  it.each([
    '; or delete the cluster: skep confirm shop',
    '; or take the swarm back as it is: skep release shop; or end it with its services, secrets and configs: skep confirm shop',
  ])('yields the advice that keeps the cluster, without "%s"', (advice) => {
    expect(withoutLegacyDeleteAdvice(`put the document back${advice}`)).toBe('put the document back');
  });

  it('yields the facts that newer versions store as fields', () => {
    expect(isLegacyNoLeader('the swarm has no leader: said m1')).toBe(true);
    expect(isLegacyNoLeader('m1 does not answer: timeout')).toBe(false);
    expect(isLegacyReleasePause('paused by skep release: it is given back')).toBe(true);
    expect(isLegacyReleasePause('paused by ada')).toBe(false);
    expect(legacySkippedRuns('a run was left out; skep retry shop runs it now')).toBe('a run was left out');
  });
});

describe('a status with typed fields', () => {
  it('does not depend on the wording of its message', () => {
    expect(untimedMessageOf({ because: 'anything', summary: 'w1 is booting' })).toBe('w1 is booting');
    expect(isReleased({ phase: 'Deleted', because: 'anything', released: true })).toBe(true);
  });
});
