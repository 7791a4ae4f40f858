import type { Hold } from '../../../model/hold.ts';
import { MANAGERS } from '../../../model/ids.ts';
import type { Wait } from '../../../model/plan.ts';
import type { Rollout } from '../../../model/record.ts';
import type { Restart } from '../../../model/restart-record.ts';
import { stoppedServiceIn } from '../drains/stopped-service.ts';
import type { CheckedNode } from '../healing/circuit-breaker.ts';
import { type LeavingNode, manualAvailabilityHold, type Retiring } from '../leaving-nodes.ts';
import { isAdmitted, type Node } from '../nodes.ts';
import { type LiveSituation, type PartialPlan, type Situation, SLOW_RECHECK_MS } from '../situation.ts';
import { awaitsSuccessor } from '../succession.ts';
import { type DataTurn, type DataTurnInput, withDataSurgeDeclared } from './data-turn.ts';
import { withExpectedPorts } from './expected-ports.ts';
import { planHoldBack } from './hold-back.ts';
import { isCanaryNewest, isReplacementInProgress, sparesIn } from './in-progress.ts';
import { planManagerRollout } from './manager-rollout.ts';
import { networkBlockingRollout, withPriorOutages } from './network-gate.ts';
import {
  forcedRolloutIntent,
  type GateInput,
  gateOf,
  isAborted,
  maintenanceWindowHold,
  nextRollout,
  type RolloutGate,
  rolloutHealthOf,
} from './pace.ts';
import { type PoolSnapshot, poolSnapshotsOf } from './pool-snapshots.ts';
import { observeRestarts, planRestarts } from './restarts.ts';
import { isReturning } from './returning.ts';
import { isStale, NO_UPGRADES, planInPlaceUpgrades } from './upgrade-in-place.ts';
import { planWorkers, type WorkerRolloutLimits } from './workers-turn.ts';

/** The next pool to roll out, and how many of its replacements may start together. */
export interface NextPool {
  readonly snapshot: PoolSnapshot;
  readonly maxReplacements: number;
  /** True if the pool has no node with the current spec yet. */
  readonly isCanary: boolean;
}

/**
 * Chooses the pool whose outdated nodes are replaced next: one worker as a canary if a pool sets `rollout.canary`, then
 * the managers, then the worker pools in spec order. Null if no pool has a replaceable node.
 */
export function nextPoolOf(pools: readonly PoolSnapshot[]): NextPool | null {
  const ready = pools.filter((snapshot) => snapshot.replaceable.length > 0);
  const managers = ready.find((snapshot) => snapshot.pool.name === MANAGERS);
  const workers = ready.filter((snapshot) => snapshot !== managers);
  const canary = workers.find((snapshot) => snapshot.pool.rollout.canary);
  const hasCanarySucceeded = pools.some(
    (snapshot) => snapshot.pool.name !== MANAGERS && snapshot.outdated.size > 0 && snapshot.hasUpToDateNode,
  );
  if (canary && !canary.hasUpToDateNode && !hasCanarySucceeded)
    return { snapshot: canary, maxReplacements: 1, isCanary: true };
  if (managers)
    return { snapshot: managers, maxReplacements: 1, isCanary: workers.length === 0 && !managers.hasUpToDateNode };
  const next = workers[0];
  if (!next) return null;
  const isCanary = next.pool.rollout.canary && !next.hasUpToDateNode;
  return { snapshot: next, maxReplacements: isCanary ? 1 : Number.POSITIVE_INFINITY, isCanary };
}

/**
 * Postpones a node's turn while a move, backup or restore has stopped a service. Such a service has no task that would hold
 * the drain of its node, and could not start again there. A gate that has a hold keeps it, so that its alert continues.
 * @param isInPlace a reboot or an engine upgrade would also interrupt the copy before the stop
 */
