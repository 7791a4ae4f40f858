import { describeDuration } from '../../../model/cluster-spec/duration.ts';
import { AWS_CLI, REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import type { DesiredPool } from '../../../model/desired.ts';
import { clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { Machine } from '../../../model/observed.ts';
import type { Wait } from '../../../model/plan.ts';
import type { Step } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { describeUnreachableEngine, intentOf } from '../nodes.ts';
import { setNode } from '../set-node.ts';
import { recheckAfter } from '../situation.ts';
import { leftBehindHold, volatileDataHold } from './left-behind.ts';
import { localDataHold } from './local-data.ts';
import { drainModeOf, isJob } from './placement.ts';
import { planSurge } from './surge.ts';
import {
  allowsDowntime,
  degradedServices,
  globalServicesAwaitedOn,
  servicesAwaitedOn,
  taskCountsLabel,
  withHeldBack,
} from './task-counts.ts';
import { unplaceable } from './unplaceable.ts';

/**
 * Node drains (safety.md 5). Before starting, skep reports any service that the drain would stop permanently. The node
 * is paused until jobs, updating services and start-first services have left it, and is then drained. The drain
 * completes when its tasks have stopped and every service is back to its previous number of running tasks.
 */

export type Drain =
  /** The next step of the drain or its preparation. */
  | { readonly kind: 'begin'; readonly step: Step }
  | { readonly kind: 'running'; readonly wait: Wait }
  | { readonly kind: 'over' }
  | { readonly kind: 'held'; readonly hold: Hold };

interface DrainRequest {
  readonly machine: Machine;
  readonly member: Member;
  readonly swarm: SwarmView;
  readonly pool: DrainPolicy;
  readonly now: number;
  readonly term: number;
  readonly why: string;
  /** Persisted in a node label, so that the next controller can continue the drain. */
  readonly intent: 'remove' | 'replace';
  /** Other nodes that are leaving at the same time and cannot receive tasks. */
  readonly leaving?: readonly Member[];
  /**
   * True if the provider will reclaim the node within minutes. The node is drained immediately, without safety checks
   * or moving services first.
   */
  readonly isUrgent?: boolean;
  /** True if the node retains its disk and returns to service. */
  readonly comesBack?: true;
  /** True if the spec accepts downtime, until the node returns, for services that fit nowhere else. */
  readonly maySpare?: true;
}
export type DrainPolicy = Pick<DesiredPool, 'localData' | 'rollout'>;

/**
 * Decides the next stage of one node's drain: a step, a wait, a hold, or `over` once the drain is complete. The node's
 * intent label and availability show how far an earlier reconciliation got.
 */
export function planDrain(cluster: string, request: DrainRequest): Drain {
  const { member, swarm } = request;
  const intent = intentOf(member);
  const isManagedDrain = intent === 'remove' || intent === 'replace';
  if (isManagedDrain && member.availability === 'drain')
    return waitUntilTimeout(cluster, request, pendingAfterDrain(request), endOfDrain(request));
  if (request.isUrgent) return { kind: 'begin', step: drainStep(request, 'drain', member.labels[LABEL.strength]) };
  const hold = drainSafetyHold(cluster, request);
  if (hold) return { kind: 'held', hold };
  const mustLeaveFirst = servicesAwaitedOn(member, swarm).filter(mustLeaveBeforeDrain);
  if (isManagedDrain && member.availability === 'pause') {
    const surge = planSurge(member, swarm);
    if (surge) return { kind: 'begin', step: surge };
    return waitUntilTimeout(
      cluster,
      request,
      pendingBeforeDrain(request, mustLeaveFirst),
      drainNow(cluster, request, member.labels[LABEL.strength]),
    );
  }
  if (mustLeaveFirst.length === 0) return drainNow(cluster, request);
  return {
    kind: 'begin',
    step: drainStep(request, 'pause', undefined, `${mustLeaveFirst.map(({ name }) => name).join(', ')} first`),
  };
}

/**
 * The result of a drain whose tasks have left. The removal waits for an unreachable engine while the swarm lists its node as
 * up, because skep cannot check the disk. Self-healing sees no fault in such a node, so that wait ends in a hold.
 */
function endOfDrain({ machine, member, pool, now, comesBack, isUrgent }: DrainRequest): Drain {
  const isSilent = machine.state === 'running' && machine.engine === null && member.state === 'ready';
  const isOverdue = now > drainStartOf(member, now) + pool.rollout.drainTimeoutMs;
  if (!isSilent || !isOverdue || comesBack || isUrgent) return { kind: 'over' };
  return {
    kind: 'held',
    hold: {
      reason: 'DrainTimedOut',
      what: `remove ${member.hostname}`,
      why: `the node is drained, but skep cannot check its disk: ${describeUnreachableEngine(machine)}`,
      ...clearedBy(
        `restore skep's access to the engine of ${machine.id}`,
        machine.instance
          ? commandStep('or stop the instance, so that the swarm lists it as down: ', AWS_CLI.stopInstance(machine.id))
          : 'or shut the machine down, so that the swarm lists it as down',
      ),
    },
  };
}

/**
 * Returns the step that drains the node. Returns a hold instead if the node will return to service, its pool protects
 * local data, and a job still running there would leave its data behind: the drain would restart that job on another
 * node.
 */
function drainNow(cluster: string, request: DrainRequest, taskCounts?: string): Drain {
  const { member, swarm, pool, intent, comesBack } = request;
  const protectsData = comesBack && pool.localData === 'Protect';
  const hold = protectsData
    ? leftBehindHold(cluster, request, swarm, `${intent} ${member.hostname}`, 'complete')
    : null;
  return hold ? { kind: 'held', hold } : { kind: 'begin', step: drainStep(request, 'drain', taskCounts) };
}

/**
 * Whether the drain waits for this service while the node is only paused. An updating service counts, because a task
 * that moves during an update gets the new spec, which may be broken.
 */
const mustLeaveBeforeDrain = (service: ServiceView): boolean =>
  isJob(service) || service.updating || drainModeOf(service) === 'surge';

interface AwaitedService {
  readonly service: ServiceView;
  readonly what: string;
}

const describeRemainingTasks = ({ name }: ServiceView): string => `tasks of ${name} are still running on the node`;

/**
 * The services that a paused node's drain still waits for, each with a message: those in `mustLeaveFirst`, and the
 * start-first (`skep.drain=surge`) services that have not recovered their task count. Empty if the drain may start.
 */
function pendingBeforeDrain(
  { member, swarm }: DrainRequest,
  mustLeaveFirst: readonly ServiceView[],
): readonly AwaitedService[] {
  const degraded = degradedServices(member, swarm).filter(({ service }) => drainModeOf(service) === 'surge');
  const describePending = (service: ServiceView): string =>
    isJob(service) || drainModeOf(service) === 'surge'
      ? describeRemainingTasks(service)
      : `${service.name} is being updated`;
  return [...mustLeaveFirst.map((service) => ({ service, what: describePending(service) })), ...degraded];
}

/**
 * The services that a drained node still waits for, each with a message: first those with tasks still running on it,
 * then those that have not recovered their task count elsewhere. Global services must stop too, unless the drain is
 * urgent. Empty once the drain is complete.
 */
function pendingAfterDrain({ member, swarm, maySpare, isUrgent }: DrainRequest): readonly AwaitedService[] {
  const stillRunning = (service: ServiceView): AwaitedService => ({ service, what: describeRemainingTasks(service) });
  const moving = servicesAwaitedOn(member, swarm).map(stillRunning);
  const stopping = isUrgent ? [] : globalServicesAwaitedOn(member, swarm).map(stillRunning);
  return [...(moving.length > 0 ? moving : degradedServices(member, swarm, maySpare)), ...stopping];
}

/**
 * Waits for the `awaited` services until the pool's drain timeout. Returns `next` if none is awaited, or if the timeout
 * has passed and the drain may be forced for all of them. Otherwise the timeout becomes a hold.
 */
function waitUntilTimeout(
  cluster: string,
  { machine, member, pool, now }: DrainRequest,
  awaited: readonly AwaitedService[],
  next: Drain,
): Drain {
  if (awaited.length === 0) return next;
  const describeAll = (services: readonly AwaitedService[]): string => services.map(({ what }) => what).join(', ');
  const since = drainStartOf(member, now);
  const until = since + pool.rollout.drainTimeoutMs;
  if (now <= until) {
    const what = `draining ${machine.id}: ${describeAll(awaited)}${now - since < SLOW_DRAIN_MS ? '' : describeDeadline(cluster, awaited, until)}`;
    return { kind: 'running', wait: { what, recheckMs: recheckAfter(now - since) } };
  }
  const blocking = awaited.filter(({ service }) => !mayForce(service, pool));
  if (blocking.length === 0) return next;
  return {
    kind: 'held',
    hold: {
      reason: 'DrainTimedOut',
      what: `remove ${member.hostname}`,
      why: `the drain has taken longer than ${describeDuration(pool.rollout.drainTimeoutMs)}, since ${formatUtcTime(since)}: ${describeAll(blocking)}`,
      ...clearedBy(
        'the tasks exit or move; or set onDrainTimeout: Force, a longer drainTimeout, or the previous count in the spec, or label the service skep.drain=force',
      ),
    },
  };
}

/** Most drains finish within this time. Only slower ones show the command that ends the wait. */
const SLOW_DRAIN_MS = 30_000;

const describeDeadline = (cluster: string, awaited: readonly AwaitedService[], until: number): string =>
  `, until ${formatUtcTime(until)} at most; to stop waiting: ${[...new Set(awaited.map(({ service }) => REMEDIATION_COMMANDS.skipInDrain(cluster, service.name)))].join('; ')}`;

/** Whether a drain that has timed out may continue without this service. Its label overrides the pool's policy. */
function mayForce(service: ServiceView, pool: DrainPolicy): boolean {
  const mode = drainModeOf(service);
  return mode === 'force' || (mode !== 'wait' && pool.rollout.onDrainTimeout === 'Force');
}

/** When the drain started. Defaults to now if the label is not a number. */
function drainStartOf(member: Member, now: number): number {
  const since = Number(member.labels[LABEL.since] || Number.NaN);
  return Number.isFinite(since) ? since : now;
}

/**
 * Returns the hold that forbids draining the node, or null if the drain is safe. A drain is unsafe if it would lose or
 * leave behind local data that the pool protects, or stop a service that cannot restart on another node and whose
 * downtime has not been accepted.
 */
export function drainSafetyHold(
  cluster: string,
  {
    machine,
    member,
    swarm,
    pool,
    intent,
    leaving,
    comesBack,
    maySpare,
  }: Omit<DrainRequest, 'now' | 'term' | 'why' | 'isUrgent'>,
): Hold | null {
  const what = `${intent} ${member.hostname}`;
  const volatileHold = volatileDataHold(cluster, { machine, member }, swarm, what, comesBack);
  if (volatileHold && pool.localData === 'Protect') return volatileHold;
  const dataHold = comesBack
    ? leftBehindHold(cluster, { machine, member }, swarm, what)
    : localDataHold(cluster, { machine, member }, swarm, intent);
  if (dataHold && pool.localData === 'Protect') return dataHold;
  const unschedulable = unplaceable(member, withHeldBack(swarm), leaving).filter(
    ({ service, lacksOnlyCapacity = false }) => !allowsDowntime(service, maySpare === true && lacksOnlyCapacity),
  );
  if (unschedulable.length === 0) return null;
  return {
    reason: 'Unplaceable',
    what,
    why: unschedulable
      .map(({ service, why }) => `service ${service.name} could not run on any node: ${why}`)
      .join('; '),
    ...clearedBy(
      ...new Map(unschedulable.map(({ remedy }) => remedy(cluster)).map((step) => [step.text, step])).values(),
      ...unschedulable.map(({ service }, i) =>
        commandStep(i === 0 ? 'or let skep stop it: ' : '', REMEDIATION_COMMANDS.stopInDrain(cluster, service.name)),
      ),
    ),
  };
}

/**
 * The step that pauses or drains the node, and stores the drain's intent, start time and task counts in its labels.
 * @param taskCounts the counts that were recorded when the node was paused. Defaults to the current counts
 */
function drainStep(request: DrainRequest, availability: 'pause' | 'drain', taskCounts?: string, detail?: string): Step {
  const { member, swarm, now, term, why, intent } = request;
  const labels = {
    ...member.labels,
    [LABEL.intent]: `${intent}:${term}`,
    [LABEL.since]: String(now),
    [LABEL.strength]: taskCounts ?? taskCountsLabel(member, swarm),
  };
  return setNode(member, { availability, labels, why: detail === undefined ? why : `${why}; ${detail}` });
}
