import { describe, expect, it } from 'vitest';
import { planTerminatingNodes, terminatingNodesIn } from '../../../../src/controller/plan/leaving-nodes.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { Leaving } from '../../../../src/model/swarm/leaving.ts';
import { START } from '../../../support/planner/builders.ts';
import { plannersView } from '../../../support/planner/rollout-worlds.ts';
import { aSituation, FACTS, type Situation, seen, withMachine, withMember } from '../../../support/planner/worlds.ts';

const TERMINATING: Leaving = { cause: 'terminating', at: null };
const SPOT: Leaving = { cause: 'spot', at: START + 120_000 };
const [W1, W2, W3] = ['demo-web-0001', 'demo-web-0002', 'demo-web-0003'];

/** `there` of two declared workers; one may be unavailable. */
const workers = (there: number, maxUnavailable = 0): Situation =>
  aSituation({ managers: 1, web: there }, { workers: { web: { count: 2, rollout: { maxUnavailable } } } });
const leave = (at: Situation, id: string, leaving = TERMINATING): Situation => withMachine(at, id, { leaving });

describe('among nodes that their provider is reclaiming', () => {
  /** Whose drains begin at once, and whose wait for others. */
  const planned = (at: Situation) => {
    const view = plannersView(at);
    const leavingNodes = planTerminatingNodes(terminatingNodesIn(view), view);
    const idsOf = (waits: boolean): readonly string[] =>
      leavingNodes.filter((l) => (l.announced?.after !== null) === waits).map((l) => l.node.machine.id);
    return { atOnce: idsOf(false), later: idsOf(true) };
  };

  it.each<[string, () => Situation, ReturnType<typeof planned>]>([
    ['a node waits until another is available', () => leave(workers(2), W1), { atOnce: [], later: [W1] }],
    [
      'the urgent node is drained first, and the other still waits for its replacement',
      () => leave(leave(workers(2, 1), W1), W2, SPOT),
      { atOnce: [W2], later: [W1] },
    ],
    [
      'a waiting node stays in service, so that an unneeded node may be removed',
      () => withMember(leave(leave(workers(3), W1), W2), W2, { state: 'unknown' }),
      { atOnce: [W2], later: [W1] },
    ],
    [
      'a node that may be in service waits when too few are available',
      () => withMember(leave(workers(2), W1), W1, { state: 'unknown' }),
      { atOnce: [], later: [W1] },
    ],
    [
      'a stopped node does not wait',
      () => withMachine(leave(workers(2), W1), W1, { state: 'stopped', engine: null }),
      { atOnce: [W1], later: [] },
    ],
    [
      'a down node does not wait',
      () => withMember(leave(workers(2), W1), W1, { state: 'down' }),
      { atOnce: [W1], later: [] },
    ],
    [
      'a node that never joined does not wait',
      () => {
        const at = leave(workers(2), W1);
        return { ...at, swarm: { ...at.swarm, members: at.swarm.members.filter((m) => m.hostname !== W1) } };
      },
      { atOnce: [W1], later: [] },
    ],
    [
      'only as many are drained as others can replace',
      () => leave(leave(workers(3), W1), W3),
      { atOnce: [W1], later: [W3] },
    ],
  ])('%s', (_, at, expected) => expect(planned(at())).toEqual(expected));

  it('a node is held when only a manually drained node could take over', () => {
    const heldIn = (at: Situation) =>
      planCluster(at.declared, seen(at), FACTS).holds.map(({ what, why }) => [what, why.split(' by hand')[0]]);
    const aside = (at: Situation) => withMember(leave(at, W1), W2, { availability: 'drain' });
    expect(heldIn(aside(workers(3)))).toEqual([
      [
        `drain ${W1}`,
        `availability of ${W2} was manually set to drain, and no other node can be taken out of service until it is active`,
      ],
    ]);
    expect(heldIn(aside(workers(2)))).toEqual([]); // another is made first
    expect(heldIn(leave(workers(2), W1))).toEqual([]);
    expect(heldIn(withMember(leave(workers(2), W1), 'demo-managers-0001', { availability: 'drain' }))).toEqual([]);
    expect(heldIn(aside(workers(4)))).toEqual([]);
  });
});

describe('a termination notice', () => {
  const at = leave(workers(2), W1);
  const heard = (swarm: Situation['swarm'] | null, swarmId: Situation['record']['swarmId'], mayTake = true) =>
    terminatingNodesIn({ ...plannersView(at, { record: { ...at.record, swarmId } }), swarm, mayShrink: mayTake }).map(
      ({ machine }) => machine.id,
    );

  it('applies immediately before a swarm exists, but not while a known swarm is unreachable', () => {
    expect(heard(null, null)).toEqual([W1]);
    expect(heard(null, at.record.swarmId)).toEqual([]);
  });

  it('is ignored while removals are not allowed', () => {
    expect(heard(at.swarm, at.record.swarmId)).toEqual([W1]);
    expect(heard(at.swarm, at.record.swarmId, false)).toEqual([]);
  });
});
