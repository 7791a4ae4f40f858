import { type DataUser, declaredUserOf, nameOfPlace, placeOf, userOf } from '../../../model/data/data-users.ts';
import { isSamePlace, type Place } from '../../../model/data/device.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { copiesOfSources, isBind, isCurrent, isGuarded, type VolumeCopy } from '../../../model/data/volumes.ts';
import type { DeclaredStack, ObservedStack } from '../../../model/stack.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { servicesOf } from '../../../model/swarm/stack-services.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import type { LiveSituation } from '../situation.ts';
import { withFacts } from './copy-facts.ts';
import { currentCopies, hasVanished } from './current-copies.ts';
import { futureUsers, hasLocally, liveServicesBySource, nodeNamed } from './users.ts';

/**
 * The input of the data checks. A source is a named volume or a host directory, and a user is a service that mounts
 * one. A copy is the record of a source on one disk. It is current if it has the data that its users should get, and
 * released if no live service uses it. See `VolumeCopy` for all states.
 */

/** The deployment of one stack, from its files or from a saved release. */
export interface StackDeployment {
  readonly observed: ObservedStack;
  readonly desired: DeclaredStack;
  /** The stack's services that the deployment updates or removes. */
  readonly liveServices: readonly ServiceView[];
  readonly situation: LiveSituation;
}

/** What a deployment changes about the users of data. */
export interface DataChange extends StackDeployment {
  /** The stack's services after the deployment. */
  readonly declared: readonly DataUser[];
  /** All services after this deployment and those of the other stacks. */
  readonly future: readonly DataUser[];
  /** A copy also appears under each new name that the files give to its directory. */
  readonly copies: readonly VolumeCopy[];
  /** The released copies whose node has left the swarm. */
  readonly vanished: readonly VolumeCopy[];
  /** The current copies, and what live services say about the sources without one, such as those of a global service. */
  readonly known: readonly VolumeCopy[];
}

/** Why a deployment is held. */
export interface DataFinding {
  /** Identifies what an operator confirms, with its nodes. It stays the same through unrelated commits, and while the deployment runs. */
  readonly subject: string;
  /** What would happen, and to which data. */
  readonly problem: string;
  /** The edit that keeps the data. */
  readonly advice: string;
  /** The command that occurs in `advice`. */
  readonly command?: string | undefined;
  /** The copies that it is about. */
  readonly copies?: readonly VolumeCopy[];
  /** True: after a confirmation, their users continue without these copies. */
  readonly givesUp?: true;
  /** The source that those users get in their place. */
  readonly replacedBy?: string;
  /** True: after a confirmation, these copies stay as they are, and hold no new service. */
  readonly dismisses?: true;
  /** The copies that a displaced service leaves after a confirmation. The record does not have them until then. */
  readonly abandons?: readonly VolumeCopy[];
  /** What a confirmation does, if the general description would mislead. */
  readonly outcome?: string;
  /** True: no confirmation allows it. */
  readonly isFinal?: true;
}

/**
 * Collects what the data checks need to know about one deployment: the services after it, and the copies of their
 * sources.
 */
