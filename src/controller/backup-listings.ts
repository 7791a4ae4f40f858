import type { Clock } from '../base/clock.ts';
import { fail, type Result } from '../base/result.ts';
import type { ObservedListing, SnapshotListing } from '../model/data/data-work.ts';
import type { MachineId } from '../model/ids.ts';
import { describeProblem } from '../model/problem.ts';
import type { ClusterRef } from '../providers/refs.ts';
import type { ServiceData } from '../providers/service-data.ts';
import type { BackupStores } from './backup-stores.ts';

/**
 * Lists repositories in the background, because a node may have to pull the restic image first. Results are kept in
 * memory only: a new controller lists again.
 */
export interface BackupListings {
  /** Does nothing while a listing of this cluster's repository is running. */
  start(ref: ClusterRef, machine: MachineId, data: ServiceData, signal: AbortSignal): void;
  /** Undefined if the repository has not been listed since its address or the names of the stacks changed. */
  observe(ref: ClusterRef): ObservedListing | undefined;
}

/** A renamed stack needs the backups that were taken under its former name, even those of the last minute. */
const scopeOf = ({ spec: { spec } }: ClusterRef): string =>
  JSON.stringify([spec.backups?.to, spec.stacks?.map(({ name }) => name)]);

export function createBackupListings(stores: BackupStores, clock: Clock): BackupListings {
  const byCluster = new Map<string, { readonly scope: string; state: ObservedListing }>();

  function observe(ref: ClusterRef): ObservedListing | undefined {
    const entry = byCluster.get(ref.cluster);
    return entry?.scope === scopeOf(ref) ? entry.state : undefined;
  }

  async function list(
    ref: ClusterRef,
    machine: MachineId,
    data: ServiceData,
    signal: AbortSignal,
  ): Promise<Result<SnapshotListing, string>> {
    const repository = await stores.read(ref, signal);
    if (!repository.ok) return repository;
    const listed = await data.list(ref, machine, ref.cluster, repository.value, signal);
    if (listed.ok) return listed;
    // A repository that rejects the password is not unreachable.
    const { problem } = listed;
    return fail(problem.kind === 'unreachable' ? `${problem.detail} (tried on ${machine})` : describeProblem(problem));
  }

  return {
    observe,
    start(ref, machine, data, signal) {
      const previous = observe(ref);
      if (previous?.isRunning) return;
      const entry = {
        scope: scopeOf(ref),
        state: { ...previous, isRunning: true } as ObservedListing,
      };
      byCluster.set(ref.cluster, entry);
      void list(ref, machine, data, signal)
        // A listing that was cancelled says nothing about the repository.
        .catch((error: Error) => (signal.aborted ? null : fail(error.message)))
        .then((result) => {
          const last = result ? { at: clock.now(), machine, result } : previous?.last;
          const failures = result?.ok ? 0 : (previous?.failures ?? 0) + (result ? 1 : 0);
          entry.state = { isRunning: false, failures, ...(last && { last }) };
        });
    },
  };
}
