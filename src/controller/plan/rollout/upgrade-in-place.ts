import { SKEP } from '../../../model/commands.ts';
import { type Advice, clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { MANAGERS } from '../../../model/ids.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { Wait } from '../../../model/plan.ts';
import type { Step } from '../../../model/step.ts';
import { isManagerChangeInProgress, majority, raftOf } from '../../../model/swarm/quorum.ts';
import { drainSafetyHold, planDrain } from '../drains/drain.ts';
import { tasksOn } from '../drains/placement.ts';
import { type LeavingNode, manualAvailabilityHold } from '../leaving-nodes.ts';
import { holdLabelOf, isAvailable, isBeingUpgraded, isLeaving, type Node } from '../nodes.ts';
import { type LiveSituation, labelHold, SLOW_RECHECK_MS } from '../situation.ts';
import type { RolloutGate } from './pace.ts';
import type { PoolSnapshot } from './pool-snapshots.ts';

/**
 * Machines that skep cannot recreate are upgraded in place: drain, upgrade, reactivate. Their disks are retained, so an
 * upgrade is held only for data that a rescheduled service would leave behind.
 *
 * Managers go first, as Docker advises, because networks created by a newer worker fail under older managers. The
 * leader is the last manager. Managers are not demoted: only one is down at a time, and only while all others are
 * reachable.
 */

export interface InPlaceUpgrades {
  /** The nodes being upgraded. They remain in their pools. */
  readonly leavingNodes: readonly LeavingNode[];
  readonly holds: readonly Hold[];
  readonly waits: readonly Wait[];
}

export const NO_UPGRADES: InPlaceUpgrades = { leavingNodes: [], holds: [], waits: [] };

/** Whether a node of a declared pool needs an in-place upgrade. */
export const isStale = ({ machine, pool }: Node): boolean => machine.stale !== undefined && pool !== null;

/**
 * Chooses the nodes to upgrade now, or reports why none may start. Upgrades in progress finish before another starts.
 * @param gate whether the next node of a pool may start
 */
export function planInPlaceUpgrades(
  situation: LiveSituation,
  pools: readonly PoolSnapshot[],
  gate: (pool: PoolSnapshot) => RolloutGate,
): InPlaceUpgrades {
  const stale = pools.flatMap(({ poolNodes }) => poolNodes.filter(isStale));
  if (stale.length === 0 || !situation.mayShrink) return NO_UPGRADES;
  // A blocked node whose old engine is still running serves in the meantime, because a node that is not a leavingNode is
  // reactivated.
  const inProgress = stale.filter(
    (node) => isBeingUpgraded(node) && (hasUpgradeStarted(node) || !node.machine.stale?.hindrance),
  );
  if (inProgress.length > 0) return { ...NO_UPGRADES, leavingNodes: inProgress.map(upgradeRemovalFor) };
  // The spec lists the managers first.
  const next = pools.find(({ poolNodes }) => poolNodes.some(isStale));
  if (next === undefined) return NO_UPGRADES;
  const blockedNodes = stale.filter(({ machine }) => machine.stale?.hindrance);
  if (blockedNodes.length > 0) return { ...NO_UPGRADES, holds: [preflightHold(situation, blockedNodes)] };
  const pendingChecks = stale.flatMap(({ machine: { id, stale: staleness } }) =>
    staleness?.awaits ? [`${id} ${staleness.awaits}`] : [],
  );
  if (pendingChecks.length > 0)
    return { ...NO_UPGRADES, waits: [{ what: pendingChecks.join('; '), recheckMs: SLOW_RECHECK_MS }] };
  const gateState = gate(next);
  if (!gateState.open)
    return {
      ...NO_UPGRADES,
      holds: gateState.hold ? [gateState.hold] : [],
      waits: gateState.wait ? [gateState.wait] : [],
    };
  const wait = next.pool.name === MANAGERS ? quorumWait(situation) : null;
  if (wait) return { ...NO_UPGRADES, waits: [wait] };

  const isLeader = ({ member }: Node): boolean => member?.manager?.leader === true;
  const order = [...next.poolNodes.filter(isStale)].sort((a, b) => Number(isLeader(a)) - Number(isLeader(b)));
  const evaluated = order.map((node) => ({
    node,
    hold: maintenanceHold(node, situation, { what: `upgrade ${node.machine.id}` }),
  }));
  const unblocked = evaluated.flatMap(({ node, hold }) => (hold === null ? [node] : []));
  if (unblocked.length === 0) return { ...NO_UPGRADES, holds: evaluated.flatMap(({ hold }) => hold ?? []) };
  if (next.pool.name === MANAGERS)
    return { ...NO_UPGRADES, leavingNodes: unblocked.slice(0, 1).map(upgradeRemovalFor) };
  const withinBudget = workersWithinBudget(next, unblocked);
  return withinBudget.length > 0
    ? { ...NO_UPGRADES, leavingNodes: withinBudget.map(upgradeRemovalFor) }
    : budgetExhausted(situation.record.cluster, next, `upgrade the engines of ${next.pool.name}`);
}

/**
 * Chooses the workers among `unblocked` that may be down together under `rollout.maxUnavailable`. That limit is at
 * least one regardless of the spec, because skep cannot add a temporary server. Unavailable workers already count as
 * down, so they use no further budget.
 */
function workersWithinBudget({ pool, available }: PoolSnapshot, unblocked: readonly Node[]): readonly Node[] {
  const unavailable = unblocked.filter((node) => !available.has(node));
  const budget = maxUnavailableOf(pool) - (pool.count - available.size);
  return [...unavailable, ...unblocked.filter((node) => available.has(node)).slice(0, Math.max(0, budget))].slice(
    0,
    maxUnavailableOf(pool),
  );
}

/** Whether the pool has enough available nodes without this one. Managers are checked against the quorum instead. */
export const fitsDisruptionBudget = (snapshot: PoolSnapshot, node: Node): boolean =>
  snapshot.pool.name === MANAGERS || workersWithinBudget(snapshot, [node]).length > 0;

const maxUnavailableOf = ({ rollout }: PoolSnapshot['pool']): number => Math.max(1, rollout.maxUnavailable);

/**
 * Explains why no further node of the pool may go down. Returns holds for nodes that an operator drained or paused, or
 * else a wait if an unavailable node's engine responds, or else a hold on the shortage.
 */
export function budgetExhausted(
  cluster: string,
  { pool, poolNodes, available }: PoolSnapshot,
  action: string,
): InPlaceUpgrades {
  const manualHolds = poolNodes.flatMap((node) => manualAvailabilityHold(cluster, node, action));
  if (manualHolds.length > 0) return { ...NO_UPGRADES, holds: manualHolds };
  const shortage = `${pool.count - available.size} of ${pool.count} nodes of ${pool.name} are unavailable`;
  const isRecovering = poolNodes.some((node) => !available.has(node) && node.machine.engine !== null);
  if (isRecovering)
    return {
      ...NO_UPGRADES,
      waits: [{ what: `${shortage}; skep continues once they are available`, recheckMs: SLOW_RECHECK_MS }],
    };
  const reason = `${shortage}, and rollout.maxUnavailable allows ${maxUnavailableOf(pool)}`;
  const remediation = 'restore these nodes, raise rollout.maxUnavailable, or lower count';
  return {
    ...NO_UPGRADES,
    holds: [{ reason: 'ReplacementHeld', what: action, why: reason, ...clearedBy(remediation) }],
  };
}

/**
 * The hold for machines that failed the preflight check. All machines must pass the preflight check before the first is
 * changed, because a half-upgraded swarm is worse than an old one.
 */
function preflightHold(situation: LiveSituation, blockedNodes: readonly Node[]): Hold {
  const retryTimes = blockedNodes.flatMap(({ machine }) => machine.stale?.triesAgainAt ?? []);
  const retryAt = retryTimes.length > 0 ? Math.max(...retryTimes) : undefined;
  return {
    reason: 'ReplacementHeld',
    what: 'upgrade the engines',
    why: blockedNodes.map(({ machine }) => `${machine.id}: ${machine.stale?.hindrance}`).join('; '),
    ...clearedBy(
      nextAttemptStep('fix the problem (skep checks again ', situation, retryAt, '), or revert spec.engine.version'),
    ),
  };
}

const upgradeRemovalFor = (node: Node): LeavingNode => ({
  node,
  why: node.machine.stale?.what ?? '',
  intent: 'replace',
  isUpgraded: true,
});

/**
 * The wait before a manager's engine may be stopped. Null if all managers are reachable, none is changing its role, and
 * the others have a quorum without it. A single manager is exempt from the last condition.
 */
export function quorumWait({ swarm }: LiveSituation): Wait | null {
  const raft = raftOf(swarm.members);
  const isSafe = raft.n === 1 || raft.reachable - 1 >= majority(raft.n);
  if (isSafe && raft.reachable === raft.n && !isManagerChangeInProgress(raft)) return null;
  return { what: 'skep will not stop a manager until all managers are reachable', recheckMs: SLOW_RECHECK_MS };
}

/**
 * The hold that prevents draining a node for an upgrade or a reboot: it is labelled `skep.hold`, an operator paused it,
 * or the drain would leave data behind or stop a service. Null if it may be drained, or needs no drain. `what` is the
 * held action, and `maySpare` accepts downtime for services that fit nowhere else.
 */
export function maintenanceHold(
  node: Node,
  { record, swarm }: LiveSituation,
  { what, maySpare }: { readonly what: string; readonly maySpare?: true },
): Hold | null {
  const { machine, member, pool } = node;
  if (!member || !pool) return null;
  const holdLabel = holdLabelOf(member);
  if (holdLabel !== null) return labelHold(record.cluster, what, machine.id, holdLabel);
  // A manually drained node has no tasks to lose, and stays drained. A paused node has tasks, and a drain would hide
  // the operator's pause.
  if (member.availability === 'pause') return manualAvailabilityHold(record.cluster, node, what)[0] ?? null;
  if (!isAvailable(node)) return null;
  const safetyHold = drainSafetyHold(record.cluster, {
    machine,
    member,
    swarm,
    pool,
    intent: 'replace',
    comesBack: true,
    ...(maySpare && { maySpare }),
  });
  return safetyHold && { ...safetyHold, what };
}

/** The hold for a failed upgrade. The machine stays drained, and no other upgrade starts. */
function failedHold(situation: LiveSituation, machine: string, reason: string, retryAt?: number): Hold {
  const remediation = nextAttemptStep(`fix the problem on ${machine}: skep retries `, situation, retryAt);
  return { reason: 'CanaryFailed', what: `upgrade ${machine}`, why: reason, ...clearedBy(remediation) };
}

/** A step that says, between `before` and `after`, when skep tries again. */
const nextAttemptStep = (
  before: string,
  { desired: { cluster } }: LiveSituation,
  retryAt?: number,
  after = '',
): Advice =>
  retryAt === undefined
    ? `${before}every 30 seconds${after}`
    : commandStep(
        `${before}at ${formatUtcTime(retryAt)}, or immediately after: `,
        SKEP.retry(cluster, 'rollout'),
        after,
      );

/** The next steps, holds and waits for a machine being upgraded. */
export function planInPlaceUpgrade(situation: LiveSituation, removal: LeavingNode): readonly (Step | Hold | Wait)[] {
  const { machine } = removal.node;
  const { hindrance = null, failed, triesAgainAt } = machine.stale ?? {};
  if (hindrance !== null) return [failedHold(situation, machine.id, hindrance, triesAgainAt)];
  const next = planNextUpgradeAction(situation, removal);
  // The hold lasts until an attempt succeeds.
  return hasUpgradeStarted(removal.node) && failed !== undefined
    ? [next, failedHold(situation, machine.id, failed)]
    : [next];
}

/**
 * Whether the engine's packages have changed, or the engine is unreachable and so presumably stopped for the upgrade.
 */
const hasUpgradeStarted = ({ machine }: Node): boolean => machine.engine === null || machine.stale?.isBegun === true;

/** The next action for a machine being upgraded: its drain, then the upgrade itself, or whatever blocks either. */
function planNextUpgradeAction(situation: LiveSituation, { node, why }: LeavingNode): Step | Hold | Wait {
  const { machine, member, pool } = node;
  const upgradeStep: Step = { kind: 'remake-machine', machine: machine.id, why };
  // The engine was stopped for this upgrade, and only the upgrade restarts it.
  if (machine.engine === null) return upgradeStep;
  // Another manager may have failed during the drain.
  const upgrade = (member?.manager ? quorumWait(situation) : null) ?? upgradeStep;
  if (!member || !pool) return upgrade;
  // The hold label may be set after the drain has started.
  const holdLabel = hasUpgradeStarted(node) ? null : holdLabelOf(member);
  if (holdLabel !== null) return labelHold(situation.record.cluster, `upgrade ${machine.id}`, machine.id, holdLabel);
  const isManuallyDrained = member.availability === 'drain' && !isLeaving(node);
  if (isManuallyDrained && tasksOn(member.id, situation.swarm).every(({ state }) => state !== 'running'))
    return upgrade;
  const drain = planDrain(situation.record.cluster, {
    machine,
    member,
    swarm: situation.swarm,
    pool,
    comesBack: true,
    now: situation.now,
    term: situation.facts.term,
    why,
    intent: 'replace',
  });
  switch (drain.kind) {
    case 'begin':
      return drain.step;
    case 'held':
      return { ...drain.hold, what: `upgrade ${machine.id}` };
    case 'running':
      return drain.wait;
    case 'over':
      return upgrade;
  }
}
