import type { Random } from '../../base/random.ts';
import { toProblem, tryEngineCall } from '../../docker/problems.ts';
import type { ClusterOwnership } from '../../model/another-owner.ts';
import type { SshMachines } from '../../model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { readRecord } from '../../model/read-record.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { RemoteConnections } from './connections.ts';
import {
  compareCopies,
  dropCopies,
  ForeignRecordError,
  isSameRecord,
  type RecordCopy,
  readCopy,
  writeCopy,
} from './copies.ts';
import type { HostStore } from './host-store.ts';

interface RecordCopiesOptions {
  readonly owner: string;
  readonly sshMachines: SshMachines;
  readonly store: HostStore;
  readonly connections: RemoteConnections;
  readonly random: Random;
  /** The machines that may have a copy. */
  readonly copyHoldersOf: (cluster: ClusterName) => readonly MachineId[];
}

/** Manages the copies of records outside the swarm: on the managers' engines and in skep's host store. */
export function createRecordCopies(options: RecordCopiesOptions) {
  const { owner, sshMachines, store, connections, random, copyHoldersOf } = options;

  /** The owner of a foreign copy. Null if the copy is this skep's or does not exist. */
  function otherOwnerOf(cluster: ClusterName, copy: RecordCopy | null): ClusterOwnership | null {
    const record = copy && readRecord(cluster, copy.text);
    return record?.ok && record.value.owner !== owner ? record.value : null;
  }

  /** The copy in the host store. Ignores one of another owner, as found in a copied state directory. */
  async function storedCopy(cluster: ClusterName): Promise<RecordCopy | null> {
    const copy = await store.copyOf(cluster);
    return otherOwnerOf(cluster, copy) ? null : copy;
  }

  /** The owner of the copy in the host store. Null if it is this skep's or does not exist. */
  const otherOwner = async (cluster: ClusterName): Promise<ClusterOwnership | null> =>
    otherOwnerOf(cluster, await store.copyOf(cluster));

  /** The newest of all copies that can be read now. */
  async function newestCopy(cluster: ClusterName, signal: AbortSignal): Promise<RecordCopy | null> {
    const stored = await storedCopy(cluster);
    const copies = await Promise.all(
      copyHoldersOf(cluster).map((machine) =>
        tryEngineCall(machine, signal, () => readCopy(connections.to(cluster, machine), { owner, cluster }, signal)),
      ),
    );
    const candidates = [stored, ...copies.map((copy) => (copy.ok ? copy.value : null))].flatMap((copy) => copy ?? []);
    return candidates.sort((a, b) => compareCopies(b, a))[0] ?? null;
  }

  /**
   * A swarm that was recovered from one manager or from a backup has an old record. Returns a newer copy from the state
   * directory or the responding manager, if there is one.
   */
  async function newerThan(
    current: RecordCopy,
    machine: MachineId,
    cluster: ClusterName,
    signal: AbortSignal,
  ): Promise<RecordCopy> {
    const remoteCopy = await tryEngineCall(machine, signal, () =>
      readCopy(connections.to(cluster, machine), { owner, cluster }, signal),
    );
    const copies = [await storedCopy(cluster), remoteCopy.ok ? remoteCopy.value : null].flatMap((copy) => copy ?? []);
    const [newest = current] = copies
      .filter((copy) => compareCopies(copy, current) > 0)
      .sort((a, b) => compareCopies(b, a));
    return newest !== current && isSameRecord(cluster, current, newest) ? newest : current;
  }

  /** Removes the copies from all reachable hosts. Rejects if every removal fails. */
  async function dropAll(cluster: ClusterName, signal: AbortSignal): Promise<void> {
    const drops = sshMachines.of(cluster).map(({ line }) => {
      const engine = connections.to(cluster, line.name as MachineId);
      return dropCopies(engine, { owner, cluster }, Number.POSITIVE_INFINITY, signal);
    });
    const failed = (await Promise.allSettled(drops)).flatMap((drop) =>
      drop.status === 'rejected' ? [drop.reason] : [],
    );
    if (failed.length > 0 && failed.length === drops.length) throw failed[0];
  }

  const copyWriters = (cluster: ClusterName, next: ClusterRecord, signal: AbortSignal) => {
    const nonce = random.id(16);
    const fresh = { revision: next.revision, text: JSON.stringify(next) };
    return copyHoldersOf(cluster).map((machine) => async (): Promise<boolean> => {
      return writeCopy(connections.to(cluster, machine), { owner, cluster, machine }, fresh, nonce, signal);
    });
  };

  /** Writes a copy to each reachable manager. One failure does not affect the others. */
  const copyToAll = (cluster: ClusterName, next: ClusterRecord, signal: AbortSignal): Promise<unknown> =>
    Promise.all(
      copyWriters(cluster, next, signal).map((write) => tryEngineCall('a copy of the cluster record', signal, write)),
    );

  /**
   * Like `copyToAll`, for when there is no swarm to arbitrate between writers: the first reachable manager in the spec
   * does instead. Returns false if another writer was first. Returns null if all managers are unreachable, as a sole
   * manager is during its backup.
   */
  async function copyFirst(cluster: ClusterName, next: ClusterRecord, signal: AbortSignal): Promise<boolean | null> {
    const writers = copyWriters(cluster, next, signal);
    for (const [i, write] of writers.entries()) {
      const isFirst = await write().catch((error: unknown) => {
        signal.throwIfAborted();
        const isUnreachable = !(error instanceof ForeignRecordError) && toProblem(error, '').kind === 'unreachable';
        if (!isUnreachable) throw error;
        return null;
      });
      if (isFirst === null) continue;
      if (isFirst)
        await Promise.all(
          writers.slice(i + 1).map((other) => tryEngineCall('a copy of the cluster record', signal, other)),
        );
      return isFirst;
    }
    return null;
  }

  return { otherOwner, storedCopy, newestCopy, newerThan, copyToAll, copyFirst, dropAll };
}
