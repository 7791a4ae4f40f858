import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { AWS_CLI, SKEP } from '../../../model/commands.ts';
import { type Advice, clearedBy, commandStep, type NextStep } from '../../../model/diagnosis.ts';
import type { SharedInfrastructure } from '../../../model/observed.ts';
import { isPaused, PAUSED, resumeLaunchesCommand } from '../autoscaling/processes.ts';
import { hasLaunchTemplateDrift } from '../autoscaling/restore.ts';
import { changeName, type DesiredStack } from '../cloudformation/desired-stack.ts';
import {
  blockingFailure,
  describeFailed,
  type Failure,
  lastFailure,
  oldAccountRemediation,
} from '../cloudformation/failure.ts';
import { findHeld } from '../cloudformation/held.ts';
import { describeWait, stackRemediation } from '../cloudformation/stack-status.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { redactSecrets, redactStackMessage, secretsOf } from '../own-template/redact.ts';
import type { PoolGroup } from './pool-groups.ts';
import type { CloudFormationPlan } from './stack-plan.ts';

/** Delay before retrying a failed or rejected change. A different change is attempted immediately. */
const RETRY_DELAY_MS = 600_000;
const retryAdvice = (cluster: string): NextStep =>
  commandStep('skep retries this change after ten minutes, or at once after ', SKEP.retry(cluster, 'rollout'));

/** A change that AWS rejected. */
export interface Refusal {
  readonly reason: string;
  /** ms since the epoch */
  readonly at: number;
}

export interface ViewOptions {
  readonly cluster: string;
  readonly client: CloudFormationClient;
  /** ms since the epoch */
  readonly now: number;
  /** See `ClusterRef`. */
  readonly retriedAt?: number | undefined;
  /** What each image reference currently resolves to. */
  readonly images: SharedInfrastructure['images'];
  /** Keyed by change name. */
  readonly refusals: ReadonlyMap<string, Refusal>;
}

type Stuck = NonNullable<SharedInfrastructure['stuck']>;

/**
 * Queries CloudFormation for the held change and last failure of each stack that differs from the spec. Rejects with
 * SDK errors.
 */
export async function viewStacks(
  plans: readonly CloudFormationPlan[],
  options: ViewOptions,
  signal: AbortSignal,
): Promise<SharedInfrastructure> {
  const existing = plans.filter(({ stack }) => stack !== null);
  const busy = plans.filter(({ action }) => action === 'wait');
  const differences = plans.flatMap((plan) => plan.differences);
  const held = [];
  for (const plan of plans) held.push((await findHeld(options.client, plan, signal)) ?? []);
  const waiting = held.flat();
  const stuck =
    (await faultIn(plans, options, signal)) ??
    refusalIn(plans, options) ??
    plans.flatMap((plan) => plan.groups.flatMap((group) => launchBlockerOf(plan, group) ?? []))[0] ??
    (await failureIn(plans, options, signal));
  // A blocked stack with a custom template is never ready, because Auto Scaling may terminate instances on its own.
  const isBlocked = plans.some(({ action, desired }) => action === 'person' || (stuck && desired?.customTemplate));
  const isReady = differences.length === 0 && busy.length === 0 && !isBlocked;
  return {
    state: existing.length === 0 ? 'absent' : isReady ? 'ready' : 'partial',
    differences,
    forwardTo: null,
    leftovers: existing.length,
    images: options.images,
    ...(busy.length > 0 && { underWay: busy.flatMap(({ stack }) => (stack ? describeWait(stack) : [])).join(', ') }),
    ...(stuck && { stuck, growable: growable(plans) }),
    ...(waiting.length > 0 && { held: waiting }),
  };
}

const stuckOf = ({ name }: CloudFormationPlan, reason: string, ...advice: readonly Advice[]): Stuck => ({
  why: `${name}: ${reason}`,
  ...clearedBy(...advice),
});

/** Finds a stack that needs manual repair or cannot match the cluster spec. */
async function faultIn(
  plans: readonly CloudFormationPlan[],
  { client }: ViewOptions,
  signal: AbortSignal,
): Promise<Stuck | null> {
  const blocked = plans.find(({ action }) => action === 'person');
  if (blocked?.stack) {
    const { desired, stack, name } = blocked;
    const failure = await blockingFailure(client, stack, signal);
    const message = describeFailed(stack, failure);
    const reason = redactStackMessage(message, desired, stack);
    const release = stackRemediation(stack.status, name, failure?.resource);
    return stuckOf(blocked, reason === message ? reason : `the stack is ${stack.status}. ${reason}`, ...release);
  }
  const faulty = plans.find(({ desired }) => desired?.fault);
  const release = faulty?.desired?.customTemplate
    ? 'correct the spec, the template or what they reference'
    : 'correct the spec';
  return faulty ? stuckOf(faulty, faulty.desired?.fault ?? '', release) : null;
}

const nameOfChange = (desired: DesiredStack, { action, stack }: CloudFormationPlan): string =>
  changeName(desired, action === 'recreate' ? null : stack);

