import { REMEDIATION_COMMANDS } from '../../model/commands.ts';
import { clearedBy, commandStep } from '../../model/diagnosis.ts';
import type { Hold } from '../../model/hold.ts';
import type { Machine } from '../../model/observed.ts';
import type { Restart } from '../../model/restart-record.ts';
import { describeLeaving } from '../../model/swarm/leaving.ts';
import { intentOf, isAvailable, isJoining, isLeaving, type Node } from './nodes.ts';
import type { Situation } from './situation.ts';

export interface LeavingNode {
  readonly node: Node;
  readonly why: string;
  /** The intent label for its drain. */
  readonly intent: 'remove' | 'replace';
  /**
   * True if the node is being replaced because it is unhealthy, demoted or about to be terminated. It does not count
   * toward its pool's size.
   */
  readonly replaced?: boolean;
  /** Keeps the drain from starting, and a node that is down from being removed. */
  readonly hold?: Hold;
  /** True if the node is upgraded in place and returns to service. */
  readonly isUpgraded?: true;
  /** Set if the server is being rebooted. */
  readonly restart?: Restart;
  /** Set if the provider has sent a termination notice. The node works until it is terminated. */
  readonly announced?: {
    /**
     * True if termination is so close that the drain's safety checks are skipped. skep does not delete the machine
     * itself.
     */
    readonly isUrgent: boolean;
    /** What the drain is waiting for, or null. */
    readonly after: string | null;
    /** A hold that an operator must clear before the drain can start. */
    readonly hold?: Hold;
  };
}

/** Sorts nodes in the order in which to remove them: outdated ones first, then by `removalRank`, then the newest. */
export function sortByRemovalOrder(nodes: readonly Node[], outdated: ReadonlySet<Node>): readonly Node[] {
  const rank = (node: Node): number => (outdated.has(node) ? 0 : 10) + removalRank(node);
  return [...nodes].sort((a, b) => rank(a) - rank(b) || newestFirst(a.machine, b.machine));
}

const newestFirst = (a: Machine, b: Machine): number => b.createdAt - a.createdAt;

/**
 * Ranks a node by its usefulness: leaving, stopped or outside the swarm, joining, down, manually drained or paused, and
 * then all others. The lowest value is removed first. The state `unknown` is normal after a leader change and does not
 * count against a node.
 */
function removalRank({ machine, member }: Node): number {
  const intent = member && intentOf(member);
  if (intent === 'remove' || intent === 'replace') return 0;
  if (member === null || machine.state === 'stopped') return 1;
  if (isJoining(member)) return 2;
  if (member.state === 'down' || member.state === 'disconnected') return 3;
  return member.availability === 'active' || intent !== null ? 5 : 4;
}

/**
 * The hold on the action `what` if the node is unavailable only because an operator drained or paused it. Empty
 * otherwise. Such a node uses up the disruption budget until an operator activates it.
 */
export function manualAvailabilityHold(cluster: string, { member, stage, pool }: Node, what: string): readonly Hold[] {
  if (!member || !pool || stage !== 'aside') return [];
  const { hostname, availability } = member;
  return [
    {
      reason: 'Paused',
      what,
      why: `availability of ${hostname} was manually set to ${availability}, and no other node can be taken out of service until it is active`,
      ...clearedBy(
        commandStep('', REMEDIATION_COMMANDS.activate(cluster, hostname), ', or health.undoManualDrain: true'),
      ),
    },
  ];
}

/**
 * The nodes whose provider has announced their termination. Empty while no removal may start (`mayShrink`), or while
 * the swarm is unreachable and skep cannot tell how critical a node is.
 */
export function terminatingNodesIn({ nodes, swarm, record, mayShrink }: Situation): readonly Node[] {
  if (!mayShrink || (swarm === null && record.swarmId !== null)) return [];
  return nodes.filter(({ machine }) => machine.leaving);
}

/**
 * Plans the removal of nodes with a termination notice. skep creates replacements immediately and drains these nodes
 * within each pool's `maxUnavailable`. A drain can wait for the replacements, because termination is held while the
 * machine is in its swarm. A spot interruption cannot wait.
 *
 * A rollout counts these nodes as unavailable, so both share one disruption budget.
 */
export function planTerminatingNodes(
  leaving: readonly Node[],
  { record, nodes, desired }: Situation,
): readonly LeavingNode[] {
  const nodesIn = (pool: string): readonly Node[] => nodes.filter((n) => n.machine.pool === pool);
  const serves = (node: Node): boolean => node.pool !== null && isAvailable(node);
  const budgetByPool = new Map<string, number>();
  for (const { name, count, rollout } of leaving.length > 0 ? desired.pools : [])
    budgetByPool.set(name, nodesIn(name).filter(serves).length - count + rollout.maxUnavailable);
  // Urgent nodes leave regardless, so they use the budget first.
  const inOrder = [...leaving].sort((a, b) => Number(isUrgent(b)) - Number(isUrgent(a)));
  return inOrder.flatMap((node): LeavingNode[] => {
    const { leaving: notice, pool, id } = node.machine;
    if (!notice) return [];
    const cost = serves(node) ? 1 : 0;
    const budget = budgetByPool.get(pool) ?? cost;
    const mustWait = !isUrgent(node) && mayServe(node) && budget < cost;
    if (!mustWait) budgetByPool.set(pool, budget - cost);
    // Report a hold if the manually drained or paused nodes would make up the shortfall.
    const manualHolds = mustWait
      ? nodesIn(pool).flatMap((n) => manualAvailabilityHold(record.cluster, n, `drain ${id}`))
      : [];
    const [hold] = budget + manualHolds.length < cost ? [] : manualHolds;
    const announced = {
      isUrgent: isUrgent(node),
      after: mustWait ? `other nodes of ${pool} can take over` : null,
      ...(hold && { hold }),
    };
    return [{ node, why: describeLeaving(notice), intent: 'replace', replaced: true, announced }];
  });
}

/** Whether the termination is a spot interruption, which cannot wait for a replacement. */
const isUrgent = ({ machine }: Node): boolean => machine.leaving?.cause === 'spot';

/**
 * Whether the node has or may have tasks, so that its drain must respect the disruption budget. The state `unknown`
 * counts, because members have it after a leader change. So does a node whose engine is unreachable.
 */
function mayServe(node: Node): boolean {
  const { machine, member } = node;
  if (member === null || isJoining(member) || isLeaving(node) || machine.state === 'stopped') return false;
  return (member.state === 'ready' || member.state === 'unknown') && member.availability !== 'drain';
}

/** Managers that leave Raft because they are surplus or outdated. */
export interface Retiring {
  /** In demotion order. */
  readonly retiring: readonly Node[];
  /** Why none of them may leave now. Null if one may. */
  readonly retiringHold: Hold | null;
}
