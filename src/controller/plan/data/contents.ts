import {
  backsUp,
  contentsWrittenBy,
  type DataUser,
  declaredUserOf,
  describeDatabase,
  isServerOn,
  nameOfPlace,
  userOf,
} from '../../../model/data/data-users.ts';
import { majorChangeOf } from '../../../model/data/database-version.ts';
import { copiesOfSources, describeCopy, isCurrent, type VolumeCopy } from '../../../model/data/volumes.ts';
import { splitImage } from '../../../model/image-reference.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { pendingChangesIn } from '../backups/version-changes.ts';
import { type DataChange, type DataFinding, isPrecious, liveUserOf, type StackDeployment } from './change.ts';
import { currentCopies } from './current-copies.ts';
import { allows } from './locate.ts';
import { liveServicesBySource } from './users.ts';

/**
 * Checks that a volume's contents stay readable and backed up after a deployment. Each check returns findings, which
 * are reasons to hold it. The declared service (`next`) is compared with the copy, the record of the volume on one
 * disk, so renaming the service does not bypass a check.
 */

/**
 * Findings for the services that would open an existing database with another product, major version, C library or data
 * directory.
 */
export function changedDatabases(change: DataChange): readonly DataFinding[] {
  const { observed, desired, situation } = change;
  // A service that keeps its name can be upgraded, and has a hold of its own.
  const upgradingServices = [
    ...pendingChangesIn(observed, situation).map(({ service }) => service.name),
    ...desired.services.flatMap(({ name, hash }) =>
      situation.record.versionChanges?.[name]?.hash === hash ? name : [],
    ),
  ];
  return [...change.known, ...reopenedCopies(change)].flatMap((copy) => {
    const hasServer = change.future.some((user) => isServerOn(user, copy.source));
    return change.declared.flatMap((next) => {
      if (!copy.database || !next.database || next.isDiscarded || !next.writes.includes(copy.source)) return [];
      const live = liveUserOf(next, change);
      const wasServer = live ? isServerOn(live, copy.source) : copy.users[0] === next.name;
      const isBesideServer = hasServer && !wasServer && !isServerOn(next, copy.source);
      if (upgradingServices.includes(next.name) || isBesideServer) return [];
      const moved = movedDirectory(copy, next, live);
      const reformatted = changedFormat(copy, next, live, change);
      // PostgreSQL 18 has another directory, so the old mount alone would not help.
      const both = moved &&
        reformatted && {
          ...moved,
          problem: `${reformatted.problem}; ${moved.problem}`,
          advice: `${reformatted.advice}; until then, keep the old target of the mount`,
        };
      const finding = both ?? moved ?? reformatted;
      return finding ? { ...finding, copies: [copy] } : [];
    });
  });
}

/**
 * The copies that were given up, and that a service would open because it mounts their directory again and there is no
 * other copy. Each has the name under which that service mounts it.
 */
const reopenedCopies = (change: DataChange): readonly VolumeCopy[] =>
  change.copies.flatMap((copy) => {
    if (copy.mark === 'emptied') return [];
    const sources = change.declared.flatMap((next) => {
      const isReachable = !copy.disk || allows(next, copy.disk.node, change.situation);
      const alias = !isCurrent(copy) && isReachable ? nameOfPlace(next, next.writes, copy) : undefined;
      const source = next.writes.includes(copy.source) ? copy.source : alias;
      return source === undefined || liveUserOf(next, change)?.writes.includes(source) ? [] : source;
    });
    return [...new Set(sources)]
      .filter((source) => copiesOfSources(change.known, [source]).length === 0)
      .map((source) => (source === copy.source ? copy : { ...copy, source }));
  });

/**
 * Whether any service of the stack would run a database server on a volume that is recorded as having a database. Even
 * a new stack then has its images checked first, because a tag such as `latest` does not show the major version.
 */
export const opensKnownDatabase = ({ observed, desired, situation }: StackDeployment): boolean =>
  desired.services.some((service) => {
    const { source = '' } = declaredUserOf(observed.name, service).database?.location ?? {};
    return copiesOfSources(situation.copies, [source]).some((copy) => isCurrent(copy) && copy.database);
  });

