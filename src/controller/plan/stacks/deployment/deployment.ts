import type { DeploymentRecord } from '../../../../model/deployment.ts';
import type { StackState } from '../../../../model/stack.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { unverifiedServiceNotices } from '../diff/comparison.ts';
import { changedServices } from '../diff/differences.ts';
import { refreshBaseline } from '../drift/baseline.ts';
import { withCurrentOutage, withEarlyFailure, withLateFailure } from '../health/blame.ts';
import { withCheckVerdict, withEarlierErrors, withPassingChecks } from '../health/http-checks.ts';
import { withInheritedCrashes, withInheritedFailures } from '../health/inherited-watches.ts';
import { withOutages } from '../health/outages.ts';
import { withCheckCulprits } from '../health/server-errors.ts';
import { withSlowStarts } from '../health/slow-starts.ts';
import { withForcedReruns, withJobRuns } from '../jobs/job-runs.ts';
import { withoutSettledVersions } from '../rollback/failed-versions.ts';
import {
  type DeploymentPlan,
  isRetryRequested,
  retryRequestedAt,
  type StackPlan,
  type StackSituation,
} from '../stack-plan.ts';
import { withRestoreGate } from './awaiting-data.ts';
import { evaluateDeployedStack, renewLogin } from './deployed.ts';
import { deploymentOf, withJobResults, withResult } from './deployment-record.ts';
import { evaluatePendingDeployment, servicesToRetry } from './pending.ts';
import { historyOf, phaseOf } from './progress.ts';

/**
 * A deployment is a state machine: `check` changes nothing yet, `submit` sends the services to Docker, `settle` waits
 * until they are healthy, `watch` looks out for late failures, and then it is `done`. The phase is written to the
 * record together with the steps that start it, so after a crash the next controller continues in that phase.
 */

/**
 * Plans the next steps of the deployment of `stack.desired`, which is the stack's files or, in a rollback, a saved
 * release. The plan's record has the resulting phase and result.
 * @param earlierStacks the stacks before this one in the spec
 */
export function advanceDeployment(
  stack: StackSituation,
  recorded: StackRecord | undefined,
  earlierStacks: readonly StackState[],
): StackPlan {
  const record =
    recorded && withJobRuns(stack, refreshBaseline(stack, withoutStaleCheck(recorded, stack.desired.hash)));
  const observedDeployment = withOutages(
    stack,
    record,
    withJobResults(stack, withEarlierErrors(stack, record, withPassingChecks(stack, deploymentOf(stack, record)))),
  );
  const { deployment, ...plan } = withCheckVerdict(
    stack,
    withForcedReruns(stack, planPhase(stack, record, observedDeployment, earlierStacks)),
  );
  const notices = unverifiedServiceNotices(stack);
  if (!plan.nextRecord) return { ...plan, notices };
  const nextDeployment = withResult(
    stack,
    plan,
    { ...deployment, phase: phaseOf(stack, plan.nextRecord, deployment) },
    observedDeployment.phase,
  );
  return {
    ...plan,
    notices,
    nextRecord: withoutSettledVersions(
      stack,
      withInheritedFailures(stack, { ...plan.nextRecord, deployment: nextDeployment }),
    ),
  };
}

/** Runs the planner of the deployment's current phase, and the failure detection that applies in that phase. */
function planPhase(
  stack: StackSituation,
  record: StackRecord | undefined,
  deployment: DeploymentRecord,
  earlierStacks: readonly StackState[],
): DeploymentPlan {
  const withGateAndHistory = (plan: StackPlan): DeploymentPlan => {
    const { nextRecord = record, ...rest } = withRestoreGate(stack, plan);
    return { ...rest, ...(nextRecord && { nextRecord: { ...historyOf(record), ...nextRecord } }), deployment };
  };
  const planPending = () => withGateAndHistory(evaluatePendingDeployment(stack, record, earlierStacks));
  if (!record) return planPending();
  switch (deployment.phase) {
    case 'check':
      return { ...planPending(), deployment: withInheritedCrashes(stack, record, deployment) };
    case 'submit':
      return withEarlyFailure(stack, withSlowStarts(stack, planPending()));
    case 'settle':
      return withEarlyFailure(
        stack,
        withSlowStarts(stack, withGateAndHistory(evaluateSubmitted(stack, record, earlierStacks))),
      );
    case 'watch':
      return withCheckCulprits(
        stack,
        withLateFailure(stack, withGateAndHistory(evaluateSubmitted(stack, record, earlierStacks))),
      );
    case 'done':
      return withCurrentOutage(stack, withGateAndHistory(evaluateSubmitted(stack, record, earlierStacks)));
  }
}

/** Drops the recorded pre-deployment check if it was made for other files than those with `hash`. */
function withoutStaleCheck({ check, ...rest }: StackRecord, hash: string): StackRecord {
  return check?.hash === hash ? { ...rest, check } : rest;
}

/**
 * Plans a stack whose services have all been submitted to Docker: normally evaluates its health and drift. Renewing
 * registry credentials comes first. After `skep retry`, redeploys the unhealthy or differing services, or only marks
 * the request as handled if there are none.
 */
function evaluateSubmitted(
  stack: StackSituation,
  stackRecord: StackRecord,
  earlierStacks: readonly StackState[],
): StackPlan {
  const renewal = renewLogin(stack, stackRecord);
  if (renewal !== null) return renewal;
  if (!isRetryRequested(stackRecord, stack)) return evaluateDeployedStack(stack, stackRecord);
  if (
    stackRecord.mismatches ||
    changedServices(stack, stackRecord.services).length > 0 ||
    servicesToRetry(stack).length > 0
  )
    return evaluatePendingDeployment(stack, stackRecord, earlierStacks);
  const plan = evaluateDeployedStack(stack, stackRecord);
  return { ...plan, nextRecord: { ...(plan.nextRecord ?? stackRecord), askedAt: retryRequestedAt(stack) } };
}
