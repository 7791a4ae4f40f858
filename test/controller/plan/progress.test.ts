import { describe, expect, it } from 'vitest';
import { memberRemovalReason } from '../../../src/controller/plan/nodes.ts';
import { progressOf } from '../../../src/controller/plan/progress.ts';
import type { Member } from '../../../src/model/swarm/swarm-view.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';
import { aMember, START } from '../../support/planner/builders.ts';
import { withMore, withRecord } from '../../support/planner/guard-rows.ts';
import { plannersView } from '../../support/planner/rollout-worlds.ts';
import {
  ADMITTED,
  aSituation,
  JOINING,
  type Situation,
  withMachine,
  withMember,
} from '../../support/planner/worlds.ts';

const W1 = 'demo-web-0001';
const M1 = 'demo-managers-0001';
const M2 = 'demo-managers-0002';
const base = aSituation({ managers: 3, web: 1 }, { managers: 3, workers: { web: 1 } });

describe('the progress report', () => {
  const waits = (at: Situation, now = START, swarm: Situation['swarm'] | null = at.swarm) => {
    const found = progressOf(plannersView(at, { now, ...(swarm === null && { swarm }) }));
    return found.map(({ what, recheckMs }) => `${what} (${recheckMs})`);
  };
  const gone = (over: Partial<Member> = {}) =>
    aMember('x', { hostname: 'demo-web-gone', labels: ADMITTED('web'), ...over });
  const left = (state: string) => [
    `demo-web-gone will be removed from the node list: its machine no longer exists, but the swarm still reports it as ${state} (1000)`,
  ];
  const CANDIDATE = { ...JOINING, role: 'worker', manager: null } as const;

  it.each<[string, () => readonly string[], readonly string[]]>([
    ['nothing', () => waits(base), []],
    [
      'a failed observation',
      () => waits(withMachine(base, W1, { state: 'unknown', engine: null })),
      [`${W1} could not be observed (1000)`],
    ],
    [
      'an unreachable engine',
      () => waits(withMachine(base, W1, { engine: null })),
      [`the engine of ${W1} is unreachable (1000)`],
    ],
    [
      'a paused machine, with the command that resumes it',
      () => waits(withMachine(base, W1, { engine: null, isPaused: true })),
      [`${W1} is paused; to resume it: docker unpause ${W1} (1000)`],
    ],
    [
      'only the state of the machine, regardless of what the swarm reports',
      () => waits(withMachine(withMember(base, W1, { state: 'unknown' }), W1, { engine: null })),
      [`the engine of ${W1} is unreachable (1000)`],
    ],
    [
      'only that a machine is booting, regardless of what the swarm reports',
      () => waits(withMachine(withMember(base, W1, { state: 'unknown' }), W1, { state: 'booting' })),
      [`${W1} is booting (400)`],
    ],
    ['nothing for a stopped machine', () => waits(withMachine(base, W1, { state: 'stopped', engine: null })), []],
    [
      'an unknown member',
      () => waits(withMember(base, W1, { state: 'unknown' })),
      [`the swarm has no heartbeat from ${W1} yet (1000)`],
    ],
    [
      'a member that just joined, with an early recheck',
      () => waits(withMember(base, W1, { ...JOINING, state: 'unknown' })),
      [`the swarm has no heartbeat from ${W1} yet (150)`],
    ],
    [
      'any unknown member during cluster creation',
      () => waits(withRecord(withMember(base, W1, { state: 'unknown' }), { firstReadyAt: null }), START + 5_000),
      [`the swarm has no heartbeat from ${W1} yet (500)`],
    ],
    ['nothing for a down member', () => waits(withMember(base, M2, { state: 'down', manager: null })), []],
    [
      'a promotion',
      () => waits(withMember(base, M2, { manager: null })),
      [`${M2} is becoming a reachable manager (1000)`],
    ],
    ['a demotion', () => waits(withMember(base, M2, { role: 'worker' })), [`${M2} is being demoted (1000)`]],
    [
      'a node that awaits promotion',
      () => waits(withMember(base, M2, CANDIDATE)),
      [`${M2} is awaiting promotion (1000)`],
    ],
    ['nothing for the first manager, which has no labels yet', () => waits(withMember(base, M1, JOINING)), []],
    ['nothing for a worker that joined', () => waits(withMember(base, W1, JOINING)), []],
    ['a member whose machine is gone', () => waits(withMore(base, gone({ state: 'down' }))), left('down')],
    [
      'nothing for a held member whose machine is gone',
      () => waits(withMore(base, gone({ state: 'down', labels: { ...ADMITTED('web'), 'skep.hold': 'x' } }))),
      [],
    ],
    [
      'a member that is reported as down, even though it is held',
      () => waits(withMore(base, gone({ labels: { ...ADMITTED('web'), 'skep.hold': 'x' } }))),
      left('ready'),
    ],
    [
      'nothing for a dead manager, which other stages report',
      () => waits(withMore(base, gone({ manager: { leader: false, reachability: 'unreachable' } }))),
      [],
    ],
    ['nothing for an unmanaged member', () => waits(withMore(base, aMember('laptop'))), []],
    ['nothing for members without a swarm', () => waits(withMore(base, gone()), START, null), []],
  ])('includes %s', (_, found, expected) => expect(found()).toEqual(expected));
});

it('a member is reported as having lost its machine only if skep has observed that', () => {
  const { record, nodes } = plannersView(base, { now: START });
  const named = (hostname: string) => aMember('x', { hostname });
  expect(memberRemovalReason(named(W1), record.spec, nodes)).toBe('its engine no longer reports this node ID');
  expect(memberRemovalReason(named('demo-web-gone'), record.spec, nodes)).toBe('its machine no longer exists');
  expect(memberRemovalReason(named('i-0123'), anAwsSpec(), nodes)).toBe('its instance is no longer in a group');
});
