import { userOf } from '../data/data-users.ts';
import { pinnedNodeFromConstraints } from '../policy/pinned-node.ts';
import type { NodeLoss } from '../status/node-loss-status.ts';
import type { VolumeStatus } from '../status/volume-status.ts';
import { meetsConstraints } from './constraints.ts';
import { raftOf } from './quorum.ts';
import type { Member, ServiceView, SwarmView } from './swarm-view.ts';

/**
 * The fault tolerance of the services: for each node, those that do not recover by themselves if it fails. A node without
 * such services is omitted. Free memory and CPU are not considered, and neither are the dependencies between services.
 * @param volumes from the status. Without them, the backups are unknown
 * @returns undefined for a single node, if no service runs, or if the list would be empty while a service with data is down
 */
export function nodeLossesOf(swarm: SwarmView, volumes?: readonly VolumeStatus[]): NodeLoss[] | undefined {
  const { members, services, tasks } = swarm;
  const live = new Map(members.flatMap((member) => (member.state === 'down' ? [] : [[member.id, member] as const])));
  const hosts = new Map<string, Set<Member>>();
  for (const { serviceId, nodeId, desired } of tasks) {
    const member = nodeId !== null && desired === 'running' && live.get(nodeId);
    if (member) hosts.set(serviceId, (hosts.get(serviceId) ?? new Set<Member>()).add(member));
  }
  // A backup, a move or a restore stops a service, whose data still depends on its node.
  for (const service of services) {
    const pin = service.replicas === 0 && localDataOf(service).length > 0 ? pinnedNodeFromConstraints(service) : null;
    const member = pin === null ? undefined : [...live.values()].find(({ hostname }) => hostname === pin);
    if (member) hosts.set(service.id, new Set([member]));
  }
  if (members.length < 2 || hosts.size === 0) return undefined;

  const losses = new Map<string, NodeLoss['services']>();
  for (const service of services.toSorted((a, b) => a.name.localeCompare(b.name, 'en'))) {
    const [host, ...others] = hosts.get(service.id) ?? [];
    if (!host || others.length > 0 || userOf(service).isJob) continue;
    const loss = lossOf(service, host, members, volumes);
    if (loss) losses.set(host.hostname, [...(losses.get(host.hostname) ?? []), loss]);
  }
  const isDownWithData = (service: ServiceView): boolean =>
    !hosts.has(service.id) &&
    service.mode === 'replicated' &&
    service.replicas !== 0 &&
    localDataOf(service).length > 0;
  if (losses.size === 0 && services.some(isDownWithData)) return undefined;
  return [...losses.keys()].sort().map((node) => ({ node, services: losses.get(node) ?? [] }));
}

function localDataOf(service: ServiceView): readonly string[] {
  const { sources, remote, kinds } = userOf(service);
  return sources.filter((source) => !remote.includes(source) && kinds[source] !== 'scratch');
}

/** @param host has all tasks of the service */
function lossOf(
  service: ServiceView,
  host: Member,
  members: readonly Member[],
  volumes: readonly VolumeStatus[] | undefined,
): NodeLoss['services'][number] | null {
  const { name, constraints } = service;
  const fitsElsewhere = members.some(
    (other) =>
      other !== host &&
      other.state !== 'down' &&
      other.availability === 'active' &&
      meetsConstraints(constraints, other),
  );
  const losesQuorum = host.manager?.reachability === 'reachable' && raftOf(members).margin <= 0;
  const { isDiscarded, isGlobal } = userOf(service);
  const local = localDataOf(service);
  if (local.length === 0 || isDiscarded || (isGlobal && fitsElsewhere))
    return !fitsElsewhere ? { name, reason: 'Placement' } : losesQuorum ? { name, reason: 'Quorum' } : null;
  const reason = fitsElsewhere && !losesQuorum ? 'Unpinned' : 'Data';
  if (!volumes) return { name, reason };
  const backups = local.map(
    (source) =>
      volumes.find((volume) => volume.name === source && volume.node === host.hostname && volume.state !== 'Superseded')
        ?.lastBackupAt ?? null,
  );
  return { name, reason, lastBackupAt: backups.includes(null) ? null : (backups.sort()[0] ?? null) };
}
