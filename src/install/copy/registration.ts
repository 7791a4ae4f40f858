import type { FileSetHead } from '../../model/installed/file-set.ts';
import { isSwarmLeasePlace } from '../../model/installed/layout.ts';
import { initialSharedState, type SharedState } from '../../model/installed/shared-state.ts';
import type { ClusterRecord } from '../../model/record.ts';

export interface Registrant {
  readonly machine: string;
  readonly version: string;
  readonly record: ClusterRecord;
  readonly activeFiles: FileSetHead | null;
  /** True if an operator is publishing files, as `skep install` does. */
  readonly isInstalling: boolean;
}

/** The shared state with this copy listed in it. Null if there is nothing to write. */
export function withRegistration(state: SharedState | null, copy: Registrant): SharedState | null {
  const { machine, version, record, activeFiles, isInstalling } = copy;
  const wasLedByCopy = isSwarmLeasePlace(record.keeper?.place);
  // skep was uninstalled while this manager was down. Its copy must not take the cluster back.
  if (state === null && !wasLedByCopy && activeFiles !== null && !isInstalling) return null;
  const base = state ?? initialSharedState(!wasLedByCopy);
  // If the config was removed, the copies restore the newest files that they have before the lease expires.
  const isRestoring = base.lease.term === 0 && wasLedByCopy;
  const isNewer = (activeFiles?.sequence ?? 0) > (base.files?.sequence ?? 0);
  const files = isRestoring && isNewer ? activeFiles : base.files;
  if (state?.copies[machine] === version && files === state.files) return null;
  return { ...base, copies: { ...base.copies, [machine]: version }, files };
}