function withDataWork(gate: RolloutGate, situation: Situation, isInPlace: boolean): RolloutGate {
  const { move, operation } = situation.record.backups ?? {};
  const service = isInPlace && move && move.phase !== 'over' ? move.service : stoppedServiceIn(situation);
  if (service === undefined || (!gate.open && gate.hold)) return gate;
  const what = `no node is drained during the ${operation?.kind ?? 'move'} of ${service}`;
  return { open: false, wait: { what, recheckMs: SLOW_RECHECK_MS } };
}

/** The surplus and outdated nodes to remove, and the surge machines that replace them. */
export interface RolloutPlan extends PartialPlan, Retiring {
  readonly leavingNodes: readonly LeavingNode[];
  readonly surge: ReadonlyMap<string, number>;
  /** Spare machines, which are admitted when the next replacement may start. */
  readonly waiting: ReadonlySet<Node>;
  readonly rollout: Rollout | null;
  /** The reboot state to persist. Unchanged if omitted. */
  readonly restarts?: readonly Restart[];
}

/**
 * Decides which nodes are replaced, removed, upgraded or rebooted next, how many surge machines each pool needs, and
 * the rollout state to persist.
 * @param nodes excluding those that healing removes
 * @param checked all nodes, with their health
 * @param planData plans the outdated nodes that have data
 */
