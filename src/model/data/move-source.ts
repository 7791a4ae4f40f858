import { pinnedNodeFromConstraints } from '../policy/pinned-node.ts';
import { usesExistingMachines } from '../provider-traits.ts';
import type { ClusterRecord } from '../record.ts';
import type { ServiceView } from '../swarm/swarm-view.ts';
import { backsUp, isBackedUpByAny, userOf } from './data-users.ts';
import type { ObservedData } from './data-work.ts';
import { recordedCopies } from './legacy-volumes.ts';
import { type Move, servicesInMove } from './move.ts';
import type { ReplacedBy } from './replaced-data.ts';
import { copiesOfSources, type VolumeCopy } from './volumes.ts';

/** The files that the source of an unverified move has set aside, and to which their services can return. */
export interface MoveSource {
  /** The host name of the source. */
  readonly node: string;
  /** The files have all writes up to this time, in ms since the epoch. */
  readonly until: number;
  /** The services that mount the volume, or another one that a return swaps with it. */
  readonly services: readonly string[];
  /** The services have run on other data than the move delivered, so each copy has writes that the other lacks. */
  readonly isDiverged: boolean;
  /** If that data came from a backup: when the backup started, in ms since the epoch. */
  readonly restoredFrom?: number | undefined;
}

/** The move that has failed to set this copy aside on its source. */
export function failedAsideOf(
  { source, disk, mark, unverified, failedAside }: VolumeCopy,
  { backups, spec }: Pick<ClusterRecord, 'backups' | 'spec'>,
): Move | undefined {
  if (mark !== 'superseded' || unverified || usesExistingMachines(spec.spec.provider)) return undefined;
  const last = backups?.move;
  // The first download of a move to this node takes the files out of their volume, even if that move is then canceled.
  const isLastOnDisk = last?.sources.includes(source) && [last.from, last.copied && last.to].includes(disk?.node ?? '');
  const move = isLastOnDisk ? last : failedAside;
  const hasFailed = move?.phase === 'over' && move.why === undefined && move.trouble !== undefined;
  if (!hasFailed || move.from !== disk?.node) return undefined;
  const dataOn = failedAside?.asked === move.asked ? failedAside.dataOn : undefined;
  return dataOn === undefined ? move : { ...move, dataOn };
}

/** The move that has failed to set this copy aside, while its services are still on the destination. */
export function moveThatLeftInPlace(
  copy: VolumeCopy,
  record: Pick<ClusterRecord, 'backups' | 'spec'>,
  services: readonly ServiceView[],
): Move | undefined {
  const move = failedAsideOf(copy, record);
  if (!move) return undefined;
  const moved = servicesAfter(move, services);
  return moved.length > 0 && moved.every((service) => pinnedNodeFromConstraints(service) === move.to)
    ? move
    : undefined;
}

/** The services of the move. If its first one was removed or renamed, those that now mount its volumes, without jobs. */
const servicesAfter = (move: Move, services: readonly ServiceView[]): readonly ServiceView[] =>
  services.some(({ name }) => name === move.service)
    ? services.filter(({ name }) => servicesInMove(move).includes(name))
    : services.filter((view) => !userOf(view).isJob && view.localData.some((source) => move.sources.includes(source)));

/**
 * Whether a return to these files replaces the copy, which is on their node. It leaves out a volume that another move has
 * emptied, and one whose move was verified and that has been restored since.
 */
export function isReturnedWith({ service, mark }: ReplacedBy, copy: VolumeCopy): boolean {
  const move = copy.unverified ?? copy.verified;
  return move ? (move.aside?.mark ?? mark) === mark : copy.mark === 'emptied' && copy.users.includes(service);
}

