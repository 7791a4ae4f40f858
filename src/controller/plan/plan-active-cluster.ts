import type { Desired, DesiredPool } from '../../model/desired.ts';
import { type Hold, isScheduledHold, isSwarmWideHold } from '../../model/hold.ts';
import type { InfrastructureView, Machine, SharedInfrastructure } from '../../model/observed.ts';
import type { Drift, Plan, Wait } from '../../model/plan.ts';
import type { DurationSample } from '../../model/policy/durations.ts';
import type { PoolSizes } from '../../model/policy/pool-size.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Step } from '../../model/step.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { listingSteps } from './backups/awaiting.ts';
import { planBackups } from './backups/backups.ts';
import { planMissingData } from './backups/missing-data.ts';
import { unobservedRestoreHolds } from './backups/unobserved-restore.ts';
import { versionChangesOf } from './backups/version-changes.ts';
import { advanceData } from './data/advance.ts';
import { withFences } from './data/fencing.ts';
import { msUntilVerification } from './data/verification.ts';
import { withAddressHold } from './data-moves/address-hold.ts';
import { withMove } from './data-moves/attempts.ts';
import { planDataMoves } from './data-moves/data-moves.ts';
import { withDataReports } from './data-moves/report.ts';
import { hasGuardedData, planLeftDisks } from './drains/local-data.ts';
import { isApplied } from './drift-correction.ts';
import { planStarts, triage } from './healing/heal.ts';
import { imageRecheckMs, planImageSupply } from './image-supply.ts';
import { planJobs } from './jobs/jobs.ts';
import { planTerminatingNodes } from './leaving-nodes.ts';
import { planImagePruning } from './members/full-disks.ts';
import { planMembers } from './members/members.ts';
import { planRaftLog } from './members/raft-log.ts';
import { networkOutagesOf } from './network/outages.ts';
import { planNetworkRepair } from './network/repair.ts';
import { faultRecheckMs } from './network-faults.ts';
import { holdLabelOf, intentOf, isAdmitted, isJoining, type Node } from './nodes.ts';
import { withInstanceSteps } from './pools/instances.ts';
import { planMachines } from './pools/machines.ts';
import { planSizes } from './pools/sizes.ts';
import { progressOf } from './progress.ts';
import { nextRecord, type RecordUpdates, recordStep, recordWriteReason } from './record.ts';
import { planForgotten, withoutForgotten } from './recovery/forgotten.ts';
import { planRollout } from './rollout/rollout.ts';
import { planDroppedTasks } from './services/dropped-tasks.ts';
import { planPorts } from './services/ports.ts';
import { planClusterRebalance } from './services/rebalance.ts';
import { isEmpty, isLive, labelHold, merge, type Situation } from './situation.ts';
import { planStacks } from './stacks/stacks.ts';
import { planStoppedServers } from './stacks/stopped-servers.ts';

/**
 * Decides which nodes leave (unhealthy, outdated, surplus or about to be terminated) and which stay. `counted` has the
 * nodes that count toward their pool's size: all but those that need a replacement.
 */
function decideNodes(situation: Situation) {
  const { nodes } = situation;
  const triageResult = triage(situation);
  const unhealthyNodes = new Set(triageResult.toReplace.map((removal) => removal.node));
  const terminatingNodes = triageResult.terminating.filter((node) => !unhealthyNodes.has(node));
  const others = nodes.filter((node) => !unhealthyNodes.has(node) && !terminatingNodes.includes(node));
  const rolloutPlan = isLive(situation)
    ? planRollout(situation, others, triageResult.checked, (input) => planDataMoves(situation, input))
    : null;
  const removals = [
    ...(rolloutPlan?.leavingNodes ?? []).map((node) => (isLive(situation) ? withAddressHold(node, situation) : node)),
    ...triageResult.toReplace,
    ...planTerminatingNodes(terminatingNodes, situation),
  ];
  const leaving = new Set(removals.map((removal) => removal.node));
  const replaced = new Set(removals.flatMap((removal) => (removal.replaced ? [removal.node] : [])));
  return {
    triageResult,
    rolloutPlan,
    removals,
    staying: nodes.filter((node) => !leaving.has(node)),
    counted: nodes.filter((node) => !replaced.has(node)),
  };
}

/**
 * The fallback wait when no other part reports what is missing. Rechecked at about the rate of a failed observation.
 */
const INCOMPLETE_WAIT: Wait = {
  what: 'the machines do not match the spec, or not all have joined the swarm',
  recheckMs: 1_000,
};

/**
 * Plans a cluster in normal operation: its infrastructure, machines, swarm and nodes, including the removal of surplus
 * nodes.
 */