export function planRollout<Turn extends DataTurn>(
  situation: LiveSituation,
  nodes: readonly Node[],
  checked: readonly CheckedNode[],
  planData: (input: DataTurnInput) => Turn,
): RolloutPlan & { readonly data: Turn } {
  const { desired, record, now, mayShrink } = situation;
  const pools = poolSnapshotsOf(situation, nodes);
  const restartState = observeRestarts(situation, pools);
  const isRestarting = restartState.inProgress !== null || restartState.pending.length > 0;
  // True while any node still has to be replaced, upgraded, rebooted or reactivated.
  const hasRemainingNodes =
    isRestarting ||
    pools.some(
      (snapshot) => snapshot.outdated.size > 0 || snapshot.poolNodes.some((node) => isStale(node) || isReturning(node)),
    );
  const health = rolloutHealthOf(pools, situation);
  const withSurge = pools.map((pool) => withDataSurgeDeclared(pool, situation));
  const healthWithSurge = withSurge.every((pool) => pools.includes(pool))
    ? health
    : rolloutHealthOf(withSurge, situation);
  const isSpecChanged = record.specHash !== desired.specHash;
  const exemptions = { isSpecChanged, forcedAt: forcedRolloutIntent(record)?.at ?? null };
  const hasTouchedNodes = record.rollout !== null && record.rollout.state !== 'fresh';
  const updatedRollout =
    hasRemainingNodes || hasTouchedNodes
      ? withExpectedPorts(
          withPriorOutages(nextRollout(record.rollout, healthWithSurge, { isSpecChanged, now }), situation),
          situation,
          exemptions,
        )
      : null;
  const checks = { health, network: updatedRollout && networkBlockingRollout(situation, updatedRollout) };
  // The last node gets the same network checks as the others, and the rollout is complete only once they pass.
  const finalCheck = hasRemainingNodes ? null : checks.network;
  const next = nextPoolOf(pools);
  const gate =
    next && mayShrink ? withDataWork(gateFor(situation, next, pools, checks), situation, false) : CLOSED_GATE;
  const rollout = hasRemainingNodes || finalCheck ? updatedRollout : null;
  const data = planData({
    pools,
    rollout,
    isTurn: next === null,
    gateFor: (snapshot) =>
      mayShrink
        ? gateFor(situation, { snapshot, isCanary: false }, pools, { ...checks, health: healthWithSurge })
        : CLOSED_GATE,
  });
  const windowHold = maintenanceWindowHold(situation, 'remove healthy nodes');
  const poolPlans = pools.map((pool) =>
    planPoolRollout(situation, pool, checked, { next, gate, data, isWindowOpen: windowHold === null }),
  );
  const undeclared = planUndeclared(nodes, pools, windowHold === null);
  const hasDeferredRemovals = poolPlans.some((plan) => plan.kept > 0) || undeclared.kept > 0;
  // No reboot or upgrade starts while the controller moves to a new manager.
  const maintenanceGate = (input: GateInput): RolloutGate =>
    awaitsSuccessor(situation) ? CLOSED_GATE : withDataWork(gateOf(situation, input), situation, true);
  // No engine is stopped while a server is rebooting.
  const upgrades = restartState.inProgress
    ? NO_UPGRADES
    : planInPlaceUpgrades(situation, pools, (pool) => {
        const isCanary = pool.poolNodes.every(isStale);
        return maintenanceGate({ ...checks, pool: pool.pool, isCanary, isCanaryNewest: false });
      });
  const isUpgrading = upgrades.leavingNodes.length + upgrades.waits.length > 0;
  const restarts = planRestarts(situation, pools, restartState, isUpgrading, ({ pool }, isRequested) =>
    maintenanceGate({ ...checks, pool, isCanary: false, isCanaryNewest: false, isAsked: isRequested }),
  );
  const departing = new Set(poolPlans.flatMap((plan) => plan.leavingNodes.map(({ node }) => node)));
  const leavingNodes = [
    ...poolPlans.flatMap((plan) => plan.leavingNodes),
    ...undeclared.leavingNodes,
    ...[...restarts.leavingNodes, ...upgrades.leavingNodes].filter(({ node }) => !departing.has(node)),
  ];
  const isRolling = mayShrink && hasRemainingNodes && !(gate.open === false && gate.hold);
  const steps = planHoldBack(situation, nodes, pools, leavingNodes, isRolling);
  return {
    leavingNodes,
    retiring: poolPlans.flatMap((plan) => plan.retiring),
    retiringHold: pools.some(isFinishing) ? null : windowHold,
    surge: new Map(poolPlans.map((plan) => [plan.pool, plan.surge])),
    waiting: new Set(poolPlans.flatMap((plan) => plan.waiting)),
    steps,
    holds: [
      ...pools.flatMap((snapshot) => snapshot.holds),
      ...poolPlans.flatMap((plan) => plan.holds),
      ...(gate.open || !gate.hold ? [] : [gate.hold]),
      ...(hasDeferredRemovals && windowHold ? [windowHold] : []),
      ...upgrades.holds,
      ...restarts.holds,
      ...(finalCheck && 'reason' in finalCheck ? [finalCheck] : []),
    ],
    waits: [
      ...(gate.open || !gate.wait ? [] : [gate.wait]),
      ...undeclared.waits,
      ...upgrades.waits,
      ...restarts.waits,
      ...(finalCheck && 'recheckMs' in finalCheck ? [finalCheck] : []),
    ],
    rollout,
    data,
    ...(restarts.records && { restarts: restarts.records }),
  };
}

/**
 * Whether a new manager has already joined to replace an outdated one. That replacement completes even outside a
 * maintenance window.
 */
const isFinishing = (snapshot: PoolSnapshot): boolean =>
  snapshot.pool.name === MANAGERS &&
  snapshot.outdated.size > 0 &&
  snapshot.poolNodes.length - sparesIn(snapshot).length === snapshot.pool.count + 1;

const CLOSED_GATE: RolloutGate = { open: false };
/** In an undeclared pool, every active node counts as serving. */
const isServing = (node: Node): boolean => node.member?.state === 'ready' && node.member.availability === 'active';

function gateFor(
  situation: Situation,
  { snapshot, isCanary }: Pick<NextPool, 'snapshot' | 'isCanary'>,
  pools: readonly PoolSnapshot[],
  checks: Pick<GateInput, 'health' | 'network'>,
): RolloutGate {
  return gateOf(situation, { ...checks, pool: snapshot.pool, isCanary, isCanaryNewest: isCanaryNewest(pools) });
}

