/** What `skep retry` applies to. A request without a subject applies to everything. */

/** The subjects without a name, each with its effect. */
export const CLUSTER_RETRIES = {
  rollout:
    'resumes an aborted rollout or series of reboots, and repeats a failed move of data, Docker upgrade or CloudFormation change now',
  nodes: 'replaces nodes that failed to start again, and makes excluded servers eligible again',
  reboot: 'continues without a server that has not returned from its reboot, and checks which servers need one',
  'deleted-machines': 'confirms that all machines are deleted, if the cloud no longer lists any of them',
} as const;

export const STACK_RETRY =
  'redeploys unhealthy services, runs failed one-shot jobs and certificate orders again, and cancels a rollback that is held before its start';
export const JOB_RETRY = 'starts a scheduled job whose last run failed or was missed';

export type RetrySubject = keyof typeof CLUSTER_RETRIES | `stack/${string}` | `job/${string}`;

/** The effects of a request without a subject, each with the option that limits a request to it. */
export const RETRY_EFFECTS: readonly (readonly [option: string, effect: string])[] = [
  ['--stack', STACK_RETRY],
  ['--job', JOB_RETRY],
  ...Object.entries(CLUSTER_RETRIES).map(([subject, effect]) => [`--${subject}`, effect] as const),
];

/** The fields of an intent that matter here. */
export interface RetryIntent {
  readonly kind: string;
  readonly at: number;
  readonly subject?: string;
}

export const isRetryOf = ({ kind, subject }: RetryIntent, wanted: RetrySubject): boolean =>
  kind === 'retry' && (subject ?? wanted) === wanted;

/** When an operator last asked to retry this subject, in ms since the epoch, or 0. */
export const retriedAt = (intents: readonly RetryIntent[], subject: RetrySubject): number =>
  intents.findLast((intent) => isRetryOf(intent, subject))?.at ?? 0;

/** Stacks and jobs come and go, so a request for one of them is not retained forever. */
const NAMED_RETRY_MS = 86_400_000;

/** The subject of a `retry` intent that runs a completed job again. A retry without a subject never does. */
export const rerunSubjectOf = (job: string): string => `rerun/${job}`;

const isRerunRequest = ({ subject }: RetryIntent): boolean => subject?.startsWith(rerunSubjectOf('')) ?? false;

const supersedes = ({ subject }: RetryIntent, earlier: RetryIntent): boolean =>
  subject === undefined ? !isRerunRequest(earlier) : subject === earlier.subject;

/** Whether a retry request is still the latest one for its subject. */
export const isRetryCurrent = (intent: RetryIntent, intents: readonly RetryIntent[], now: number): boolean =>
  intent === intents.findLast((other) => other.kind === 'retry' && supersedes(other, intent)) &&
  (!intent.subject?.includes('/') || now - intent.at < NAMED_RETRY_MS);