export function planActiveCluster(fullSituation: Situation): Omit<Plan, 'differences'> {
  const situation = withoutForgotten(fullSituation);
  const nodes = planNodes(situation, fullSituation);
  const swarm = planSwarm(situation, nodes);
  const workloads = planWorkloads(fullSituation, swarm.ready, nodes);
  const { networkRepair } = swarm;
  const { stacks, jobs, backups } = workloads;
  const next = nextRecord(situation, recordUpdatesOf(situation, fullSituation, nodes, swarm, workloads));
  const ports = planPorts(situation);
  const outages = networkOutagesOf(situation);
  const steps = [
    ...withInstanceSteps(swarm.steps, situation),
    ...ports.steps,
    ...workloads.steps,
    ...networkRepair.steps,
    ...swarm.raftLog.steps,
    ...planDroppedTasks(fullSituation),
    ...planImagePruning(situation),
    ...planImageSupply(situation),
  ];
  const { desired, record, infrastructure } = situation;
  return {
    batch: withRecordWriteFirst(steps, situation, next),
    holds: [...swarm.holds.filter(isSwarmWideHold), ...swarm.holds.filter((hold) => !isSwarmWideHold(hold))],
    waits: [...swarm.waits, ...ports.waits],
    asDeclared: swarm.ready,
    ...(swarm.awaitsOnlyWindow && { awaitsOnlyWindow: true }),
    drift: [
      ...(isApplied(record, desired) ? infrastructureDrift(infrastructure.shared) : []),
      ...(nodes.corrections?.drift ?? []),
      ...stacks.drift,
    ],
    stacks: stacks.states,
    ...(record.firstReadyAt !== null && { mayChangeRoutes: true }),
    ...(jobs && { jobs: jobs.states }),
    ...(backups && { backups: backups.states }),
    ...(outages.length > 0 && { unreached: outages }),
    sizes: nodes.sizePlan.statusByPool,
    ...earliestRequeue(
      nodes.sizePlan.requeueAfterMs,
      backups?.requeueAfterMs ?? null,
      jobs?.requeueAfterMs ?? null,
      networkRepair.requeueAfterMs,
      workloads.restarts.requeueAfterMs,
      faultRecheckMs(situation, outages),
      isLive(fullSituation) ? msUntilVerification(fullSituation) : null,
      imageRecheckMs(situation),
    ),
  };
}

/**
 * Plans the healing, replacement, creation and admission of nodes, and the sizes of their pools. `isComplete` is true
 * if the swarm exists, has the declared number of machines, all admitted or leaving, and no pool is being resized.
 */
function planNodes(situation: Situation, fullSituation: Situation) {
  const { desired, record, infrastructure } = situation;
  const { triageResult, rolloutPlan, removals, staying, counted } = decideNodes(situation);
  // A node that is held for its data must run, for its services and for their move.
  const held = removals.map(({ node }) => node).filter((node) => hasGuardedData(node, situation));
  const startPlan = planStarts(triageResult, [...staying, ...held], situation);
  const machinePlan = planMachines(situation, { counted, surge: rolloutPlan?.surge ?? NO_SURGE });
  const missingData = planMissingData(situation);
  const memberPlan = planMembers(situation, removals, rolloutPlan, missingData.unsafe);
  const work = merge(
    { steps: startPlan.steps },
    planForgotten(fullSituation),
    machinePlan,
    withFences(memberPlan, situation),
    { holds: [...triageResult.holds, ...missingData.holds, ...unobservedRestoreHolds(situation)] },
    { ...rolloutPlan, steps: [] },
    { ...rolloutPlan?.data },
    {
      holds: labelHoldsOf(record.cluster, staying),
      waits: [...triageResult.waits, ...startPlan.waits, ...progressOf(situation)],
    },
  );
  const rollout = rolloutPlan ? rolloutPlan.data.rollout : record.rollout;
  const sizePlan = planSizes(situation, counted, rollout !== null);
  const isComplete =
    record.swarmId !== null &&
    staying.every(isAdmitted) &&
    hasDesiredMachineCount(desired, infrastructure) &&
    !isResized(desired, sizePlan.sizes);
  return {
    work: withDataReports(work, rolloutPlan?.data.sources ?? new Map(), situation),
    moveOrder: rolloutPlan?.data.order,
    isComplete,
    // A node that waits for its removal, and a spare machine for the next replacement, are more than the spec needs.
    lacksNoNode: desired.pools.every(
      ({ name, count }) => staying.filter((node) => node.pool?.name === name && isAdmitted(node)).length >= count,
    ),
    rollout,
    sizePlan,
    restarts: rolloutPlan?.restarts,
    health: startPlan.markers,
    corrections: memberPlan.corrections,
    missingDataSteps: missingData.steps,
  };
}
type NodesPlan = ReturnType<typeof planNodes>;

