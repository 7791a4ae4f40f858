import { type DataUser, isServerOn, nameOfPlace, placeOf, userOf } from '../../model/data/data-users.ts';
import { needsOwnDisk, nodesRunning } from '../../model/data/volume-locations.ts';
import { isBind, isTemplate } from '../../model/data/volumes.ts';
import { remediedBy } from '../../model/diagnosis.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import type { Machine } from '../../model/observed.ts';
import { serviceSubject } from '../../model/problems/subject.ts';
import type { Notice } from '../../model/status/status.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { hasSharedBinds } from '../../model/swarm/local-data-item.ts';
import type { ServiceView, SwarmView } from '../../model/swarm/swarm-view.ts';
import { pinOf } from '../plan/backups/data-nodes.ts';
import { hostnameOf } from '../plan/backups/disk-identity.ts';
import { canShareNode } from '../plan/data/groups.ts';
import { isRemote, itemsOf, servicesBySource } from '../plan/data/users.ts';
import { type Node, nodesOf } from '../plan/nodes.ts';

/** How long an overlap that has ended is reported. */
const OVERLAP_REPORT_MS = 24 * 3_600_000;

/** The gate holds only what a deployment makes worse. A split or a second server that exists already is reported. */
export function sharedVolumeNotices(swarm: SwarmView, machines: readonly Machine[], now: number): Notice[] {
  const nodes = nodesOf({ machines }, swarm);
  // The container of a task that the swarm has given up runs for as long as its machine does.
  const liveNodes = nodes.flatMap(({ machine, member }) =>
    machine.state === 'stopped' || machine.isDead ? [] : (member?.id ?? []),
  );
  const tasks = swarm.tasks.filter(
    ({ desired, state, nodeId }) =>
      state === 'running' && (desired === 'running' || (nodeId && liveNodes.includes(nodeId))),
  );
  const databases = swarm.services.filter((service) => userOf(service).database?.location);
  return [...servicesBySource(swarm)].flatMap(([source, services]) => {
    if (isTemplate(source)) return [];
    const isShared =
      isRemote(source, services.map(userOf), { nodes }) ||
      (isBind(source) && services.some(({ labels }) => hasSharedBinds(labels)));
    const current = twoWriters(source, services, isShared, { ...swarm, services: databases, tasks });
    return [
      ...(current.length > 0 ? current : earlierWriters(source, services, nodes, now)),
      ...(isShared ? [] : groupsOf(source, services, swarm).flatMap((group) => split(source, group, swarm))),
    ];
  });
}

/** @param swarm with only the database servers, and the tasks that run */
function twoWriters(source: string, services: readonly ServiceView[], isShared: boolean, swarm: SwarmView): Notice[] {
  // Another volume may lead to the same directory.
  const places = services.map((service) => placeOf(userOf(service), source));
  const servers = swarm.services.filter((service) => {
    const user = userOf(service);
    return places.some((place) => isServerOn(user, nameOfPlace(user, user.writes, place) ?? ''));
  });
  if (servers.every((service) => userOf(service).isDiscarded)) return [];
  const tasks = servers.flatMap((service) =>
    swarm.tasks
      .filter(({ serviceId }) => serviceId === service.id)
      .map(({ nodeId, desired }) => ({
        name: service.name,
        nodeId,
        isReplaced: desired !== 'running',
        key: `${isShared || nodeId} ${userOf(service).database?.location?.path}`,
      })),
  );
  const rivals = tasks.filter((task) => tasks.some((other) => other !== task && other.key === task.key));
  const names = [...new Set(rivals.map(({ name }) => name))].sort();
  const [first] = names;
  if (first === undefined || !services.some(({ name }) => name === first)) return [];
  const old = rivals.find(({ isReplaced }) => isReplaced);
  const node = swarm.members.find(({ id }) => id === (old ?? rivals[0])?.nodeId)?.hostname;
  const common = { kind: 'TwoWriters', subject: serviceSubject(first) } as const;
  if (old)
    return [
      {
        ...common,
        what: `Docker has replaced the task of ${old.name} on ${node}, whose container may still write the data directory in ${source}, and two servers corrupt it`,
        ...remediedBy(`make sure that the old container on ${node} has stopped, and check the database`),
      },
    ];
  return [
    {
      ...common,
      what: `${names.length > 1 ? names.join(' and ') : `several tasks of ${first}`} run on one data directory in ${source}${isShared ? '' : ` on ${node}`}, which corrupts it`,
      ...remediedBy(
        names.length > 1
          ? `remove all but one of these services, and check the database; if one is no server, add ${LABEL.database}: client to its deploy.labels`
          : `set the replicas of ${first} to 1, and check the database`,
      ),
    },
  ];
}

