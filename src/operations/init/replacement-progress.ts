import type { ClusterStatus } from '../../model/status/status.ts';
import { untimedMessageOf } from '../../model/status/summary.ts';
import { failed, type WaitResult, waiting } from '../wait/evaluate-wait.ts';

interface ReplacementTarget {
  readonly lost: string;
  readonly successor: { readonly name: string; readonly address: string };
  readonly specHash: string;
}

/** The hold that retains the lost server's node until its data is restored or given up. */
const dataHoldOf = ({ holds }: ClusterStatus, lost: string) =>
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
