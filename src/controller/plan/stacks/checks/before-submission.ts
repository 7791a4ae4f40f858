import type { StackState } from '../../../../model/stack.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { servicesOf } from '../../../../model/swarm/stack-services.ts';
import type { Admission } from '../../data/admit.ts';
import type { handOverOf } from '../../data/one-writer.ts';
import type { LiveSituation } from '../../situation.ts';
import { hasStarted } from '../deployment/progress.ts';
import { inheritedDrift, inheritedDriftHold } from '../drift/baseline.ts';
import { oldTaskHold } from '../health/old-tasks.ts';
import { awaitingJobs, isJobRunning, unfinishedJobs } from '../jobs/one-shot.ts';
import { failedVersionHold } from '../rollback/failed-versions.ts';
import { STACK_RECHECK_MS, type StackPlan, type StackSituation } from '../stack-plan.ts';
import { composeHold } from './compose-holds.ts';
import { imageGate } from './image-gate.ts';
import { routeHold } from './route-hold.ts';
import { takeoverHold } from './takeover.ts';
import { versionHold } from './version-hold.ts';

/**
 * A submission sends service specs to Docker. A wave is the group of services that are submitted together: all of them,
 * unless the stack is deployed in dependency order.
 */

interface Subject {
  readonly stack: StackSituation;
  /** The services that are still to be submitted. */
  readonly names: readonly string[];
  readonly record: StackRecord | undefined;
}
type Deployment = Subject & { readonly earlierStacks: readonly StackState[] };
type Wave = Subject & {
  readonly wave: readonly string[];
  readonly admission: Admission;
  readonly handOver: ReturnType<typeof handOverOf>;
};
type Check<T> = (subject: T) => StackPlan | null;

/** The checks before a submission, in order. The first that returns a plan holds or delays the whole stack. */
export const CHECKS: { readonly deployment: readonly Check<Deployment>[]; readonly wave: readonly Check<Wave>[] } = {
  // Before these, stacks.ts stops at unusable files, at a move or restore, and at a release that was rolled back.
  deployment: [
    ({ stack, record }) => (record && !hasStarted(stack, record) ? failedVersionHold(stack, record) : null),
    ({ stack, names, record }) => awaitingJobs(unfinishedJobs(stack, names, record)),
    awaitingEarlierStacks,
    ({ stack, record }) => takeoverHold(stack, record),
    ({ stack, names }) => imageGate(stack, names),
    ({ stack, record }) => composeHold(stack, record),
  ],
  // In between, checks.ts has the nodes pull the images. A drift correction starts here.
  wave: [
    unconfirmedInheritedDrift,
    ({ stack, names }) => imageGate(stack, names),
    ({ stack, names }) => versionHold(stack, names),
    ({ stack }) => routeHold(stack),
    ({ stack, wave, record }) => oldTaskHold(stack, wave, record),
    ({ admission: { hold } }) => hold && { state: 'Held', ...hold },
    awaitingHandOver,
  ],
  // Afterwards, the step may still wait for a backup (jobs/backup-first.ts) or a restore (deployment/awaiting-data.ts).
};

/** Runs the checks in order, and returns the plan of the first one that blocks. Null if all checks pass. */
export const firstObstacle = <T>(checks: readonly Check<T>[], subject: T): StackPlan | null =>
  checks.reduce<StackPlan | null>((plan, check) => plan ?? check(subject), null);

/**
 * Delays the deployment until the stacks in its `after` list are deployed (see `unblocksLaterStacks`). Null once they
 * are.
 */
function awaitingEarlierStacks({ stack: { declared, situation }, earlierStacks }: Deployment): StackPlan | null {
  const settled = earlierStacks.filter((other) => unblocksLaterStacks(other, situation));
  const pending = declared.after.filter((name) => !settled.some((other) => other.name === name));
  if (pending.length === 0) return null;
  return { state: 'Waiting', cause: `waiting for ${pending.join(', ')} to be healthy`, waitsFor: 'Stacks' };
}

/**
 * Whether the stacks that list this one in `after` may be deployed: it is Healthy, Degraded or Drifted. The state
 * Drifted can hide a running one-shot job, so a drifted stack counts only if none of its jobs is running.
 */
function unblocksLaterStacks(stack: StackState, { swarm }: LiveSituation): boolean {
  if (stack.state !== 'Drifted') return stack.state === 'Healthy' || stack.state === 'Degraded';
  return !servicesOf(stack.name, swarm).some((service) => isJobRunning(service, swarm));
}

/**
 * Holds a deployment that would revert an image which someone changed by hand under an older skep that did not check
 * images. The revert could downgrade a database. Null if none of the services has such an image, or an operator has
 * confirmed the revert.
 */
function unconfirmedInheritedDrift({ stack, names, record }: Wave): StackPlan | null {
  const inherited = inheritedDrift(stack, record);
  const isAffected = inherited && !inherited.isConfirmed && inherited.names.some((name) => names.includes(name));
  return isAffected ? inheritedDriftHold(stack.situation.record.cluster, inherited) : null;
}

/** No event reports that a container has exited, and the service is down until skep sees it. */
const EXIT_RECHECK_MS = 300;

/**
 * Delays a wave until the services whose volumes it takes over have released them. Null if there is no need to wait.
 */
function awaitingHandOver({ handOver }: Wave): StackPlan | null {
  if (handOver.wait === null) return null;
  const { wait: cause, waitsFor } = handOver;
  return waitsFor
    ? { state: 'Waiting', cause, waitsFor, recheckMs: STACK_RECHECK_MS }
    : { state: 'Deploying', cause, recheckMs: EXIT_RECHECK_MS };
}
