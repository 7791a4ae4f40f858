import { type DataUser, isServerOn } from '../../../model/data/data-users.ts';
import { nameAndTagOf } from '../../../model/data/database-image.ts';
import { describeDisplacement } from '../../../model/data/volume-locations.ts';
import {
  type Copy,
  copiesOfSources,
  describeCopy,
  isBind,
  isCurrent,
  isGuarded,
  isTemplate,
} from '../../../model/data/volumes.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { type Change, type Finding, liveUserOf } from './change.ts';
import { hasLocally, holdsData, liveServicesBySource, nodeNamed } from './users.ts';

/** A service never starts on empty, older or another service's data in place of its own. */

export function replacedData(change: Change): readonly Finding[] {
  if (change.situation.desired.spec.spec.backups?.restoreBeforeStart === false) return [];
  const single = change.known.filter((copy) => isGuarded(copy) || isOnlyCopy(copy, change));
  return change.declared.flatMap((next) => {
    if (next.isJob || next.isDiscarded) return [];
    const guarded = next.replicas > 1 && !next.hasHome ? single.filter(isGuarded) : single;
    const live = liveUserOf(next, change);
    const own = guarded.filter(({ users }) => users.includes(next.name));
    const added = next.writes.filter(
      (source) => !live?.sources.includes(source) && !own.some((copy) => copy.source === source),
    );
    const replaced =
      live || own.length > 0 ? droppedBy(next, live, own, added, change) : predecessorsOf(next, added, guarded, change);
    return replaced.length > 0 ? findingOf(next, added, replaced, change) : olderData(next, added, change);
  });
}

/** No label need ask for the protection of such a volume. One on each of several nodes is usually a cache. */
const isOnlyCopy = ({ source, disk }: Copy, { copies }: Change): boolean =>
  disk !== undefined && !isBind(source) && copiesOfSources(copies, [source]).filter(isCurrent).length === 1;

/** A new name must not end the hold or the report of a service whose data is missing. */
export function unresolvedPredecessors(change: Change): readonly Finding[] {
  const { situation, declared, future, known } = change;
  return declared.flatMap((next) =>
    next.writes.flatMap((source) => {
      if (next.isJob || next.isDiscarded || liveUserOf(next, change)?.writes.includes(source)) return [];
      const leaving = (liveServicesBySource(situation).get(source) ?? []).filter(
        ({ name }) => !future.some((user) => user.name === name),
      );
      return leaving.flatMap(({ name, displaced }): readonly Finding[] => {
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
            subject: `succeed ${next.name} ${name} ${source}`,
            problem: `${state}, and its files would start ${next.name} ${start}`,
            advice: `keep the name ${name} until you have restored or chosen its data`,
          },
        ];
      });
    }),
  );
}

/** A global service that takes over one node's volume gets an empty one on every other node. */
export function globalSuccessors(change: Change): readonly Finding[] {
  const { declared, future, copies, situation } = change;
  return declared.flatMap((next) => {
    if (!next.isGlobal || next.isJob || next.isDiscarded || liveUserOf(next, change)?.isGlobal) return [];
    const eligible = situation.swarm.members.filter((member) => meetsConstraints(next.constraints, member));
    return copiesOfSources(copies, next.writes).flatMap((copy): readonly Finding[] => {
      const isTakenOver = !future.some(({ name, isGlobal }) => !isGlobal && copy.users.includes(name));
      const others = eligible.flatMap(({ hostname }) => (hostname === copy.disk?.node ? [] : hostname));
      const isSingle = copy.disk && isCurrent(copy) && (isGuarded(copy) || isOnlyCopy(copy, change));
      if (!isSingle || !isTakenOver || others.length === 0) return [];
      return [
        {
          subject: `global ${next.name} ${copy.source}`,
          problem: `its files would also start ${next.name} on ${others.join(', ')}, without the data in ${describeCopy(copy)}`,
          advice: `to keep the data in one place, remove deploy.mode: global from ${next.name}`,
          copies: [copy],
        },
      ];
    });
  });
}

