import { durationMs } from '../../../model/cluster-spec/duration.ts';
import { volatileDataOf } from '../../../model/data/volatile-data.ts';
import { clearedBy } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import type { Rebalance, Rollout } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import type { Member, ServiceView, SwarmView, TaskView } from '../../../model/swarm/swarm-view.ts';
import { leftBehind } from '../drains/left-behind.ts';
import {
  acceptsTasks,
  isUpdatePaused,
  nodesFor,
  occupiesNode,
  pausedUpdateRemedy,
  tasksOn,
} from '../drains/placement.ts';
import { latestIntent } from '../record.ts';
import { maintenanceWindowHold } from '../rollout/pace.ts';
import { EMPTY_PARTIAL_PLAN, type PartialPlan, type Situation } from '../situation.ts';

/** A plan that rebalances replicated services across the nodes, one service at a time. */
export interface RebalancePlan extends PartialPlan {
  /** The rebalance state to persist after these steps. Null when all services are done. */
  readonly next: Rebalance | null;
}

const RECHECK_MS = 1_000;

/** The initial state of a rebalance. Null if there are no replicated services. */
export function initialRebalance({ services }: SwarmView): Rebalance | null {
  const replicated = services.filter(({ mode }) => mode === 'replicated');
  if (replicated.length === 0) return null;
  return { services: replicated.map(({ id, forceUpdate }) => ({ id, forceUpdate })), begunAt: null };
}

/**
 * Restarts all tasks of the next unevenly spread service, if it is healthy. A service is done when it is healthy again
 * or `limitMs` has elapsed. Each service is therefore rebalanced at most once, and the status shows any that does not
 * recover. A service whose update is paused goes last, and is held.
 */
export function planRebalance(
  cluster: string,
  rebalance: Rebalance,
  swarm: SwarmView,
  { now, limitMs, reason }: { readonly now: number; readonly limitMs: number; readonly reason: string },
): RebalancePlan {
  const { begunAt } = rebalance;
  /** Services with a paused update go last, because the pause may last for days. */
  const paused = rebalance.services.flatMap((entry) => {
    const service = swarm.services.find(
      (candidate) => candidate.id === entry.id && candidate.forceUpdate === entry.forceUpdate,
    );
    return service && isUpdatePaused(service, swarm) && isUneven(service, swarm) ? [{ entry, service }] : [];
  });
  const deferred = paused.map(({ entry }) => entry);
  const remaining = rebalance.services.filter((entry) => !deferred.includes(entry));
  for (let entry = remaining[0]; entry !== undefined; entry = remaining[0]) {
    const { id, forceUpdate } = entry;
    const service = swarm.services.find((candidate) => candidate.id === id && candidate.mode === 'replicated');
    // Each entry has the service's ForceUpdate counter from the start of the rebalance, and a restart raises it.
    const isRestarted = service !== undefined && service.forceUpdate !== forceUpdate;
    if (service && isRestarted && isUpdatingOrDegraded(service, swarm) && begunAt !== null && now - begunAt <= limitMs)
      return waitFor(`service ${service.name} is being rebalanced`, { services: [...remaining, ...deferred], begunAt });
    if (service && !isRestarted && !isUpdatingOrDegraded(service, swarm) && isUneven(service, swarm)) {
      const stepReason = `${reason}, and its tasks are spread unevenly`;
      const { name, version } = service;
      const step: Step = { kind: 'rebalance-service', service: id, name, version, why: stepReason };
      return { steps: [step], holds: [], waits: [], next: { services: [...remaining, ...deferred], begunAt: now } };
    }
    remaining.shift();
  }
  const holds = paused.map(
    ({ service }): Hold => ({
      reason: 'Unplaceable',
      what: `rebalance service ${service.name}`,
      why: 'its update is paused, and rebalancing the service would restart that update',
      ...clearedBy(pausedUpdateRemedy(cluster, service)),
    }),
  );
  return { steps: [], holds, waits: [], next: deferred.length > 0 ? { services: deferred, begunAt: null } : null };
}

const waitFor = (description: string, next: Rebalance): RebalancePlan => ({
  steps: [],
  holds: [],
  waits: [{ what: description, recheckMs: RECHECK_MS }],
  next,
});

/** Whether the service is being updated, or runs fewer tasks than declared. */
function isUpdatingOrDegraded({ id, updating, replicas }: ServiceView, { tasks }: SwarmView): boolean {
  const running = tasks.filter(
    (task) => task.serviceId === id && task.desired === 'running' && task.state === 'running',
  ).length;
  return updating || running < (replicas ?? 0);
}

/**
 * Whether one node has at least two more tasks than another that could accept one. A service with local data is never
 * rebalanced, because its tasks would leave the data behind.
 */
export function isUneven(service: ServiceView, swarm: SwarmView): boolean {
  if (volatileDataOf(service) !== undefined) return false;
  const singleServiceSwarm = { ...swarm, services: [service] };
  if (swarm.members.some((member) => leftBehind({ machine: null, member }, singleServiceSwarm).length > 0))
    return false;
  const eligible = swarm.members.filter(
    (member) => acceptsTasks(member) && meetsConstraints(service.constraints, member),
  );
  const load = ({ id }: Member): number => tasksOn(id, swarm).filter((task) => isActiveTaskOf(task, service)).length;
  const maxLoad = Math.max(0, ...eligible.map(load));
  return Math.min(...nodesFor(service, swarm).map(load)) <= maxLoad - 2;
}

const isActiveTaskOf = (task: TaskView, { id }: ServiceView): boolean => task.serviceId === id && occupiesNode(task);

export interface ClusterRebalancePlan extends RebalancePlan {
  /** True if the requested rebalance has finished. */
  readonly isFinished: boolean;
}

/**
 * Starts or advances the rebalancing of services across the nodes. It starts when a rollout that touched nodes ends, if
 * `rollout.rebalance` is set, or on `skep rebalance`, after any rollout in progress. It advances only while the cluster
 * is idle and a maintenance window is open.
 * @param rollout the rollout state after this reconciliation
 * @param isIdle all nodes are present and no other work is pending
 */
export function planClusterRebalance(
  situation: Situation,
  rollout: Rollout | null,
  isIdle: boolean,
): ClusterRebalancePlan {
  const { desired, record, swarm, now } = situation;
  const { rebalance, drainTimeout } = desired.spec.spec.rollout;
  const request = latestIntent(record, 'rebalance');
  const emptyPlan = { ...EMPTY_PARTIAL_PLAN, isFinished: false };
  if ((!rebalance && request === null) || rollout !== null) return { ...emptyPlan, next: null };
  const hasRolloutFinished = rebalance && record.rollout !== null && record.rollout.state !== 'fresh';
  const shouldStart = hasRolloutFinished || (request !== null && record.rebalance === null);
  if (shouldStart && swarm !== null) {
    const next = initialRebalance(swarm);
    const waits = next ? [{ what: 'services are being rebalanced', recheckMs: RECHECK_MS }] : [];
    return { ...emptyPlan, waits, next, isFinished: next === null };
  }
  const unchanged = { ...emptyPlan, next: record.rebalance };
  if (record.rebalance === null || swarm === null || !isIdle) return unchanged;
  const windowHold = maintenanceWindowHold(situation, 'rebalance services');
  if (windowHold) return { ...unchanged, holds: [windowHold] };
  const reason = request ? `${request.by} requested a rebalance` : 'the rollout has finished';
  const plan = planRebalance(record.cluster, record.rebalance, swarm, {
    now,
    limitMs: durationMs(drainTimeout),
    reason,
  });
  return { ...plan, isFinished: plan.next === null };
}
