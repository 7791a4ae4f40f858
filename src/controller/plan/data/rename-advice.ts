import { type DataUser, isServerOn, nameOfPlace, userOf } from '../../../model/data/data-users.ts';
import { nameAndTagOf } from '../../../model/data/database-image.ts';
import { type Copy, describeCopy, isBind, isTemplate } from '../../../model/data/volumes.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import { type Change, type Finding, isEmpty, liveUserOf } from './change.ts';
import { isRetained, liveServicesBySource } from './users.ts';

/** Describes the data that a deployment would leave behind. Names and images suggest which edit keeps it. */

/** What a declared service mounts that it does not mount now. */
export interface Start {
  readonly next: DataUser;
  readonly live: DataUser | undefined;
  readonly opened: readonly string[];
  /** Those that it has never used. */
  readonly added: readonly string[];
  /** Those that are new, or that an operator has given up. */
  readonly empty: readonly string[];
  /** Those that other software continues to write. */
  readonly foreign: readonly string[];
  /** It is new, and has the image of a database, but no volume at its data directory. */
  readonly isEmptyServer: boolean;
}

export interface Loss {
  /** The copies of one source. */
  readonly copies: readonly [Copy, ...Copy[]];
  /** The service that leaves them, if it keeps its name. */
  readonly start: Start | undefined;
}

/** The two commits of a rename are at most this far apart. Later, a similar service is probably another one. */
const RENAME_MS = 24 * 3_600_000;

/** The name of a service or a volume in its compose file. */
const composeKeyOf = (name: string, stack: string | undefined): string => name.replace(`${stack}_`, '');
const volumeKeyOf = (volume: string, { volumeKeys, stack }: DataUser): string =>
  volumeKeys[volume] ?? composeKeyOf(volume, stack);
const softwareOf = (image = '') => nameAndTagOf(image).name.split('/').at(-1);

/** Whether the files have a volume with the copy's name or key, and allow its data to be lost. */
const isDiscardedNow = ({ source, stack }: Copy, { desired, declared, observed }: Change): boolean =>
  [
    ...desired.services.flatMap(({ storage }) => storage?.discardedData ?? []),
    ...declared.flatMap(({ isDiscarded, writes }) => (isDiscarded ? writes : [])),
  ].some((volume) => volume === source || composeKeyOf(volume, observed.name) === composeKeyOf(source, stack));

/** Each way in which a service, with one of its new volumes, could be meant to have the data. */
function candidatesOf(loss: Loss, starts: readonly Start[], change: Change) {
  const { situation } = change;
  const [copy] = loss.copies;
  const isCache = isDiscardedNow(copy, change);
  const { source, users, stack, image, database, isUnwritten, releasedAt = 0 } = copy;
  const writer = situation.swarm.services
    .map(userOf)
    .find((user) => users.includes(user.name) && nameOfPlace(user, isUnwritten ? user.sources : user.writes, copy));
  return (loss.start ? [loss.start] : starts).flatMap((start) => {
    const { next, added, empty, foreign, isEmptyServer } = start;
    const isSameKey = users.some((name) => composeKeyOf(name, stack) === composeKeyOf(next.name, next.stack));
    const isSameSoftware = database
      ? database.product === next.database?.product
      : softwareOf(image) === softwareOf(next.image);
    const volumes = loss.start ? added : [...empty, ...(isSameSoftware ? foreign : [])];
    const lacksVolume = loss.start ? added.length === 0 : isEmptyServer && database !== undefined;
    return [...volumes, ...(lacksVolume ? [undefined] : [])].map((volume = '') => {
      const isSameVolumeKey = volumeKeyOf(volume, next) === composeKeyOf(source, stack);
      const isSameTarget = database
        ? isServerOn(next, volume)
        : volume !== '' && writer?.targets[source] === next.targets[volume];
      const isSimilar = isSameKey || isSameVolumeKey || (isSameSoftware && (!!database || stack !== next.stack));
      const isRecent = isSimilar && !start.live && situation.now - releasedAt < RENAME_MS;
      // Another volume of a database server is not meant for a data directory, and no volume for what is a cache now.
      const fits = isSameTarget || !(isCache || (database && next.database?.location));
      const isSuccessor = writer !== undefined && (isSimilar || isSameSoftware || isSameTarget);
      const isLikely = loss.start !== undefined || (fits && (isSuccessor || isRecent));
      const signs = [isLikely, !!loss.start, isSameKey, isSameSoftware, isSuccessor, isSameTarget, isSameVolumeKey];
      const score = signs.reduce((sum, sign) => 2 * sum + Number(sign), 0);
      // At the target of a cache, the data would be neither used nor guarded.
      const canTakeName = isSameTarget || isSameVolumeKey || next.kinds[volume] !== 'scratch';
      return { loss, next, volume, isLikely, canTakeName, score };
    });
  });
}