/**
 * Adds to the nodes' plan the maintenance that waits until they have no work: rebalancing, network repair and leftover
 * disks. The cluster is `ready` if its nodes are complete and there is no step, hold or wait, apart from network
 * repair and the bound on the Raft log.
 */
function planSwarm(situation: Situation, { work, isComplete, lacksNoNode, rollout }: NodesPlan) {
  const isIdle = isComplete && situation.mayShrink && isEmpty(work);
  const rebalancePlan = planClusterRebalance(situation, rollout, isIdle);
  const networkRepair = planNetworkRepair(situation, isIdle && isEmpty(rebalancePlan));
  const { steps, holds, waits } = merge({ ...work, holds: uniqueHolds(work.holds) }, rebalancePlan, {
    steps: isIdle ? planLeftDisks(situation) : [],
  });
  const hasNoWork = isEmpty({ steps, holds, waits });
  return {
    steps,
    holds,
    waits: hasNoWork && !isComplete ? [INCOMPLETE_WAIT] : waits,
    ready: hasNoWork && isComplete,
    awaitsOnlyWindow:
      lacksNoNode && steps.length + waits.length === 0 && holds.length > 0 && holds.every(isScheduledHold),
    rebalancePlan,
    networkRepair,
    raftLog: planRaftLog(situation, steps),
  };
}
type SwarmPlan = ReturnType<typeof planSwarm>;

/**
 * Plans the stacks, scheduled jobs and backups. Stacks wait until the cluster is first Ready, but not for later node
 * changes.
 */
function planWorkloads(fullSituation: Situation, ready: boolean, { missingDataSteps, moveOrder }: NodesPlan) {
  const backups = planBackups(fullSituation, moveOrder);
  const dataSteps = [...missingDataSteps, ...(backups?.steps ?? [])];
  const stacks = planStacks(fullSituation, ready || fullSituation.record.firstReadyAt !== null, dataSteps);
  const jobs = planJobs(fullSituation, stacks);
  const restarts = planStoppedServers(fullSituation, [...stacks.steps, ...dataSteps]);
  const steps = [
    ...stacks.steps,
    ...restarts.steps,
    ...(jobs?.steps ?? []),
    ...dataSteps,
    ...(isLive(fullSituation) ? listingSteps(stacks.needsListing, fullSituation) : []),
  ];
  return { steps, stacks, jobs, backups, restarts };
}
type WorkloadsPlan = ReturnType<typeof planWorkloads>;

/** Collects the state that the parts of the plan persist in the record. */
function recordUpdatesOf(
  situation: Situation,
  fullSituation: Situation,
  { corrections, health, rollout, restarts, sizePlan }: NodesPlan,
  { ready, steps, rebalancePlan, networkRepair, raftLog }: SwarmPlan,
  { stacks, jobs, backups, restarts: servers }: WorkloadsPlan,
): RecordUpdates {
  const { record, infrastructure } = situation;
  const isCorrected = corrections !== null && isEmpty(corrections) && infrastructure.shared.state === 'ready';
  return {
    ready,
    // Until the cluster is first Ready, this is persisted together with readiness, in one write.
    applied: ready || (record.firstReadyAt !== null && isCorrected),
    corrected: [
      ...(corrections?.corrected ?? []),
      ...networkRepair.corrected,
      ...raftLog.corrected,
      ...stacks.corrected,
      ...servers.corrected,
    ],
    health,
    rollout: withMove(rollout, backups?.nextRecord?.move, situation),
    rebalance: rebalancePlan.next,
    ...(fullSituation.stacks.length > 0 && { stacks: stacks.records }),
    copies: isLive(fullSituation) ? advanceData(fullSituation, stacks.records) : undefined,
    versionChanges: versionChangesOf(fullSituation),
    ...(backups && { backups: backups.nextRecord }),
    ...(jobs && { jobs: jobs.records }),
    isSpread: rebalancePlan.isFinished,
    ...(restarts && { restarts }),
    renewals: networkRepair.renewals,
    samples: durationSamplesOf(situation, steps),
    sizes: sizePlan.sizes,
  };
}

function earliestRequeue(...delays: readonly (number | null)[]): Pick<Plan, 'requeueAfterMs'> {
  const definedDelays = delays.filter((ms) => ms !== null);
  return definedDelays.length > 0 ? { requeueAfterMs: Math.min(...definedDelays) } : {};
}

