import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { AWS_CLI, SKEP } from '../../../model/commands.ts';
import { type Advice, clearedBy, commandStep, losslessStep } from '../../../model/diagnosis.ts';
import { MANAGERS } from '../../../model/ids.ts';
import type { Blocker, SharedInfrastructure } from '../../../model/observed.ts';
import { isPaused, manuallySuspended, PAUSED, resumeLaunchesCommand } from '../autoscaling/processes.ts';
import { launchTemplateDifference } from '../autoscaling/restore.ts';
import { changeName, type DesiredStack } from '../cloudformation/desired-stack.ts';
import { blockingFailure, describeFailed, lastFailure, oldAccountRemediation } from '../cloudformation/failure.ts';
import { retagCommand } from '../cloudformation/retag.ts';
import { finishDeletion, type NamedStack, stackRemediation } from '../cloudformation/stack-status.ts';
import { isPoolStack } from '../names.ts';
import { redactSecrets, redactStackMessage, secretsOf } from '../own-template/redact.ts';
import type { PoolGroup } from './pool-groups.ts';
import type { CloudFormationPlan } from './stack-plan.ts';

/** Delay before retrying a failed or rejected change. A different change is attempted immediately. */
const RETRY_DELAY_MS = 600_000;
const retryAdvice = (cluster: string): Advice =>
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
  /** The load balancer's stack, if it exists. */
  readonly balancer?: NamedStack | null;
  /** Keyed by change name. */
  readonly refusals: ReadonlyMap<string, Refusal>;
}

export interface BlockedStack {
  readonly plan: CloudFormationPlan;
  readonly blocker: Blocker;
  /** False if only its group's launches are blocked. */
  readonly blocksUpdate: boolean;
}

/** Finds why stacks need an operator, the most fundamental reason first. Rejects with SDK errors. */
export async function blockedStacks(
  plans: readonly CloudFormationPlan[],
  options: ViewOptions,
  signal: AbortSignal,
): Promise<readonly BlockedStack[]> {
  const ofLaunches = (plan: CloudFormationPlan) =>
    plan.groups.flatMap((group) => launchBlockerOf(plan, group) ?? [])[0];
  const checks: readonly ((plan: CloudFormationPlan) => Promise<Blocker | null> | Blocker | null | undefined)[] = [
    (plan) => failedStatusOf(plan, plans, options, signal),
    lostTagsOf,
    faultOf,
    (plan) => refusalOf(plan, options),
    ofLaunches,
    (plan) => (missingGroupOf(plan) ? null : failureOf(plan, options, signal)),
    missingGroupOf,
  ];
  const blocked: BlockedStack[] = [];
  for (const check of checks)
    for (const plan of plans) {
      if (blocked.some((other) => other.plan === plan && other.blocksUpdate)) continue;
      const blocker = await check(plan);
      if (blocker) blocked.push({ plan, blocker, blocksUpdate: check !== ofLaunches });
    }
  return blocked;
}

const blockerOf = ({ name }: CloudFormationPlan, reason: string, ...advice: readonly Advice[]): Blocker => ({
  why: `${name}: ${reason}`,
  ...clearedBy(...advice),
});

async function failedStatusOf(
  plan: CloudFormationPlan,
  plans: readonly CloudFormationPlan[],
  { client, balancer }: ViewOptions,
  signal: AbortSignal,
): Promise<Blocker | null> {
  const { desired, stack, name, action } = plan;
  if (action !== 'person' || !stack) return null;
  const failure = await blockingFailure(client, stack, signal);
  const message = describeFailed(stack, failure);
  const redacted = redactStackMessage(message, desired, stack);
  const reason = redacted === message ? message : `the stack is ${stack.status}. ${redacted}`;
  const users = plans.flatMap<NamedStack>((other) => (other !== plan && other.stack) || []).concat(balancer ?? []);
  if (stack.status !== 'DELETE_FAILED' || isPoolStack(name) || users.length === 0)
    return blockerOf(plan, reason, ...stackRemediation(stack, failure?.resource));
  return blockerOf(
    plan,
    reason,
    'back up your data, because this stack can only be deleted, and only once the stacks that use its network are gone',
    ...finishDeletion(stack, users),
  );
}

function lostTagsOf(plan: CloudFormationPlan): Blocker | null {
  const { untagged, desired } = plan;
  if (!untagged || !desired) return null;
  const restore = commandStep("if it is this cluster's stack, restore them: ", retagCommand(untagged, desired.tags));
  return blockerOf(plan, "the stack lacks skep's tags, so skep neither changes it nor observes its machines", restore);
}

function faultOf(plan: CloudFormationPlan): Blocker | null {
  const { fault, customTemplate } = plan.desired ?? {};
  const advice = customTemplate ? 'correct the spec, the template or what they reference' : 'correct the spec';
  return fault ? blockerOf(plan, fault, advice) : null;
}

const nameOfChange = (desired: DesiredStack, { action, stack }: CloudFormationPlan): string =>
  changeName(desired, action === 'recreate' ? null : stack);