interface PoolRolloutPlan {
  readonly pool: string;
  readonly leavingNodes: readonly LeavingNode[];
  readonly retiring: readonly Node[];
  readonly surge: number;
  readonly waiting: readonly Node[];
  readonly kept: number;
  readonly holds: readonly Hold[];
}

/**
 * Plans which nodes of one pool leave, and how many extra (surge) machines it needs. Only the `next` pool may start a
 * replacement, and only while `gate` is open, which means that the rollout may proceed.
 */
function planPoolRollout(
  { record, swarm, mayShrink }: LiveSituation,
  snapshot: PoolSnapshot,
  checked: readonly CheckedNode[],
  {
    next,
    gate,
    data,
    isWindowOpen,
  }: { next: NextPool | null; gate: RolloutGate; data: DataTurn; isWindowOpen: boolean },
): PoolRolloutPlan {
  const { name } = snapshot.pool;
  const isNext = next?.snapshot === snapshot;
  const mayStart = isNext && gate.open;
  const mayPrepare = isNext && (gate.open || gate.mayPrepare === true);
  const aborted = isAborted(record) !== null;
  const hasDataTurn = data.surgePool === name;
  const unneeded = snapshot.poolNodes.find((node) => node === data.unneeded);
  const spares = mayStart || hasDataTurn || isReplacementInProgress(snapshot) ? [] : sparesIn(snapshot);
  if (name === MANAGERS)
    return {
      pool: name,
      waiting: spares,
      kept: 0,
      holds:
        snapshot.replaceable.length > 0
          ? []
          : [...snapshot.outdated].flatMap((node) =>
              manualAvailabilityHold(record.cluster, node, `replace ${node.machine.id}`),
            ),
      ...planManagerRollout(snapshot, swarm, record, { mayPrepare, isAborted: aborted, hasDataTurn, unneeded }),
    };
  const limits: WorkerRolloutLimits = {
    // A replacement that started within a window is completed: one old node leaves for each new one.
    mayShrink: isWindowOpen || (record.rollout !== null && snapshot.hasUpToDateNode && snapshot.outdated.size > 0),
    maxStarts: mayStart ? next.maxReplacements : 0,
    maxPrepared: mayPrepare ? next.maxReplacements : 0,
    mayRemoveUnavailable: mayShrink && !aborted,
    keepSpares: !aborted,
  };
  const workers = planWorkers(
    record.cluster,
    unneeded ? { ...snapshot, excess: [unneeded] } : snapshot,
    limits,
    checked,
  );
  return { pool: name, waiting: spares, retiring: [], ...workers, ...(hasDataTurn && { surge: 1 }) };
}

/**
 * Chooses the nodes to remove from pools that are no longer in the spec. Nodes that are ready and active leave only in
 * a maintenance window, and once the declared pools are complete, so that renaming a pool never reduces capacity.
 * Others leave at once. `kept` counts those that wait for a window.
 */
function planUndeclared(
  nodes: readonly Node[],
  pools: readonly PoolSnapshot[],
  isWindowOpen: boolean,
): { leavingNodes: readonly LeavingNode[]; kept: number; waits: readonly Wait[] } {
  const undeclaredNodes = nodes.filter((node) => node.pool === null);
  const incompletePool = pools.find((snapshot) => snapshot.poolNodes.filter(isAdmitted).length < snapshot.pool.count);
  const leavingNodes: LeavingNode[] = [];
  let deferredCount = 0;
  let waitingCount = 0;
  for (const node of undeclaredNodes) {
    const reason = `pool ${node.machine.pool} is not declared`;
    const isActive = isServing(node);
    if (isActive && !isWindowOpen) deferredCount += 1;
    else if (isActive && incompletePool) waitingCount += 1;
    else leavingNodes.push({ node, why: reason, intent: 'remove' });
  }
  const description = `nodes of undeclared pools are removed once ${incompletePool?.pool.name} has all its nodes`;
  return {
    leavingNodes,
    kept: deferredCount,
    waits: waitingCount > 0 ? [{ what: description, recheckMs: 1_000 }] : [],
  };
}
