import { type DataUser, declaredUserOf, isServerOn, nameOfPlace, userOf } from '../../../model/data/data-users.ts';
import { describeDisplacement } from '../../../model/data/volume-locations.ts';
import { copiesOfSources, describeCopy, isGuarded, type VolumeCopy } from '../../../model/data/volumes.ts';
import { splitImage } from '../../../model/image-reference.ts';
import { type DataChange, type DataFinding, isEmpty, isPrecious, liveUserOf } from './change.ts';
import { allows, locate } from './locate.ts';
import type { Loss, Start } from './rename-candidates.ts';
import { findingsForLosses } from './rename-findings.ts';
import { holdsData, isRetained, liveServicesBySource, nodeNamed } from './users.ts';

/**
 * Keeps a service from starting on empty, older or another service's data in place of its own. A source is a volume or
 * host directory, and a copy is its record on one disk. A copy is precious if leaving it needs a confirmation (see
 * `isPrecious`). A finding is a reason to hold the deployment.
 */

/**
 * Findings for the services that would start on empty, older or another service's data in place of their own. Empty if
 * the cluster spec declares its data disposable.
 */
export function replacedData(change: DataChange): readonly DataFinding[] {
  if (change.situation.desired.spec.spec.backups?.restoreBeforeStart === false) return [];
  const precious = change.known.filter((copy) => isPrecious(copy, change));
  const starts = change.declared.flatMap((next) => (next.isDiscarded ? [] : startOf(next, change)));
  const dropped = starts.flatMap((start) => bySource(droppedBy(start, precious, change), start));
  const isDropped = (copy: VolumeCopy): boolean => dropped.some(({ copies }) => copies.includes(copy));
  // This rule needs no names, so no rename gets past it.
  const left = starts.some(({ empty, isEmptyServer, foreign }) => empty.length + foreign.length > 0 || isEmptyServer)
    ? withoutWriter(precious, change).filter((copy) => !isDropped(copy))
    : [];
  return [
    ...findingsForLosses([...dropped, ...bySource(left)], starts, change),
    ...starts.flatMap((start) => [...olderData(start, change), ...dismissedData(start, change)]),
  ];
}

/** Groups copies into one loss for each source. */
const bySource = (copies: readonly VolumeCopy[], start?: Start): readonly Loss[] =>
  [...new Set(copies.map(({ source }) => source))].map((source) => ({
    copies: copies.filter((copy) => copy.source === source) as [VolumeCopy, ...VolumeCopy[]],
    start,
  }));

/**
 * Classifies the sources that the declared service `next` mounts and does not mount now. `Start` explains the fields.
 */
function startOf(next: DataUser, change: DataChange): Start {
  const { known, copies, future } = change;
  const live = liveUserOf(next, change);
  // A reader follows the writer of its volume, if there is one.
  const opened = next.sources.filter(
    (source) =>
      !live?.sources.includes(source) &&
      (next.writes.includes(source) || !future.some(({ writes }) => writes.includes(source))),
  );
  const isOwn = (source: string) => copiesOfSources(known, [source]).some(({ users }) => users.includes(next.name));
  // A volume that an operator has given up has older data.
  const isOutdated = (source: string): boolean =>
    copiesOfSources(copies, [source]).length > 0 && copiesOfSources(known, [source]).every(({ wasAsked }) => wasAsked);
  const isForeign = ({ source, users: [writer], image = next.image }: VolumeCopy): boolean =>
    splitImage(image).name !== splitImage(next.image).name &&
    future.some(({ name, writes }) => name === writer && writes.includes(source));
  const isElsewhere = (source: string): boolean => {
    const own = copiesOfSources(known, [source]);
    return own.length > 0 && own.every(({ disk }) => disk && !allows(next, disk.node, change.situation));
  };
  const isLabelled = next.hasHome && !next.isHomeImplied;
  const stored = opened.filter((source) => isLabelled || next.kinds[source] !== 'scratch');
  return {
    next,
    live,
    opened,
    added: opened.filter((source) => !isOwn(source)),
    empty: stored.filter((source) => isEmpty(source, change) || isOutdated(source) || isElsewhere(source)),
    foreign: live ? [] : stored.filter((source) => copiesOfSources(known, [source]).some(isForeign)),
    isEmptyServer: !live && next.database?.location === null,
  };
}

