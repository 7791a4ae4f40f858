import { type DataUser, userOf } from '../../../model/data/data-users.ts';
import { describeCopy, isBind, isTemplate, type VolumeCopy } from '../../../model/data/volumes.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import { type DataChange, type DataFinding, liveUserOf } from './change.ts';
import { type Candidate, volumeKeyOf } from './rename-candidates.ts';

/**
 * Describes the data that a deployment would leave behind, and the edit that keeps it. `rename-findings.ts` decides. A
 * copy is the record of a volume or host directory on one disk. A candidate is a declared service (`next`) and a new
 * volume that may be meant to replace it.
 */

export type Description = Pick<DataFinding, 'problem' | 'advice'>;

/**
 * Describes a service that would get a new volume, or none, in place of existing data, and the edit that keeps the
 * data.
 * @param leaving the services that leave the copy in the same way, including the candidate's
 * @param canRenameVolume whether to advise giving the new volume the copy's name
 */
export function describeReplacement(
  { loss, next, volume }: Candidate,
  leaving: readonly DataUser[],
  canRenameVolume: boolean,
  change: DataChange,
): Description {
  const [copy] = loss.copies;
  const [writer = next.name] = copy.users;
  const data = loss.copies.map(describeCopy).join(', ');
  const isRenamed = !copy.users.includes(next.name);
  // The repository has backups under the old stack's name or under its own, so a new service does not start by itself.
  const isNew = copy.stack !== next.stack || (!isRenamed && !loss.start?.live);
  const awaitsRestore = copy.backup && isNew && next.backup && next.backup !== 'none';
  const edit = editOf(copy, next, leaving, canRenameVolume ? volume : '', change);
  return {
    problem: `its files would start ${leaving.map(({ name }) => name).join(' and ')} ${volume ? `on ${volume} instead of` : 'without'} ${data}${isRenamed ? `, ${describeOrigin(copy, writer, change)}` : ''}${volume && ', and Docker does not copy the data'}`,
    advice: `${isRenamed ? `if ${next.name} replaces ${writer}` : 'to keep the data'}, ${edit}${awaitsRestore ? '; otherwise it waits for a restore after the confirmation' : ''}`,
  };
}

export const describeOrigin = ({ releasedAt }: VolumeCopy, writer: string, change: DataChange): string =>
  releasedAt === undefined
    ? `which ${writer} wrote`
    : `which ${writer} wrote until ${liveUserOf({ name: writer }, change) ? '' : 'it was removed at '}${formatUtcTime(releasedAt)}`;

/**
 * The edit to the compose file that lets the services keep the copy, as advice for the operator.
 * @param volume the new volume that can take the copy's name. Empty if there is none.
 */
function editOf(
  copy: VolumeCopy,
  next: DataUser,
  leaving: readonly DataUser[],
  volume: string,
  { declared, situation }: DataChange,
): string {
  const { source, device, users, database } = copy;
  if (isBind(source)) return `mount ${source} again`;
  const liveUsers = situation.swarm.services.map(userOf).filter((user) => users.includes(user.name));
  const name = `"name: ${source.replace('{{.Task.Slot}}', '1')}"`;
  // The files may never have had this name, as for a data directory or another stack's volume.
  if (volume === '' || isBind(volume)) {
    const writers = liveUsers.filter(({ targets }) => targets[source]);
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
    const before = (liveUsers.find((one) => one.name === user) ?? liveUsers[0])?.targets[source] ?? target;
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
