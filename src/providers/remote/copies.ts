import type { Engine } from '../../docker/engine.ts';
import { claimVolume, type LabelledVolume, listVolumes, removeVolume } from '../../docker/label-volume.ts';
import { managedByOther } from '../../model/another-owner.ts';
import { ON_SERVER } from '../../model/commands.ts';
import { sentenceOf } from '../../model/diagnosis.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { readRecord } from '../../model/read-record.ts';
import { compareRecordVersions, type RecordVersion } from '../../model/record.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { Info } from '../swarm/engine-view.ts';

/**
 * Copies of the record on each manager's engine, stored as labels of empty volumes. They remain readable while the
 * swarm is not yet initialized, has no leader, or is lost. Labels are immutable, so each revision is a new volume.
 * Volume names are unique, so only one writer can create a revision.
 */

export interface RecordCopy {
  readonly revision: number;
  readonly text: string;
}

export interface RecordOwner {
  readonly owner: string;
  readonly cluster: ClusterName;
}

const revisionOf = ({ Labels }: LabelledVolume): number => Number(Labels?.[LABEL.revision] ?? 0);

const copyIn = (volume: LabelledVolume): RecordCopy => ({
  revision: revisionOf(volume),
  text: volume.Labels?.[LABEL.record] ?? '',
});

function versionOf({ revision, text }: RecordCopy): RecordVersion {
  // Few records have this field, and every comparison would parse both.
  if (!text.includes('"recoveries"')) return { revision };
  try {
    return { revision, recoveries: Number(JSON.parse(text).recoveries) || 0 };
  } catch {
    return { revision };
  }
}

/** Orders copies of one record, older first. */
export const compareCopies = (one: RecordCopy, other: RecordCopy): number =>
  compareRecordVersions(versionOf(one), versionOf(other));

/** Whether two copies are versions of the same record. Revisions start over when a cluster is released and adopted again. */
export function isSameRecord(cluster: ClusterName, one: RecordCopy, other: RecordCopy): boolean {
  const [first, second] = [one, other].map(({ text }) => readRecord(cluster, text));
  if (!first?.ok || !second?.ok) return false;
  return first.value.swarmId === second.value.swarmId && first.value.firstReadyAt === second.value.firstReadyAt;
}

/** The copies of all clusters, newest first. */
async function allCopies(engine: Engine, signal: AbortSignal): Promise<readonly LabelledVolume[]> {
  const volumes = await listVolumes(engine, { label: [LABEL.record] }, signal);
  return [...volumes].sort((a, b) => compareCopies(copyIn(b), copyIn(a)));
}

const belongsTo = ({ Labels }: LabelledVolume, { owner, cluster }: RecordOwner): boolean =>
  Labels?.[LABEL.owner] === owner && Labels[LABEL.cluster] === cluster;

const listClusterCopies = async (
  engine: Engine,
  ownership: RecordOwner,
  signal: AbortSignal,
): Promise<readonly LabelledVolume[]> =>
  (await allCopies(engine, signal)).filter((volume) => belongsTo(volume, ownership));

/** Returns the newest copy, or null if there is none. */
export async function readCopy(
  engine: Engine,
  ownership: RecordOwner,
  signal: AbortSignal,
): Promise<RecordCopy | null> {
  const [newest] = await listClusterCopies(engine, ownership, signal);
  return newest ? copyIn(newest) : null;
}

/**
 * A host stores the record of only one cluster. Thrown if it still has that of another, which was released or lost
 * while the host was unreachable.
 */
export class ForeignRecordError extends Error {}

/** Describes the conflicting record and how to remove it. */
async function describeForeignRecord(engine: Engine, machine: MachineId, other: LabelledVolume, signal: AbortSignal) {
  const { [LABEL.owner]: owner = 'nobody', [LABEL.cluster]: cluster = '' } = other.Labels ?? {};
  const message = `${machine} stores the record of ${cluster}: ${sentenceOf(managedByOther({ owner, cluster }))}`;
  // Recovering a leaderless swarm needs this copy, and such a manager may not even report that it is in a swarm.
  const info = await engine.call<Info>({ method: 'GET', path: '/info' }, signal).catch(() => null);
  const isLeftover = info?.Swarm.LocalNodeState === 'inactive';
  return isLeftover
    ? `${message}; if that skep instance is permanently gone, run on the host: ${ON_SERVER.removeVolume(other.Name)}`
    : message;
}

/**
 * Writes a copy and removes the older ones. Returns false if another writer created that revision first, or if the
 * swarm was recovered since the writer read its record.
 */
export async function writeCopy(
  engine: Engine,
  ownership: RecordOwner & { readonly machine: MachineId },
  { revision, text }: RecordCopy,
  nonce: string,
  signal: AbortSignal,
): Promise<boolean> {
  const volumes = await allCopies(engine, signal);
  const other = volumes.find((volume) => !belongsTo(volume, ownership));
  if (other) throw new ForeignRecordError(await describeForeignRecord(engine, ownership.machine, other, signal));
  const { recoveries = 0 } = versionOf({ revision, text });
  for (const volume of volumes) {
    const { recoveries: stored = 0 } = versionOf(copyIn(volume));
    if (stored === recoveries) continue;
    if (stored > recoveries && isSameRecord(ownership.cluster, copyIn(volume), { revision, text })) return false;
    // Its revision may be higher, or even the same.
    if (revisionOf(volume) >= revision) await removeVolume(engine, volume.Name, signal);
  }
  const labels = {
    [LABEL.owner]: ownership.owner,
    [LABEL.cluster]: ownership.cluster,
    [LABEL.revision]: String(revision),
    [LABEL.record]: text,
    // The volume holds no user data, so it must not block removal of the machine.
    [LABEL.data]: 'discard',
  };
  if (!(await claimVolume(engine, `skep-record-${revision}`, labels, nonce, signal))) return false;
  await dropCopies(engine, ownership, revision, signal);
  return true;
}

/** Removes the copies of earlier revisions. */
export async function dropCopies(
  engine: Engine,
  ownership: RecordOwner,
  belowRevision: number,
  signal: AbortSignal,
): Promise<void> {
  for (const volume of await listClusterCopies(engine, ownership, signal)) {
    if (revisionOf(volume) < belowRevision) await removeVolume(engine, volume.Name, signal);
  }
}
