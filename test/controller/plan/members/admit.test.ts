import { describe, expect, it } from 'vitest';
import { planPromotions } from '../../../../src/controller/plan/members/managers.ts';
import {
  planAdmission,
  planImagePreloads,
  planInit,
  planLeaves,
} from '../../../../src/controller/plan/members/members.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import type { EngineView } from '../../../../src/model/observed.ts';
import type { ClusterRecord } from '../../../../src/model/record.ts';
import type { Member } from '../../../../src/model/swarm/swarm-view.ts';
import { aDesired } from '../../../support/planner/builders.ts';
import { engineOf, withRecord } from '../../../support/planner/guard-rows.ts';
import { nodesIn, plannersView } from '../../../support/planner/rollout-worlds.ts';
import { aSituation, JOINING, type Situation, withMachine, withMember } from '../../../support/planner/worlds.ts';

/** The way of one machine into the swarm. */

const [M1, M3, M4, W1] = ['demo-managers-0001', 'demo-managers-0003', 'demo-managers-0004', 'demo-web-0001'];
const desired = aDesired({ managers: 3, workers: { web: 1 } });
const base = aSituation({ managers: 3, web: 1 }, { managers: 3, workers: { web: 1 } });
const founder = M1 as MachineId;

it('each image that an engine lacks is loaded in a separate step', () => {
  const lacking = engineOf(base, W1, { missingImages: ['a:1', 'b:2'] });
  expect(planImagePreloads(nodesIn(lacking))).toMatchObject([
    { kind: 'load-image', machine: W1, image: 'a:1' },
    { kind: 'load-image', machine: W1, image: 'b:2' },
  ]);
});

describe('swarm initialization', () => {
  const idle = base.machines.map((m) => ({ ...m, engine: m.engine && { ...m.engine, swarm: 'inactive' as const } }));
  const record = { ...base.record, swarmId: null, founder };
  const begun = (over: Partial<ClusterRecord>, machines = idle) =>
    planInit(desired, { ...record, ...over }, machines).map((s) => s.kind === 'init-swarm' && s.machine);
  it('runs once, on the founder, and only when every machine was observed', () => {
    expect(begun({})).toEqual([M1]);
    expect(begun({ founder: null })).toEqual([]);
    const [first, ...others] = idle;
    const unseen = others.map((m) => ({ ...m, state: 'unknown' as const, engine: null }));
    expect(begun({}, first ? [first, ...unseen] : [])).toEqual([]);
  });
});

describe('a failed join', () => {
  const failed = (error: string | null, id = W1 as string, over: Partial<EngineView> = {}): Situation => {
    const members = base.swarm.members.filter((m) => m.hostname !== id);
    return engineOf({ ...base, swarm: { ...base.swarm, members } }, id, {
      swarm: 'error',
      nodeId: null,
      error,
      ...over,
    });
  };
  const left = (at: Situation, swarm: Situation['swarm'] | null = at.swarm) =>
    planLeaves(at.record, nodesIn(at), swarm).map((s) => s.kind === 'leave' && `${s.machine}: ${s.why}`);

  it('is reset, with its reason', () => {
    expect(left(failed('timeout'))).toEqual([`${W1}: its join failed: timeout`]);
    expect(left(failed(null))).toEqual([`${W1}: its join failed: no reason given`]);
  });

  it('is not assumed when the engine reports its member ID, or the node list has its name', () => {
    expect(left(failed('x', W1, { nodeId: 'n' as never }))).toEqual([]);
    expect(left({ ...failed('x'), swarm: base.swarm })).toEqual([]);
    expect(left(failed('x', W1, { swarm: 'pending' }))).toEqual([]);
  });

  it('is assumed when the certificate of a member outside Raft has expired and cannot be renewed', () => {
    const ended = 'certificate (1 - abc) not valid after Mon, 21 Dec 2026 04:18:23 UTC: x509: certificate has expired';
    const early = 'certificate (1 - abc) not valid before Mon, 21 Dec 2026 04:18:23 UTC: x509: certificate has expired';
    const at = (error: string, id = W1 as string) => ({ ...failed(error, id), swarm: base.swarm });
    expect(left(at(ended))).toEqual([`${W1}: its certificate expired while the node was offline`]);
    expect(left(at('Swarm certificates have expired. To replace them, leave the swarm and join again.'))).toHaveLength(
      1,
    );
    expect(left(at(early))).toEqual([]);
    expect(left(at(ended, M3))).toEqual([]);
    expect(left(withMember(at(ended), W1, { labels: { 'skep.hold': 'mine' } }))).toEqual([]);
  });

  it('is reset without a swarm only on the founder, and only if no swarm ever existed', () => {
    const unborn = (id: string) => withRecord(failed('x', id), { swarmId: null, founder });
    expect(left(unborn(M1), null)).toHaveLength(1);
    expect(left(unborn(W1), null)).toEqual([]);
    expect(left(withRecord(failed('x', M1), { founder }), null)).toEqual([]);
  });
});