/** A request from a computer whose clock is ahead counts only once its time has come, so that it causes one retry. */
const isRetryDue = (failedAt: number, { now, retriedAt = 0 }: ViewOptions): boolean =>
  now - failedAt >= RETRY_DELAY_MS || (failedAt < retriedAt && retriedAt <= now);

function refusalIn(plans: readonly CloudFormationPlan[], options: ViewOptions): Stuck | null {
  const { refusals } = options;
  if (refusals.size === 0) return null;
  for (const plan of plans) {
    const { desired, differences } = plan;
    const refusal = desired && differences.length > 0 ? refusals.get(nameOfChange(desired, plan)) : undefined;
    if (!desired || !refusal || isRetryDue(refusal.at, options)) continue;
    const release = 'revert the change in the spec, or apply it manually';
    return stuckOf(plan, redactSecrets(refusal.reason, secretsOf(desired)), release, retryAdvice(options.cluster));
  }
  return null;
}

async function failureIn(
  plans: readonly CloudFormationPlan[],
  options: ViewOptions,
  signal: AbortSignal,
): Promise<Stuck | null> {
  for (const plan of plans) {
    const { stack, desired, action, differences } = plan;
    const hasFailed = action === 'recreate' || stack?.status === 'UPDATE_ROLLBACK_COMPLETE';
    if (!stack || !desired || !hasFailed || differences.length === 0) continue;
    const failure = await lastFailure(options.client, stack.id, signal);
    const isSame = failure?.token?.startsWith(nameOfChange(desired, plan)) ?? false;
    if (failure === null || !isSame || isRetryDue(failure.at, options)) continue;
    const release =
      missingBoundaryRemediation(failure.cause, desired) ??
      oldAccountRemediation(options.cluster, failure.cause) ??
      'if the spec is the cause, correct it';
    const reason = redactSecrets(failure.cause, secretsOf(desired));
    return stuckOf(plan, reason, release, retryAdvice(options.cluster));
  }
  return null;
}

/**
 * Early templates created node roles without a permissions boundary, and the service role may not grant permissions to
 * such roles. Returns null if the change failed for another reason.
 */
function missingBoundaryRemediation(
  cause: string,
  { parameters: { NodeBoundary: boundary } }: DesiredStack,
): NextStep | null {
  const role = /iam:PutRolePolicy on resource: role (\S+)/.exec(cause)?.[1];
  return role && boundary
    ? commandStep(
        'the role was created without a permissions boundary: run ',
        AWS_CLI.setBoundary(role, boundary),
        ", and repeat for the cluster's other role",
      )
    : null;
}

/** Why a pool's group cannot launch instances as declared, or null. */
function launchBlockerOf(plan: CloudFormationPlan, { group, bound }: PoolGroup): Stuck | null {
  const { desired, stack, action, changes } = plan;
  // A pending stack update will correct the launch template.
  const isStable = action === 'change' && desired !== null && changes.length === 0;
  if (bound === null && stack && isStable && hasLaunchTemplateDrift(group, stack)) {
    const release = AWS_CLI.setLaunchTemplate(group.name, `${stack.outputs?.LaunchTemplateVersion}`);
    return stuckOf(
      plan,
      'its Auto Scaling group launches machines that differ from the spec',
      commandStep('', release),
    );
  }
  return isPaused(group) ? stuckOf(plan, PAUSED, commandStep('', resumeLaunchesCommand(group))) : null;
}

const growable = (plans: readonly CloudFormationPlan[]): readonly string[] =>
  plans.flatMap((plan) => plan.groups.flatMap((poolGroup) => (launchBlockerOf(plan, poolGroup) ? [] : poolGroup.pool)));

/**
 * Observes the stacks of a cluster that is being deleted. skep deletes stacks in any state, so only a failed deletion
 * is reported, including during its retry. Rejects with SDK errors.
 */
export async function viewDeletingStacks(
  client: CloudFormationClient,
  stacks: readonly { readonly stack: DescribedStack; readonly desired: DesiredStack | null }[],
  signal: AbortSignal,
): Promise<SharedInfrastructure> {
  const state = stacks.length === 0 ? 'absent' : 'partial';
  const view = { state, differences: [], forwardTo: null, leftovers: stacks.length, images: {} } as const;
  for (const { stack, desired } of stacks) {
    const { id, name, status } = stack;
    if (status !== 'DELETE_FAILED' && status !== 'DELETE_IN_PROGRESS') continue;
    const failure = await lastFailure(client, id, signal);
    if (failure === null && status === 'DELETE_IN_PROGRESS') continue;
    const reason = `${name} could not be deleted: ${failure ? redactStackMessage(failure.cause, desired, stack) : 'CloudFormation gave no reason'}`;
    return { ...view, stuck: { why: reason, ...clearedBy(...deletionRemediation(name, failure)) } };
  }
  return view;
}

function deletionRemediation(stack: string, failure: Failure | null): readonly Advice[] {
  const hint = 'fix the cause, and skep retries automatically';
  return [
    hint,
    failure?.resource && commandStep('or retain that resource: ', AWS_CLI.deleteStack(stack, failure.resource)),
  ];
}
