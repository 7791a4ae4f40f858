import { durationMs } from '../../../model/cluster-spec/duration.ts';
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
import { outsideWindow } from '../rollout/pace.ts';
import { NOTHING, type Part, type Situation } from '../situation.ts';

/** A plan that rebalances replicated services across the nodes, one service at a time. */
export interface Rebalancing extends Part {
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
 * recover.
 */
export function planRebalance(
  rebalance: Rebalance,
  swarm: SwarmView,
  { now, limitMs, because }: { readonly now: number; readonly limitMs: number; readonly because: string },
): Rebalancing {
  const { begunAt } = rebalance;
  /** Services with a paused update go last, because the pause may last for days. */
  const paused = rebalance.services.flatMap((entry) => {
    const service = swarm.services.find((s) => s.id === entry.id && s.forceUpdate === entry.forceUpdate);
    return service && isUpdatePaused(service, swarm) && isUneven(service, swarm) ? [{ entry, service }] : [];
  });
  const later = paused.map(({ entry }) => entry);
  const left = rebalance.services.filter((entry) => !later.includes(entry));
  for (let entry = left[0]; entry !== undefined; entry = left[0]) {
    const { id, forceUpdate } = entry;
    const service = swarm.services.find((s) => s.id === id && s.mode === 'replicated');
    const isMade = service !== undefined && service.forceUpdate !== forceUpdate;
    if (service && isMade && isBusy(service, swarm) && begunAt !== null && now - begunAt <= limitMs)
      return waitFor(`service ${service.name} is being rebalanced`, { services: [...left, ...later], begunAt });
    if (service && !isMade && !isBusy(service, swarm) && isUneven(service, swarm)) {
      const why = `${because}, and its tasks are spread unevenly`;
      const { name, version } = service;
      const step: Step = { kind: 'rebalance-service', service: id, name, version, why };
      return { steps: [step], holds: [], waits: [], next: { services: [...left, ...later], begunAt: now } };
    }
    left.shift();
  }
  const holds = paused.map(
    ({ service }): Hold => ({
      reason: 'Unplaceable',
      what: `rebalance service ${service.name}`,
      why: 'its update is paused, and rebalancing the service would restart that update',
      release: pausedUpdateRemedy(service),
    }),
  );
  return { steps: [], holds, waits: [], next: later.length > 0 ? { services: later, begunAt: null } : null };
}

const waitFor = (what: string, next: Rebalance): Rebalancing => ({
  steps: [],
  holds: [],
  waits: [{ what, recheckMs: RECHECK_MS }],
  next,
});

/** The service is being updated, or runs fewer tasks than declared. */
function isBusy({ id, updating, replicas }: ServiceView, { tasks }: SwarmView): boolean {
  const running = tasks.filter((t) => t.serviceId === id && t.desired === 'running' && t.state === 'running').length;
  return updating || running < (replicas ?? 0);
}

/**
 * Whether one node has at least two more tasks than another that could accept one. A service with local data is never
 * rebalanced, because its tasks would leave the data behind.
 */
export function isUneven(service: ServiceView, swarm: SwarmView): boolean {
  const alone = { ...swarm, services: [service] };
  if (swarm.members.some((member) => leftBehind({ machine: null, member }, alone).length > 0)) return false;
  const eligible = swarm.members.filter((m) => acceptsTasks(m) && meetsConstraints(service.constraints, m));
  const load = ({ id }: Member): number => tasksOn(id, swarm).filter((t) => isOf(t, service)).length;
  const most = Math.max(0, ...eligible.map(load));
  return Math.min(...nodesFor(service, swarm).map(load)) <= most - 2;
}

const isOf = (task: TaskView, { id }: ServiceView): boolean => task.serviceId === id && occupiesNode(task);

export interface Spreading extends Rebalancing {
  /** True if the requested rebalance has finished. */
  readonly isOver: boolean;
}

/**
 * Rebalances services within maintenance windows. Triggered by the end of a rollout that replaced nodes, if
 * `rollout.rebalance` is set, or by `skep rebalance`, after any rollout in progress.
 * @param rollout the rollout state after this reconciliation
 * @param isCalm all nodes are present and no other work is pending
 */
export function planSpreading(at: Situation, rollout: Rollout | null, isCalm: boolean): Spreading {
  const { desired, record, swarm, now } = at;
  const { rebalance, drainTimeout } = desired.spec.spec.rollout;
  const asked = latestIntent(record, 'rebalance');
  const nothing = { ...NOTHING, isOver: false };
  if ((!rebalance && asked === null) || rollout !== null) return { ...nothing, next: null };
  const hasEnded = rebalance && record.rollout !== null && record.rollout.state !== 'fresh';
  const isAnew = hasEnded || (asked !== null && record.rebalance === null);
  if (isAnew && swarm !== null) {
    const next = initialRebalance(swarm);
    const waits = next ? [{ what: 'services are being rebalanced', recheckMs: RECHECK_MS }] : [];
    return { ...nothing, waits, next, isOver: next === null };
  }
  const kept = { ...nothing, next: record.rebalance };
  if (record.rebalance === null || swarm === null || !isCalm) return kept;
  const closed = outsideWindow(at, 'rebalance services');
  if (closed) return { ...kept, holds: [closed] };
  const because = asked ? `${asked.by} requested a rebalance` : 'the rollout has finished';
  const spread = planRebalance(record.rebalance, swarm, { now, limitMs: durationMs(drainTimeout), because });
  return { ...spread, isOver: spread.next === null };
}
