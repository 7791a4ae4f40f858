import { CURES } from '../../../model/commands.ts';
import type { NodeId } from '../../../model/ids.ts';
import type { Member, ServiceView, SwarmView, TaskView } from '../../../model/swarm/swarm-view.ts';
import {
  type Displaced,
  drainManner,
  endOfPause,
  isThere,
  isUpdatePaused,
  type Room,
  roomsOf,
  takesTasks,
  tasksOn,
  whereTo,
  whyNowhere,
} from './placement.ts';

export interface Unplaceable extends Loss {
  readonly service: ServiceView;
}

/** Why a stopped task would not be replaced. */
interface Loss {
  readonly why: string;
  /** What the operator can do to get a replacement task. */
  readonly release: string;
  /** True if the task restarts as soon as a node has capacity. */
  readonly isOnlyRoom?: true;
}

const ELSEWHERE = 'make room for it elsewhere or change the service';

/**
 * Replicated services with a task on this node that could not be rescheduled after a drain, each with the reason.
 * Excludes services labelled `skep.drain=skip`. A down node has no tasks that a drain could stop.
 * @param leaving members that are drained together with this one
 */
export function unplaceable(member: Member, swarm: SwarmView, leaving: readonly Member[] = []): readonly Unplaceable[] {
  const gone = new Set([member, ...leaving].filter(({ state }) => state !== 'down').map(({ id }) => id));
  const displaced = displacedFrom(gone, swarm);
  const here = displaced.filter(({ task }) => task.nodeId === member.id);
  if (here.length === 0) return [];
  const rooms = roomsOf(
    swarm.members.filter((m) => takesTasks(m) && !gone.has(m.id)),
    swarm,
  );
  const places = whereTo(
    displaced.filter(({ task, service }) => whyOver(task, service, swarm) === null),
    rooms,
  );
  const found = new Map<string, Unplaceable>();
  for (const { task, service } of here) {
    const loss = whyOver(task, service, swarm) ?? (places.get(task.id) === null ? noRoom(service, rooms) : null);
    const first = found.get(service.id);
    // Prefer a permanent reason: one task may only lack capacity while another can never restart.
    if (loss !== null && (!first || first.isOnlyRoom)) found.set(service.id, { service, ...loss });
  }
  return [...found.values()];
}

const noRoom = (service: ServiceView, rooms: readonly Room[]): Loss => ({
  why: whyNowhere(service, rooms) ?? 'the other nodes have no room for all tasks that move together',
  release: ELSEWHERE,
  isOnlyRoom: true,
});

/**
 * The first replicated service on the node with a task that would not restart after a drain, regardless of capacity, or
 * null.
 */
export function endedBy(member: Member, swarm: SwarmView): Unplaceable | null {
  for (const { task, service } of displacedFrom(new Set([member.id]), swarm)) {
    const loss = drainManner(service) === 'force' ? null : whyOver(task, service, swarm);
    if (loss) return { service, ...loss };
  }
  return null;
}

function displacedFrom(nodes: ReadonlySet<NodeId>, swarm: SwarmView): readonly Displaced[] {
  const moved = new Map(
    swarm.services.filter((s) => s.mode === 'replicated' && drainManner(s) !== 'skip').map((s) => [s.id, s]),
  );
  return [...nodes].flatMap((node) =>
    tasksOn(node, swarm).flatMap((task) => {
      const service = moved.get(task.serviceId);
      return service && task.desired === 'running' && isThere(task) ? [{ task, service }] : [];
    }),
  );
}

/**
 * Returns why Docker would not create a working replacement for this task, or null if it would (swarmkit,
 * orchestrator/restart).
 */
function whyOver({ restarts, spared }: TaskView, service: ServiceView, swarm: SwarmView): Loss | null {
  const { name, restart, restartMaxAttempts } = service;
  if (spared) {
    const why = 'its update is paused, and a task that moves would get the spec that failed';
    return { why, release: endOfPause(service) };
  }
  if (drainManner(service) === 'surge' && isUpdatePaused(service, swarm)) {
    const why = 'its update is paused, and moving the service start-first would restart that update';
    return { why, release: endOfPause(service) };
  }
  if (restart === 'none')
    return { why: 'its restart condition is none: a task that is stopped does not come back', release: ELSEWHERE };
  if (restartMaxAttempts > 0 && restarts >= restartMaxAttempts) {
    const why = `its ${restartMaxAttempts} restart attempts are used up, and each move takes one`;
    return { why, release: `${CURES.startAnew(name)} begins to count anew` };
  }
  return null;
}
