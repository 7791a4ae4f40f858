import { SKEP } from '../../../model/commands.ts';
import type { Declared } from '../../../model/declared.ts';
import type { Desired } from '../../../model/desired.ts';
import { clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import type { NodeId } from '../../../model/ids.ts';
import { isOutdated } from '../../../model/machine-hash.ts';
import type { Observed } from '../../../model/observed.ts';
import {
  DATA_HOLD,
  type Forecast,
  type ForecastEstimate,
  type ForecastHold,
  type ForecastStep,
  type ForecastStop,
  MAJOR_UPGRADE_HOLD,
  type Plan,
  type StepImpact,
} from '../../../model/plan.ts';
import type { Durations } from '../../../model/policy/durations.ts';
import { windowAt } from '../../../model/policy/maintenance.ts';
import { traitsOf } from '../../../model/provider-traits.ts';
import type { Rollout } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import { raftOf } from '../../../model/swarm/quorum.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import { drainModeOf, tasksOn } from '../drains/placement.ts';
import { effectiveSpec } from '../lifecycle/effective-spec.ts';
import { planCluster } from '../plan-cluster.ts';
import type { PlanFacts } from '../situation.ts';
import { digestOf } from './digest.ts';
import { machinesIn, predictState } from './predict.ts';

/**
 * Default step durations in ms. Durations observed in the cluster take precedence. Measured on two cores with Docker
 * 20.10 and 28.5 unless stated otherwise. Startup lasts until the node has joined and is admitted.
 */
const DEFAULT_MS = {
  /** 1.3–2.5 s for one local node added to others. */
  startup: 2_000,
  /**
   * 2–3 s if tasks exit on SIGTERM. Docker kills other tasks after 10 s, unless their service sets `stop-grace-period`.
   */
  drain: 5_000,
  /**
   * Steps that take about a second. Promotion: 0.6–1.0 s until the manager is reachable. Demotion: 0.1 s for a
   * follower, 1.2 s for the leader. Removing five containers at once: 0.7 s. Creating a network, a forwarder or a
   * single-node swarm (new or forced): 1 s each.
   */
  brief: 1_000,
  /** 10–15 s from a machine's removal until its member is marked Down and removed. Other steps continue meanwhile. */
  leave: 12_500,
} as const;

/**
 * The estimated duration of one step in ms, or 0 if the forecast ignores it. Durations that were observed in this
 * cluster take precedence over the defaults.
 */
export function stepMs(step: Step, before: Observed, durations: Durations): number {
  switch (step.kind) {
    case 'grow-pool':
    case 'start-machine':
      return durations.startup?.ms ?? startupMs(before);
    case 'set-node':
      return step.availability === 'drain' && hasTasks(step.node, before)
        ? (durations.drain?.ms ?? DEFAULT_MS.drain)
        : 0;
    case 'place-service':
      return step.withData?.verifyMs ?? 0;
    case 'promote':
    case 'demote':
    case 'remove-machine':
    case 'ensure-infrastructure':
    case 'init-swarm':
    case 'force-new-cluster':
    case 'destroy-infrastructure':
      return DEFAULT_MS.brief;
    default:
      return 0;
  }
}

function startupMs({ record }: Observed): number {
  const spec = record.ok ? record.value?.spec : undefined;
  return (spec && traitsOf(spec).startupMs(spec)) ?? DEFAULT_MS.startup;
}

const hasTasks = (node: NodeId, { swarm }: Observed): boolean =>
  swarm.ok && swarm.value !== null && tasksOn(node, swarm.value).some((t) => t.state === 'running');

/**
 * Estimates the total duration of a forecast. Batches run sequentially, each as long as its slowest step. If a member
 * is removed from the swarm, the total includes the time until Docker marks it Down. Also totals the time without
 * manager fault tolerance between the first and the last manager change.
 * @param marginBefore how many managers may fail before the first batch. Null if there is no swarm
 */
export function estimateOf(
  batches: readonly (readonly ForecastStep[])[],
  durations: Durations,
  marginBefore: number | null,
): ForecastEstimate {
  const changesManagers = batches.map((batch) => batch.some((s) => s.kind === 'promote' || s.kind === 'demote'));
  const first = changesManagers.indexOf(true);
  const last = changesManagers.lastIndexOf(true);
  let totalMs = 0;
  let withoutToleranceMs = 0;
  let margin = marginBefore ?? 0;
  let memberRemovedAtMs = 0;
  for (const [i, batch] of batches.entries()) {
    const ms = Math.max(...batch.map(({ impact }) => impact.waitMs + impact.takesMs));
    const toleranceAfter = batch[0]?.impact.marginAfter ?? 0;
    totalMs += ms;
    const isChangingManagers = marginBefore !== null && first <= i && i <= last;
    if (isChangingManagers && Math.min(margin, toleranceAfter) <= 0) withoutToleranceMs += ms;
    margin = toleranceAfter;
    if (batch.some((s) => s.kind === 'remove-machine')) memberRemovedAtMs = totalMs + DEFAULT_MS.leave;
  }
  if (batches.some((batch) => batch.some((s) => s.kind === 'remove-member')))
    totalMs = Math.max(totalMs, memberRemovedAtMs);
  return { totalMs, withoutToleranceMs, basis: durations.startup || durations.drain ? 'seen' : 'defaults' };
}

export interface BatchContext {
  readonly steps: readonly Step[];
  /** The state before this batch, and the predicted state after it. */
  readonly before: Observed;
  readonly after: Observed;
  /** The delay before this batch, while a rollout settles or until a maintenance window opens. */
  readonly waitMs: number;
  readonly durations: Durations;
}

/** Annotates each step with its impact on the cluster and its duration. */
export function annotateSteps({ steps, before, after, waitMs, durations }: BatchContext): readonly ForecastStep[] {
  const marginAfter = marginOf(after);
  return steps.map((step): ForecastStep => {
    const interrupted = servicesInterruptedBy(step, steps, swarmOf(before));
    const impact: StepImpact = { marginAfter, blinks: interrupted, waitMs, takesMs: stepMs(step, before, durations) };
    return { ...step, impact };
  });
}

/** How many more managers may fail without losing the quorum. Null if there is no swarm or it is unreachable. */
function marginOf(observed: Observed): number | null {
  const swarm = swarmOf(observed);
  return swarm === null ? null : raftOf(swarm.members).margin;
}

const swarmOf = ({ swarm }: Observed): SwarmView | null => (swarm.ok ? swarm.value : null);

/**
 * The replicated services that have a brief outage if this step drains a node, because its batch stops all their tasks
 * before replacements run. A move interrupts its own. Excludes services labelled `skep.drain=surge`, which start the new
 * tasks first.
 */
function servicesInterruptedBy(step: Step, batch: readonly Step[], swarm: SwarmView | null): readonly string[] {
  if (step.kind === 'place-service') return step.withData?.services ?? [];
  if (step.kind !== 'set-node' || step.availability !== 'drain' || swarm === null) return [];
  const servicesOnNode = new Set(tasksOn(step.node, swarm).flatMap((t) => (t.state === 'running' ? t.serviceId : [])));
  const moved = swarm.services.filter((s) => s.mode === 'replicated' && servicesOnNode.has(s.id));
  if (moved.length === 0) return [];
  const drained = new Set(batch.flatMap((s) => (s.kind === 'set-node' && s.availability === 'drain' ? s.node : [])));
  const staying = new Set<string | null>(
    swarm.members.flatMap(({ id, state }) => (state === 'ready' && !drained.has(id) ? id : [])),
  );
  const keepsTask = (service: string): boolean =>
    swarm.tasks.some(
      (t) => t.serviceId === service && t.state === 'running' && t.desired === 'running' && staying.has(t.nodeId),
    );
  return moved.filter((s) => drainModeOf(s) !== 'surge' && !keepsTask(s.id)).map((s) => s.name);
}

/** Maximum number of plans in a forecast. An operator would not read more. */
const MAX_PLANS = 500;
/**
 * The work budget of a forecast, as the machine count summed over all batches. Each reconciliation uses `forStatus`, which
 * covers the start of a large rollout and costs about five plans for 1,000 machines. `skep plan` uses `forPlan`.
 */
export const FORECAST_WORK = { forStatus: 5_000, forPlan: 100_000 } as const;

/**
 * Predicts the batches of steps that bring the cluster to its spec, assuming that each succeeds and skipping over
 * rollout settle times and closed maintenance windows. The controller executes only the first batch and then observes
 * again. Backups and jobs are omitted because they change no nodes.
 * @param maxWork the work budget (`FORECAST_WORK`). A forecast that exhausts it is truncated and marked `isCut`
 */
export function makeForecast(
  declared: Declared,
  { data: _, images: __, ...observed }: Observed,
  baseFacts: PlanFacts,
  maxWork: number = FORECAST_WORK.forPlan,
): Forecast {
  const facts: PlanFacts = { ...baseFacts, isForecast: true, succession: undefined };
  const first = planCluster(declared, observed, facts);
  const durations = observed.record.ok ? (observed.record.value?.durations ?? {}) : {};
  const batches: (readonly ForecastStep[])[] = [];
  const held = [...first.holds];
  let plan = first;
  let state = observed;
  let waitMs = 0;
  let work = 0;
  while (work < maxWork) {
    if (plan.batch.length > 0) {
      const after = predictState(state, plan.batch, desiredOf(declared, state));
      const batch = annotateSteps({ steps: plan.batch, before: state, after, waitMs, durations });
      batches.push(batch);
      // Preparing machines while a rollout settles takes no extra time.
      const takesMs = healthyRollout(state) ? Math.max(...batch.map((s) => s.impact.takesMs)) : 0;
      state = { ...after, now: after.now + takesMs };
      waitMs = 0;
    } else {
      const ms = timeUntilProgressMs(plan, state, declared);
      if (ms === null) break;
      held.push(...plan.holds);
      state = { ...state, now: state.now + ms };
      waitMs += ms;
    }
    work += Math.max(machinesIn(state).length, maxWork / MAX_PLANS);
    plan = planCluster(declared, state, facts);
  }
  const isTruncated = plan.batch.length > 0 || timeUntilProgressMs(plan, state, declared) !== null;
  const stop = isTruncated ? null : stopOf(plan, state, declared);
  return {
    batches,
    isCut: isTruncated || stop !== null,
    ...(stop && { stop }),
    estimate: estimateOf(batches, durations, marginOf(observed)),
    // Include holds that appear later, after those of the first plan.
    holds: [...uniqueHolds([...held, ...plan.holds]), ...majorUpgradeHolds(plan, state), ...dataHolds(plan)],
    differences: first.differences,
    meanwhile: [
      ...first.waits.map(({ what }) => `waiting: ${what}`),
      ...first.drift.map(({ what, difference, answer }) => `${what}: ${difference}; ${answer}`),
    ],
    digest: digestOf(batches),
  };
}

/**
 * Describes where a forecast cannot predict further: what its last plan waits for, and which nodes are still outdated.
 * Null if the last plan of a forecast waits for nothing.
 */
function stopOf({ waits }: Plan, state: Observed, declared: Declared): ForecastStop | null {
  if (waits.length === 0) return null;
  const record = state.record.ok ? state.record.value : null;
  const pools = record ? desiredOf(declared, state).pools : [];
  const remaining = machinesIn(state).filter(
    (machine) => machine.stale || pools.some((pool) => pool.name === machine.pool && isOutdated(machine, pool, record)),
  );
  return { waits: [...new Set(waits.map(({ what }) => what))], remainingNodes: remaining.map(({ id }) => id).sort() };
}

/** The holds for stacks whose deployment waits because it changes the major version of a database. */
function majorUpgradeHolds({ stacks = [] }: Plan, { record, cluster }: Observed): readonly ForecastHold[] {
  const services = Object.keys((record.ok && record.value?.versionChanges) || {});
  return stacks.flatMap(({ name, state, because, change, alternativeChange }) => {
    if (
      state !== 'Held' ||
      alternativeChange === undefined ||
      !services.some((service) => service.startsWith(`${name}_`))
    )
      return [];
    const release = change
      ? commandStep('commit the files, then run ', SKEP.confirmUpgrade(cluster, change))
      : 'remove the cause above';
    return {
      reason: MAJOR_UPGRADE_HOLD,
      what: `deploy stack ${name}`,
      why: because,
      ...clearedBy(release),
      ...(change && { change }),
    };
  });
}

/**
 * The holds for stacks whose deployment waits because of a problem with their data. The confirmation is left out: its
 * digest may change once the nodes have reported the new images.
 */
const dataHolds = ({ stacks = [] }: Plan): readonly ForecastHold[] =>
  stacks.flatMap(({ name, dataHold }) =>
    dataHold
      ? {
          reason: DATA_HOLD,
          what: `deploy stack ${name}`,
          why: dataHold.problems.join('; '),
          ...clearedBy(...dataHold.advice),
        }
      : [],
  );

/**
 * How far a forecast should advance its clock, in ms, when the plan has no steps: until the next maintenance window
 * opens, or by one polling interval while a rollout waits out its settle time. Null if time alone would not help.
 */
function timeUntilProgressMs(plan: Plan, state: Observed, declared: Declared): number | null {
  if (plan.holds.some((h) => h.reason === 'OutsideWindow')) {
    const { changesAt } = windowAt(desiredOf(declared, state).maintenance, state.now);
    return changesAt === null ? null : changesAt - state.now;
  }
  const rollout = healthyRollout(state);
  if (rollout === null || plan.waits.length === 0) return null;
  // After this time, the next node of any pool may leave. Any remaining wait needs more than time.
  const settledAt = rollout.since + Math.max(...desiredOf(declared, state).pools.map((p) => p.rollout.settleMs));
  return state.now < settledAt ? Math.max(...plan.waits.map((w) => w.recheckMs)) : null;
}

/** Returns the rollout if it is in the healthy state, otherwise null. */
function healthyRollout({ record }: Observed): Rollout | null {
  const rollout = record.ok ? record.value?.rollout : null;
  return rollout?.state === 'well' ? rollout : null;
}

/**
 * The spec that skep would apply in this predicted state: the declared one, or the last valid one if that is rejected
 * or missing. Throws if there is neither a declared spec nor a record.
 */
function desiredOf(declared: Declared, observed: Observed): Desired {
  if (observed.record.ok && observed.record.value) return effectiveSpec(declared, observed.record.value).desired;
  if (declared.kind === 'document') return declared.desired;
  throw new Error('a forecast requires a cluster spec or a record');
}

const uniqueHolds = (holds: readonly Hold[]): readonly Hold[] => [
  ...new Map(holds.map((hold) => [JSON.stringify(hold), hold])).values(),
];