/**
 * A finding if the declared service `next` would look for its data directory elsewhere than where the copy has it, and
 * so would start empty. Null if the directory matches, its recorded path is unknown, or the live service already uses
 * the declared directory.
 */
function movedDirectory(copy: VolumeCopy, next: DataUser, live: DataUser | undefined): DataFinding | null {
  const { source, database } = copy;
  const { directory, location } = next.database ?? {};
  if (database?.path === undefined || (location?.source === source && location.path === database.path)) return null;
  const liveLocation = live?.database?.location;
  if (
    live?.writes.includes(source) &&
    liveLocation?.source === location?.source &&
    liveLocation?.path === location?.path
  )
    return null;
  const isElsewhere = location?.source !== source;
  const onVolume =
    database.path === '' ? 'at the top' : `in ${database.path.replace('*', String(database.major ?? 'MAJOR'))}`;
  return {
    subject: `directory ${next.name} ${describeCopy(copy)} ${location?.source} ${location?.path}`,
    problem: `its files would start ${next.name} with an empty data directory, because ${directory} would ${isElsewhere ? 'not be on' : 'be another directory of'} ${describeCopy(copy)}, which has ${describeDatabase(database)} ${onVolume}`,
    advice: `to keep the data, restore the target of the mount${database.product === 'PostgreSQL' ? ' and PGDATA' : ''}`,
    givesUp: true,
  };
}

/**
 * A finding if the declared service `next` would open the copy with another or an unknown major version, or with
 * another C library. Null if the formats match or cannot be compared, or the live service already runs that image on
 * it.
 */
function changedFormat(
  copy: VolumeCopy,
  next: DataUser,
  live: DataUser | undefined,
  { observed, desired }: DataChange,
): DataFinding | null {
  const { source, database: written, image = '' } = copy;
  const env = observed.pulled?.hash === desired.hash ? observed.pulled.env[next.name]?.pulled : undefined;
  const contents = contentsWrittenBy(next, env);
  if (!written || !contents || (live && isServerOn(live, source) && live.image === next.image)) return null;
  const subject = `format ${next.name} ${describeCopy(copy)} ${next.image}`;
  const data = `${describeCopy(copy)}, which ${describeDatabase(written)} wrote`;
  const { major: from } = written;
  const { major: to } = contents;
  const isOtherVersion = from && to && majorChangeOf({ ...written, major: from }, { ...contents, major: to });
  if (isOtherVersion)
    return {
      subject,
      problem: `its files would start ${next.name} with ${describeDatabase(contents)} on ${data}${written.product === 'PostgreSQL' ? ', so that it fails or starts empty' : ''}`,
      advice: `to keep the data, deploy ${next.name} with ${image} first, and change the version in a later commit`,
    };
  if (!to && from && image !== next.image && (!live || nameOf(image) !== nameOf(next.image)))
    return {
      subject,
      problem: `its files would start ${next.name} with ${next.image}, whose major version is unknown, on ${data}`,
      advice: `to keep the data, use ${image}, or a tag that names the same version`,
    };
  if (written.libc && contents.libc && written.libc !== contents.libc)
    return {
      subject,
      problem: `its files would start ${next.name} with ${contents.libc} on ${data} with ${written.libc}, and another C library sorts text differently, which corrupts indexes`,
      advice: `to keep the data, use ${written.libc === 'musl' ? 'an Alpine' : 'a Debian'} image such as ${image}`,
    };
  return null;
}

const nameOf = (image: string): string => splitImage(image).name;

/**
 * Findings for the volumes with data whose driver or driver options the files change. Docker keeps a volume's options
 * on the nodes that have it, so new ones take effect whenever a task starts elsewhere.
 */
