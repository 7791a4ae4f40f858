import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  countsTowardCapacity,
  type GroupMember,
  type GroupRecord,
  LAUNCHING,
  type RollingUpdateConfig,
  TERMINATING,
} from '../../../../src/local-aws/services/autoscaling/group.ts';
import {
  withFailed,
  withHeartbeat,
  withObservation,
  withStarted,
  withTerminated,
} from '../../../../src/local-aws/services/autoscaling/lifecycle.ts';
import { isOutdated, reconcileGroup } from '../../../../src/local-aws/services/autoscaling/reconcile-group.ts';
import { createGroup } from '../../../../src/local-aws/services/autoscaling/settings.ts';

const launch = (key: string) => ({ key, template: null, properties: {} });
const subnets = ['a', 'b', 'c'].map((zone) => ({ id: `subnet-${zone}`, zone }));
const base: GroupRecord = { ...createGroup('web', 'k1', 0), max: 20, launches: [launch('one')], subnets };

/** Does at once all that is decided, until nothing is left to do. */
function live(
  group: GroupRecord,
  now = 0,
  history?: (members: readonly GroupMember[], group: GroupRecord) => void,
): GroupRecord {
  let next = group;
  for (let step = 0; step < 200; step++) {
    const before = next;
    next = reconcileGroup(next, now);
    history?.(next.members.filter(countsTowardCapacity), next);
    for (const { id, state } of next.members) {
      if (state === 'Pending') next = withStarted(next, id, '10.0.0.1', now);
      if (state === 'Terminating' || state === 'Terminating:Proceed') next = withTerminated(next, id, now);
    }
    if (JSON.stringify(before) === JSON.stringify(next)) return next;
  }
  throw new Error('it does not end');
}

const there = ({ members }: GroupRecord): readonly GroupMember[] => members.filter(countsTowardCapacity);
const zones = (group: GroupRecord): string =>
  there(group)
    .map(({ subnet }) => subnet.zone)
    .sort()
    .join('');

describe('an Auto Scaling group', () => {
  it('balances its instances across zones when scaling out and in', () => {
    const grown = live({ ...base, desired: 7 });
    expect(zones(grown)).toBe('aaabbcc');
    expect(zones(live({ ...grown, desired: 4 }))).toMatch(/^aabc|abbc|abcc$/);
    expect(zones(live({ ...grown, desired: 3 }))).toBe('abc');
  });

  it('moves instances out of removed subnets without losing capacity', () => {
    const moved = { ...live({ ...base, desired: 2 }), subnets: [{ id: 'subnet-d', zone: 'd' }] };
    const counts: number[] = [];
    expect(zones(live(moved, 0, (members) => void counts.push(members.length)))).toBe('dd');
    expect(Math.min(...counts)).toBe(2);
    expect(zones(live({ ...moved, suspended: { AZRebalance: 'by hand' } }))).toBe('ab');
    const members = moved.members.map((member) => ({ ...member, isProtected: true }));
    expect(zones(live({ ...moved, members }))).toBe('ab');
  });

  it('terminates instances with the oldest launch template first, and never protected ones', () => {
    const old = live({ ...base, desired: 3 });
    const both = live({ ...old, desired: 6, launches: [launch('one'), launch('two')] });
    expect(there(live({ ...both, desired: 3 })).map((member) => member.launch)).toEqual(['two', 'two', 'two']);
    const kept = {
      ...both,
      members: both.members.map((member) => ({ ...member, isProtected: member.launch === 'one' })),
    };
    expect(there(live({ ...kept, desired: 0 })).map((member) => member.launch)).toEqual(['one', 'one', 'one']);
  });

  it('backs off after each failed launch', () => {
    let group = reconcileGroup({ ...base, desired: 1 }, 0);
    const begun: number[] = [];
    for (let now = 0; now < 200_000; now += 500) {
      const coming = group.members.find(({ state }) => state === 'Pending');
      if (coming) begun.push(now);
      if (coming) group = withFailed(group, coming.id, 'no room', now);
      group = reconcileGroup(group, now);
    }
    expect(begun.slice(0, 8).map((now) => now / 1_000)).toEqual([0, 1.5, 4, 8.5, 17, 33.5, 66, 126.5]);
  });

  it('forgets instances an hour after their termination', () => {
    const left = live({ ...live({ ...base, desired: 2 }), desired: 1 }, 1_000);
    expect(live(left, 3_600_000).members).toHaveLength(2);
    expect(live(left, 3_601_000).members).toHaveLength(1);
  });

  it('does not wait for an instance that stopped during its lifecycle hook', () => {
    const hook = { name: 'h', transition: TERMINATING, timeoutMs: 30_000, result: 'CONTINUE' } as const;
    const held = live({ ...live({ ...base, desired: 1, hooks: [hook] }), desired: 0 }, 1_000);
    expect(held.members[0]?.state).toBe('Terminating:Wait');
    const stopped = withObservation(held, { running: new Set(), observedAt: 2_000, restartsStopped: true });
    expect(live(stopped, 2_000).members[0]?.state).toBe('Terminated');
  });

  it('runs no hooks for an instance that only restarts', () => {
    const hook = { name: 'h', transition: LAUNCHING, timeoutMs: 30_000, result: 'CONTINUE' } as const;
    const made = live(live({ ...base, desired: 1, hooks: [hook] }), 30_000);
    expect(made.members[0]?.state).toBe('InService');
    const stopped = withObservation(made, { running: new Set(), observedAt: 40_000, restartsStopped: true });
    expect([stopped, live(stopped, 40_000)].map(({ members }) => members[0]?.state)).toEqual(['Pending', 'InService']);
  });

  it("lets heartbeats hold an instance for up to 100 times the hook's timeout", () => {
    const hook = { name: 'h', transition: TERMINATING, timeoutMs: 30_000, result: 'CONTINUE' } as const;
    let group = live({ ...base, desired: 1, hooks: [hook] });
    const id = group.members[0]?.id ?? '';
    group = live({ ...group, desired: 0 });
    let now = 0;
    for (; group.members[0]?.state === 'Terminating:Wait'; now += 20_000)
      group = live(withHeartbeat(group, id, 'h', now), now);
    expect(now).toBe(3_020_000);
  });

  it('respects suspended processes', () => {
    const grown = live({ ...base, desired: 2 });
    const ill = { ...grown, members: grown.members.map((member) => ({ ...member, isHealthy: false })) };
    const ids = ({ members }: GroupRecord) => members.filter(({ endingAt }) => endingAt === null).map(({ id }) => id);
    const suspended = (process: string) => ({ suspended: { [process]: 'by hand' } });
    expect(ids(live({ ...base, desired: 2, ...suspended('Launch') }))).toEqual([]);
    expect(ids(live({ ...grown, desired: 0, ...suspended('Terminate') }))).toEqual(ids(grown));
    expect(ids(live({ ...ill, ...suspended('Terminate') }))).toEqual(ids(grown));
    expect(ids(live({ ...ill, ...suspended('ReplaceUnhealthy') }))).toEqual(ids(grown));
    expect(ids(live(ill)).filter((id) => ids(grown).includes(id))).toEqual([]);
    expect(ids(live(ill))).toHaveLength(2);
  });
});