/** The services that return with the copy's users: those of its move that still share volumes, directly or indirectly. */
function returningServicesOf(
  { disk, unverified }: VolumeCopy,
  users: readonly ServiceView[],
  record: Pick<ClusterRecord, 'backups' | 'data'>,
  services: readonly ServiceView[],
): readonly ServiceView[] {
  const aside = unverified?.aside;
  if (!aside) return users;
  const moved = recordedCopies(record, services).flatMap((copy) =>
    copy.disk?.node === disk?.node && isReturnedWith(aside, copy) ? copy.source : [],
  );
  const group = new Set(users);
  for (const { localData } of group)
    for (const other of services)
      if (other.localData.some((source) => moved.includes(source) && localData.includes(source))) group.add(other);
  return [...group];
}

/** Whether the move is setting the copy aside, or has just done so. The record has `unverified` only afterwards. */
export const isBeingSetAside = ({ source, disk }: VolumeCopy, move: Move | undefined): boolean =>
  move !== undefined &&
  (move.phase === 'aside' || move.emptied === move.from) &&
  move.from === disk?.node &&
  move.sources.includes(source);

/** Null unless the copy is on the source of an unverified move, or of one that has yet to set its files aside. */
export function moveSourceOf(
  copy: VolumeCopy,
  record: Pick<ClusterRecord, 'backups' | 'data' | 'spec'>,
  services: readonly ServiceView[],
): MoveSource | null {
  const { source, disk, unverified } = copy;
  const { backups, spec } = record;
  const { move } = backups ?? {};
  const inPlace = moveThatLeftInPlace(copy, record, services);
  const isEnding = isBeingSetAside(copy, move) && !usesExistingMachines(spec.spec.provider);
  const unfinished = isEnding ? move : inPlace;
  const until = unfinished ? (unfinished.stoppedAt ?? unfinished.since) : (unverified?.stoppedAt ?? unverified?.at);
  if (!disk || until === undefined) return null;
  const users = services.filter(({ localData }) => localData.includes(source));
  const restoreAmong = (views: readonly ServiceView[]) =>
    views.flatMap(({ name }) => backups?.services[name]?.aside ?? []).find(({ at = 0, setup }) => at > until && !setup);
  const isReplaced = inPlace ? inPlace.dataOn === '' || restoreAmong(users) !== undefined : unverified?.to === '';
  // The restore of a service that only mounts the volume puts no data into it.
  const restore = restoreAmong(users.filter((user) => backsUp(userOf(user), source)));
  const isDiverged = !isEnding && (isReplaced || users.some(({ displaced }) => displaced));
  const returning = unfinished
    ? [...new Set([...users, ...servicesAfter(unfinished, services)])]
    : returningServicesOf(copy, users, record, services);
  return {
    node: disk.node,
    until,
    services: returning.map(({ name }) => name),
    isDiverged,
    ...(isDiverged && restore && { restoredFrom: restore.from }),
  };
}

/**
 * Whether skep cannot observe its data work on this node. A move back from there would wait without a limit, and a return
 * would wait for that move.
 */
export function refusesDataWork(
  hostname: string,
  { backups }: Pick<ClusterRecord, 'backups'>,
  data: ObservedData | undefined,
): boolean {
  const { operation, work, services = {} } = backups ?? {};
  if (data?.helper.ok === false && (operation?.node ?? work?.machine) === hostname) return true;
  return Object.values(services).some(({ failed, movedTo }) => failed?.isUnobserved && movedTo === hostname);
}

/** The service's volumes that no backup has, and whose files are on the source of an unverified move. */
export const unsavedMovedVolumesOf = (
  { localData }: Pick<ServiceView, 'localData'>,
  copies: readonly VolumeCopy[],
  services: readonly ServiceView[],
): readonly string[] =>
  localData.filter(
    (source) =>
      copiesOfSources(copies, [source]).some(({ unverified }) => unverified) && !isBackedUpByAny(services, source),
  );

/**
 * The source with the latest writes of the service. There are several after consecutive moves.
 * @param lostNode the unavailable node with the service's current data, which may be an earlier source too
 */
export const latestSourceOf = (
  service: string,
  sources: readonly (MoveSource | null)[],
  lostNode?: string,
): MoveSource | undefined =>
  sources
    .flatMap((source) => (source?.services.includes(service) && source.node !== lostNode ? source : []))
    .sort((a, b) => b.until - a.until)[0];
