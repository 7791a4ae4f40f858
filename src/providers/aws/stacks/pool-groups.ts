import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import type { Result } from '../../../base/result.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import type { Problem } from '../../../model/problem.ts';
import { capacityFor, countedInstances, poolLimitsOf } from '../autoscaling/capacity.ts';
import type { Group } from '../autoscaling/groups.ts';
import {
  autoSuspensionDifferences,
  processDifferences,
  resumeProcesses,
  suspendProcesses,
} from '../autoscaling/processes.ts';
import { resizeGroup } from '../autoscaling/resize.ts';
import { restoreSettings, settingDifferences } from '../autoscaling/restore.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import type { BoundPool } from '../own-template/own-stack.ts';

/** The Auto Scaling group of a pool. */
export interface PoolGroup {
  readonly pool: string;
  readonly group: Group;
  /** The pool's binding in a custom template. Null for the built-in template. */
  readonly bound: BoundPool | null;
  /** Deleted target groups that the group is still attached to. */
  readonly lostTargets: readonly string[];
}

/** The stack that contains a group. */
interface StackContext {
  readonly stack: DescribedStack;
  readonly spec: ClusterSpec;
  /** Agents can drain the stack's machines. */
  readonly hasAgent: boolean;
}

/**
 * The group's desired capacity for now; the planner may resize it later. With agents, skep drains surplus machines one
 * at a time, so Auto Scaling must not terminate any. Without agents, the declared count applies. The capacity is
 * never raised above the spec's limit, whatever the number of instances.
 */
function sizeOf({ pool, group, bound }: PoolGroup, { spec, hasAgent }: StackContext): number {
  if (bound !== null) return hasAgent ? group.desired : capacityFor(group, bound.count);
  const machines = Math.min(group.instances.length, poolLimitsOf(spec, pool).withSurge);
  return Math.max(group.desired, capacityFor(group, machines));
}

/** @param isStable false while CloudFormation is updating the stack and its groups */
export function groupDifferences(poolGroup: PoolGroup, context: StackContext, isStable: boolean): readonly string[] {
  const { group, bound, lostTargets } = poolGroup;
  const { name, desired, isDeleting } = group;
  if (isDeleting && bound === null) return [];
  const size = sizeOf(poolGroup, context);
  if (bound === null)
    return [
      ...(lostTargets.length > 0
        ? [`${name}: Auto Scaling launches no instances while the group is attached to a deleted load balancer`]
        : []),
      ...processDifferences(group),
      ...(desired === size
        ? []
        : [`${name}: its desired capacity is ${desired}, but its instance count is ${countedInstances(group)}`]),
      ...(isStable ? settingDifferences(group, context.stack) : []),
    ];
  return [
    ...(isStable && desired !== size ? [`${name}: DesiredCapacity is ${desired}, declared ${size}`] : []),
    ...processDifferences(group),
    // With agents, skep resumes these processes on scale-up, so they do not block the rest of the cluster.
    ...(context.hasAgent ? [] : autoSuspensionDifferences(group)),
  ];
}

/** Corrects the drift that `groupDifferences` reports for a stable stack. */
export async function correctGroup(
  client: AutoScalingClient,
  poolGroup: PoolGroup,
  context: StackContext,
  signal: AbortSignal,
): Promise<Result<void, Problem>> {
  const { group, bound } = poolGroup;
  if (bound === null) {
    const restored = await restoreSettings(client, group, context.stack, signal);
    if (!restored.ok) return restored;
  }
  const size = sizeOf(poolGroup, context);
  if (group.desired !== size) return resizeGroup(client, group, size, signal);
  const suspended = await suspendProcesses(client, group, signal);
  return suspended.ok && !context.hasAgent ? resumeProcesses(client, group, signal) : suspended;
}