export function changeOf(deployment: StackDeployment): DataChange {
  const { observed, desired, liveServices, situation } = deployment;
  const declared = desired.services.map((service) => declaredUserOf(observed.name, service));
  const isUntouched = (service: ServiceView): boolean =>
    ![...liveServices, ...declared].some(({ name }) => name === service.name);
  const future = [
    ...declared,
    ...servicesOf(observed.name, situation.swarm).filter(isUntouched).map(userOf),
    ...futureUsers(situation).filter(({ stack }) => stack !== observed.name),
  ];
  const vanished = currentCopies(situation).filter((copy) => hasVanished(copy, situation));
  const recorded = currentCopies(situation).filter((copy) => !vanished.includes(copy));
  const places = new Map(declared.flatMap((user) => user.sources.map((source) => [source, placeOf(user, source)])));
  // The same path on two nodes is two directories, if the files keep their services apart.
  const isApart = ({ source }: Place, copy: VolumeCopy): boolean => {
    const member = copy.disk && nodeNamed(copy.disk.node, situation)?.member;
    if (!member) return false;
    const usersOnNode = future.filter(({ constraints }) => meetsConstraints(constraints, member));
    return (
      !usersOnNode.some(({ sources }) => sources.includes(source)) &&
      usersOnNode.some((user) => nameOfPlace(user, user.writes, copy))
    );
  };
  const aliases = [...places.values()].flatMap((place) =>
    (place.device ?? isBind(place.source)) && !copiesOfSources(recorded, [place.source]).some(isCurrent)
      ? recorded.flatMap((copy) =>
          isCurrent(copy) && isSamePlace(copy, place) && !isApart(place, copy) ? { ...copy, source: place.source } : [],
        )
      : [],
  );
  const copies = [...recorded, ...aliases];
  const sources = new Set([...declared, ...liveServices.map(userOf)].flatMap((user) => user.sources));
  const unrecordedCopies = [...sources].flatMap((source) => {
    const services = liveServicesBySource(situation).get(source) ?? [];
    const writers = services.filter((service) => !userOf(service).isJob && !userOf(service).isDiscarded);
    if (writers.length === 0 || copiesOfSources(copies, [source]).some(isCurrent)) return [];
    const isRunning = writers.some((service) => nodesRunning(service, situation.swarm).length > 0);
    if (!isRunning && !situation.nodes.some((node) => hasLocally(node, source))) return [];
    return withFacts({ source, users: writers.map(({ name }) => name), isUnwritten: true }, services, situation);
  });
  return {
    ...deployment,
    declared,
    future,
    copies,
    vanished,
    known: [...copies.filter(isCurrent), ...unrecordedCopies],
  };
}

/**
 * Whether leaving the copy behind needs an operator's confirmation. It does if the copy is pinned, backed up or a
 * database, or is the only current copy of a named local volume. A cache never does, and a plain volume on each of
 * several nodes is usually a cache.
 */
export function isPrecious(copy: VolumeCopy, { copies }: DataChange): boolean {
  const { source, disk, isScratch } = copy;
  const isOnlyCopy = disk && !isBind(source) && copiesOfSources(copies, [source]).filter(isCurrent).length === 1;
  return !isScratch && (isGuarded(copy) || isOnlyCopy === true);
}

/** Whether the source is known to contain only a cache, logs or temporary files. */
export function isScratch(source: string, { known }: DataChange): boolean {
  const copies = copiesOfSources(known, [source]);
  return copies.length > 0 && copies.every((copy) => copy.isScratch);
}

/** Whether no service has written the source, as far as the record and the nodes tell. */
export function isEmpty(source: string, { known, copies, situation }: DataChange): boolean {
  const current = copiesOfSources(known, [source]);
  if (current.length > 0) return current.every(({ isUnwritten }) => isUnwritten);
  const empty = nodesWithEmptyCopies(copiesOfSources(copies, [source]));
  return !situation.nodes.some((node) => hasLocally(node, source) && !empty.includes(node.member?.hostname ?? ''));
}

/** The host names of the nodes whose copy has no data: a move has emptied it, or it is marked and was never written. */
export const nodesWithEmptyCopies = (copies: readonly VolumeCopy[]): readonly string[] =>
  copies.flatMap(({ mark, isUnwritten, disk }) =>
    disk && (mark === 'emptied' || (mark && isUnwritten)) ? disk.node : [],
  );

export const liveServiceOf = ({ name }: Pick<DataUser, 'name'>, { situation }: DataChange): ServiceView | undefined =>
  situation.swarm.services.find((service) => service.name === name);

export function liveUserOf(user: Pick<DataUser, 'name'>, change: DataChange): DataUser | undefined {
  const service = liveServiceOf(user, change);
  return service && userOf(service);
}
