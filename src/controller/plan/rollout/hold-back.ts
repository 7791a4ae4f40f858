import type { Step } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Member, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { leftBehind } from '../drains/left-behind.ts';
import { unplaceable } from '../drains/unplaceable.ts';
import type { Leaver } from '../leavers.ts';
import { HOLD_BACK, holdLabelOf, intentOf, type Node } from '../nodes.ts';
import { setNode } from '../set-node.ts';
import type { LiveSituation } from '../situation.ts';
import type { PoolSnapshot } from './pool-snapshots.ts';

/**
 * Pauses the remaining outdated nodes during a rollout, so that each task moves only once, provided that the tasks fit
 * elsewhere. A node that no longer needs to be held back is reactivated, whichever controller paused it.
 */
export function planHoldBack(
  { swarm, facts: { term } }: LiveSituation,
  nodes: readonly Node[],
  pools: readonly PoolSnapshot[],
  leavers: readonly Leaver[],
  isRolling: boolean,
): readonly Step[] {
  const outdated = new Set(pools.flatMap((p) => [...p.outdated]));
  const leaving = new Set(leavers.map((l) => l.node));
  const drained = leavers.flatMap(({ node: { member }, intent }) => (member && intent === 'replace' ? [member] : []));
  const isRoomy = isRolling && hasRoom(drained, outdated, swarm);
  const isWanted = isRoomy && drained.length > 0 && pools.some((p) => p.hasGood);
  const held = nodes.filter(({ member }) => member !== null && intentOf(member) === HOLD_BACK);
  const isDone = (node: Node): boolean => !outdated.has(node) || !isRoomy;
  const back = held.filter((n) => isDone(n) && !leaving.has(n) && holdLabelOf(n.member) === null);
  // A task that fails on a paused node restarts elsewhere, without its data.
  const hasData = ({ machine, member, pool }: Node): boolean =>
    member !== null && pool?.localData === 'Protect' && leftBehind({ machine, member }, swarm).length > 0;
  const mayPause = (n: Node): boolean =>
    n.stage === 'serving' && !leaving.has(n) && holdLabelOf(n.member) === null && !hasData(n);
  const paused = !isWanted
    ? []
    : pools.flatMap(({ pool, outdated: old }) => (pool.availability === 'drain' ? [] : [...old].filter(mayPause)));
  return [
    ...paused.flatMap(({ member }) => (member ? [holdBackStep(member, 'pause', term)] : [])),
    ...back.flatMap(({ member }) => (member ? [holdBackStep(member, 'active', term)] : [])),
  ];
}

/** Whether a task is pending without a node. It might fit on a held-back node. */
const hasPendingTasks = (swarm: SwarmView): boolean =>
  swarm.tasks.some((t) => t.desired === 'running' && t.state === 'pending' && t.nodeId === null);

/** Whether all tasks of the leaving nodes fit while the other outdated nodes are paused. */
function hasRoom(leaving: readonly Member[], outdated: ReadonlySet<Node>, swarm: SwarmView): boolean {
  if (hasPendingTasks(swarm)) return false;
  const old = new Set([...outdated].map((n) => n.member?.id));
  const members = swarm.members.map((m): Member => (old.has(m.id) ? { ...m, availability: 'pause' } : m));
  return leaving.every((member) => unplaceable(member, { ...swarm, members }, leaving).length === 0);
}

function holdBackStep(member: Member, availability: 'pause' | 'active', term: number): Step {
  const { [LABEL.intent]: _, ...labels } = member.labels;
  const isBack = availability === 'active';
  return setNode(member, {
    availability,
    labels: isBack ? labels : { ...labels, [LABEL.intent]: `${HOLD_BACK}:${term}` },
    why: isBack ? 'the node is no longer held back' : 'the node is outdated: new tasks go to newer nodes',
  });
}
