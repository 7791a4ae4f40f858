import { unpackCopies } from '../../../model/data/volumes.ts';
import type { DesiredPool } from '../../../model/desired.ts';
import type { Hold } from '../../../model/hold.ts';
import type { NodeId } from '../../../model/ids.ts';
import { isOutdated } from '../../../model/machine-hash.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Member, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { drainSafetyHold } from '../drains/drain.ts';
import { findIdleNodes, type IdleNodes } from '../drains/idle.ts';
import { sortByRemovalOrder } from '../leaving-nodes.ts';
import { isAvailable, isLeaving, type Node } from '../nodes.ts';
import { type LiveSituation, operatorHold } from '../situation.ts';

/** The rollout's view of one declared pool. Excludes nodes that healing is replacing. */
export interface PoolSnapshot {
  readonly pool: DesiredPool;
  readonly poolNodes: readonly Node[];
  readonly available: ReadonlySet<Node>;
  /** Nodes created from a previous machine spec. */
  readonly outdated: ReadonlySet<Node>;
  /** The first outdated, available nodes that are not held. At most one more than may be replaced at once. */
  readonly replaceable: readonly Node[];
  /** The holds on the nodes that precede these. */
  readonly holds: readonly Hold[];
  /** The nodes above the declared count, in removal order. */
  readonly excess: readonly Node[];
  /** True if at least one available node has the current spec, which means that the canary works. */
  readonly hasUpToDateNode: boolean;
}

/** Classifies the nodes of each declared pool for the rollout: available, outdated, replaceable or in excess. */
export function poolSnapshotsOf(situation: LiveSituation, nodes: readonly Node[]): readonly PoolSnapshot[] {
  const { desired, record, swarm } = situation;
  const byPool = new Map<string, Node[]>(desired.pools.map((pool) => [pool.name, []]));
  for (const node of nodes) byPool.get(node.machine.pool)?.push(node);
  const poolStates = desired.pools.map((pool) => {
    const poolNodes = byPool.get(pool.name) ?? [];
    return { pool, poolNodes, outdated: new Set(poolNodes.filter((node) => isOutdated(node.machine, pool, record))) };
  });
  // Use the same evaluation as the scale-down decision in sizes.ts.
  const oversizedPools = poolStates.filter(
    (state) => state.pool.range && state.outdated.size === 0 && state.poolNodes.length > state.pool.count,
  );
  const idle = findIdleNodes(
    oversizedPools
      .map(({ pool, poolNodes }) => ({ pool, poolNodes, maxRemovals: poolNodes.length - pool.count }))
      .reverse(),
    situation,
  );
  return poolStates.map(({ pool, poolNodes, outdated }) => {
    const available = new Set(poolNodes.filter((node) => isAvailable(node)));
    const holds: Hold[] = [];
    const replaceable: Node[] = [];
    for (const node of sortByRemovalOrder([...outdated], outdated)) {
      if (!available.has(node) || replaceable.length > maxConcurrentReplacements(pool)) continue;
      const hold = nodeReplacementHold(record.cluster, node, pool, swarm);
      if (hold) holds.push(hold);
      else replaceable.push(node);
    }
    const excess =
      idleExcess(pool, poolNodes, idle.get(pool.name)) ??
      excessOf(record, pool, sortByRemovalOrder(poolNodes, outdated), outdated, swarm);
    const hasUpToDateNode = [...available].some((node) => !outdated.has(node));
    return { pool, poolNodes, available, outdated, replaceable, holds, excess, hasUpToDateNode };
  });
}

/**
 * The nodes to remove from an autoscaled pool: its idle ones. Null if the pool is not autoscaled, was not searched for
 * idle nodes, or would still exceed its maximum. The caller then chooses by removal order.
 */
const idleExcess = (
  { range }: DesiredPool,
  poolNodes: readonly Node[],
  idle: IdleNodes | undefined,
): readonly Node[] | null => (range && idle && poolNodes.length - idle.nodes.length <= range.max ? idle.nodes : null);

/**
 * Chooses the nodes to remove from a pool that has more than its declared count, outdated ones first. Among the
 * outdated nodes and among the others, held nodes are picked last, because they would block the removal of the others.
 */
function excessOf(
  record: ClusterRecord,
  pool: DesiredPool,
  order: readonly Node[],
  outdated: ReadonlySet<Node>,
  swarm: SwarmView,
): readonly Node[] {
  const count = order.length - pool.count;
  const selected: Node[] = [];
  for (const group of [order.filter((node) => outdated.has(node)), order.filter((node) => !outdated.has(node))]) {
    const held: Node[] = [];
    for (const node of group) {
      if (selected.length >= count) break;
      (isRemovalHeld(record, node, pool, swarm) ? held : selected).push(node);
    }
    selected.push(...held.slice(0, Math.max(0, count - selected.length)));
  }
  return selected;
}

/**
 * Whether an operator or a drain safety check would hold the removal of this node. The verification of a move does not
 * count: its source is worth waiting for, because the data was moved so that this node can go.
 */
export function isRemovalHeld(
  { cluster, data }: ClusterRecord,
  node: Node,
  pool: DesiredPool,
  swarm: SwarmView,
): boolean {
  const { machine, member } = node;
  if (member === null || isLeaving(node)) return machine.standby !== undefined;
  const moved = data
    ? unpackCopies(data).filter(
        ({ disk, mark, unverified }) => mark === 'emptied' && unverified && disk?.node === member.hostname,
      )
    : [];
  const localData = machine.localData?.filter(({ name }) => !moved.some(({ source }) => source === name));
  const afterMoves = localData ? { ...machine, localData } : machine;
  return (
    operatorHold(cluster, node, 'remove') !== null ||
    drainSafetyHold(cluster, { machine: afterMoves, member, swarm, pool, intent: 'remove' }) !== null
  );
}

const maxConcurrentReplacements = ({ rollout }: DesiredPool): number => rollout.maxSurge + rollout.maxUnavailable;

/**
 * The hold that prevents replacing a node regardless of the rollout's state: an operator holds it, or its drain would
 * lose data or stop a service. Null if it may be replaced.
 */
function nodeReplacementHold(
  cluster: string,
  { machine, member }: Node,
  pool: DesiredPool,
  swarm: SwarmView,
): Hold | null {
  const hold = operatorHold(cluster, { machine, member }, 'replace');
  if (hold) return hold;
  if (member === null) return null;
  // With surge, the new node provides capacity for the tasks.
  const projectedSwarm = pool.rollout.maxSurge > 0 ? withSurgeNode(member, swarm) : swarm;
  return drainSafetyHold(cluster, { machine, member, swarm: projectedSwarm, pool, intent: 'replace' });
}

/** The swarm with an additional empty node like this one. */
export function withSurgeNode(member: Member, swarm: SwarmView): SwarmView {
  const id = `${member.id}-next` as NodeId;
  const { [LABEL.intent]: _, ...labels } = member.labels;
  return { ...swarm, members: [...swarm.members, { ...member, id, hostname: id, availability: 'active', labels }] };
}