export function changedDevices(change: DataChange): readonly DataFinding[] {
  const external = change.desired.services.flatMap(({ mountPoints = [] }) =>
    mountPoints.filter((one) => one.isExternal),
  );
  return change.declared.flatMap((next) =>
    copiesOfSources(change.known, next.writes).flatMap((copy): readonly DataFinding[] => {
      const { source, device: recordedDevice, disk } = copy;
      const device = next.devices?.[source];
      const isShared = next.remote.includes(source);
      const liveUsers = (liveServicesBySource(change.situation).get(source) ?? []).map(userOf);
      // No device is known for an external volume, for one that skep 0.8 released, or from an older agent.
      const isUnknown = recordedDevice === undefined && (disk ? liveUsers.some(({ devices }) => !devices) : isShared);
      if (recordedDevice === device || isUnknown || next.isDiscarded || !isPrecious(copy, change)) return [];
      if (external.some((mount) => mount.source === source)) return [];
      const isCertain = liveUsers.length > 0;
      // Another stack defines the volume, and this one has always named it with other options.
      const liveSelf = liveUsers.find(({ name }) => name === next.name);
      if (isCertain && liveSelf?.devices && liveSelf.devices[source] === device) return [];
      return [
        {
          subject: `device ${describeCopy(copy)} ${device}`,
          problem: `its files would change the driver or the driver_opts of ${describeCopy(copy)}, so that ${next.name} would find other data, on ${device ?? 'a local volume'}, on any node that does not have the volume yet`,
          advice: `to keep the data, restore the driver and driver_opts of ${source}; to use other storage, copy the data there, and give the volume a new name`,
          ...(isCertain ? { isFinal: true } : { copies: [copy] }),
        },
      ];
    }),
  );
}

/**
 * Findings for the services that would mount an existing directory under a volume name that an outdated volume on some
 * node still has. Docker would mount that old volume instead, with its old options.
 */
export function reusedNames({ declared, known, situation }: DataChange): readonly DataFinding[] {
  return declared.flatMap((next) =>
    next.writes.flatMap((source): readonly DataFinding[] => {
      const recorded = copiesOfSources(currentCopies(situation), [source]);
      const isNewName = known.some((copy) => copy.source === source) && !recorded.some(isCurrent);
      if (!isNewName || next.isDiscarded || liveServicesBySource(situation).has(source)) return [];
      return recorded
        .filter(({ isUnwritten }) => !isUnwritten)
        .map((copy) => ({
          subject: `reuse ${next.name} ${describeCopy(copy)}`,
          problem: `its files would start ${next.name} on the earlier volume ${describeCopy(copy)} instead of ${next.devices?.[source] ?? source}, because Docker does not change the options of an existing volume`,
          advice: `to keep the data, use another name than ${source}, or first remove that volume from every node`,
        }));
    }),
  );
}

/**
 * Findings for the copies whose backups the deployment would end, so that data never loses its backups silently. The
 * method is not inherited from the record: a rebuilt swarm has only the files.
 */
export function endedBackups(change: DataChange): readonly DataFinding[] {
  return change.known.flatMap((copy) => {
    const { source, backup } = copy;
    const users = change.future.filter(({ sources }) => sources.includes(source));
    const stoppingUser = users.find((user) => user.stopsForBackup && copy.disk && backup);
    const [newSharer] = change.declared.filter(
      (user) => user !== stoppingUser && users.includes(user) && !liveUserOf(user, change)?.sources.includes(source),
    );
    // During a hand-over, only the record still tells that the volume was shared before.
    const sharerCount = Math.max(copy.users.length, liveServicesBySource(change.situation).get(source)?.length ?? 0);
    if (stoppingUser && newSharer && sharerCount < 2)
      return {
        subject: `backups ${describeCopy(copy)}`,
        problem: `its files would end the backups of ${describeCopy(copy)}, because ${LABEL.backup}: stop does not work while ${newSharer.name} mounts it too`,
        advice: `to keep them, set ${LABEL.backup}: freeze in the deploy.labels of ${stoppingUser.name}`,
        copies: [copy],
      };
    if (!backup || users.some((user) => backsUp(user, source) || user.backup === 'none')) return [];
    const writer = change.declared.find((user) => !user.isJob && !user.isDiscarded && user.writes.includes(source));
    // A dump that no longer covers the source is a change of the data directory.
    if (!writer || writer.backup === backup) return [];
    const backedUpUser = copy.users
      .flatMap((name) => liveUserOf({ name }, change) ?? [])
      .find((user) => backsUp(user, source));
    if (backedUpUser && backedUpUser.stack !== writer.stack) return [];
    return {
      subject: `backups ${describeCopy(copy)}`,
      problem: `its files would end the backups of ${describeCopy(copy)}`,
      advice: `to keep them, add ${LABEL.backup}: ${backup} to the deploy.labels of ${writer.name}, or ${LABEL.backup}: none to end them`,
      copies: [copy],
    };
  });
}
