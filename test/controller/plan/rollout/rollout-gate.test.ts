import { describe, expect, it } from 'vitest';
import {
  type GateInput,
  gateOf,
  maintenanceWindowHold,
  nextRollout,
  type RolloutHealth,
} from '../../../../src/controller/plan/rollout/pace.ts';
import type { Desired } from '../../../../src/model/desired.ts';
import type { ClusterRecord, Rollout } from '../../../../src/model/record.ts';
import { aDesired, aRecord, type SpecOptions, START } from '../../../support/planner/builders.ts';
import { plannersView } from '../../../support/planner/rollout-worlds.ts';
import { aSituation } from '../../../support/planner/worlds.ts';

/** Whether the next node may be begun. A rollout settles for 30 s, and a dip is waited for five minutes. */

const CALM: RolloutHealth = { transition: null, regression: null, isUnknown: false, weak: [] };
const dipped: RolloutHealth = { ...CALM, regression: 'web is weak' };
const MINUTES_5 = 300_000;
const since = (state: Rollout['state'], agoMs: number): Rollout => ({
  ...{ startedAt: START, state, since: START - agoMs, weak: [] },
});
interface Case extends Partial<GateInput> {
  readonly desired?: Desired;
  readonly record?: ClusterRecord;
  readonly rollout?: Rollout | null;
}
const gate = (over: Case, spec: SpecOptions['spec'] = {}) => {
  const { desired = aDesired({ spec }), record = aRecord(), rollout = since('fresh', 0), ...next } = over;
  const at = plannersView(aSituation({}, {}), { desired, record: { ...record, rollout } });
  return gateOf(at, { ...{ health: CALM, pool: desired.pools[0], isCanary: false, isCanaryNewest: false }, ...next });
};
const said = (kind: 'abort' | 'rollout', reason: string | null = null) =>
  aRecord({ intents: [{ id: kind, kind, by: 'ann', at: START, reason, until: null }] });
const waits = (what: RegExp, recheckMs = 1_000) => ({
  open: false,
  wait: { what: expect.stringMatching(what), recheckMs },
});
/** Opens at 4 in the morning UTC for an hour; START is a quarter past 22. */
const NIGHTLY = { maintenance: { windows: [{ start: '0 4 * * *', duration: '1h' }] } };
const JUST_CLOSED = { maintenance: { timeZone: 'UTC', windows: [{ start: '0 21 * * *', duration: '1h' }] } };
const NEVER = { timeZone: 'UTC', windows: [{ start: '0 0 30 2 *', durationMs: 1 }] };

describe('the next node of a rollout', () => {
  it.each<[string, () => unknown, object]>([
    ['waits until the rollout is recorded', () => gate({ rollout: null }), waits(/is starting/)],
    ['waits until all members are known', () => gate({ health: { ...CALM, isUnknown: true } }), waits(/does not list/)],
    [
      'waits for the replacement in progress, which reports its own wait',
      () => gate({ health: { ...CALM, transition: 'web' } }),
      { open: false },
    ],
    [
      'waits for the cluster to settle after it recovers',
      () => gate({ rollout: since('dipped', 9) }),
      waits(/must settle/),
    ],
    [
      'waits for the cluster to settle after a node joins',
      () => gate({ rollout: since('moving', 9) }),
      waits(/must settle/),
    ],
    [
      'waits until the cluster has been healthy for long enough',
      () => gate({ rollout: since('well', 29_300) }),
      waits(/22:13:20/, 700),
    ],
    ['starts once the cluster has settled', () => gate({ rollout: since('well', 30_000) }), { open: true }],
    ['starts immediately when it is the first', () => gate({}), { open: true }],
    [
      'waits while the cluster is unhealthy',
      () => gate({ health: dipped }),
      waits(/once the cluster is healthy: web is weak/),
    ],
    [
      'waits for recovery as long as for an unhealthy node',
      () => gate({ health: dipped, rollout: since('dipped', MINUTES_5 - 1) }),
      waits(/once the cluster is healthy/),
    ],
    [
      'is held when the cluster does not recover in time',
      () => gate({ health: dipped, rollout: since('dipped', MINUTES_5) }),
      { open: false, hold: { reason: 'ReplacementHeld', why: expect.stringMatching(/^web is weak, since /) } },
    ],
    [
      'is held as a failed canary',
      () => gate({ health: dipped, rollout: since('dipped', MINUTES_5), isCanary: true }),
      { hold: { reason: 'CanaryFailed' } },
    ],
    [
      'gets a full grace period when a long-healthy cluster degrades',
      () => gate({ health: dipped, rollout: since('well', MINUTES_5) }),
      waits(/once the cluster is healthy/),
    ],
    [
      'is held after an abort, which is reported with its reason',
      () => gate({ record: said('abort', 'lunch') }),
      { open: false, hold: { why: 'the rollout was aborted by ann: lunch' } },
    ],
    [
      'is held after an abort without a reason',
      () => gate({ record: said('abort') }),
      { hold: { why: 'the rollout was aborted by ann' } },
    ],
    [
      'is held outside a maintenance window, and reports when the next one opens',
      () => gate({}, NIGHTLY),
      { open: false, hold: { reason: 'OutsideWindow', why: expect.stringMatching(/opens at 2023-11-15 04:00/) } },
    ],
    [
      'is held outside a maintenance window, and reports when there is no future one',
      () => gate({ desired: { ...aDesired(), maintenance: NEVER } }),
      { hold: { why: expect.stringMatching(/has no future window/) } },
    ],
    [
      'starts outside a maintenance window on request',
      () => gate({ record: said('rollout') }, NIGHTLY),
      { open: true },
    ],
    [
      'starts on request even if the cluster is unhealthy',
      () => gate({ record: said('rollout'), health: dipped, rollout: since('dipped', 9) }),
      { open: true },
    ],
  ])('%s', (_, found, expected) => expect(found()).toMatchObject(expected));

  it('is prepared during the settle period, but not for a canary or when the window will be closed', () => {
    const rollout = since('well', 9);
    expect(gate({ rollout })).toMatchObject({ mayPrepare: true });
    expect(gate({ rollout, isCanaryNewest: true })).toMatchObject({ mayPrepare: false });
    expect(gate({ rollout }, JUST_CLOSED)).toMatchObject({ mayPrepare: false });
  });

  it('is held for a regression that follows a window, and only for the window if one begins much later', () => {
    const weak = { rollout: since('dipped', MINUTES_5), health: dipped };
    expect(gate(weak, JUST_CLOSED)).toMatchObject({ hold: { reason: 'ReplacementHeld' } });
    expect(gate(weak, NIGHTLY)).toMatchObject({ hold: { reason: 'OutsideWindow' } });
  });

  it('is rechecked at least hourly, however long the settle period is', () => {
    expect(gate({ rollout: since('well', 0) }, { rollout: { settle: '3h' } })).toMatchObject(waits(/./, 3_600_000));
  });
});

