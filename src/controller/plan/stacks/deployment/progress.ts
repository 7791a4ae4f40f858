import type { DeploymentRecord } from '../../../../model/deployment.ts';
import type { DeploymentAttempt, StackRecord } from '../../../../model/stack-record.ts';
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
