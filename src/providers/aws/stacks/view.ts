import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { AWS_CLI } from '../../../model/commands.ts';
import { type Advice, clearedBy, losslessStep } from '../../../model/diagnosis.ts';
import type { SharedInfrastructure } from '../../../model/observed.ts';
import { launchTemplateDifference } from '../autoscaling/restore.ts';
import type { DesiredStack } from '../cloudformation/desired-stack.ts';
import { type Failure, lastFailure } from '../cloudformation/failure.ts';
import { findHeld } from '../cloudformation/held.ts';
import { describeWait } from '../cloudformation/stack-status.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { redactStackMessage } from '../own-template/redact.ts';
import { type BlockedStack, blockedStacks, launchBlockerOf, managersBlockerOf, type ViewOptions } from './blockers.ts';
import { type CloudFormationPlan, withoutUpdate } from './stack-plan.ts';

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
  const blocked = await blockedStacks(plans, options, signal);
  const managersBlocked = managersBlockerOf(plans, blocked);
  // A blocked stack with a custom template is never ready, because Auto Scaling may terminate instances on its own.
  const isBlocked = plans.some(
    ({ action, desired }) => action === 'person' || (blocked.length > 0 && desired?.customTemplate),
  );
  const isReady = differences.length === 0 && busy.length === 0 && !isBlocked;
  return {
    state: existing.length === 0 ? 'absent' : isReady ? 'ready' : 'partial',
    differences,
    forwardTo: null,
    leftovers: existing.length,
    images: options.images,
    ...(busy.length > 0 && { underWay: busy.flatMap(({ stack }) => (stack ? describeWait(stack) : [])).join(', ') }),
    ...viewBlocked(
      plans,
      blocked,
      waiting.flatMap((change) => change.differences),
    ),
    ...(managersBlocked && { managersBlocked }),
    ...(waiting.length > 0 && { held: waiting }),
  };
}

/** What needs an operator, and what skep can still do meanwhile. */
function viewBlocked(
  plans: readonly CloudFormationPlan[],
  blocked: readonly BlockedStack[],
  unconfirmed: readonly string[],
): Pick<SharedInfrastructure, 'stuck' | 'alsoStuck' | 'correctable' | 'growable'> {
  const [first] = blocked;
  if (!first) return {};
  const others = blocked.filter(({ blocker }) => blocker.release !== first.blocker.release);
  const heldStacks = blocked.flatMap(({ plan, blocksUpdate }) => (blocksUpdate ? plan.name : []));
  const remaining = plans.map((plan) => (heldStacks.includes(plan.name) ? withoutUpdate(plan) : plan));
  const differences = remaining.flatMap(({ differences, stack, groups }) =>
    differences.filter((text) => !groups.some(({ group }) => stack && text === launchTemplateDifference(group, stack))),
  );
  // Until its stack is updated, a pool would launch outdated machines.
  const isUpdating = ({ name, action, changes }: CloudFormationPlan): boolean =>
    action === 'wait' || (!heldStacks.includes(name) && changes.some((change) => !unconfirmed.includes(change)));
  return {
    stuck: first.blocker,
    ...(others.length > 0 && {
      alsoStuck: Object.fromEntries(others.map(({ plan, blocker }) => [plan.name, blocker])),
    }),
    ...(differences.length > 0 && { correctable: { differences, heldStacks } }),
    growable: plans.flatMap((plan) =>
      plan.groups.flatMap((group) =>
        isUpdating(plan) || group.group.isDeleting || launchBlockerOf(plan, group) ? [] : group.pool,
      ),
    ),
  };
}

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
    return { ...view, stuck: { why: reason, ...clearedBy(...deletionRemediation(id, failure)) } };
  }
  return view;
}

function deletionRemediation(arn: string, failure: Failure | null): readonly Advice[] {
  const hint = 'fix the cause, and skep retries automatically';
  return [
    hint,
    // skep is already deleting the stack, and this deletes less.
    failure?.resource && losslessStep('or retain that resource: ', AWS_CLI.deleteStack(arn, failure.resource)),
  ];
}
