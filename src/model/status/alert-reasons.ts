import { alertPolicyOf, delayOfPolicy, notificationOf } from '../problems/alert-policy.ts';
import { catalogRowOf, STACKS_NOT_READY } from '../problems/catalog.ts';
import type { ClusterProblem } from '../problems/cluster-problem.ts';
import { problemsOf } from '../problems/collect.ts';
import type { ClusterStatus } from './status.ts';

/** An entry of `troubles` in `index.json`. */
interface AlertReason {
  /** A hold reason, or another identifier that is stable while the problem lasts. */
  readonly reason: string;
  /** A human-readable sentence, which may contain times. */
  readonly because: string;
}

/**
 * The reasons that are listed besides holds and the phase. Do not add any: they would change the results of `skep wait`,
 * and the rule `SkepHeld` that skep 0.7.0 shipped fires for every reason that it does not know.
 */
const RELEASED_REASONS: readonly string[] = [
  'TrafficUnencrypted',
  STACKS_NOT_READY,
  'BackupOld',
  'BackupShrank',
  'RestoreOld',
  'DataNodeLost',
  'VolumeLeft',
  'JobMissed',
  'NoLeader',
  'StandbyUnavailable',
  'ControllerTask',
];

/** How long a problem must last before `skep wait --well-for` fails, in ms. */
export const alertDelayOf = (reason: string): number => delayOfPolicy(catalogRowOf(reason).alert);

/** A simulated cluster has no real stacks, backups or servers, so only the problems of its nodes, tasks and receivers count. */
export const appliesTo = (
  { simulated }: Pick<ClusterStatus, 'simulated'>,
  { source, reason }: ClusterProblem,
): boolean =>
  !simulated || reason === 'ReceiverFailing' || ['cluster', 'hold', 'node', 'network', 'service'].includes(source);

/**
 * The view behind `skep_cluster_trouble` and `skep wait --well-for`: one problem for each reason, in the order of
 * `RANKS`. A healthy rollout, a pause and a closed maintenance window are not listed.
 */
export function alertReasonsOf(status: ClusterStatus, problems = problemsOf(status)): readonly AlertReason[] {
  const reasons = new Map<string, string>();
  for (const problem of [...problems].sort((a, b) => rankOf(a) - rankOf(b))) {
    const { reason, text } = notificationOf(problem);
    const isListed = problem.source === 'hold' || problem.source === 'cluster' || RELEASED_REASONS.includes(reason);
    const notifies = alertPolicyOf(problem) !== 'never' && problem.severity !== 'progress';
    if (isListed && notifies && appliesTo(status, problem) && !reasons.has(reason)) reasons.set(reason, text);
  }
  return [...reasons].map(([reason, because]) => ({ reason, because }));
}

const RANKS: Partial<Record<ClusterProblem['source'], number>> = { network: 1, hold: 2, cluster: 3, stack: 4 };
const rankOf = ({ reason, source }: ClusterProblem): number =>
  reason === 'DocumentMissing' ? 0 : (RANKS[source] ?? 5);
