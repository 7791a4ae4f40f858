import { CURES } from '../../../model/commands.ts';
import type { Hold } from '../../../model/hold.ts';
import type { Machine } from '../../../model/observed.ts';
import { withoutPin } from '../../../model/policy/pin.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { isDiscarded } from '../../../model/swarm/local-thing.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { isKeeper, isNamed } from './local-data.ts';
import { isJob, isThere, tasksOn } from './placement.ts';

/**
 * Data that stays on a node while the task that uses it moves. The node keeps its disk and takes tasks again, but by
 * then Docker has started the task elsewhere with an empty volume, and leaves it there.
 */
export interface LeftBehind {
  readonly service: ServiceView;
  /** Volumes and folders, by name. */
  readonly data: readonly string[];
}

/**
 * What services would leave behind if their tasks had to leave this node. A service that is bound to it just waits.
 * @param desired `complete`: asks for jobs, which otherwise end before they have to leave
 */
export function leftBehind(
  { machine, member }: { readonly machine: Machine | null; readonly member: Member },
  swarm: SwarmView,
  desired: 'running' | 'complete' = 'running',
): readonly LeftBehind[] {
  if (isDiscarded(member.labels)) return [];
  const here = new Set(
    tasksOn(member.id, swarm).flatMap((task) => (task.desired === desired && isThere(task) ? task.serviceId : [])),
  );
  return swarm.services.flatMap((service) => {
    if (!here.has(service.id) || !isKeeper(service) || isBound(service, member, swarm)) return [];
    const data = dataOn(machine, service);
    return data.length > 0 ? [{ service, data }] : [];
  });
}

/**
 * Whether no other node may ever run the task. Nodes that are down, drained or full count too: they may be free before
 * this one is back.
 */
function isBound(service: ServiceView, member: Member, swarm: SwarmView): boolean {
  const { id, maxReplicasPerNode: most } = service;
  const { constraints } = withoutPin(service);
  const isFull = (other: Member): boolean =>
    most > 0 && tasksOn(other.id, swarm).filter((task) => task.serviceId === id && isThere(task)).length >= most;
  // A server that joined anew is still listed as the member that it was.
  const isOther = (other: Member): boolean =>
    other.id !== member.id && !(other.state === 'down' && other.hostname === member.hostname);
  return !swarm.members.some((other) => isOther(other) && meetsConstraints(constraints, other) && !isFull(other));
}

/**
 * Only volumes with names and folders of the host are found again. Docker removes a volume without a name together with
 * its task, wherever the next one starts; such a volume is known by its path in the container.
 */
function dataOn(machine: Machine | null, { localData, pluginData = [] }: ServiceView): readonly string[] {
  const things = machine?.things;
  const kindsOf = (data: string) => (things ?? []).flatMap(({ kind, name }) => (isNamed(name, data) ? [kind] : []));
  return [
    ...localData.filter((data) => {
      const kinds = kindsOf(data);
      return data.startsWith('/') && things ? kinds.includes('folder') : !kinds.includes('free');
    }),
    ...pluginData.filter((data) => kindsOf(data).includes('volume')),
  ];
}

/** Returns why tasks must not leave this node. Null: they may. */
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
    why: left
      .map(
        ({ service, data }) =>
          `service ${service.name} would start elsewhere without ${data.join(', ')} of ${hostname}`,
      )
      .join('; '),
    release: left.map(({ service }) => releaseOf(service, node.member, swarm)).join('; '),
  };
}

/** The next deployment of a stack would take out what was changed on its living service. */
function releaseOf(service: ServiceView, { id, hostname }: Member, swarm: SwarmView): string {
  const { name, deployment, displaced } = service;
  const isAlone = swarm.tasks.every((task) => task.serviceId !== service.id || !isThere(task) || task.nodeId === id);
  // The volume on this node may be an empty copy.
  const target = displaced?.from[0] ?? hostname;
  const constraint = `node.hostname==${target}`;
  if (deployment) {
    const bind = `add ${constraint} to its deploy.placement.constraints`;
    return `in the stack's file of ${name}: ${isAlone ? `${bind}, or ` : ''}add skep.data: discard to its deploy.labels, and it starts without its data`;
  }
  const discard = `let it start without its data: ${CURES.letServicesDataGo(name)}`;
  if (isJob(service)) return `${name} ends; or ${discard}`;
  return isAlone ? `bind ${name} to its data: ${CURES.bindToNode(name, target)}; or ${discard}` : discard;
}
