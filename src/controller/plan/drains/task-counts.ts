import type { NodeId } from '../../../model/ids.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { intentOf } from '../nodes.ts';
import { drainModeOf, isJob, nodesFor, occupiesNode, tasksOn } from './placement.ts';
import { unplaceable } from './unplaceable.ts';

/** Counts a service's running tasks, and finds the services that still have tasks on a draining node. */

/**
 * The services with a running task on this node, which its drain waits for, sorted by name. Excludes services labelled
 * `skep.drain=skip`. Empty for a down node, whose tasks Docker lists as running for a day.
 */
function awaitedOn(member: Member, swarm: SwarmView): readonly ServiceView[] {
  if (member.state === 'down') return [];
  const servicesOnNode = new Set(tasksOn(member.id, swarm).flatMap((t) => (t.state === 'running' ? t.serviceId : [])));
  return swarm.services
    .filter((service) => servicesOnNode.has(service.id) && drainModeOf(service) !== 'skip')
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * The services that this node's drain waits for until their tasks have moved to other nodes, or have completed if they
 * are jobs. Excludes global services and those labelled `skep.drain=skip`.
 */
export const servicesAwaitedOn = (member: Member, swarm: SwarmView): readonly ServiceView[] =>
  awaitedOn(member, swarm).filter(({ mode }) => mode !== 'global');

/**
 * The global services that this node's drain waits for. Their tasks do not move, but need their `stop_grace_period`
 * once the node is drained.
 */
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

/**
 * The value of the node label that records, before a drain, how many tasks each of the node's replicated services runs
 * in the whole swarm: `<service id>:<running> …`. `degradedServices` later compares against these counts.
 */
export function taskCountsLabel(member: Member, swarm: SwarmView): string {
  return servicesAwaitedOn(member, swarm)
    .filter((service) => !isJob(service))
    .map(({ id }) => `${id}:${runningTaskCountOf(id, swarm)}`)
    .join(' ');
}

/**
 * The services that have not recovered from this node's drain, each with a message: they run fewer tasks than its label
 * recorded, without having been scaled down. Excludes services labelled `skep.drain=skip`, and those that may be
 * stopped (`allowsDowntime`) and fit nowhere, because waiting would not help them.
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

/**
 * Whether skep may stop the service even if no other node can run it. The label `skep.drain=force` always allows that,
 * and `skep.drain=wait` never does.
 * @param maySpare the answer for other services: true if downtime is accepted until the node returns, as for a reboot
 */
export const allowsDowntime = (service: ServiceView, maySpare: boolean): boolean => {
  const mode = drainModeOf(service);
  return mode === 'force' || (maySpare && mode !== 'wait');
};

/**
 * The names of the services with a task that cannot restart on another node if this one is drained. Tasks that only
 * lack capacity stay pending until the node returns.
 */
export const servicesDownDuringDrain = (member: Member, swarm: SwarmView): readonly string[] =>
  unplaceable(member, withHeldBack(swarm)).map(({ service }) => service.name);

/** Whether no node can run another task of the service, and no task is starting. */
const isStranded = (service: ServiceView, swarm: SwarmView): boolean =>
  nodesFor(service, withHeldBack(swarm)).length === 0 &&
  swarm.tasks.every(
    (t) => t.serviceId !== service.id || t.nodeId === null || t.state === 'running' || !occupiesNode(t),
  );

/**
 * The swarm with its held-back nodes active, for placement checks. A rollout holds back (pauses) outdated nodes, but
 * reactivates them when tasks fit nowhere else.
 */
export function withHeldBack(swarm: SwarmView): SwarmView {
  const members = swarm.members.map(
    (m): Member => (intentOf(m) === 'hold-back' ? { ...m, availability: 'active' } : m),
  );
  return { ...swarm, members };
}
