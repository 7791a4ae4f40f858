import type { NodeId } from '../ids.ts';
import { hasSharedBinds, type LocalDataItem } from '../swarm/local-data-item.ts';
import { tasksOfService } from '../swarm/service-tasks.ts';
import type { ServiceView, SwarmView } from '../swarm/swarm-view.ts';
import { copiesUsedBy, isBind, nodesOfCopies, type VolumeCopy } from './volumes.ts';

/** Host names of the nodes that run a task of the service, sorted. */
export function nodesRunning({ id }: Pick<ServiceView, 'id'>, { tasks, members }: SwarmView): readonly string[] {
  const ids = new Set(
    tasksOfService(id, { tasks }).flatMap(({ desired, state, nodeId }) =>
      desired === 'running' && state === 'running' ? [nodeId] : [],
    ),
  );
  return [...new Set(members.flatMap((member) => (ids.has(member.id) ? member.hostname : [])))].sort();
}

/** False for a host directory that is declared as shared storage, or probably is that, because it has several replicas. */
export const needsOwnDisk = ({ replicas, labels }: ServiceView, source: string): boolean =>
  !isBind(source) || ((replicas ?? 1) <= 1 && !hasSharedBinds(labels));

/** Sets `displaced` on each service that left a node with its volumes, and runs on a node that did not have them. */
export function withDisplacements(swarm: SwarmView, copies: readonly VolumeCopy[]): SwarmView {
  const services = swarm.services.map((service) => {
    const own = copiesUsedBy(service, copies).filter(({ source }) => needsOwnDisk(service, source));
    if (own.length === 0) return service;
    const running = nodesRunning(service, swarm);
    const nodesWith = (source: string) => nodesOfCopies(own.filter((copy) => copy.source === source));
    const left = own.filter(
      ({ source, disk }) =>
        !running.includes(disk?.node ?? '') && running.some((node) => !nodesWith(source).includes(node)),
    );
    const volumes = [...new Set(left.map(({ source }) => source))];
    const to = running.filter((node) => volumes.some((volume) => !nodesWith(volume).includes(node)));
    return left.length > 0 ? { ...service, displaced: { volumes, from: nodesOfCopies(left), to } } : service;
  });
  return services.some(({ displaced }) => displaced) ? { ...swarm, services } : swarm;
}

/** `shop_db runs on w1, but its earlier volume shop_data is on m1`. */
export function describeDisplacement(
  name: string,
  { volumes, from, to }: NonNullable<ServiceView['displaced']>,
): string {
  const earlier = volumes.length === 1 ? `volume ${volumes[0]} is` : `volumes ${volumes.join(', ')} are`;
  const caveat = volumes.every(isBind) ? ', unless that is shared storage' : '';
  return `${name} runs on ${to.join(', ')}, but its earlier ${earlier} on ${from.join(', ')}${caveat}`;
}

/**
 * Host names of the nodes that do not run the service but may have an earlier copy of its volumes: they list one, or
 * the swarm still lists a stopped task there. If there are any, the copy in use may be an empty one.
 * @param localDataOn what is on a node's disk, as far as that is known
 */
export function nodesWithOtherCopies(
  service: ServiceView,
  volumes: readonly string[],
  { members, tasks }: SwarmView,
  localDataOn: (node: NodeId) => readonly LocalDataItem[] | null | undefined,
): readonly string[] {
  const serviceTasks = tasks.filter(({ serviceId }) => serviceId === service.id);
  const activeNodes = members.filter(({ id }) =>
    serviceTasks.some(({ nodeId, desired }) => nodeId === id && desired === 'running'),
  );
  const others = members.filter(({ id, hostname }) => {
    if (activeNodes.some((member) => member.hostname === hostname)) return false;
    const items = localDataOn(id);
    return items
      ? items.some(({ kind, name }) => kind === 'volume' && volumes.includes(name))
      : serviceTasks.some(({ nodeId }) => nodeId === id);
  });
  return [...new Set(others.map(({ hostname }) => hostname))].sort();
}
