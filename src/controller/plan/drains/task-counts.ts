import type { NodeId } from '../../../model/ids.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { intentOf } from '../nodes.ts';
import { drainModeOf, isJob, nodesFor, occupiesNode, tasksOn } from './placement.ts';
import { unplaceable } from './unplaceable.ts';

/** Counts a service's running tasks, and finds the services that still have tasks on a draining node. */

/**
 * The services on this node that a drain waits for, sorted by name. Excludes services labelled `skep.drain=skip`. Empty
 * for a down node, whose tasks Docker lists as running for a day.
 */
function awaitedOn(member: Member, swarm: SwarmView): readonly ServiceView[] {
  if (member.state === 'down') return [];
  const servicesOnNode = new Set(tasksOn(member.id, swarm).flatMap((t) => (t.state === 'running' ? t.serviceId : [])));
  return swarm.services
    .filter((service) => servicesOnNode.has(service.id) && drainModeOf(service) !== 'skip')
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The awaited services whose tasks must move to other nodes, or complete if they are jobs. */
export const servicesAwaitedOn = (member: Member, swarm: SwarmView): readonly ServiceView[] =>
  awaitedOn(member, swarm).filter(({ mode }) => mode !== 'global');

/** The awaited services whose tasks do not move, but need their `stop_grace_period` once the node is drained. */
export const globalServicesAwaitedOn = (member: Member, swarm: SwarmView): readonly ServiceView[] =>
  awaitedOn(member, swarm).filter(({ mode }) => mode === 'global');

/**
 * Counts a service's tasks whose actual and desired state is running, on Ready nodes that are not drained. Docker's
 * `RunningTasks` also counts Down nodes.
 */
function runningTaskCountOf(serviceId: string, swarm: SwarmView): number {
  const serving = new Set<NodeId | null>(
    swarm.members.filter((m) => m.state === 'ready' && m.availability !== 'drain').map((m) => m.id),
  );
  return swarm.tasks.filter(
    (t) => t.serviceId === serviceId && t.desired === 'running' && t.state === 'running' && serving.has(t.nodeId),
  ).length;
}

/** The label value that records task counts before a drain: `<service id>:<running> …`. */
export function taskCountsLabel(member: Member, swarm: SwarmView): string {
  return servicesAwaitedOn(member, swarm)
    .filter((service) => !isJob(service))
    .map(({ id }) => `${id}:${runningTaskCountOf(id, swarm)}`)
    .join(' ');
}

/**
 * Services that run fewer tasks than recorded in the node's label, without having been scaled down. Excludes a service
 * that may be stopped (`skep.drain=force`) and fits nowhere, because it needs a node and waiting would not help.
 */
export function degradedServices(
  member: Member,
  swarm: SwarmView,
  maySpare = false,
): readonly { readonly service: ServiceView; readonly what: string }[] {
  return (member.labels[LABEL.strength] ?? '').split(' ').flatMap((entry) => {
    const [id = '', countBeforeDrain = '0'] = entry.split(':');
    const service = swarm.services.find((s) => s.id === id);
    if (!service || drainModeOf(service) === 'skip') return [];
    const expected = Math.min(Number(countBeforeDrain), service.replicas ?? 0);
    const running = runningTaskCountOf(id, swarm);
    if (allowsDowntime(service, maySpare) && isStranded(service, swarm)) return [];
    return running < expected
      ? [{ service, what: `${service.name} has ${running} of ${expected} tasks running on other nodes` }]
      : [];
  });
}

/** Whether skep may stop the service even if no other node can run it. */
export const allowsDowntime = (service: ServiceView, maySpare: boolean): boolean => {
  const mode = drainModeOf(service);
  return mode === 'force' || (maySpare && mode !== 'wait');
};

/** The services that fit nowhere else, whose tasks stay pending until the node returns. */
export const servicesDownDuringDrain = (member: Member, swarm: SwarmView): readonly string[] =>
  unplaceable(member, withHeldBack(swarm)).map(({ service }) => service.name);

/** Whether no node can run another task of the service, and no task is starting. */
const isStranded = (service: ServiceView, swarm: SwarmView): boolean =>
  nodesFor(service, withHeldBack(swarm)).length === 0 &&
  swarm.tasks.every(
    (t) => t.serviceId !== service.id || t.nodeId === null || t.state === 'running' || !occupiesNode(t),
  );

/** Treats held-back nodes as available, because a rollout reactivates them when tasks fit nowhere else. */
export function withHeldBack(swarm: SwarmView): SwarmView {
  const members = swarm.members.map(
    (m): Member => (intentOf(m) === 'hold-back' ? { ...m, availability: 'active' } : m),
  );
  return { ...swarm, members };
}