describe('a rolling update', () => {
  const rolling: RollingUpdateConfig = { batch: 1, leastInService: 0, awaitsSignals: false, pauseMs: 0, suspends: [] };

  /** The number of members after each decision, with those that are outdated. */
  function roll(group: GroupRecord) {
    const history: string[] = [];
    const end = live(group, 0, (members, now) => {
      const said = `${members.length} (${members.filter((member) => isOutdated(now, member)).length} old)`;
      if (history.at(-1) !== said) history.push(said);
    });
    return { end, history };
  }
  const outdated = (count: number): GroupRecord => ({
    ...live({ ...base, desired: count }),
    launches: [launch('one'), launch('two')],
  });

  it('replaces instances in batches, and adds instances if all must stay in service', () => {
    expect(roll({ ...outdated(3), rolling: { ...rolling, batch: 2, leastInService: 1 } }).history).toEqual([
      ...['1 (1 old)', '3 (1 old)', '2 (0 old)', '3 (0 old)'],
    ]);
    expect(roll({ ...outdated(3), rolling: { ...rolling, leastInService: 3 } }).history.slice(0, 3)).toEqual([
      ...['4 (3 old)', '3 (2 old)', '4 (2 old)'],
    ]);
    expect(roll(outdated(2)).history).toEqual(['2 (2 old)']);
  });

  it('waits until the last batch is ready', () => {
    const begun = live({ ...outdated(2), rolling: { ...rolling, pauseMs: 60_000 } }, 1_000);
    expect(there(begun).map((member) => member.launch)).toEqual(['one', 'two']);
    expect(there(live(begun, 60_999)).map((member) => member.launch)).toEqual(['one', 'two']);
    expect(there(live(begun, 61_000)).map((member) => member.launch)).toEqual(['two', 'two']);
    const signalled = { ...begun, rolling: { ...rolling, awaitsSignals: true } };
    expect(there(live(signalled, 1e9)).map((member) => member.launch)).toEqual(['one', 'two']);
    const heard = { ...signalled, members: signalled.members.map((member) => ({ ...member, isAwaited: false })) };
    expect(there(live(heard, 1e9)).map((member) => member.launch)).toEqual(['two', 'two']);
  });

  it('reaches the desired state, and never drops below the minimum in service', () => {
    const number = fc.nat(5);
    fc.assert(
      fc.property(number, number, number, number, (before, desired, batch, leastInService) => {
        const given = { ...outdated(before), desired, rolling: { ...rolling, batch, leastInService } };
        const { end, history } = roll(given);
        expect(there(end)).toHaveLength(desired);
        expect(there(end).every((member) => member.launch === 'two')).toBe(true);
        const least = Math.min(leastInService, desired, before);
        for (const step of history) expect(Number.parseInt(step, 10)).toBeGreaterThanOrEqual(least);
      }),
    );
  });
});
