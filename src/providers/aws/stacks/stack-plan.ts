import type { ClusterRef } from '../../refs.ts';
import { type DesiredStack, differencesFrom } from '../cloudformation/desired-stack.ts';
import { actionForStatus, isCreateFailed, type StackAction } from '../cloudformation/stack-status.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { TAG } from '../names.ts';
import type { Sweep } from '../sweeps.ts';
import { type ClusterStack, isUntagged } from './cluster-stacks.ts';
import { groupDifferences, type PoolGroup } from './pool-groups.ts';

/**
 * The desired state, observed state and next action of one stack. With the built-in templates, a cluster has several
 * stacks with at most one group each. With a custom template, one stack has all groups.
 */
export interface CloudFormationPlan {
  readonly name: string;
  /** Null if the cluster spec no longer declares this stack. */
  readonly desired: DesiredStack | null;
  /** Null if the stack does not exist or is still in review. */
  readonly stack: DescribedStack | null;
  /** The stack with this name, if it has lost the tags that make it the cluster's. `stack` is then null. */
  readonly untagged?: DescribedStack;
  readonly groups: readonly PoolGroup[];
  /** Whether agents can drain the stack's machines. Can be false only with a custom template. */
  readonly hasAgent: boolean;
  readonly action: StackAction;
  /** Descriptions of the differences that a stack update would correct now. */
  readonly changes: readonly string[];
  /** Descriptions of all differences from the cluster spec. */
  readonly differences: readonly string[];
}

/** @param existing undefined if the stack does not exist yet */
export function planStack(
  desired: DesiredStack,
  existing: ClusterStack | undefined,
  { spec }: ClusterRef,
  hasAgent = true,
): CloudFormationPlan {
  const { name } = desired;
  const withName = (text: string): string => `${name}: ${text}`;
  const base = { name, desired, hasAgent, changes: [] };
  if (!existing)
    return {
      ...base,
      stack: null,
      groups: [],
      action: 'make',
      differences: [withName('the stack does not exist yet')],
    };
  const { stack, groups } = existing;
  const action = actionForStatus(stack.status, desired.keepsFailure);
  // Every built-in template has outputs. Without them, skep can neither plan the pools nor tell which machines are outdated.
  const lacksOutputs = action === 'change' && stack.outputs === null && !desired.customTemplate;
  const plan = { ...base, stack, groups, action: lacksOutputs ? ('wait' as const) : action };
  if (isCreateFailed(stack.status))
    return { ...plan, differences: [withName(`the stack could not be created (${stack.status})`)] };
  const changes = hasAgent && hasSurplusInstances(desired, groups) ? [] : differencesFrom(stack, desired);
  const isProtectionWanted = spec.spec.aws?.terminationProtection ?? true;
  const differences = [
    ...changes,
    ...(stack.isProtected === !isProtectionWanted
      ? [withName(`termination protection is ${stack.isProtected ? 'on' : 'off'}`)]
      : []),
    ...groups.flatMap((group) => groupDifferences(group, { stack, spec, hasAgent }, plan.action === 'change')),
  ];
  return { ...plan, changes, differences };
}

/**
 * A stack update sets the group's capacity to the count parameter, so Auto Scaling would terminate any surplus
 * instances.
 */
const hasSurplusInstances = ({ parameters }: DesiredStack, groups: readonly PoolGroup[]): boolean =>
  groups.some(({ group, bound }) => bound && group.instances.length > Number(parameters[bound.countParameter]));

/** What remains to be corrected while the stack's update is held: the settings that skep changes directly. */
export function withoutUpdate(plan: CloudFormationPlan): CloudFormationPlan {
  const { desired, action, groups, changes, differences } = plan;
  if (action !== 'change' || !desired || desired.customTemplate || groups.length === 0)
    return { ...plan, differences: [] };
  const others = differences.filter((difference) => !changes.includes(difference));
  return { ...plan, desired: { ...desired, fault: null }, changes: [], differences: others };
}

/** Corrects the plan of a running cluster's stack that only seems to be missing, because someone replaced its tags. */
export function withLostTags(plan: CloudFormationPlan, { stacks }: Sweep): CloudFormationPlan {
  const untagged = stacks.get(plan.name);
  if (plan.stack || !untagged || !isUntagged(untagged)) return plan;
  return { ...plan, untagged, differences: [`${plan.name}: tag ${TAG.owner} is missing`] };
}