/** The copies that the service writes, or last wrote, and that it gets something else for. */
function droppedBy(
  next: DataUser,
  live: DataUser | undefined,
  own: readonly Copy[],
  added: readonly string[],
  { future, known }: Change,
): readonly Copy[] {
  const keeps = (names: readonly string[], source: string): boolean =>
    future.some(({ name, writes }) => names.includes(name) && writes.includes(source));
  const takesOver = copiesOfSources(known, added).some(({ users, source }) => !keeps(users, source));
  const inUse = own.filter(({ source }) => live?.writes.includes(source));
  const former = inUse.length > 0 ? inUse : own.filter(({ users }) => users[0] === next.name);
  return former.filter((copy) => {
    const { source, users, database } = copy;
    if (next.sources.includes(source)) return false;
    const wasServer = database !== undefined && users[0] === next.name;
    if (wasServer && next.database && (!live || isServerOn(live, source))) return true;
    const isStillUsed = keeps(users, source) && !takesOver;
    // Without any volume in its place, the service writes to its container.
    const isReplaced = added.length > 0 || (isGuarded(copy) && inUse.includes(copy));
    return isReplaced && holdsData(next) && !isTemplate(source) && (wasServer || !isStillUsed);
  });
}

/** For a new service that starts empty: the copies that are losing their last user, and that seem to be its data. */
function predecessorsOf(
  next: DataUser,
  added: readonly string[],
  guarded: readonly Copy[],
  change: Change,
): readonly Copy[] {
  // A volume that an operator gave up has older data.
  const isReplaced = (source: string): boolean => {
    const copies = copiesOfSources(change.copies, [source]);
    return copies.length > 0 && !change.known.some((copy) => copy.source === source);
  };
  // The volume of other software that stays is not its data either.
  const isForeign = (source: string): boolean =>
    copiesOfSources(change.known, [source]).some(
      ({ users: [writer], image }) =>
        image !== undefined &&
        nameAndTagOf(image).name !== nameAndTagOf(next.image).name &&
        change.future.some(({ name, writes }) => name === writer && writes.includes(source)),
    );
  const empty = added.filter((source) => isEmpty(source, change) || isReplaced(source) || isForeign(source));
  const { location, product } = next.database ?? {};
  const isEmptyServer =
    product !== undefined &&
    (location ? empty.includes(location.source) : next.writes.every((source) => empty.includes(source)));
  if (empty.length === 0 && !isEmptyServer) return [];
  // Another stack that is rolled back runs its old services only until its files change.
  const rolledBack = change.situation.stacks.flatMap(({ name, rollback }) =>
    rollback && name !== next.stack ? name : [],
  );
  const staying = change.future.filter(({ stack }) => !rolledBack.includes(stack ?? ''));
  return guarded.filter((copy) => {
    const {
      source,
      users: [writer = ''],
      stack,
      image = '',
      database,
      releasedAt,
    } = copy;
    if (staying.some((user) => holdsData(user) && user.writes.includes(source))) return false;
    // A service that keeps its name is compared with its own data.
    if (staying.some(({ name }) => name === writer)) return false;
    if (stack !== next.stack)
      return (
        composeKeyOf(writer, stack) === composeKeyOf(next.name, next.stack) &&
        empty.some((volume) => volumeKeyOf(volume, next) === composeKeyOf(source, stack))
      );
    // Without a volume at its data directory, it is a client unless it replaces the server in this commit.
    if (database)
      return isEmptyServer && database.product === product && (location !== null || releasedAt === undefined);
    // Many services of a stack share an image, so that alone links a new one only to data that is guarded or still in use.
    if (releasedAt !== undefined && !isGuarded(copy)) return false;
    return empty.length > 0 && nameAndTagOf(image).name === nameAndTagOf(next.image).name;
  });
}

