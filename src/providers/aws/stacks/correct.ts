import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import type { Clock } from '../../../base/clock.ts';
import { ok } from '../../../base/result.ts';
import { type AsyncResult, refused } from '../../../model/problem.ts';
import type { ClusterRef } from '../../refs.ts';
import { resizeGroup } from '../autoscaling/resize.ts';
import { setTargets } from '../autoscaling/targets.ts';
import { changeStack } from '../cloudformation/change.ts';
import { changeName, type DesiredStack } from '../cloudformation/desired-stack.ts';
import { protectStack, removeStack } from '../cloudformation/remove.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import type { StoredTemplates } from '../s3/stored-templates.ts';
import type { Refusal } from './blockers.ts';
import { correctGroup } from './pool-groups.ts';
import type { CloudFormationPlan } from './stack-plan.ts';

export interface CorrectStackOptions {
  readonly cloudformation: CloudFormationClient;
  readonly autoscaling: AutoScalingClient;
  readonly templates: Pick<StoredTemplates, 'put'>;
  readonly clock: Clock;
  /** ARN of the CloudFormation service role. */
  readonly role: string;
  readonly term: number;
  /** Digests of held changes that an operator confirmed. */
  readonly confirmed: readonly string[];
  /** Collects rejected changes for the next observation. */
  readonly refusals: Map<string, Refusal>;
}

/**
 * Takes the next step to reconcile a stack. Does nothing while an operation is in progress or manual intervention is
 * needed. If a stack update is held, the other settings are still corrected.
 */
export async function correctStack(
  { desired, stack, groups, hasAgent, action, changes }: CloudFormationPlan,
  { spec }: ClusterRef,
  options: CorrectStackOptions,
  signal: AbortSignal,
): AsyncResult {
  const { cloudformation, autoscaling } = options;
  if (action === 'wait' || action === 'person') return ok(undefined);
  if (desired?.fault) return refused(desired.fault);
  for (const { group, lostTargets } of groups) {
    const result = await setTargets(autoscaling, group, { managed: lostTargets, desired: [] }, signal);
    if (!result.ok) return result;
  }
  // CloudFormation deletes only empty groups, and times out if instances are still being launched.
  const awaiting = desired === null && groups.find(({ group }) => group.desired > 0);
  if (awaiting) return resizeGroup(autoscaling, awaiting.group, 0, signal);
  if (desired === null || (action === 'recreate' && stack))
    return stack ? removeStack(cloudformation, stack, signal) : ok(undefined);
  if (stack === null || changes.length > 0) {
    const changed = await change(desired, stack, options, signal);
    if (!changed.ok) return changed;
    if (changed.value !== 'held' || stack === null) return ok(undefined);
  }
  const shouldProtect = spec.spec.aws?.terminationProtection ?? true;
  if (stack.isProtected === !shouldProtect) {
    const result = await protectStack(cloudformation, stack, shouldProtect, signal);
    if (!result.ok) return result;
  }
  for (const group of groups) {
    const result = await correctGroup(autoscaling, group, { stack, spec, hasAgent }, signal);
    if (!result.ok) return result;
  }
  return ok(undefined);
}

async function change(
  desired: DesiredStack,
  stack: DescribedStack | null,
  options: CorrectStackOptions,
  signal: AbortSignal,
): AsyncResult<'held' | undefined> {
  const { cloudformation: client, templates, clock, refusals } = options;
  const stored = await templates.put(desired, stack, signal);
  const changed = stored.ok ? await changeStack(desired, stack, { ...options, client }, signal) : stored;
  // A rejected built-in template may succeed on retry. A rejected custom template waits for the user.
  if (desired.customTemplate && !changed.ok && changed.problem.kind === 'refused')
    refusals.set(changeName(desired, stack), { reason: changed.problem.detail, at: clock.now() });
  return changed;
}
