import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import { type CloudFormationClient, DescribeStackResourcesCommand } from '@aws-sdk/client-cloudformation';
import { listGroups } from '../autoscaling/groups.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import type { PoolGroup } from '../stacks/pool-groups.ts';
import type { BoundPool } from './own-stack.ts';

/** DescribeStackResources lists at most this many resources (API reference). Others must be requested by logical ID. */
const MAX_LISTED_RESOURCES = 100;

/** Finds a stack's Auto Scaling groups by logical ID. The ID lookup is cached until the stack changes. */
export function createBoundGroups(cloudformation: CloudFormationClient, autoscaling: AutoScalingClient) {
  const cache = new Map<string, { readonly cacheKey: string; readonly names: ReadonlyMap<string, string> }>();

  async function resources(StackName: string, LogicalResourceId: string | null, abortSignal: AbortSignal) {
    const command = new DescribeStackResourcesCommand({ StackName, ...(LogicalResourceId && { LogicalResourceId }) });
    const { StackResources = [] } = await cloudformation.send(command, { abortSignal });
    return StackResources.map(
      (resource) => [resource.LogicalResourceId ?? '', resource.PhysicalResourceId ?? ''] as const,
    );
  }

  async function namesIn(
    stack: DescribedStack,
    groups: readonly string[],
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, string>> {
    const cacheKey = JSON.stringify([stack, groups]);
    const cached = cache.get(stack.id);
    if (cached?.cacheKey === cacheKey) return cached.names;
    const names = new Map(await resources(stack.id, null, signal));
    const unlisted = names.size < MAX_LISTED_RESOURCES ? [] : groups.filter((group) => !names.has(group));
    for (const group of unlisted)
      for (const [name, id] of await resources(stack.id, group, signal).catch(ignoreUnknownResource))
        names.set(name, id);
    cache.set(stack.id, { cacheKey, names });
    return names;
  }

  /** Returns the groups that exist in the stack. Rejects with SDK errors. */
  return async (
    stack: DescribedStack,
    pools: readonly BoundPool[],
    signal: AbortSignal,
  ): Promise<readonly PoolGroup[]> => {
    const logicalIds = pools.map(({ group }) => group);
    const names = await namesIn(stack, logicalIds, signal);
    const physicalIds = logicalIds.flatMap((group) => names.get(group) || []);
    const groups = await listGroups(autoscaling, physicalIds, signal);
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
