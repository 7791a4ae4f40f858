import { SKEP } from '../../model/commands.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { untimedMessageOf } from '../../model/status/summary.ts';
import { failed, type WaitResult, waiting } from '../wait/evaluate-wait.ts';

interface ReplacementTarget {
  readonly lost: string;
  readonly successor: { readonly name: string; readonly address: string };
  readonly specHash: string;
}

/** The hold that retains the lost server's node until its data is restored or given up. */
export const dataHoldOf = ({ holds }: ClusterStatus, lost: string) =>
  holds.find(({ reason, machine }) => reason === 'LocalDataHeld' && machine === lost);

/**
 * A replacement is done when the new node takes tasks, and the old one is gone or waits only for its data. The cluster need
 * not be Ready, because the restore may come later.
 */
export function evaluateReplacement(
  status: ClusterStatus | null,
  { lost, successor, specHash }: ReplacementTarget,
): WaitResult {
  if (status === null) return waiting('no controller leads at the moment');
  if (status.phase === 'Paused') return failed(status.because);
  // The nodes decide, because a release may change the controller's spec again meanwhile.
  const node = status.nodes.find(({ name, address }) => name === successor.name && address === successor.address);
  if (!node && status.specHash !== specHash)
    return waiting('the controller has not seen this version of the cluster spec yet');
  const isServing = node?.state === 'ready' || node?.state === 'leader';
  const isLeaving = status.nodes.some((other) => other !== node && other.name === lost) && !dataHoldOf(status, lost);
  return isServing && !isLeaving && !status.staleSince ? { kind: 'done' } : waiting(untimedMessageOf(status));
}

/** An empty start supersedes a volume too, and so does a restore whose backup lacks it. */
export function volumesOn(lost: string, { volumes = [] }: ClusterStatus) {
  const own = volumes.filter(({ node, contents }) => node === lost && contents !== 'empty');
  const superseded = own.filter(
    ({ name, state }) => state === 'Superseded' && volumes.some((copy) => copy.name === name && copy.lastBackupAt),
  );
  return { superseded, unrestored: own.filter((volume) => !superseded.includes(volume)) };
}

/** The services that cannot use their data on the lost server. A volume in use under its name is on a new server of that name. */
export const strandedOn = (lost: string, status: ClusterStatus): readonly string[] =>
  volumesOn(lost, status).unrestored.flatMap(({ state, users }) =>
    state === 'Bound' || state === 'Moving' ? [] : users,
  );

/** The restores that the loss has made necessary. `hasDestination`: a node can take some of the data now. */
export function pendingRestoresOf(cluster: string, lost: string, status: ClusterStatus) {
  const { backups = [] } = status;
  // A waiting service reports the node of its backup, which it may have left since.
  const awaiting = backups.filter(({ state }) => state === 'AwaitingRestore');
  const stranded = strandedOn(lost, status);
  const onLost = backups.filter(
    (backup) =>
      backup.snapshot && backup.node === lost && stranded.includes(backup.service) && !awaiting.includes(backup),
  );
  return [
    { some: awaiting, command: SKEP.restore(cluster) },
    { some: onLost, command: SKEP.restoreLostNode(cluster, lost) },
  ].flatMap(({ some, command }) => {
    const services = [...new Set(some.flatMap(({ service, sharedWith = [] }) => [service, ...sharedWith]))].sort();
    const hasDestination = some.some(({ snapshot, restoreTo = lost }) => snapshot && restoreTo !== lost);
    return some.length > 0 ? { services, command, hasDestination } : [];
  });
}