/**
 * Whether the number of machines matches the spec. Comparing totals is enough, because a missing machine is either
 * being created or already reported.
 */
const hasDesiredMachineCount = ({ pools }: Desired, { machines }: InfrastructureView): boolean =>
  machines.length === pools.reduce((sum, pool) => sum + pool.count, 0);

/**
 * Returns the batch with the write of the record `next` first, or unchanged if there is nothing to write. A changed
 * spec, first manager (`founder`) or pool size is persisted alone, before any step that depends on it. Any write defers
 * machine creation, because machine names contain the record revision under which they were planned.
 */
function withRecordWriteFirst(
  steps: readonly Step[],
  { record, desired }: Situation,
  next: ClusterRecord | null,
): readonly Step[] {
  if (next === null) return steps;
  const mustWriteAlone =
    record.specHash !== next.specHash || record.founder !== next.founder || isResized(desired, next.sizes);
  const rest = mustWriteAlone ? [] : steps.filter((step) => step.kind !== 'grow-pool');
  return [recordStep(next, recordWriteReason(record, next)), ...rest];
}

/** Whether `sizes` gives any autoscaled pool another node count than the one that this plan works with. */
const isResized = ({ pools }: Desired, sizes: PoolSizes = {}): boolean =>
  pools.some(({ name, count }) => (sizes[name]?.count ?? count) !== count);

const NO_SURGE: ReadonlyMap<string, number> = new Map();

/**
 * The holds for labelled nodes that skep would otherwise admit or return to service. safety.md 5: a node labelled
 * `skep.hold` is never changed. This includes a node that joins with the label, and one whose drain has been cancelled.
 */
const labelHoldsOf = (cluster: string, staying: readonly Node[]): readonly Hold[] =>
  staying.flatMap(({ machine, member }) => {
    const holdLabel = member && (isJoining(member) || intentOf(member) !== null) ? holdLabelOf(member) : null;
    return holdLabel === null ? [] : [labelHold(cluster, `change ${machine.id}`, machine.id, holdLabel)];
  });

const uniqueHolds = (holds: readonly Hold[]): Hold[] => [
  ...new Map(holds.map((hold) => [`${hold.reason} ${hold.what}`, hold])).values(),
];

/** Reports each difference in the shared infrastructure as drift, and whether skep corrects it now. */
const infrastructureDrift = ({ differences, stuck, correctable, underWay }: SharedInfrastructure): readonly Drift[] => {
  const unlessHeld = underWay ? `not corrected yet: ${underWay}` : 'corrected';
  return differences.map((difference) => {
    const isHeld = stuck && !correctable?.differences.includes(difference);
    const answer = isHeld ? 'not corrected while the infrastructure is held' : unlessHeld;
    return { what: 'infrastructure', difference, answer, count: 0 };
  });
};

/**
 * Duration samples that complete in this reconciliation: startups of nodes being admitted or promoted, and drains of
 * machines being removed. Zero durations are dropped because forecasts produce them. Startups beyond the timeout are
 * dropped because that node was relabelled, not created.
 *
 * Nothing is sampled during cluster creation, when machines boot together and wait for each other.
 */
function durationSamplesOf({ nodes, record, now }: Situation, steps: readonly Step[]): readonly DurationSample[] {
  if (record.firstReadyAt === null) return [];
  const samples = nodes.flatMap((node): readonly DurationSample[] => {
    const { machine, member, pool } = node;
    const isAdmittedNow =
      member !== null &&
      isJoining(member) &&
      member.role === 'worker' &&
      steps.some((step) => (step.kind === 'set-node' || step.kind === 'promote') && step.node === member.id);
    const startup = now - machine.createdAt;
    if (isAdmittedNow) {
      return pool && startup <= pool.health.startupTimeoutMs && !wasAdmissionDelayed(machine, pool, record)
        ? [{ kind: 'startup', ms: startup }]
        : [];
    }
    const isRemovedNow = steps.some((step) => step.kind === 'remove-machine' && step.machine === machine.id);
    const since = Number(member?.labels[LABEL.since] || Number.NaN);
    return isRemovedNow && member?.availability === 'drain' && Number.isFinite(since)
      ? [{ kind: 'drain', ms: now - since }]
      : [];
  });
  return samples.filter(({ ms }) => ms > 0);
}

/**
 * Whether the machine was created during the rollout's settle time. Its admission was delayed, which inflates its
 * startup duration.
 */
const wasAdmissionDelayed = ({ createdAt }: Machine, pool: DesiredPool, { rollout }: ClusterRecord): boolean =>
  rollout?.state === 'well' && createdAt < rollout.since + pool.rollout.settleMs;
