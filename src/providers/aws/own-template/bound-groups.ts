import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import { type CloudFormationClient, DescribeStackResourcesCommand } from '@aws-sdk/client-cloudformation';
import { listGroups } from '../autoscaling/groups.ts';
import type { Stack } from '../cloudformation/stacks.ts';
import type { PoolGroup } from '../stacks/pool-groups.ts';
import type { BoundPool } from './own-stack.ts';

/** DescribeStackResources lists at most this many resources (API reference). Others must be requested by logical ID. */
const MAX_LISTED_RESOURCES = 100;

/** Finds a stack's Auto Scaling groups by logical ID. The ID lookup is cached until the stack changes. */
export function createBoundGroups(cloudformation: CloudFormationClient, autoscaling: AutoScalingClient) {
  const known = new Map<string, { readonly asked: string; readonly names: ReadonlyMap<string, string> }>();

  async function resources(StackName: string, LogicalResourceId: string | null, abortSignal: AbortSignal) {
    const command = new DescribeStackResourcesCommand({ StackName, ...(LogicalResourceId && { LogicalResourceId }) });
    const { StackResources = [] } = await cloudformation.send(command, { abortSignal });
    return StackResources.map((each) => [each.LogicalResourceId ?? '', each.PhysicalResourceId ?? ''] as const);
  }

  async function namesIn(
    stack: Stack,
    groups: readonly string[],
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, string>> {
    const asked = JSON.stringify([stack, groups]);
    const seen = known.get(stack.id);
    if (seen?.asked === asked) return seen.names;
    const names = new Map(await resources(stack.id, null, signal));
    const untold = names.size < MAX_LISTED_RESOURCES ? [] : groups.filter((group) => !names.has(group));
    for (const group of untold)
      for (const [name, id] of await resources(stack.id, group, signal).catch(ignoreUnknownResource))
        names.set(name, id);
    known.set(stack.id, { asked, names });
    return names;
  }

  /** Returns the groups that exist in the stack. Rejects with SDK errors. */
  return async (stack: Stack, pools: readonly BoundPool[], signal: AbortSignal): Promise<readonly PoolGroup[]> => {
    const wanted = pools.map(({ group }) => group);
    const names = await namesIn(stack, wanted, signal);
    const there = wanted.flatMap((group) => names.get(group) || []);
    const groups = await listGroups(autoscaling, there, signal);
    return pools.flatMap((bound) => {
      const group = groups.get(names.get(bound.group) ?? '');
      return group ? [{ pool: bound.pool, group, bound, lostTargets: [] }] : [];
    });
  };
}

function ignoreUnknownResource(error: unknown): [] {
  if (error instanceof Error && error.name === 'ValidationError') return [];
  throw error;
}
