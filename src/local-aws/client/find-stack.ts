import { badInput } from '../../base/exit.ts';
import { type ApiStack, type ApiStackResource, isRefusal, type RegionClient } from './region.ts';

export async function listStacks({ call }: RegionClient): Promise<readonly ApiStack[]> {
  const stacks: ApiStack[] = [];
  let page = await call('DescribeStacks', {});
  for (;;) {
    stacks.push(...page.Stacks);
    if (!page.NextToken) return stacks;
    page = await call('DescribeStacks', { NextToken: page.NextToken });
  }
}

/** Null if no stack has that name. */
export async function findStack(name: string, region: RegionClient): Promise<ApiStack | null> {
  return (await listStacks(region)).find(({ StackName }) => StackName === name) ?? null;
}

export async function requireStack(name: string, region: RegionClient): Promise<ApiStack> {
  const stacks = await listStacks(region);
  const stack = stacks.find(({ StackName }) => StackName === name);
  if (stack) return stack;
  throw badInput(
    `stack ${name} does not exist (found: ${stacks.map(({ StackName }) => StackName).join(', ') || 'none'})`,
  );
}

/** The resources of a stack and of its nested stacks. */
export async function resourcesOf(StackName: string, region: RegionClient): Promise<readonly ApiStackResource[]> {
  const { StackResources } = await region.call('DescribeStackResources', { StackName });
  const nested = StackResources.filter(({ ResourceType }) => ResourceType === 'AWS::CloudFormation::Stack');
  const inner = nested.map(({ PhysicalResourceId }) =>
    resourcesOf(PhysicalResourceId, region).catch((error: unknown) => {
      // A nested stack whose template or parameters were refused was never created.
      if (isRefusal(error, 'ValidationError')) return [];
      throw error;
    }),
  );
  return [...StackResources, ...(await Promise.all(inner)).flat()];
}

/** The last part of a stack's ARN. Unlike its name, it is never reused. */
export const uuidOf = (stackId: string): string => stackId.slice(stackId.lastIndexOf('/') + 1);

/** Also finds a stack that was deleted within the last day. */
export async function findStackByUuid(uuid: string, { call }: RegionClient): Promise<ApiStack | null> {
  let page = await call('ListStacks', {});
  for (;;) {
    const summary = page.StackSummaries.find(({ StackId }) => uuidOf(StackId) === uuid);
    if (summary) return (await call('DescribeStacks', { StackName: summary.StackId })).Stacks[0] ?? null;
    if (!page.NextToken) return null;
    page = await call('ListStacks', { NextToken: page.NextToken });
  }
}
