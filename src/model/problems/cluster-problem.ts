import type { Diagnosis, StoredDiagnosis } from '../diagnosis.ts';
import { catalogRowOf, type ProblemReason, type Severity } from './catalog.ts';
import { withStepsThatFit } from './steps-that-fit.ts';
import type { Subject } from './subject.ts';

/** Something in a cluster that is wrong, changing, or worth a recommendation. */
export interface ClusterProblem extends Diagnosis {
  readonly reason: ProblemReason;
  readonly severity: Severity;
  /** The part of the status that reports it. */
  readonly source:
    | 'cluster'
    | 'hold'
    | 'node'
    | 'network'
    | 'stack'
    | 'service'
    | 'site'
    | 'backup'
    | 'job'
    | 'drift'
    | 'notice';
  /** Stable while the problem lasts. The tasks of a service have one ID, whether it is down, degraded or updating. */
  readonly id: string;
  /** Omitted for the cluster as a whole. */
  readonly subject?: Subject | undefined;
  /** Names its subject and its cause, so it can be shown alone. */
  readonly message: string;
  /** Why it happens, for views that show the subject separately. */
  readonly cause: string;
  /** True for a service that is down because the node with its data is. */
  readonly awaitsDataNode?: true;
  /** The ID of the problem that causes this one. They are notified together. */
  readonly explainedBy?: string | undefined;
  /** True if other problems report the same in more detail, so this one is neither counted nor notified by itself. */
  readonly isSummary?: boolean;
  /** True for a failed deployment, which is notified even if its service, or an earlier deployment, already was. */
  readonly isNews?: boolean;
  /** True if the problem may be absent from some observations while it lasts, as a crash loop is. */
  readonly isIntermittent?: boolean;
  /** True if the controller has already waited for the alert delay. */
  readonly isOverdue?: boolean;
  /** True for a hold that an operator requested. */
  readonly isRequested?: boolean;
  /** True if `spec.alerts.mute` selects it. */
  readonly isMuted?: boolean;
  /** The reason and the text in notifications, if they differ from `reason` and from the message with its next steps. */
  readonly notification?: { readonly reason: string; readonly text: string } | undefined;
}

type Details = Omit<ClusterProblem, 'reason' | 'severity' | 'id' | 'cause'> &
  Partial<Pick<ClusterProblem, 'id' | 'cause'>>;

export const problemId = (reason: string, subject?: Subject): string =>
  subject ? `${reason} ${subject.kind}/${subject.name}` : reason;

export const clusterProblem = (reason: ProblemReason, details: Details): ClusterProblem => ({
  reason,
  severity: catalogRowOf(reason).severity,
  id: problemId(reason, details.subject),
  cause: details.message,
  ...details,
});

/** The message and the cause of a problem, from a summary that names its subject. */
export const described = (summary: string, cause = ''): Pick<ClusterProblem, 'message' | 'cause'> =>
  cause === '' ? { message: summary, cause: summary } : { message: `${summary}: ${cause}`, cause };

/** As `described`, for a part of the status whose sentence may end with next steps. */
export function describedWithSteps(
  reason: string,
  summary: string,
  { because, cause, nextSteps }: StoredDiagnosis,
): Pick<ClusterProblem, 'message' | 'cause' | 'nextSteps' | 'notification'> {
  if (cause === undefined) return described(summary, because);
  const text = withStepsThatFit(`${summary}: ${cause}`, nextSteps, '; ');
  return { ...described(summary, because), cause, nextSteps, notification: { reason, text } };
}