/** A request from a computer whose clock is ahead counts only once its time has come, so that it causes one retry. */
const isRetryDue = (failedAt: number, { now, retriedAt = 0 }: ViewOptions): boolean =>
  now - failedAt >= RETRY_DELAY_MS || (failedAt < retriedAt && retriedAt <= now);

function refusalOf(plan: CloudFormationPlan, options: ViewOptions): Blocker | null {
  const { desired, differences } = plan;
  if (!desired || differences.length === 0 || options.refusals.size === 0) return null;
  const refusal = options.refusals.get(nameOfChange(desired, plan));
  if (!refusal || isRetryDue(refusal.at, options)) return null;
  const reason = redactSecrets(refusal.reason, secretsOf(desired));
  return blockerOf(plan, reason, 'revert the change in the spec, or apply it manually', retryAdvice(options.cluster));
}

async function failureOf(plan: CloudFormationPlan, options: ViewOptions, signal: AbortSignal): Promise<Blocker | null> {
  const { stack, desired, action, differences } = plan;
  const hasFailed = action === 'recreate' || stack?.status === 'UPDATE_ROLLBACK_COMPLETE';
  if (!stack || !desired || !hasFailed || differences.length === 0) return null;
  const failure = await lastFailure(options.client, stack.id, signal);
  const isSame = failure?.token?.startsWith(nameOfChange(desired, plan)) ?? false;
  if (failure === null || !isSame || isRetryDue(failure.at, options)) return null;
  const advice =
    missingBoundaryRemediation(failure.cause, desired) ??
    oldAccountRemediation(options.cluster, failure.cause) ??
    'if the spec is the cause, correct it';
  return blockerOf(plan, redactSecrets(failure.cause, secretsOf(desired)), advice, retryAdvice(options.cluster));
}

/**
 * Early templates created node roles without a permissions boundary, and the service role may not grant permissions to
 * such roles. Returns null if the change failed for another reason.
 */
function missingBoundaryRemediation(cause: string, { parameters: { NodeBoundary: boundary } }: DesiredStack): Advice {
  const role = /iam:PutRolePolicy on resource: role (\S+)/.exec(cause)?.[1];
  return role && boundary
    ? commandStep(
        'the role was created without a permissions boundary: run ',
        AWS_CLI.setBoundary(role, boundary),
        ", and repeat for the cluster's other role",
      )
    : null;
}

/** CloudFormation does not create a deleted resource again, and a listing is no grounds for skep to delete the stack. */
function missingGroupOf(plan: CloudFormationPlan): Blocker | null {
  const { name, stack, desired, action, groups } = plan;
  if (!isPoolStack(name) || !stack || !desired || action !== 'change' || groups.some(({ group }) => !group.isDeleting))
    return null;
  const command = `${AWS_CLI.unprotectStack(stack.id)} && ${AWS_CLI.deleteStack(stack.id)}`;
  const [state, when] = groups.length > 0 ? ['is being deleted', 'once the group is gone, '] : ['does not exist', ''];
  // Without its group, the stack has no instances.
  const step = losslessStep(`${when}delete the stack, and skep creates both again: `, command);
  return { ...blockerOf(plan, `its Auto Scaling group ${state}`, step), group: name };
}

/** Why a pool's group cannot launch instances as declared, or null. */
export function launchBlockerOf(
  plan: CloudFormationPlan,
  { group, bound }: PoolGroup,
  isSuspended = isPaused(group),
): Blocker | null {
  const { desired, stack, action, changes } = plan;
  if (group.isDeleting) return null;
  // A pending stack update will correct the launch template.
  const isStable = action === 'change' && desired !== null && changes.length === 0;
  if (bound === null && stack && isStable && launchTemplateDifference(group, stack)) {
    const command = AWS_CLI.setLaunchTemplate(group.name, `${stack.outputs?.LaunchTemplateVersion}`);
    return blockerOf(
      plan,
      'its Auto Scaling group launches machines that differ from the spec',
      commandStep('', command),
    );
  }
  return isSuspended ? blockerOf(plan, PAUSED, commandStep('', resumeLaunchesCommand(group))) : null;
}

/** Why a request for another manager would launch none, or null. */
export function managersBlockerOf(
  plans: readonly CloudFormationPlan[],
  blocked: readonly BlockedStack[],
): Blocker | null {
  const plan = plans.find(({ name, desired }) => name.endsWith(`-Pool-${MANAGERS}`) || desired?.customTemplate);
  const managers = plan?.groups.find(({ pool }) => pool === MANAGERS);
  if (plan && managers && !managers.group.isDeleting && !plan.stack?.status.startsWith('DELETE_'))
    return launchBlockerOf(plan, managers, manuallySuspended(managers.group).includes('Launch'));
  return (
    blocked.find((other) => !plan || other.plan === plan)?.blocker ?? {
      why: 'the managers have no Auto Scaling group',
      ...clearedBy('wait until their stack has created it'),
    }
  );
}