function isEmpty(source: string, { known, copies, situation }: Change): boolean {
  const emptied = copiesOfSources(copies, [source]).flatMap(({ mark, disk }) => (mark === 'emptied' ? disk?.node : []));
  return (
    !known.some((copy) => copy.source === source) &&
    !situation.nodes.some((node) => hasLocally(node, source) && !emptied.includes(node.member?.hostname))
  );
}

/** The name of a service or a volume in its compose file. */
export const composeKeyOf = (name: string, stack: string | undefined): string => name.replace(`${stack}_`, '');

/** A mistyped `name` must not hide that the volume has the same key as before. */
const volumeKeyOf = (volume: string, { volumeKeys, stack }: DataUser): string =>
  volumeKeys[volume] ?? composeKeyOf(volume, stack);

/** Each replaced volume with the empty one that takes its place. Null if that is not certain for all of them. */
function renamesOf(
  next: DataUser,
  added: readonly string[],
  replaced: readonly Copy[],
  change: Change,
): readonly (readonly [old: string, volume: string])[] | null {
  const copies = [...new Map(replaced.map((copy) => [copy.source, copy])).values()];
  const dataVolume = next.database?.location?.source;
  const matches = copies.map(({ source, stack, database }) =>
    database && dataVolume
      ? dataVolume
      : added.find((volume) => volumeKeyOf(volume, next) === composeKeyOf(source, stack)),
  );
  const [spare, ...more] = added.filter((volume) => !matches.includes(volume));
  const isOnlyChoice = more.length === 0 && matches.filter((match) => match === undefined).length === 1;
  const renames = copies.flatMap(({ source }, i) => {
    const volume = matches[i] ?? (isOnlyChoice ? spare : undefined);
    const isRenamed = volume !== undefined && added.includes(volume) && isEmpty(volume, change);
    return isRenamed && ![volume, source].some(isBind) ? [[source, volume] as const] : [];
  });
  return new Set(renames.map(([, volume]) => volume)).size === copies.length ? renames : null;
}

function findingOf(next: DataUser, added: readonly string[], replaced: readonly Copy[], change: Change): Finding {
  const sources = [...new Set(replaced.map(({ source }) => source))];
  const renames = renamesOf(next, added, replaced, change);
  const data = replaced.map(describeCopy).join(', ');
  const [writer = next.name] = replaced[0]?.users ?? [];
  const origin = writer === next.name ? '' : `, which ${writer} wrote`;
  // The repository has backups under the old stack's name or under its own, so a new service does not start by itself.
  const isAddedAgain = writer === next.name && !liveUserOf(next, change);
  const awaitsRestore =
    replaced.some(({ backup, stack }) => backup && (stack !== next.stack || isAddedAgain)) &&
    next.backup &&
    next.backup !== 'none';
  const afterwards = awaitsRestore ? '; otherwise it waits for a restore after the confirmation' : '';
  return {
    subject: `replace ${next.name} ${added} ${sources}`,
    problem:
      added.length === 0
        ? `its files would start ${next.name} without ${data}${origin}`
        : `its files would start ${next.name} on ${added.join(', ')} instead of ${data}${origin}, and Docker does not copy the data`,
    advice: renames
      ? `to keep the data, set ${renames.map(([old, volume]) => `"name: ${old}" on the volume ${volumeKeyOf(volume, next)}`).join(' and ')}${afterwards}`
      : `to keep the data, mount ${sources.join(', ')} again`,
    copies: replaced,
    givesUp: true,
  };
}

/** The node with the newer data has left, and only a copy from before a restore or another decision remains. */
function olderData(next: DataUser, added: readonly string[], { known, copies }: Change): readonly Finding[] {
  const unknown = added.filter((source) => !known.some((copy) => copy.source === source));
  return copiesOfSources(copies, unknown)
    .filter(({ mark }) => mark === 'superseded')
    .map((copy) => ({
      subject: `older ${next.name} ${describeCopy(copy)}`,
      problem: `its files would start ${next.name} on ${describeCopy(copy)}, which is older than a copy that no node has any more`,
      advice: 'to start without it, remove that volume',
    }));
}
