import { SKEP } from '../../../../model/commands.ts';
import { commandStep, safestFirst } from '../../../../model/diagnosis.ts';
import { NEEDS_LOGIN, normalizeImage } from '../../../../model/image-reference.ts';
import type { Difference } from '../../../../model/plan.ts';
import { isShippedImage } from '../../../../model/shipped-images.ts';
import type { ImagePull } from '../../../../model/stack.ts';
import type { DeploymentCheck, StackRecord } from '../../../../model/stack-record.ts';
import { legacyRefusedService } from '../../../../model/status/legacy-text.ts';
import { confirmation } from '../../confirmation.ts';
import { opensKnownDatabase } from '../../data/contents.ts';
import type { Stage } from '../../nodes.ts';
import type { LiveSituation } from '../../situation.ts';
import { emptyRecord, hasStarted } from '../deployment/progress.ts';
import { changedServices, declaredStacksOf } from '../diff/differences.ts';
import { explainTaskError, loginAdvice } from '../health/health.ts';
import {
  remainingBackoffMs,
  retryRequestedAt,
  STACK_RECHECK_MS,
  type StackPlan,
  type StackSituation,
} from '../stack-plan.ts';
import { firstUnplaceable, imagePullsOf } from './eligible-nodes.ts';

/**
 * The first phase of a deployment, which changes no service: every changed service must fit on a node, and a node on
 * which it may run must have its image.
 */

/** The deployment may start. `record` includes an operator's override. */
export type PassedCheck = { readonly record: StackRecord | undefined; readonly warnings: readonly string[] };

/**
 * Checks that the changed services fit on a node and that their images can be pulled. Returns a `PassedCheck` if the
 * deployment may start, and otherwise a plan that starts the check, waits for it or reports its refusal. A new stack
 * (unless it opens an existing database), a deployment that has started, and one that an operator has confirmed pass
 * without a check.
 * @param reason what the deployment changes
 */
export function checkDeployment(
  stack: StackSituation,
  previous: StackRecord | undefined,
  reason: string,
): { readonly plan: StackPlan } | PassedCheck {
  const { observed, declared, desired, liveServices, situation } = stack;
  const { hash } = desired;
  const { check } = previous ?? {};
  // `registryAuth` is not part of the hash, but it changes what the nodes can pull.
  const recordedCheck =
    check?.hash === hash && (check.hasLogin ?? false) === !!declared.registryAuth ? check : undefined;
  // A new stack has no task to protect, and repairs and retries deploy files that were checked before.
  const isNew = liveServices.length === 0 && !opensKnownDatabase(stack);
  if (isNew || hasStarted(stack, previous) || recordedCheck?.isOverridden) return { record: previous, warnings: [] };
  const changedNames = changedServices(stack).map(({ name }) => name);
  const changed = desired.services.filter(({ name }) => changedNames.includes(name));
  const unplaceable = firstUnplaceable(changed, stack);
  // A refusal also stands while no node is eligible, as during a reboot.
  const pulls = (unplaceable === null ? imagePullsOf(changed, stack) : []).filter(
    ({ service, nodes }) => nodes.length > 0 || service === refusedServiceOf(recordedCheck),
  );
  if (unplaceable === null && pulls.length === 0) return { record: previous, warnings: [] };

  const withCheck = (fields: Partial<DeploymentCheck> = {}): StackRecord => ({
    ...(previous ?? emptyRecord(situation)),
    check: {
      hash,
      at: recordedCheck?.at ?? situation.now,
      ...(declared.registryAuth && { hasLogin: true }),
      ...fields,
    },
  });
  const { change, isConfirmed } = confirmation(situation, `deploy ${observed.name} ${hash} unchecked`);
  if (isConfirmed) return { record: withCheck({ isOverridden: true }), warnings: [] };
  const refused = (problem: string): StackPlan => ({
    state: 'Failed',
    cause: problem,
    details: ['no service was changed'],
    // A recorded refusal quotes the registry's error.
    nextSteps: safestFirst(
      loginAdvice(stack, problem),
      commandStep('correct the files, or run ', SKEP.confirm(situation.record.cluster, change), ' to deploy anyway'),
    ),
    change,
  });
  const services = pulls.map(({ service }) => service);
  const step = { kind: 'check-deployment', stack: observed.name, hash, services, pulls, why: reason } as const;

  if (unplaceable !== null) {
    const plan = isAddingCapacity(situation)
      ? ({
          ...refused(`waiting for new nodes, because ${unplaceable}`),
          state: 'Waiting',
          waitsFor: 'Cluster',
        } as const)
      : refused(unplaceable);
    // The step has nothing to pull, but it starts the deployment's entry in the history.
    return { plan: { ...plan, nextRecord: withCheck(), steps: recordedCheck ? [] : [step] } };
  }
  const isRetry = recordedCheck?.refusal !== undefined && retryRequestedAt(stack) > recordedCheck.at;
  const lastRefusal = isRetry ? undefined : recordedCheck?.refusal;
  const verb = pulls.every(({ image }) => isShippedImage(image)) ? 'checking' : 'pulling';
  const pulling: StackPlan = {
    ...(lastRefusal
      ? refused(lastRefusal)
      : { state: 'Deploying', cause: `nodes are ${verb} the images of ${services.join(', ')}` }),
    recheckMs: STACK_RECHECK_MS,
  };
  if (observed.inProgress?.kind === 'check-deployment' && observed.inProgress.hash === hash) return { plan: pulling };
  const startCheck = (refusal: string | undefined, refusedService: string | undefined): StackPlan => ({
    ...(refusal ? refused(refusal) : pulling),
    recheckMs: STACK_RECHECK_MS,
    steps: [step],
    isAgain: refusal !== undefined,
    nextRecord: withCheck({
      at: situation.now,
      ...(refusal && { refusal, ...(refusedService && { refusedService }) }),
    }),
  });
  const isLastStepThisCheck = observed.last?.kind === 'check-deployment' && observed.last.hash === hash;
  const error = isLastStepThisCheck ? observed.last?.problem : null;
  // A check that a placement problem cut short has pulled nothing.
  const isComplete = observed.pulled?.hash === hash && !(isLastStepThisCheck && observed.last?.services?.length === 0);
  if (!recordedCheck || isRetry || !(error || isComplete))
    return { plan: startCheck(lastRefusal, refusedServiceOf(recordedCheck)) };
  const { refusal = error, refusedService, warnings } = evaluatePulls(pulls, recordedCheck, stack);
  if (!refusal) return { record: previous, warnings };
  // A pipeline may push the image after the commit, so the check is repeated.
  const dueMs =
    recordedCheck.refusal === undefined ? STACK_RECHECK_MS : remainingBackoffMs(observed.name, hash, situation);
  if (dueMs <= 0) return { plan: startCheck(refusal, refusedService) };
  return {
    plan: {
      ...refused(refusal),
      recheckMs: dueMs,
      nextRecord: withCheck({ refusal, ...(refusedService && { refusedService }) }),
    },
  };
}

