import type { ClusterStatus } from '../../model/status/status.ts';
import { untimedMessageOf } from '../../model/status/summary.ts';
import { failed, type WaitResult, waiting } from '../wait/evaluate-wait.ts';

interface ReplacementTarget {
  readonly lost: string;
  readonly successor: string;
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
  if (status.specHash !== specHash) return waiting('the controller has not seen this version of the cluster spec yet');
  const isServing = status.nodes.some(({ name, state }) => name === successor && ['ready', 'leader'].includes(state));
  const isLeaving = lost !== successor && status.nodes.some(({ name }) => name === lost) && !dataHoldOf(status, lost);
  return isServing && !isLeaving && !status.staleSince ? { kind: 'done' } : waiting(untimedMessageOf(status));
}