/** An overlap lasts a few seconds, and no controller may have run then. The node's containers still show it. */
function earlierWriters(
  source: string,
  services: readonly ServiceView[],
  nodes: readonly Node[],
  now: number,
): Notice[] {
  const notices = nodes.flatMap((node) =>
    itemsOf(node, source).flatMap(({ overlap }): Notice[] => {
      const server = services.map(userOf).find((user) => user.name === overlap?.service && isServerOn(user, source));
      if (!overlap || !server || server.isDiscarded || now - overlap.endedAt > OVERLAP_REPORT_MS) return [];
      return [
        {
          kind: 'TwoWriters',
          subject: serviceSubject(server.name),
          what: `two containers of ${server.name} ran on one data directory in ${source} on ${hostnameOf(node)} until ${formatUtcTime(overlap.endedAt)}, which can corrupt it or lose writes`,
          ...remediedBy(
            'check the database, and restore a backup if it is damaged',
            `the report ends after a day, or when you remove the stopped containers of ${server.name} on ${hostnameOf(node)}`,
          ),
        },
      ];
    }),
  );
  return notices.slice(0, 1);
}

/**
 * The services that are meant to see the same files. The same path on every node may be shared storage, so a host directory
 * connects only the services of one stack, and only if one of them is pinned or a database.
 */
function groupsOf(source: string, services: readonly ServiceView[], { services: all }: SwarmView) {
  if (!isBind(source)) return [services];
  return [...new Set(services.flatMap((service) => userOf(service).stack ?? []))]
    .map((stack) => all.filter((service) => userOf(service).stack === stack && userOf(service).mounts.includes(source)))
    .filter((group) => group.every((service) => needsOwnDisk(service, source)))
    .filter((group) =>
      group.some((service) => pinOf(service) !== null || userOf(service).kinds[source] === 'exclusive'),
    );
}

function split(source: string, services: readonly ServiceView[], swarm: SwarmView): Notice[] {
  const sharers = services.filter((service) => !userOf(service).isJob && !userOf(service).isGlobal);
  const users = sharers.map(userOf);
  const writers = services.map(userOf).filter(({ writes, isJob }) => writes.includes(source) && !isJob);
  const isPerNode = ({ isGlobal, isOnePerNode, replicas }: DataUser): boolean =>
    isGlobal || (isOnePerNode && replicas > 1);
  // A displaced service has a notice of its own.
  if (writers.length === 0 || writers.some(isPerNode) || sharers.some(({ displaced }) => displaced)) return [];
  if (users.every(({ isDiscarded }) => isDiscarded) || sharers.some(({ updating }) => updating)) return [];
  const placed = sharers.map((service) => ({ name: service.name, nodes: nodesRunning(service, swarm) }));
  const nodes = [...new Set(placed.flatMap((service) => service.nodes))].sort();
  if (nodes.length < 2 || !canShareNode(users, { swarm })) return [];
  const copies = nodes.map(
    (node) => `${node} (${placed.flatMap((one) => (one.nodes.includes(node) ? one.name : [])).join(', ')})`,
  );
  return [
    {
      kind: 'VolumeSplit',
      subject: serviceSubject(writers.map(({ name }) => name).sort()[0] ?? ''),
      what: isBind(source)
        ? `the directory ${source} has separate data on ${copies.join(' and ')}, unless it is shared storage`
        : `the volume ${source} has separate data on ${copies.join(' and ')}, because a local volume is not shared between nodes`,
      ...remediedBy(
        'to share it, merge the copies on one node, and constrain its services to that node with node.hostname==NODE',
        `for a copy on each node, set deploy.placement.max_replicas_per_node to 1, or ${LABEL.data}: discard for a cache`,
      ),
    },
  ];
}
