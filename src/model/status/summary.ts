import { describeHealth, headlineProblemOf, healthProblemsOf } from './health.ts';
import { isLegacyRelease, withoutLegacyTimes } from './legacy-text.ts';
import type { ClusterStatus } from './status.ts';

/** Both a cluster's status and its row in the index have these fields. */
type StatusSummary = Pick<ClusterStatus, 'phase' | 'because' | 'summary' | 'released'>;

/** The status message without timestamps, so that it changes only when the cluster's state does. */
export const untimedMessageOf = ({ summary, because }: Pick<StatusSummary, 'summary' | 'because'>): string =>
  summary ?? withoutLegacyTimes(because);

/**
 * `because`, unless it reports that everything is as declared although there is a problem: a warning about a host or a
 * controller, or any problem in a file of a version that evaluated only the nodes.
 */
export function summaryOf(status: ClusterStatus): string {
  const isExplained = status.conditions.some(
    (condition) => condition.type === 'Healthy' && condition.status !== 'True',
  );
  if (status.phase !== 'Ready' || isExplained) return status.because;
  const problems = healthProblemsOf(status);
  if (problems.length > 0) return `${describeHealth(problems)}.`;
  const warning = headlineProblemOf(status);
  if (!warning) return status.because;
  const hasOtherEngine = status.notices?.some(({ kind }) => kind === 'OtherEngine');
  return hasOtherEngine ? `${warning.message}.` : `nodes and services are as declared, but ${warning.message}.`;
}

/** `summaryOf` without timestamps. */
export const untimedSummaryOf = (status: ClusterStatus): string =>
  untimedMessageOf({ ...status, because: summaryOf(status) });

/** Whether the phase is `Deleted` because of `skep release`, which leaves the swarm running. */
export const isReleased = ({ phase, released, because }: StatusSummary): boolean =>
  phase === 'Deleted' && (released === true || isLegacyRelease(because));

/** The phase as messages name it. */
export const phaseLabelOf = (status: StatusSummary): string => (isReleased(status) ? 'Released' : status.phase);

/** The status message for a spec file with validation errors. `first` is omitted where the errors are listed anyway. */
export function describeInvalidSpec(count: number, hasValidSpec: boolean, first?: string): string {
  const errors = `${count} ${count === 1 ? 'error' : 'errors'}${first === undefined ? '' : `, first at ${first}`}`;
  return `the spec file has ${errors}${hasValidSpec ? '; the last valid spec remains in effect' : ''}; to resolve: correct the file`;
}
