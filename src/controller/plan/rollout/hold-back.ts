import type { Step } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Member, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { hasGuardedData } from '../drains/local-data.ts';
import { unplaceable } from '../drains/unplaceable.ts';
import type { LeavingNode } from '../leaving-nodes.ts';
import { HOLD_BACK, holdLabelOf, intentOf, type Node } from '../nodes.ts';
import { setNode } from '../set-node.ts';
import type { LiveSituation } from '../situation.ts';
import type { PoolSnapshot } from './pool-snapshots.ts';

/**
 * The steps that hold back (pause) the remaining outdated nodes while another is drained, so that each task moves only
 * once, to an up-to-date node. Nodes with protected data or a `skep.hold` label stay active. A held-back node is
 * reactivated, whichever controller paused it, once it is up to date, the rollout stops, or the tasks do not fit
 * elsewhere. It stays paused if it is leaving without data, or has a `skep.hold` label.
 */
export function planHoldBack(
  situation: LiveSituation,
  nodes: readonly Node[],
  pools: readonly PoolSnapshot[],
  removals: readonly LeavingNode[],
  isRolling: boolean,
): readonly Step[] {
  const {
    swarm,
    facts: { term },
  } = situation;
  const outdated = new Set(pools.flatMap((snapshot) => [...snapshot.outdated]));
  const leaving = new Set(removals.map((removal) => removal.node));
  const drained = removals.flatMap(({ node: { member }, intent }) => (member && intent === 'replace' ? [member] : []));
  const hasSpareCapacity = isRolling && hasCapacityFor(drained, outdated, swarm);
  const shouldHoldBack = hasSpareCapacity && drained.length > 0 && pools.some((snapshot) => snapshot.hasUpToDateNode);
  const heldBack = nodes.filter(({ member }) => member !== null && intentOf(member) === HOLD_BACK);
  const needsNoHoldBack = (node: Node): boolean => !outdated.has(node) || !hasSpareCapacity;
  // A task that fails on a paused node restarts elsewhere without its data, or stays pending if it is pinned.
  const toReactivate = heldBack.filter(
    (node) =>
      ((needsNoHoldBack(node) && !leaving.has(node)) || hasGuardedData(node, situation)) &&
      holdLabelOf(node.member) === null,
  );
  const mayPause = (node: Node): boolean =>
    node.stage === 'serving' &&
    !leaving.has(node) &&
    holdLabelOf(node.member) === null &&
    !hasGuardedData(node, situation);
  const toPause = !shouldHoldBack
    ? []
    : pools.flatMap(({ pool, outdated: outdatedNodes }) =>
        pool.availability === 'drain' ? [] : [...outdatedNodes].filter(mayPause),
      );
  return [
    ...toPause.flatMap(({ member }) => (member ? [holdBackStep(member, 'pause', term)] : [])),
    ...toReactivate.flatMap(({ member }) => (member ? [holdBackStep(member, 'active', term)] : [])),
  ];
}

/** Whether a task is pending without a node. It might fit on a held-back node. */
const hasPendingTasks = (swarm: SwarmView): boolean =>
  swarm.tasks.some((task) => task.desired === 'running' && task.state === 'pending' && task.nodeId === null);

/**
 * Whether all tasks of the leaving nodes fit while the other outdated nodes are paused. False if any task is already
 * pending without a node.
 */
function hasCapacityFor(leaving: readonly Member[], outdated: ReadonlySet<Node>, swarm: SwarmView): boolean {
  if (hasPendingTasks(swarm)) return false;
  const outdatedIds = new Set([...outdated].map((node) => node.member?.id));
  const members = swarm.members.map(
    (member): Member => (outdatedIds.has(member.id) ? { ...member, availability: 'pause' } : member),
  );
  return leaving.every((member) => unplaceable(member, { ...swarm, members }, leaving).length === 0);
}

function holdBackStep(member: Member, availability: 'pause' | 'active', term: number): Step {
  const { [LABEL.intent]: _, ...labels } = member.labels;
  const isReactivation = availability === 'active';
  return setNode(member, {
    availability,
    labels: isReactivation ? labels : { ...labels, [LABEL.intent]: `${HOLD_BACK}:${term}` },
    why: isReactivation ? 'the node is no longer held back' : 'the node is outdated: new tasks go to newer nodes',
  });
}
