import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import type { Hold } from '../../../model/hold.ts';
import type { Machine } from '../../../model/observed.ts';
import { withoutPin } from '../../../model/policy/pin.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { isDiscarded } from '../../../model/swarm/local-data-item.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { hasProtectedData, matchesMountName } from './local-data.ts';
import { isJob, occupiesNode, tasksOn } from './placement.ts';

/**
 * Data that stays on a node when its task moves. The node retains its disk and returns to service, but by then Docker
 * has started the task elsewhere with an empty volume, and does not move it back.
 */
export interface LeftBehind {
  readonly service: ServiceView;
  /** Names of volumes and host directories. */
  readonly data: readonly string[];
}

/**
 * The data that services would leave behind if their tasks left this node. A service pinned to the node waits for it
 * instead.
 * @param desired `complete` checks jobs, which normally finish before they have to leave
 */
export function leftBehind(
  { machine, member }: { readonly machine: Machine | null; readonly member: Member },
  swarm: SwarmView,
  desired: 'running' | 'complete' = 'running',
): readonly LeftBehind[] {
  if (isDiscarded(member.labels)) return [];
  const here = new Set(
    tasksOn(member.id, swarm).flatMap((task) => (task.desired === desired && occupiesNode(task) ? task.serviceId : [])),
  );
  return swarm.services.flatMap((service) => {
    if (!here.has(service.id) || !hasProtectedData(service) || isBound(service, member, swarm)) return [];
    const data = dataOn(machine, service);
    return data.length > 0 ? [{ service, data }] : [];
  });
}

/**
 * Whether no other node can ever run the task. Down, drained and full nodes count as candidates, because they may
 * become available before this one returns.
 */
function isBound(service: ServiceView, member: Member, swarm: SwarmView): boolean {
  const { id, maxReplicasPerNode: most } = service;
  const { constraints } = withoutPin(service);
  const isFull = (other: Member): boolean =>
    most > 0 && tasksOn(other.id, swarm).filter((task) => task.serviceId === id && occupiesNode(task)).length >= most;
  // A server that rejoined is also still listed under its previous member.
  const isOther = (other: Member): boolean =>
    other.id !== member.id && !(other.state === 'down' && other.hostname === member.hostname);
  return !swarm.members.some((other) => isOther(other) && meetsConstraints(constraints, other) && !isFull(other));
}

/**
 * Only named volumes and bind mounts outlive a task. Docker removes an anonymous volume with its task, wherever the
 * next one starts. Anonymous volumes are identified by their container path.
 */
function dataOn(machine: Machine | null, { localData, pluginData = [] }: ServiceView): readonly string[] {
  const things = machine?.things;
  const kindsOf = (data: string) =>
    (things ?? []).flatMap(({ kind, name }) => (matchesMountName(name, data) ? [kind] : []));
  return [
    ...localData.filter((data) => {
      const kinds = kindsOf(data);
      return data.startsWith('/') && things ? kinds.includes('folder') : !kinds.includes('free');
    }),
    ...pluginData.filter((data) => kindsOf(data).includes('volume')),
  ];
}

/** Returns the hold that keeps tasks on this node, or null if they may leave. */
export function leftBehindHold(
  node: { readonly machine: Machine | null; readonly member: Member },
  swarm: SwarmView,
  what: string,
  desired?: 'complete',
): Hold | null {
  const left = leftBehind(node, swarm, desired);
  if (left.length === 0) return null;
  const { hostname } = node.member;
  return {
    reason: 'LocalDataHeld',
    what,
    ...(node.machine && { machine: node.machine.id }),
    why: left
      .map(
        ({ service, data }) =>
          `service ${service.name} would start on another node without ${data.join(', ')} on ${hostname}`,
      )
      .join('; '),
    release: left.map(({ service }) => releaseOf(service, node.member, swarm)).join('; '),
  };
}

/**
 * For a stack's service, suggests editing the compose file, because the next deployment would revert a change to the
 * live service.
 */
function releaseOf(service: ServiceView, { id, hostname }: Member, swarm: SwarmView): string {
  const { name, deployment, displaced } = service;
  const isAlone = swarm.tasks.every(
    (task) => task.serviceId !== service.id || !occupiesNode(task) || task.nodeId === id,
  );
  // The volume on this node may be an empty copy.
  const target = displaced?.from[0] ?? hostname;
  const constraint = `node.hostname==${target}`;
  if (deployment) {
    const bind = `add ${constraint} to its deploy.placement.constraints`;
    return `in the compose file of ${name}: ${isAlone ? `${bind}, or ` : ''}add skep.data: discard to its deploy.labels to let it start without its data`;
  }
  const discard = `let it start without its data: ${REMEDIATION_COMMANDS.letServicesDataGo(name)}`;
  if (isJob(service)) return `${name} finishes; or ${discard}`;
  return isAlone ? `pin ${name} to its data: ${REMEDIATION_COMMANDS.bindToNode(name, target)}; or ${discard}` : discard;
}