it('maintenance windows are ignored when an operator requests an immediate rollout', () => {
  const desired = aDesired({ spec: NIGHTLY });
  const at = (record: ClusterRecord) => plannersView(aSituation({}, {}), { desired, record });
  expect(maintenanceWindowHold(at(aRecord()), 'x')).toMatchObject({ reason: 'OutsideWindow', what: 'x' });
  expect(maintenanceWindowHold(at(said('rollout')), 'x')).toBeNull();
});

describe('the recorded rollout state', () => {
  const next = (before: Rollout | null, seen: Partial<RolloutHealth>, isRetriedCreation = false) =>
    nextRollout(before, { ...CALM, ...seen }, { isSpecChanged: isRetriedCreation, now: START });

  it.each<[string, Rollout | null, Partial<RolloutHealth>, Rollout['state']]>([
    ['starts as fresh', null, {}, 'fresh'],
    ['starts as dipped when the cluster is unhealthy', null, { regression: 'x' }, 'dipped'],
    ['stays fresh until a replacement has started', since('fresh', 9), {}, 'fresh'],
    ['is moving while a replacement is in progress', since('fresh', 9), { transition: 'web' }, 'moving'],
    [
      'is moving regardless of other observations',
      since('well', 9),
      { transition: 'web', regression: 'x', isUnknown: true },
      'moving',
    ],
    ['is well when the replacement is complete', since('moving', 9), {}, 'well'],
    ['dips', since('well', 9), { regression: 'x' }, 'dipped'],
    ['returns to well after a recovery', since('dipped', 9), {}, 'well'],
    ['stays dipped while health is unknown', since('dipped', 9), { isUnknown: true }, 'dipped'],
    ['stays well while health is unknown', since('well', 9), { isUnknown: true, regression: 'x' }, 'well'],
    ['stays fresh while health is unknown', since('fresh', 9), { isUnknown: true }, 'fresh'],
    [
      'is no longer moving when nothing is in transition, even if health is unknown',
      since('moving', 9),
      { isUnknown: true },
      'well',
    ],
  ])('%s', (_, before, seen, state) => {
    const note = next(before, seen);
    expect(note.state).toBe(state);
    expect(note.since).toBe(before?.state === state ? START - 9 : START);
    if (before?.state === state) expect(note).toBe(before);
  });

  it('is reset when the spec changes, and ignores services that are already under-replicated', () => {
    const weak = ['hello'];
    expect(next(since('fresh', 9), { weak }, true)).toEqual({ startedAt: START, state: 'fresh', since: START, weak });
    expect(next(since('dipped', 9), { weak }, true)).toEqual({ startedAt: START, state: 'well', since: START, weak });
    expect(next({ ...since('well', 9), weak }, { weak: [] }).weak).toEqual(weak);
  });
});
