import { lastGoodOf } from '../../model/data/backups.ts';
import { backsUp, describeDatabase, userOf } from '../../model/data/data-users.ts';
import { recordedCopies } from '../../model/data/legacy-volumes.ts';
import { servicesInMove } from '../../model/data/move.ts';
import { moveSourceOf } from '../../model/data/move-source.ts';
import { withRecordedDisplacements } from '../../model/data/recorded-displacements.ts';
import { nodesRunning } from '../../model/data/volume-locations.ts';
import { isCurrent, type VolumeCopy } from '../../model/data/volumes.ts';
import { isoTime } from '../../model/iso-time.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { VolumeStatus } from '../../model/status/volume-status.ts';
import type { ServiceView, SwarmView } from '../../model/swarm/swarm-view.ts';
import { servicesBySource } from '../plan/data/users.ts';
import { isMoveInProgress } from '../plan/moves/moves.ts';
import type { StatusInput } from './status-input.ts';

/** The copies of volumes in the record. While the swarm is unreachable, the previous list stays. */
export function volumesStatusOf({ observed, record, before }: StatusInput): Pick<ClusterStatus, 'volumes'> {
  const swarm =
    observed.swarm.ok && observed.swarm.value ? withRecordedDisplacements(observed.swarm.value, record) : null;
  if (!swarm || !record) return record && before?.status.volumes ? { volumes: before.status.volumes } : {};
  const volumes = recordedCopies(record, swarm.services)
    .map((copy) => statusOf(copy, record, swarm))
    .sort((a, b) => (`${a.name} ${a.node}` < `${b.name} ${b.node}` ? -1 : 1));
  return volumes.length > 0 ? { volumes } : {};
}

function statusOf(copy: VolumeCopy, record: ClusterRecord, swarm: SwarmView): VolumeStatus {
  const { source, disk, database, mark, users: recorded } = copy;
  const mounting = isCurrent(copy) ? [...new Set(servicesBySource(swarm).get(source))] : [];
  const holders = mounting.filter(({ name }) => recorded.includes(name));
  // The record does not name jobs and global services.
  const globals = mounting.filter((service) => userOf(service).isGlobal && !userOf(service).isJob);
  const users = [...new Set([...holders, ...globals, ...mounting.filter((service) => userOf(service).isJob)])].map(
    ({ name }) => name,
  );
  const { services = {}, released = {} } = record.backups ?? {};
  const backups = [
    ...mounting
      .flatMap((service) => (backsUp(userOf(service), source) && services[service.name]) || [])
      .map((entry) => (disk && entry.displacedFrom?.includes(disk.node) ? entry.displacedGood : lastGoodOf(entry))),
    ...(isCurrent(copy) && copy.backup ? recorded.map((name) => released[name]?.good) : []),
  ];
  const times = backups.flatMap((backup) => backup?.at ?? []);
  const [lastUser] = recorded;
  const moved = moveSourceOf(copy, record, swarm.services);
  return {
    name: source,
    node: disk?.node ?? null,
    state: stateOf(copy, holders, record, swarm, globals.length > 0),
    users,
    ...(users.length === 0 && lastUser !== undefined && { lastUser }),
    contents: mark === 'emptied' ? 'empty' : database ? describeDatabase(database) : 'files',
    lastBackupAt: times.length > 0 ? isoTime(Math.max(...times)) : null,
    ...(moved && {
      moveSource: {
        until: isoTime(moved.until),
        services: [...moved.services],
        isDiverged: moved.isDiverged,
        ...(moved.restoredFrom !== undefined && { restoredFrom: isoTime(moved.restoredFrom) }),
      },
    }),
  };
}

function stateOf(
  copy: VolumeCopy,
  holders: readonly ServiceView[],
  { backups }: ClusterRecord,
  swarm: SwarmView,
  hasGlobalUser: boolean,
): VolumeStatus['state'] {
  const { move, operation } = backups ?? {};
  const moving = [
    ...(move && isMoveInProgress(move) ? servicesInMove(move) : []),
    ...(operation?.kind === 'restore' && operation.sources.includes(copy.source) ? [operation.service] : []),
  ];
  if (!isCurrent(copy)) return 'Superseded';
  if (holders.some(({ name }) => moving.includes(name))) return 'Moving';
  if (copy.mark === 'lost') return 'Lost';
  if (holders.length === 0 && !hasGlobalUser) return 'Released';
  const { disk } = copy;
  if (!disk) return 'Bound';
  if (!swarm.members.some(({ hostname, state }) => hostname === disk.node && state !== 'down')) return 'Unreachable';
  const running = holders.map((service) => nodesRunning(service, swarm));
  return running.some((nodes) => nodes.length > 0 && !nodes.includes(disk.node)) ? 'Displaced' : 'Bound';
}
