import { composeKeyOf } from '../../../model/compose-key.ts';
import { type DataUser, isServerOn, nameOfPlace, userOf } from '../../../model/data/data-users.ts';
import type { VolumeCopy } from '../../../model/data/volumes.ts';
import { splitImage } from '../../../model/image-reference.ts';
import { SHIPPED_IMAGE_HOST } from '../../../model/shipped-images.ts';
import type { DataChange } from './change.ts';

/**
 * Guesses from names, images and mount targets which service and new volume (a candidate) take the place of data that a
 * deployment leaves behind (a loss). A copy is the record of a volume or host directory on one disk. A key is the name
 * of a service or volume in its compose file, without the stack's prefix.
 */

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
  readonly copies: readonly [VolumeCopy, ...VolumeCopy[]];
  /** The service that leaves them, if it keeps its name. */
  readonly start: Start | undefined;
}

/** One way in which a service, with one of its new volumes, could be meant to have the data. */
export interface Candidate {
  readonly loss: Loss;
  readonly next: DataUser;
  /** Empty if the service gets no volume for the data. */
  readonly volume: string;
  /** It is probably a rename. */
  readonly isLikely: boolean;
  /** Giving the volume the copy's name would keep the data. */
  readonly canTakeName: boolean;
  /** Higher is more likely. */
  readonly score: number;
}

/** The two commits of a rename are at most this far apart. Later, a similar service is probably another one. */
const RENAME_MS = 24 * 3_600_000;

/** Unlike `composeKeyOf`, this also finds the stack's name within a path or a custom name, such as `/srv/shop_data`. */
const withoutStackName = (name: string, stack: string | undefined): string => name.replace(`${stack}_`, '');

export const volumeKeyOf = (volume: string, { volumeKeys, stack }: DataUser): string =>
  volumeKeys[volume] ?? withoutStackName(volume, stack);

/**
 * The name by which two images count as the same software: the last part of the repository, without a tag. For an image
 * that skep built, it is the whole name, which consists only of its stack and its processor architecture.
 */
const softwareOf = (image = '') =>
  image.startsWith(`${SHIPPED_IMAGE_HOST}/`) ? splitImage(image).name : splitImage(image).name.split('/').at(-1);

/** Whether the stack's files now declare a volume with the copy's name or key as disposable. */
export const isDiscardedNow = ({ source, stack }: VolumeCopy, { desired, declared, observed }: DataChange): boolean =>
  [
    ...desired.services.flatMap(({ storage }) => storage?.discardedData ?? []),
    ...declared.flatMap(({ isDiscarded, writes }) => (isDiscarded ? writes : [])),
  ].some((volume) => volume === source || withoutStackName(volume, observed.name) === withoutStackName(source, stack));

/** Whether the service runs the database product that wrote the copy, or for other data, an image of the same name. */
const runsSameSoftware = (next: DataUser, { database, image }: VolumeCopy): boolean =>
  database ? database.product === next.database?.product : softwareOf(image) === softwareOf(next.image);

/**
 * Every pair of a service and a new volume that could take the place of the data, each with its score. If the data's
 * own service keeps its name, only that service is considered.
 */
export function candidatesOf(loss: Loss, starts: readonly Start[], change: DataChange): readonly Candidate[] {
  const [copy] = loss.copies;
  const isCache = isDiscardedNow(copy, change);
  const writer = change.situation.swarm.services
    .map(userOf)
    .find(
      (user) =>
        copy.users.includes(user.name) && nameOfPlace(user, copy.isUnwritten ? user.sources : user.writes, copy),
    );
  return (loss.start ? [loss.start] : starts).flatMap((start) =>
    volumesInPlaceOf(loss, start).map((volume) => rateCandidate({ loss, writer, isCache }, start, volume, change)),
  );
}

/**
 * The service's new volumes that could replace the lost data. If the service itself leaves that data, they are all that
 * it adds. Otherwise they are those that would start empty, and for the same software also those that other software
 * writes. An empty name stands for no volume at all.
 */
function volumesInPlaceOf(loss: Loss, { next, added, empty, foreign, isEmptyServer }: Start): readonly string[] {
  if (loss.start) return added.length > 0 ? added : [''];
  const [copy] = loss.copies;
  const volumes = runsSameSoftware(next, copy) ? [...empty, ...foreign] : empty;
  return isEmptyServer && copy.database !== undefined ? [...volumes, ''] : volumes;
}

interface LeftData {
  readonly loss: Loss;
  /** The live service that still writes it. */
  readonly writer: DataUser | undefined;
  /** The files now allow it to be lost. */
  readonly isCache: boolean;
}

/**
 * Rates how likely it is that this service and volume are meant to replace the data, as in a rename. It is likely if:
 * - the service keeps its name and stops mounting the data (`keepsName`);
 * - it resembles the live service that writes the data, or shares its software or mount target (`isSuccessor`); or
 * - it is new, and resembles a service that stopped using the data within `RENAME_MS` (`isRecent`).
 *
 * The last two also need the same mount target (`fits`) if the files now declare the data disposable, or if it is a
 * database's and the service is a database server, whose other volumes are not meant for a data directory.
 */
function rateCandidate(data: LeftData, { next, live }: Start, volume: string, { situation }: DataChange): Candidate {
  const { loss, writer, isCache } = data;
  const { database, releasedAt = 0 } = loss.copies[0];
  const { isSameKey, isSameSoftware, isSameVolumeKey, isSameTarget, isSimilar } = similaritiesOf(data, next, volume);
  const isRecent = isSimilar && !live && situation.now - releasedAt < RENAME_MS;
  // Another volume of a database server is not meant for a data directory, and no volume for what is a cache now.
  const fits = isSameTarget || !(isCache || (database && next.database?.location));
  const isSuccessor = writer !== undefined && (isSimilar || isSameSoftware || isSameTarget);
  const keepsName = loss.start !== undefined;
  const isLikely = keepsName || (fits && (isSuccessor || isRecent));
  // Each criterion outweighs all later ones together.
  const criteria = [isLikely, keepsName, isSameKey, isSameSoftware, isSuccessor, isSameTarget, isSameVolumeKey];
  const score = criteria.reduce((sum, isMet) => 2 * sum + Number(isMet), 0);
  // At the target of a cache, the data would be neither used nor guarded.
  const canTakeName = isSameTarget || isSameVolumeKey || next.kinds[volume] !== 'scratch';
  return { loss, next, volume, isLikely, canTakeName, score };
}

/** What the service and its volume have in common with the data and its last writer. */
function similaritiesOf({ loss, writer }: LeftData, next: DataUser, volume: string) {
  const [copy] = loss.copies;
  const { source, users, stack, database } = copy;
  const isSameKey = users.some((name) => withoutStackName(name, stack) === composeKeyOf(next.name, next.stack));
  const isSameSoftware = runsSameSoftware(next, copy);
  const isSameVolumeKey = volumeKeyOf(volume, next) === withoutStackName(source, stack);
  const isSameTarget = database
    ? isServerOn(next, volume)
    : volume !== '' && writer?.targets[source] === next.targets[volume];
  const isSimilar =
    isSameKey || isSameVolumeKey || (isSameSoftware && (database !== undefined || stack !== next.stack));
  return { isSameKey, isSameSoftware, isSameVolumeKey, isSameTarget, isSimilar };
}