describe('a member that joined', () => {
  const joined = withMember(base, W1, JOINING);
  const admitted = (at: Situation) => planAdmission(at.record, nodesIn(at)).length;
  it.each<[string, () => Situation, number]>([
    ['is admitted', () => joined, 1],
    ['waits for its images', () => engineOf(joined, W1, { missingImages: ['a:1'] }), 0],
    ['waits while its engine is unreachable', () => withMachine(joined, W1, { engine: null }), 0],
    [
      'waits when it is due for removal',
      () => withMember(base, W1, { ...JOINING, labels: { 'skep.intent': 'remove:1' } }),
      0,
    ],
    ['waits with skep.hold', () => withMember(base, W1, { ...JOINING, labels: { 'skep.hold': 'x' } }), 0],
    [
      'is admitted with an older agent that reports no images',
      () => {
        const machines = joined.machines.map(({ engine, ...m }) => {
          const { missingImages: _, ...older } = engine ?? {};
          return { ...m, engine: older as EngineView };
        });
        return { ...joined, machines };
      },
      1,
    ],
  ])('%s', (_, at, expected) => expect(admitted(at())).toBe(expected));
});

describe('promotion', () => {
  const CANDIDATE = { ...JOINING, role: 'worker', manager: null } as const;
  const candidate = (at: Situation, id: string, member: Partial<Member> = {}) =>
    withMember(at, id, { ...CANDIDATE, ...member });
  const promoted = (at: Situation, retiring: readonly string[] = []) => {
    const nodes = nodesIn(at);
    const leaving = nodes.filter((n) => retiring.includes(n.machine.id));
    return planPromotions(plannersView(at, { desired }), nodes, leaving).map((s) => s.kind === 'promote' && s.hostname);
  };
  const two = candidate(base, M3);
  const four = candidate(aSituation({ managers: 4 }, { managers: 3 }), M4);
  const unborn = (at: Situation) => withRecord(at, { firstReadyAt: null });
  const M2 = 'demo-managers-0002';

  it.each<[string, () => readonly unknown[], readonly string[]]>([
    ['fills a manager vacancy', () => promoted(two), [M3]],
    ['applies to one node at a time', () => promoted(candidate(two, M2)), [M2]],
    [
      'applies to all nodes at once before the cluster is first Ready',
      () => promoted(unborn(candidate(two, M2))),
      [M2, M3],
    ],
    ['does not exceed the declared count before the cluster is first Ready', () => promoted(unborn(four)), []],
    [
      'counts promotions in progress before the cluster is first Ready',
      () => promoted(unborn(withMember(four, M3, { manager: null }))),
      [],
    ],
    ['does not exceed the declared count', () => promoted(four), []],
    ['applies to the replacement for a retiring manager', () => promoted(four, [M1]), [M4]],
    ['skips a node whose engine is unreachable', () => promoted(withMachine(two, M3, { engine: null })), []],
    ['skips a node that is down', () => promoted(candidate(base, M3, { state: 'down' })), []],
    ['skips a node with skep.hold', () => promoted(candidate(base, M3, { labels: { 'skep.hold': 'x' } })), []],
    [
      'applies to the replacement for a retiring manager before the cluster is first Ready',
      () => promoted(unborn(four), [M1]),
      [M4],
    ],
    [
      'skips a node that is being demoted, even with a vacancy',
      () => {
        const at = candidate(base, M3, { manager: { leader: false, reachability: 'reachable' } });
        const members = at.swarm.members.filter((m) => m.hostname !== M2);
        return promoted(unborn({ ...at, swarm: { ...at.swarm, members } }));
      },
      [],
    ],
    [
      'skips a node that is still in Raft',
      () => promoted(unborn(candidate(four, M3, { manager: { leader: false, reachability: 'reachable' } }))),
      [],
    ],
  ])('%s', (_, found, expected) => expect(found()).toEqual(expected));
});