/**
 * Warns in the diff about each new stack with a service that fits on no node. A new stack is deployed without that
 * check, so that one service cannot block a rebuild. Empty while nodes are still being added.
 */
export function firstDeploymentWarnings(situation: LiveSituation): readonly Difference[] {
  const stacks = isAddingCapacity(situation) ? [] : declaredStacksOf(situation);
  return stacks.flatMap((stack): readonly Difference[] => {
    const problem = stack.liveServices.length === 0 ? firstUnplaceable(stack.desired.services, stack) : null;
    return problem === null ? [] : [{ sign: '!', subject: `stack ${stack.observed.name}`, change: problem }];
  });
}

/** The service whose image made the check refuse the deployment, if any. Older records name it only in the message. */
const refusedServiceOf = (check: DeploymentCheck | undefined): string | undefined =>
  check?.refusedService ?? legacyRefusedService(check?.refusal ?? '');

/**
 * Turns the nodes' pull results into warnings, and into a refusal if no node can run a service's image. Once a node has
 * failed to pull an image, only another node's success lets the deployment start. A node that did not respond, or
 * became eligible after the check, proves nothing.
 */
function evaluatePulls(
  pulls: readonly ImagePull[],
  lastCheck: DeploymentCheck,
  stack: StackSituation,
): { readonly refusal?: string; readonly refusedService?: string; readonly warnings: readonly string[] } {
  const { declared, observed } = stack;
  const { successes = [], failures = [] } = observed.pulled ?? {};
  const warnings: string[] = [];
  const hostnames = (list: typeof failures): string => list.map(({ hostname }) => hostname).join(', ');
  for (const { service, image, current, nodes } of pulls) {
    // Docker keeps the login that a service was once deployed with, and skep cannot read it.
    const mayHaveLogin =
      !declared.registryAuth &&
      current !== undefined &&
      normalizeImage(current).repository === normalizeImage(image).repository;
    const serviceFailures = failures
      .filter((failure) => failure.service === service)
      .map((failure) =>
        mayHaveLogin && NEEDS_LOGIN.test(failure.problem) ? { ...failure, isUnknown: true as const } : failure,
      );
    const failed = serviceFailures.filter(({ isUnknown }) => !isUnknown);
    const unknown = serviceFailures.filter(({ isUnknown }) => isUnknown);
    const cause = explainTaskError(failed[0]?.problem ?? '');
    const canRun = successes.some(
      (success) => success.service === service && nodes.some(({ hostname }) => hostname === success.hostname),
    );
    if (!canRun && failed.length > 0)
      return { refusal: `no node can run the image of ${service}: ${cause}`, refusedService: service, warnings };
    if (!canRun && lastCheck.refusal && service === refusedServiceOf(lastCheck))
      return { refusal: lastCheck.refusal, refusedService: service, warnings };
    if (failed.length > 0) warnings.push(`${hostnames(failed)} cannot run the image of ${service}: ${cause}`);
    if (unknown.length > 0)
      warnings.push(`the image of ${service} was not checked on ${hostnames(unknown)}: ${unknown[0]?.problem}`);
  }
  return { warnings };
}

const STARTING_STAGES: readonly Stage[] = ['booting', 'outside', 'joining', 'unsettled'];

/**
 * Whether nodes are still starting or have yet to be created, so that a service that fits nowhere may fit soon. One
 * commit may add a pool or a node label together with the service that needs it.
 */
const isAddingCapacity = ({ desired, nodes }: LiveSituation): boolean =>
  nodes.some(({ stage }) => STARTING_STAGES.includes(stage)) ||
  desired.pools.some(({ name, count }) => nodes.filter(({ machine }) => machine.pool === name).length < count);
