import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import { commandStep, type NextStep } from '../../../model/diagnosis.ts';
import type { NodeId } from '../../../model/ids.ts';
import type { Member, ServiceView, SwarmView, TaskView } from '../../../model/swarm/swarm-view.ts';
import {
  acceptsTasks,
  capacitiesOf,
  type DisplacedTask,
  drainModeOf,
  isUpdatePaused,
  type NodeCapacity,
  occupiesNode,
  pausedUpdateRemedy,
  placeDisplacedTasks,
  tasksOn,
  unschedulableReason,
} from './placement.ts';

export interface Unplaceable extends UnplaceableReason {
  readonly service: ServiceView;
}

/** Why a stopped task would not be replaced. */
interface UnplaceableReason {
  readonly why: string;
  /** What the operator can do to get a replacement task. */
  readonly remedy: (cluster: string) => NextStep;
  /** True if the task restarts as soon as a node has capacity. */
  readonly lacksOnlyCapacity?: true;
}

const FREE_CAPACITY_ADVICE = 'free up capacity on another node or change the service';

/**
 * Replicated services with a task on this node that could not be rescheduled after a drain, each with the reason.
 * Excludes services labelled `skep.drain=skip`. A down node has no tasks that a drain could stop.
 * @param leaving members that are drained together with this one
 */
export function unplaceable(member: Member, swarm: SwarmView, leaving: readonly Member[] = []): readonly Unplaceable[] {
  const leavingIds = new Set([member, ...leaving].filter(({ state }) => state !== 'down').map(({ id }) => id));
  const displaced = displacedFrom(leavingIds, swarm);
  const onThisNode = displaced.filter(({ task }) => task.nodeId === member.id);
  if (onThisNode.length === 0) return [];
  const capacities = capacitiesOf(
    swarm.members.filter((m) => acceptsTasks(m) && !leavingIds.has(m.id)),
    swarm,
  );
  const placements = placeDisplacedTasks(
    displaced.filter(({ task, service }) => reasonCannotRestart(task, service, swarm) === null),
    capacities,
  );
  const byService = new Map<string, Unplaceable>();
  for (const { task, service } of onThisNode) {
    const reason =
      reasonCannotRestart(task, service, swarm) ??
      (placements.get(task.id) === null ? noCapacity(service, capacities) : null);
    const existing = byService.get(service.id);
    // Prefer a permanent reason: one task may only lack capacity while another can never restart.
    if (reason !== null && (!existing || existing.lacksOnlyCapacity)) byService.set(service.id, { service, ...reason });
  }
  return [...byService.values()];
}

const noCapacity = (service: ServiceView, capacities: readonly NodeCapacity[]): UnplaceableReason => ({
  why: unschedulableReason(service, capacities) ?? 'the other nodes lack capacity for all tasks that move together',
  remedy: () => ({ text: FREE_CAPACITY_ADVICE }),
  lacksOnlyCapacity: true,
});

/**
 * The first replicated service on the node with a task that would not restart after a drain, regardless of capacity.
 * Null if there is none. Ignores services labelled `skep.drain=force` or `skip`.
 */
export function permanentlyStoppedByDrain(member: Member, swarm: SwarmView): Unplaceable | null {
  for (const { task, service } of displacedFrom(new Set([member.id]), swarm)) {
    const reason = drainModeOf(service) === 'force' ? null : reasonCannotRestart(task, service, swarm);
    if (reason) return { service, ...reason };
  }
  return null;
}

/**
 * The tasks of replicated services that draining these nodes would move. Excludes services labelled `skep.drain=skip`.
 */
function displacedFrom(nodes: ReadonlySet<NodeId>, swarm: SwarmView): readonly DisplacedTask[] {
  const movableServices = new Map(
    swarm.services.filter((s) => s.mode === 'replicated' && drainModeOf(s) !== 'skip').map((s) => [s.id, s]),
  );
  return [...nodes].flatMap((node) =>
    tasksOn(node, swarm).flatMap((task) => {
      const service = movableServices.get(task.serviceId);
      return service && task.desired === 'running' && occupiesNode(task) ? [{ task, service }] : [];
    }),
  );
}

/**
 * Returns why Docker would not create a working replacement for this task, or null if it would (swarmkit,
 * orchestrator/restart).
 */
function reasonCannotRestart(
  { restarts, spared }: TaskView,
  service: ServiceView,
  swarm: SwarmView,
): UnplaceableReason | null {
  const { name, restart, restartMaxAttempts } = service;
  if (spared) {
    const why = 'its update is paused, and a rescheduled task would get the spec that failed';
    return { why, remedy: (cluster) => pausedUpdateRemedy(cluster, service) };
  }
  if (drainModeOf(service) === 'surge' && isUpdatePaused(service, swarm)) {
    const why = 'its update is paused, and moving the service start-first would restart that update';
    return { why, remedy: (cluster) => pausedUpdateRemedy(cluster, service) };
  }
  if (restart === 'none')
    return {
      why: 'its restart condition is none: a task that is stopped is not replaced',
      remedy: () => ({ text: FREE_CAPACITY_ADVICE }),
    };
  if (restartMaxAttempts > 0 && restarts >= restartMaxAttempts) {
    const why = `its ${restartMaxAttempts} restart attempts are exhausted, and each rescheduling uses one`;
    return {
      why,
      remedy: (cluster) => commandStep('', REMEDIATION_COMMANDS.forceUpdate(cluster, name), ' resets the count'),
    };
  }
  return null;
}
