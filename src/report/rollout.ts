import type { ClusterStatus } from '../model/status/status.ts';
import { span } from './time.ts';
import { plural } from './words.ts';

/** The progress of replacing outdated nodes. */
export interface RolloutProgress {
  readonly updated: number;
  readonly declared: number;
  /** `4 of 11 nodes up to date, about 6m left` */
  readonly text: string;
  /** The commit that last changed the spec, and its changes. */
  readonly changes: readonly string[];
}

/** Phases in which a rollout can be running or waiting. */
const ROLLOUT_PHASES: readonly ClusterStatus['phase'][] = ['Updating', 'Degraded', 'Held', 'Paused'];

/** Returns null if no rollout is in progress. */
export function rolloutOf({
  phase,
  pools,
  plan,
  change,
}: Pick<ClusterStatus, 'phase' | 'pools' | 'plan' | 'change'>): RolloutProgress | null {
  const declared = pools.reduce((sum, pool) => sum + pool.declared, 0);
  const outdated = pools.reduce((sum, pool) => sum + pool.outdated, 0);
  if (outdated === 0 || !ROLLOUT_PHASES.includes(phase)) return null;
  const { estimate } = plan ?? {};
  const timeLeft = phase === 'Updating' && estimate ? describeTimeLeft(estimate) : '';
  const commit = change?.commit ? [commitOf(change, change.commit)] : [];
  return {
    ...rolloutProgress(declared, outdated),
    text: `${rolloutProgress(declared, outdated).text}${timeLeft}`,
    changes: change ? [...commit, ...change.lines] : [],
  };
}

/** `“Room for the sale” by bob, commit ef54bad9` */
const commitOf = ({ subject, author }: NonNullable<ClusterStatus['change']>, commit: string): string =>
  `${subject === undefined ? '' : `“${subject}” by ${author}, `}commit ${commit.slice(0, 8)}`;

/**
 * Whether a rollout is progressing normally. Its progress is then shown alone, because the status message would sound
 * like a problem.
 */
export const isRolloutProgressing = (
  status: Pick<ClusterStatus, 'phase' | 'pools' | 'plan' | 'change' | 'holds'>,
): boolean => status.phase === 'Updating' && status.holds.length === 0 && rolloutOf(status) !== null;

/** Progress from the counts alone, as stored in the index. */
export function rolloutProgress(declared: number, outdated: number): Omit<RolloutProgress, 'changes'> {
  const updated = Math.max(0, declared - outdated);
  return { updated, declared, text: `${updated} of ${plural(declared, 'node')} up to date` };
}

type Estimate = NonNullable<NonNullable<ClusterStatus['plan']>['estimate']>;

/** Formats the remaining time, rounded to minutes from 90 s on. */
function describeTimeLeft({ totalMs, isCut }: Estimate): string {
  if (totalMs < 2_000) return '';
  const ms = totalMs < 90_000 ? Math.round(totalMs / 1_000) * 1_000 : Math.round(totalMs / 60_000) * 60_000;
  return `, ${isCut ? 'more than' : 'about'} ${span(0, ms)} left`;
}