/**
 * The copies that the service uses, or was the last to write, and that the deployment replaces with another volume or
 * with none.
 */
function droppedBy(
  { next, live, added }: Start,
  precious: readonly VolumeCopy[],
  change: DataChange,
): readonly VolumeCopy[] {
  const willAnyWrite = (names: readonly string[], source: string): boolean =>
    change.future.some(({ name, writes }) => names.includes(name) && writes.includes(source));
  const takesOver = copiesOfSources(change.known, added).some(({ users, source }) => !willAnyWrite(users, source));
  const ownCopies = precious.filter(({ users }) => users.includes(next.name));
  const inUse = ownCopies.filter(({ source }) => live?.writes.includes(source));
  const former = inUse.length > 0 ? inUse : ownCopies.filter(({ users }) => users[0] === next.name);
  // With several replicas, an anonymous volume of `format: Compose` has a name for each, and no record.
  const perReplica = copiesOfSources(
    change.known,
    added.flatMap((source) => (next.kinds[source] === 'scratch' ? [] : `${source}-{{.Task.Slot}}`)),
  );
  const dropped = former.filter((copy) => {
    const { source, users, database } = copy;
    const wasServer = database !== undefined && users[0] === next.name;
    if (wasServer && next.database && (!live || isServerOn(live, source))) return true;
    const isStillUsed = willAnyWrite(users, source) && !takesOver;
    // Without any volume in its place, the service writes to its container.
    const isReplaced = added.length > 0 || (isGuarded(copy) && inUse.includes(copy));
    return isReplaced && (wasServer || !isStillUsed);
  });
  return [...dropped, ...perReplica].filter((copy) => !nameOfPlace(next, next.sources, copy));
}

/**
 * The precious copies that no service of any stack will write after the deployment, and that a renamed service may
 * therefore have left behind. Omits those that an operator has already confirmed as unneeded (`wasAsked`), and those
 * for which their writer's own stack is held.
 */
function withoutWriter(precious: readonly VolumeCopy[], change: DataChange): readonly VolumeCopy[] {
  const { future, situation, observed } = change;
  // Another stack that is rolled back runs its old services only until its files change.
  const rolledBack = situation.stacks.filter(({ name, rollback }) => rollback?.files && name !== observed.name);
  const retained = situation.swarm.services.filter((service) => isRetained(service, situation)).map(userOf);
  const staying = [
    ...future.filter((user) => !rolledBack.some(({ name }) => name === user.stack) && !retained.includes(user)),
    ...rolledBack.flatMap(
      ({ name, rollback }) => rollback?.files?.services.map((one) => declaredUserOf(name, one)) ?? [],
    ),
  ];
  return precious.filter((copy) => {
    const { source, users, wasAsked } = copy;
    if (wasAsked || staying.some((user) => keepsInUse(user, copy, change))) return false;
    const owner = staying.find(({ name, stack }) => name === users[0] && stack !== observed.name);
    const isHeldItself = owner && isGuarded(copy) && liveUserOf(owner, change)?.writes.includes(source);
    return !isHeldItself;
  });
}

/**
 * Whether the copy counts as still in use as long as this service runs, so that it is not reported as left behind. Its
 * main writer counts, and so does a service that takes the data over. A sidecar, such as a backup job with a writable
 * mount, does not stand in for the service whose data it is.
 */
function keepsInUse(user: DataUser, copy: VolumeCopy, change: DataChange): boolean {
  const { source, disk, database, isUnwritten } = copy;
  const name = nameOfPlace(user, isUnwritten ? user.sources : user.writes, copy);
  // The same path on another node is another directory.
  if (name === undefined || (name !== source && disk && !allows(user, disk.node, change.situation))) return false;
  const [owner = ''] = copy.users;
  if (user.name === owner) return true;
  if (database)
    return (
      isServerOn(user, name) ||
      !change.declared.some((next) => next.database?.product === database.product && !liveUserOf(next, change))
    );
  if (user.isGlobal && copy.releasedAt !== undefined) return !liveUserOf(user, change)?.writes.includes(source);
  return holdsData(user) || Boolean(copy.isUnplaced ?? isUnwritten);
}