/** @returns no finding for a loss that none of the services could be mistaken about */
export function describeLosses(losses: readonly Loss[], starts: readonly Start[], change: Change): readonly Finding[] {
  const candidates = losses.flatMap((loss) => candidatesOf(loss, starts, change)).sort((a, b) => b.score - a.score);
  const { situation } = change;
  /** New volume → the source that it replaces. */
  const renames = new Map<string, string>();
  for (const { loss, volume, isLikely } of candidates)
    if (isLikely && !renames.has(volume) && ![...renames.values()].includes(loss.copies[0].source))
      renames.set(volume, loss.copies[0].source);
  const candidatesFor = (loss: Loss) => candidates.filter((candidate) => candidate.loss === loss);
  const matchOf = (loss: Loss) =>
    candidatesFor(loss).find(({ volume }) => renames.get(volume) === loss.copies[0].source);
  const bestOf = (loss: Loss) => matchOf(loss) ?? candidatesFor(loss)[0];
  const editKeyOf = (loss: Loss) => loss.start && `${loss.copies.map(describeCopy)} ${bestOf(loss)?.volume}`;
  return losses.flatMap((loss): readonly Finding[] => {
    const { copies } = loss;
    const { users, stack, backup } = copies[0];
    const own = candidatesFor(loss);
    const match = matchOf(loss);
    const { next, volume = '' } = bestOf(loss) ?? {};
    if (!next) return [];
    const [data, writer = next.name] = [copies.map(describeCopy).join(', '), users[0]];
    const common = { subject: `leave ${data} ${loss.start?.next.name ?? next.stack}`, copies };
    const origin = describeOrigin(copies[0], writer, change);
    const isUnrelated = !loss.start && !match?.isLikely;
    if (isUnrelated && !own.some(({ isLikely }) => isLikely) && isHeldElsewhere(copies[0], change)) return [];
    if (isUnrelated)
      return [
        {
          ...common,
          problem: `no service would write ${data}, ${origin}, and its files would start ${next.name} with ${volume ? `the new volume ${volume}` : 'no volume'}, so ${next.name} may be ${writer} under a new name, without its data`,
          advice: `if ${next.name} is unrelated to ${writer}, confirm, and skep does not ask about that data again; otherwise declare ${writer} again`,
          dismisses: true,
        },
      ];
    const isRenamed = !users.includes(next.name);
    // The repository has backups under the old stack's name or under its own, so a new service does not start by itself.
    const isNew = stack !== next.stack || (!isRenamed && !loss.start?.live);
    const awaitsRestore = backup && isNew && next.backup && next.backup !== 'none';
    const keepsRunning = situation.swarm.services.some((one) => one.name === writer && isRetained(one, situation));
    // The services that leave a shared volume together get one text, which the hold prints once.
    const sharing = losses.filter((other) => other === loss || (loss.start && editKeyOf(other) === editKeyOf(loss)));
    const leaving = sharing.map(({ start }) => start?.next ?? next);
    const edit = editOf(copies[0], next, leaving, match?.canTakeName && isEmpty(volume, change) ? volume : '', change);
    return [
      {
        ...common,
        problem: `its files would start ${leaving.map(({ name }) => name).join(' and ')} ${volume ? `on ${volume} instead of` : 'without'} ${data}${isRenamed ? `, ${origin}` : ''}${volume && ', and Docker does not copy the data'}`,
        advice: `${isRenamed ? `if ${next.name} replaces ${writer}` : 'to keep the data'}, ${edit}${awaitsRestore ? '; otherwise it waits for a restore after the confirmation' : ''}`,
        ...(keepsRunning ? { dismisses: true } : { givesUp: true, ...(volume && { replacedBy: volume }) }),
      },
    ];
  });
}

