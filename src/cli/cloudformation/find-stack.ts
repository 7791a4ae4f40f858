import { badInput } from '../exit.ts';
import type { Region, Stack, StackResource } from './region.ts';

export async function listStacks({ ask }: Region): Promise<readonly Stack[]> {
  const all: Stack[] = [];
  let page = await ask('DescribeStacks', {});
  for (;;) {
    all.push(...page.Stacks);
    if (!page.NextToken) return all;
    page = await ask('DescribeStacks', { NextToken: page.NextToken });
  }
}

/** Null if no stack has that name. */
export async function findStack(name: string, region: Region): Promise<Stack | null> {
  return (await listStacks(region)).find(({ StackName }) => StackName === name) ?? null;
}

export async function requireStack(name: string, region: Region): Promise<Stack> {
  const all = await listStacks(region);
  const found = all.find(({ StackName }) => StackName === name);
  if (found) return found;
  throw badInput(`stack ${name} does not exist (found: ${all.map(({ StackName }) => StackName).join(', ') || 'none'})`);
}

/** The resources of a stack and of its nested stacks. */
export async function resourcesOf(StackName: string, region: Region): Promise<readonly StackResource[]> {
  const { StackResources } = await region.ask('DescribeStackResources', { StackName });
  const nested = StackResources.filter(({ ResourceType }) => ResourceType === 'AWS::CloudFormation::Stack');
  const inner = nested.map(({ PhysicalResourceId }) => resourcesOf(PhysicalResourceId, region));
  return [...StackResources, ...(await Promise.all(inner)).flat()];
}
