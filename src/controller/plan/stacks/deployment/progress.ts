import { type DeploymentRecord, isInherited } from '../../../../model/deployment.ts';
import type { DeploymentAttempt, StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import type { Situation } from '../../situation.ts';
import { watchOf } from '../health/outages.ts';
import { currentRelease } from '../rollback/releases.ts';
import type { StackSituation } from '../stack-plan.ts';

/**
 * How a stack's record stores the progress of its deployment. No other file of the planner reads or writes `isClean` or
 * an empty `hash`. docs/contributing/architecture.md has the diagram.
 */

/** The record of a stack that skep has not deployed yet. */
export const emptyRecord = ({ now }: Situation): StackRecord => ({
  hash: '',
  at: now,
  commit: null,
  services: {},
  isClean: false,
});

/**
 * The record's progress in submitting the current files. Undefined before their submission starts and after it ends.
 */
export const attemptOf = (
  { desired }: StackSituation,
  record: StackRecord | undefined,
): DeploymentAttempt | undefined => (record?.attempt?.hash === desired.hash ? record.attempt : undefined);

/** Whether the current files have passed their checks, so that services may have been changed. */
export const hasStarted = (stack: StackSituation, record: StackRecord | undefined): boolean =>
  record?.hash === stack.desired.hash || attemptOf(stack, record) !== undefined;

/**
 * Derives the deployment's phase from the fields that the previous phase has written to the stack's record. skep 0.7
 * stored only these fields, and no phase.
 */
export function phaseOf(
  stack: StackSituation,
  record: StackRecord,
  deployment: DeploymentRecord,
): DeploymentRecord['phase'] {
  if (record.hash !== stack.desired.hash) return attemptOf(stack, record) ? 'submit' : 'check';
  const release = currentRelease(stack, record);
  if (!release) return record.isClean ? 'done' : 'settle';
  const isUndecided = !deployment.failure && Object.values(deployment.services).some(({ failure }) => failure);
  return isUndecided || stack.situation.now <= watchOf(stack, release, deployment).endsAt ? 'watch' : 'done';
}

/** Whether each field outlasts a deployment. A new field does not compile until it is listed. */
const OUTLASTS_DEPLOYMENT: Readonly<Record<keyof StackRecord, boolean>> = {
  releases: true,
  olderReleases: true,
  droppedImages: true,
  rollbackRequest: true,
  failedVersions: true,
  jobBackups: true,
  jobRuns: true,
  recycling: true,
  hash: false,
  at: false,
  commit: false,
  services: false,
  verified: false,
  mismatches: false,
  isClean: false,
  loginAt: false,
  rolledBack: false,
  askedAt: false,
  images: false,
  notices: false,
  allowed: false,
  allowedFor: false,
  wasRolledBack: false,
  agreed: false,
  deployment: false,
  check: false,
  attempt: false,
  rollback: false,
};

/** The fields that are copied into each new record of a stack, so that the phases that write one need not know them. */
export function historyOf(record: Partial<StackRecord> = {}): Partial<StackRecord> {
  const fields = Object.keys(OUTLASTS_DEPLOYMENT) as (keyof StackRecord)[];
  return Object.fromEntries(
    fields.flatMap((field) => (OUTLASTS_DEPLOYMENT[field] && record[field] ? [[field, record[field]]] : [])),
  );
}

/**
 * What each reason for a return to the phase `submit` resets, besides `hash` and `attempt`. `cleanup`: the stack must
 * become healthy, and be cleaned up, again. `phase`: the stored phase is set too, because the same reconciliation goes on
 * to choose its planner by that phase. Otherwise `advanceDeployment` derives it before it is read.
 */
const RESETS = {
  /** Services are sent to Docker. Each of the other reasons leads here, unless it finds nothing to send. */
  submission: { cleanup: true, phase: false },
  /** `skep retry` queues services of an ordered stack. While they wait, a job whose result is lost stays complete. */
  retry: { cleanup: false, phase: false },
  /** An operator runs a completed job again. Nothing has changed while it waits for its backup. */
  rerun: { cleanup: false, phase: true },
  /** Withdrawn services get their new version again, whose crashes and routes must be evaluated from the start. */
  cancelledWithdrawal: { cleanup: true, phase: true },
  /** A saved release replaces the files, and gets a deployment of its own. */
  rollback: { cleanup: false, phase: false },
} as const;

/** Returns the deployment to the phase `submit`. Without a hash, a controller that takes over rechecks every service. */
export function reopen(record: StackRecord, reason: keyof typeof RESETS, attempt: DeploymentAttempt): StackRecord {
  const { cleanup, phase } = RESETS[reason];
  const { deployment } = record;
  return {
    ...record,
    hash: '',
    attempt,
    ...(cleanup && { isClean: false }),
    ...(phase && deployment && { deployment: { ...deployment, phase: 'submit' } }),
  };
}

/** Whether no files count as deployed: the stack is new, or its deployment was reopened. */
export const isSubmissionOpen = (record: StackRecord | undefined): boolean => record?.hash === '';

/** Whether the stack has been healthy since its last submission, and its cleanup has succeeded. A repair resets this. */
export const isCleanedUp = (record: StackRecord): boolean => record.isClean;

export const withCleanupDone = (record: StackRecord): StackRecord => ({ ...record, isClean: true });

/** Whether the current files have ever been healthy. Also true before their cleanup has succeeded, and during a repair. */
export const hasSettled = (stack: StackSituation, record: StackRecord): boolean =>
  record.isClean || currentRelease(stack, record) !== undefined;

/** Whether the stack was reported as Healthy with this deployment, and the deployment has not failed since. */
export const isSuccess = (result: DeploymentRecord['result']): boolean =>
  result === 'Succeeded' || result === 'Unknown';

/**
 * Whether the recorded deployment, or the one whose watch it has inherited, has been healthy with the service's live
 * version. No task of the previous version is left then: if old tasks run, they are those of this version, during a
 * restart or a manual update.
 */
export const wasHealthyInDeployment = (
  { name, labels }: ServiceView,
  { releases: [latest] = [], deployment, rollback }: StackRecord,
): boolean =>
  latest !== undefined &&
  (latest.hash === (rollback?.from ?? deployment?.hash) || isInherited(deployment?.services[name])) &&
  latest.services[name] === labels[LABEL.deployed];

/** Whether any healthy deployment had the service's live version. Assumed if skep has recorded no releases. */
export const wasHealthyInAnyRelease = ({ name, labels }: ServiceView, record: StackRecord | undefined): boolean =>
  record?.isClean || (record?.releases?.some(({ services }) => services[name] === labels[LABEL.deployed]) ?? true);