/** Findings for a service that would return to a copy which was replaced, after a restore, a move or a confirmation. */
function olderData({ next, opened }: Start, { known, copies }: DataChange): readonly DataFinding[] {
  const hasCurrentData = (source: string) =>
    copiesOfSources(known, [source]).some(({ replacedBy, isGivenUp }) => !replacedBy || isGivenUp);
  const outdated = opened.filter((source) => !hasCurrentData(source));
  return copiesOfSources(copies, outdated).flatMap((copy) => {
    const [newer] = copiesOfSources(copies, copy.replacedBy ?? []);
    if (copy.mark !== 'superseded' && !newer) return [];
    return {
      subject: `older ${next.name} ${describeCopy(copy)}`,
      problem: `its files would start ${next.name} on ${describeCopy(copy)}, which is older than ${newer ? describeCopy(newer) : 'a copy that no node has any more'}`,
      advice: 'to start without the older data, remove that volume',
    };
  });
}

/**
 * Findings for a rollback of single services that recreates a service on a copy which an operator has confirmed as
 * unneeded, or on an outdated copy. The service that replaced it may have newer data. No other check notices that,
 * because the replacement keeps running, and skep cannot tell which service it is.
 */
function dismissedData({ next, live, opened }: Start, change: DataChange): readonly DataFinding[] {
  const { observed, copies, declared, future, situation } = change;
  const isPartial = future.some((user) => user.stack === observed.name && !declared.includes(user));
  if (!observed.rollback || !isPartial || live) return [];
  // A global service is not kept with the current copy, nor is one whose constraints keep it apart from that copy's users.
  const isKept = (source: string): boolean =>
    !next.isGlobal && locate(next, change).some((location) => location.source === source);
  const isReopened = ({ source, disk, mark, isUnwritten }: VolumeCopy): boolean =>
    !isKept(source) && mark !== undefined && !isUnwritten && disk !== undefined && allows(next, disk.node, situation);
  return copiesOfSources(copies, opened)
    .filter((copy) => next.writes.includes(copy.source) && (copy.wasAsked ?? isReopened(copy)))
    .map((copy) => ({
      subject: `dismissed ${next.name} ${describeCopy(copy)}`,
      problem: `the rollback would start ${next.name} on ${describeCopy(copy)}, and a service that has started on another volume since may have newer data`,
      advice: `if that service replaced ${next.name}, cancel the rollback`,
    }));
}

/**
 * Findings for the services that take over a source whose node has left the swarm, or whose previous user lacks its
 * disk or runs on another node than its data. Otherwise, renaming a service whose data is missing would end its hold or
 * its alert.
 */
export function unresolvedPredecessors(change: DataChange): readonly DataFinding[] {
  const { situation, declared, future, known } = change;
  return declared.flatMap((next) =>
    next.writes.flatMap((source) => {
      if (next.isJob || next.isDiscarded || liveUserOf(next, change)?.writes.includes(source)) return [];
      const vanishedFindings = copiesOfSources(change.vanished, [source]).map(
        (copy): DataFinding => ({
          subject: `vanished ${describeCopy(copy)}`,
          problem: `${describeCopy(copy)} has left the swarm with its node, and its files would start ${next.name} on an empty volume`,
          advice: `to keep the data, let ${copy.disk?.node} join the swarm again`,
          copies: [copy],
          givesUp: true,
        }),
      );
      const leaving = (liveServicesBySource(situation).get(source) ?? []).filter(
        (service) => !future.some((user) => user.name === service.name) && userOf(service).kinds[source] !== 'scratch',
      );
      const unresolved = leaving.flatMap(({ name, displaced }): readonly DataFinding[] => {
        const missing = known.find(
          (copy) =>
            copy.source === source &&
            copy.users.includes(name) &&
            isGuarded(copy) &&
            copy.disk &&
            (copy.mark === 'lost' || !nodeNamed(copy.disk.node, situation)),
        );
        if (!displaced && !missing) return [];
        const state = displaced
          ? describeDisplacement(name, displaced)
          : `${missing && describeCopy(missing)} is missing`;
        const start = missing
          ? 'on an empty volume'
          : `on ${displaced?.from.join(', ')}, without what ${name} has written since`;
        return [
          {
            subject: `succeed ${next.name} ${state}`,
            problem: `${state}, and its files would start ${next.name} ${start}`,
            advice: `keep the name ${name} until you have restored or chosen its data`,
          },
        ];
      });
      return [...vanishedFindings, ...unresolved];
    }),
  );
}
