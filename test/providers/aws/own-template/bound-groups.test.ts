import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import type { CloudFormationClient, DescribeStackResourcesCommandInput } from '@aws-sdk/client-cloudformation';
import { expect, it } from 'vitest';
import type { DescribedStack } from '../../../../src/providers/aws/cloudformation/stacks.ts';
import { createBoundGroups } from '../../../../src/providers/aws/own-template/bound-groups.ts';

const { signal } = new AbortController();
const stack = { id: 'arn:1', name: 'skep-edge-Base' } as DescribedStack;
const pool = (name: string, group: string) => ({
  ...{ pool: name, group, countParameter: 'Size', count: 1, machineHash: '' },
});

/** CloudFormation with a stack of so many resources, the group last: it tells the first hundred, and any that is named. */
function groupsOf(count: number) {
  const asked: (string | null)[] = [];
  const all = Array.from({ length: count - 1 }, (_, i) => `Topic${i}`).concat('NodeAsg');
  const send = async ({ input }: { readonly input: DescribeStackResourcesCommandInput }) => {
    const { LogicalResourceId: name } = input;
    asked.push(name ?? null);
    if (name && !all.includes(name))
      throw Object.assign(new Error(`Resource ${name} does not exist`), { name: 'ValidationError' });
    const told = name ? [name] : all.slice(0, 100);
    return { StackResources: told.map((id) => ({ LogicalResourceId: id, PhysicalResourceId: `edge-${id}` })) };
  };
  const describe = async ({ input }: { readonly input: { readonly AutoScalingGroupNames: readonly string[] } }) => ({
    AutoScalingGroups: input.AutoScalingGroupNames.map((AutoScalingGroupName) => ({ AutoScalingGroupName })),
  });
  const cloudformation = { send } as unknown as CloudFormationClient;
  return { asked, groups: createBoundGroups(cloudformation, { send: describe } as unknown as AutoScalingClient) };
}

it.each([
  [3, [null]],
  [101, [null, 'NodeAsg', 'Missing']],
])(
  'the groups of a stack with %i resources are found, and a missing group is reported as absent',
  async (count, wanted) => {
    const { asked, groups } = groupsOf(count);
    for (let i = 0; i < 2; i++) {
      const found = await groups(stack, [pool('web', 'NodeAsg'), pool('db', 'Missing')], signal);
      expect(found.map(({ group }) => group.name)).toEqual(['edge-NodeAsg']);
    }
    expect(asked).toEqual(wanted);
  },
);
