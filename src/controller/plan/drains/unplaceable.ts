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

/** Why no other task would run in place of a stopped one. */
interface Loss {
  readonly why: string;
  /** What the operator can do so that another task runs. */
  readonly release: string;
  /** True: it starts again as soon as a node has room for it. */
  readonly isOnlyRoom?: true;
}

const ELSEWHERE = 'make room for it elsewhere or change the service';

/**
 * Replicated services with a task on this node that would run nowhere after its drain, each with the reason. Services
 * labelled `skep.drain=skip` are left out. A node that is down has no task that a drain could stop.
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
    // One task may start again once there is room, and another one never.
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
 * The first replicated service here with a task that would not run again after a drain, whatever room there is
 * elsewhere. Null: there is none.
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
 * Returns why Docker would make no working task in place of this one. Null: it would (swarmkit, orchestrator/restart).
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
