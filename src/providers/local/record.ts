import type { Failpoint } from '../../base/failpoint.ts';
import type { Random } from '../../base/random.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import type { Engine } from '../../docker/engine.ts';
import type { LabelledVolume } from '../../docker/label-volume.ts';
import { claimVolume, removeVolume } from '../../docker/label-volume.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import { type ClusterOwnership, nameTakenBy } from '../../model/another-owner.ts';
import type { ClusterName } from '../../model/ids.ts';
import { type Problem, refused } from '../../model/problem.ts';
import { readRecord } from '../../model/read-record.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { FoundRecord, Records } from '../records.ts';
import { isOurs, labelsOf, recordName } from './names.ts';
import { listVolumes } from './resources.ts';

/** The text of a removed record. It is stored briefly, so that a concurrent writer detects the removal. */
const REMOVED = '';

/** The stored revisions of one record, newest first. There are several only after a crash during a swap. */
interface Stored {
  readonly volumes: readonly LabelledVolume[];
  /** Null if there is no record, or only its removal marker. */
  readonly newest: LabelledVolume | null;
}

/**
 * Stores the record as a label of an empty volume. Labels are immutable, so each revision is a new volume. Creating an
 * existing volume returns it unchanged, so a nonce identifies the process that created it. The highest revision wins,
 * and the next swap removes lower ones that a crash left behind.
 */
export function createRecords(host: Engine, owner: string, random: Random, failpoint: Failpoint): Records {
  const what = (cluster: ClusterName): string => `the cluster record of ${cluster}`;

  async function stored(
    cluster: ClusterName,
    signal: AbortSignal,
  ): Promise<Stored & { readonly others: readonly LabelledVolume[] }> {
    const all = await listVolumes(host, { [LABEL.cluster]: cluster, [LABEL.kind]: 'record' }, signal);
    const [ours, others] = [true, false].map((isOwn) =>
      all.filter((row) => isOurs(row.Labels, owner, cluster, 'record') === isOwn),
    ) as [LabelledVolume[], LabelledVolume[]];
    const volumes = ours.sort((a, b) => revisionOf(b) - revisionOf(a));
    return { volumes, newest: volumes[0] ? unlessRemoved(volumes[0]) : null, others };
  }

  async function removeVolumes(volumes: readonly LabelledVolume[], signal: AbortSignal): Promise<void> {
    for (const { Name } of [...volumes].reverse()) await removeVolume(host, Name, signal);
  }

  /** Returns true if this call created the revision's volume. */
  function claim(cluster: ClusterName, revision: number, text: string, signal: AbortSignal): Promise<boolean> {
    const labels = labelsOf(owner, cluster, 'record', { [LABEL.record]: text });
    return claimVolume(host, recordName(cluster, revision), labels, random.id(16), signal);
  }

  type Swapped = 'done' | 'conflict' | ClusterOwnership;

  async function swap(
    cluster: ClusterName,
    seen: number | null,
    next: ClusterRecord | null,
    signal: AbortSignal,
  ): Promise<Swapped> {
    const revision = (seen ?? 0) + 1;
    if (next && next.revision !== revision) throw new Error(`revision ${next.revision} does not follow ${seen}`);
    const before = await stored(cluster, signal);
    const [other] = before.others;
    if (other) return { owner: other.Labels?.[LABEL.owner] ?? '', cluster };
    if ((before.newest ? revisionOf(before.newest) : null) !== seen) return 'conflict';
    if (seen === null && next === null) return 'done';
    if (seen === null) await removeVolumes(before.volumes, signal); // left by an interrupted removal
    if (!(await claim(cluster, revision, next ? JSON.stringify(next) : REMOVED, signal))) return 'conflict';
    failpoint(next ? 'write-record:during' : 'forget-record:during');
    const after = await stored(cluster, signal);
    const mine = after.volumes.filter((row) => revisionOf(row) === revision);
    const older = after.volumes.filter((row) => revisionOf(row) < revision);
    if (after.volumes.length > mine.length + older.length) {
      // Lost the race: another process wrote a newer revision and removed the one that this process had read.
      await removeVolumes(mine, signal);
      return 'conflict';
    }
    await removeVolumes(next ? older : [...mine, ...older], signal);
    return 'done';
  }

  return {
    async list(signal) {
      const labels = { [LABEL.owner]: owner, [LABEL.kind]: 'record' };
      return tryEngineCall('the records', signal, async () => newestOfEach(await listVolumes(host, labels, signal)));
    },
    async read(cluster, signal) {
      const found = await tryEngineCall(what(cluster), signal, () => stored(cluster, signal));
      if (!found.ok) return found;
      return found.value.newest === null ? ok(null) : recordOf(cluster, found.value.newest);
    },
    async swap(cluster, seen, next, signal): Promise<Result<void, Problem>> {
      const done = await tryEngineCall(what(cluster), signal, () => swap(cluster, seen, next, signal));
      if (!done.ok) return done;
      if (done.value === 'done') return ok(undefined);
      if (done.value === 'conflict') return fail({ kind: 'conflict', what: what(cluster) });
      return refused(nameTakenBy(done.value, 'on this Docker engine'), 'metadata.name');
    },
  };
}

const revisionOf = ({ Name }: LabelledVolume): number => Number(/-record-(\d+)$/.exec(Name)?.[1] ?? 0);

const textOf = ({ Labels }: LabelledVolume): string => Labels?.[LABEL.record] ?? REMOVED;
const unlessRemoved = (row: LabelledVolume): LabelledVolume | null => (textOf(row) === REMOVED ? null : row);
const recordOf = (cluster: ClusterName, row: LabelledVolume) => readRecord(cluster, textOf(row));

/** The newest revision of each cluster's record, excluding removed records. */
function newestOfEach(volumes: readonly LabelledVolume[]): readonly FoundRecord[] {
  const newest = new Map<ClusterName, LabelledVolume>();
  for (const row of volumes) {
    const cluster = (row.Labels?.[LABEL.cluster] ?? '') as ClusterName;
    const known = newest.get(cluster);
    if (!known || revisionOf(row) > revisionOf(known)) newest.set(cluster, row);
  }
  return [...newest].flatMap(([cluster, row]) =>
    unlessRemoved(row) ? [{ cluster, record: recordOf(cluster, row) }] : [],
  );
}
