import type { NodeId } from '../../../model/ids.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { intentOf } from '../nodes.ts';
import { drainManner, isJob, isThere, nodesFor, tasksOn } from './placement.ts';
import { unplaceable } from './unplaceable.ts';

/** How many tasks of a service run, and which services still have tasks on a node that skep drains. */

/**
 * Services with a task on this node that a drain waits for, by name. Global services are left out, since they follow
 * their nodes, and so are services labelled `skep.drain=skip`. A node that is down has none: Docker lists its tasks as
 * running for a day.
 */
export function awaitedOn(member: Member, swarm: SwarmView): readonly ServiceView[] {
  if (member.state === 'down') return [];
  const here = new Set(tasksOn(member.id, swarm).flatMap((t) => (t.state === 'running' ? t.serviceId : [])));
  return swarm.services
    .filter((service) => here.has(service.id) && service.mode !== 'global' && drainManner(service) !== 'skip')
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * How many tasks of a service run and are to run, on Ready nodes that are not drained. Docker's `RunningTasks` counts
 * Down nodes too.
 */
function strengthOf(serviceId: string, swarm: SwarmView): number {
  const serving = new Set<NodeId | null>(
    swarm.members.filter((m) => m.state === 'ready' && m.availability !== 'drain').map((m) => m.id),
  );
  return swarm.tasks.filter(
    (t) => t.serviceId === serviceId && t.desired === 'running' && t.state === 'running' && serving.has(t.nodeId),
  ).length;
}

/** The note that skep puts on a node before its drain: `<service id>:<running> …`. */
export function strengthNote(member: Member, swarm: SwarmView): string {
  return awaitedOn(member, swarm)
    .filter((service) => !isJob(service))
    .map(({ id }) => `${id}:${strengthOf(id, swarm)}`)
    .join(' ');
}

/**
 * Services that run fewer tasks than the node's note says, though their declared replicas did not go down. One that may
 * be stopped (`skep.drain=force`) and fits nowhere is left out: it comes back with a node, and no wait brings it one.
 */
export function weakerThanNoted(
  member: Member,
  swarm: SwarmView,
  maySpare = false,
): readonly { readonly service: ServiceView; readonly what: string }[] {
  return (member.labels[LABEL.strength] ?? '').split(' ').flatMap((entry) => {
    const [id = '', before = '0'] = entry.split(':');
    const service = swarm.services.find((s) => s.id === id);
    if (!service || drainManner(service) === 'skip') return [];
    const wanted = Math.min(Number(before), service.replicas ?? 0);
    const running = strengthOf(id, swarm);
    if (mayBeAway(service, maySpare) && isStranded(service, swarm)) return [];
    return running < wanted ? [{ service, what: `${service.name} runs ${running} of ${wanted} tasks elsewhere` }] : [];
  });
}

/** Whether skep may stop the service though no other node takes it. */
export const mayBeAway = (service: ServiceView, maySpare: boolean): boolean => {
  const manner = drainManner(service);
  return manner === 'force' || (maySpare && manner !== 'wait');
};

/** The services with tasks that wait until the node is back, since they fit nowhere else. */
export const awayMeanwhile = (member: Member, swarm: SwarmView): readonly string[] =>
  unplaceable(member, withHeldBack(swarm)).map(({ service }) => service.name);

/** No node takes another task of the service, and none is on its way to one. */
const isStranded = (service: ServiceView, swarm: SwarmView): boolean =>
  nodesFor(service, withHeldBack(swarm)).length === 0 &&
  swarm.tasks.every((t) => t.serviceId !== service.id || t.nodeId === null || t.state === 'running' || !isThere(t));

/**
 * A rollout puts nodes that are held back into service again when tasks find no other place. So they count as room
 * here.
 */
export function withHeldBack(swarm: SwarmView): SwarmView {
  const members = swarm.members.map(
    (m): Member => (intentOf(m) === 'hold-back' ? { ...m, availability: 'active' } : m),
  );
  return { ...swarm, members };
}