const describeOrigin = ({ releasedAt }: Copy, writer: string, change: Change): string =>
  releasedAt === undefined
    ? `which ${writer} wrote`
    : `which ${writer} wrote until ${liveUserOf({ name: writer }, change) ? '' : 'it was removed at '}${formatUtcTime(releasedAt)}`;

/** Whether the copy's writer still runs in another stack, which gets a new volume and so is asked about the copy itself. */
function isHeldElsewhere({ source, users: [name = ''] }: Copy, change: Change): boolean {
  const writer = liveUserOf({ name }, change);
  if (!writer?.writes.includes(source) || writer.stack === change.observed.name) return false;
  const isNew = (volume: string) => !liveServicesBySource(change.situation).has(volume) && isEmpty(volume, change);
  return change.future.some(
    ({ stack, isDiscarded, writes, kinds }) =>
      stack === writer.stack && !isDiscarded && writes.some((volume) => kinds[volume] !== 'scratch' && isNew(volume)),
  );
}

/**
 * @param leaving the services that leave the copy in the same way, including `next`
 * @param volume the new volume that can take the copy's name. Empty if there is none.
 */
function editOf(
  copy: Copy,
  next: DataUser,
  leaving: readonly DataUser[],
  volume: string,
  { declared, situation }: Change,
): string {
  const { source, device, users, database } = copy;
  if (isBind(source)) return `mount ${source} again`;
  const written = situation.swarm.services.map(userOf).filter((user) => users.includes(user.name));
  const name = `"name: ${source.replace('{{.Task.Slot}}', '1')}"`;
  // The files may never have had this name, as for a data directory or another stack's volume.
  if (volume === '' || isBind(volume)) {
    const writers = written.filter(({ targets }) => targets[source]);
    const mounts = leaving.map((user) => {
      const writer = writers.find((one) => one.name === user.name) ?? writers[0];
      const target = writer?.targets[source] ?? user.database?.directory;
      return `${user.name} mounts${target ? ` at ${target}` : ''}`;
    });
    return `mount ${source} again, as before or as a volume with ${name}${device ? ' and its earlier driver and driver_opts' : ''} under the top-level volumes, which ${mounts.join(' and ')}`;
  }
  if (isTemplate(volume)) return `set the replicas of ${next.name} to 1, because each would get a new volume`;
  const options = device === next.devices?.[volume] ? '' : ', with its earlier driver and driver_opts';
  /** Mounted above or below its earlier target, a volume shows its files at other paths. A database's directory has its own check. */
  function targetFor(user: string, target: string): string {
    const before = (written.find((one) => one.name === user) ?? written[0])?.targets[source] ?? target;
    return !database && (target.startsWith(`${before}/`) || before.startsWith(`${target}/`)) ? before : target;
  }
  const mounting = declared.flatMap(({ name, targets: { [volume]: target } }) => (target ? { name, target } : []));
  const mounts = mounting.map(({ name, target }) => `${targetFor(name, target)} in ${name}`);
  if (!next.generated.includes(volume)) {
    const isShifted = mounting.some(({ name, target }) => targetFor(name, target) !== target);
    const remount = isShifted ? `, and mount it at ${mounts.join(' and at ')}` : '';
    return `set ${name} on the volume ${volumeKeyOf(volume, next)}${options}${remount}`;
  }
  return `declare a volume with ${name}${options}, and mount it at ${mounts.join(' and at ')}, in place of any mount at that path`;
}
