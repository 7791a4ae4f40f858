import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import type { CloudFormationClient, StackStatus } from '@aws-sdk/client-cloudformation';
import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { removeStack } from '../../../src/providers/aws/cloudformation/remove.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import type { AwsInfrastructureOptions } from '../../../src/providers/aws/infrastructure.ts';
import { createAwsInfrastructure } from '../../../src/providers/aws/infrastructure.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const { signal } = new AbortController();

const aStack = (name: string, status: StackStatus, owner?: string): DescribedStack => ({
  ...{ name, id: `arn:${name}`, status, parameters: {}, outputs: {}, isProtected: false },
  tags: owner === undefined ? {} : { 'skep:owner': owner, 'skep:cluster': 'one' },
});

function cloud() {
  const sent: (readonly [string, unknown])[] = [];
  const send = async (command: { readonly input: unknown }) => {
    sent.push([command.constructor.name, command.input]);
    return {};
  };
  return { client: { send } as unknown as CloudFormationClient, sent };
}

it('a stack is deleted by its ARN without a client token, because a reused token would be rejected', async () => {
  const { client, sent } = cloud();
  expect(await removeStack(client, aStack('skep-one-Base', 'DELETE_FAILED', 'me'), signal)).toEqual({ ok: true });
  expect(sent).toEqual([['DeleteStackCommand', { StackName: 'arn:skep-one-Base' }]]);
});

describe('stacks that have only a change set', () => {
  const stacks = [
    aStack('skep-one-Base', 'REVIEW_IN_PROGRESS'),
    aStack('skep-one-Pool-web', 'REVIEW_IN_PROGRESS'),
    aStack('skep-one-Pool-theirs', 'REVIEW_IN_PROGRESS', 'you'),
    aStack('skep-one-b-Base', 'REVIEW_IN_PROGRESS'),
  ];

  it.each([
    ['the shipped template', {}],
    ['a custom template', { template: { url: 'https://example.com/t', pools: {} } }],
  ])('are deleted before their cluster counts as deleted: %s', async (_, aws) => {
    const { client, sent } = cloud();
    const options = {
      ...{ owner: 'me', table: 'skep', specs: '/', cloudformation: client, autoscaling: {} as AutoScalingClient },
      ...{ region: async () => 'eu-west-3', clock: createFakeClock() },
      sweep: async () => ok({ stacks: new Map(stacks.map((stack) => [stack.name, stack])), groups: new Map() }),
      poller: { reports: async () => ok([]) },
      bootFailures: async () => ok([]),
      countLeftovers: async () => ok(0),
      deleteLeftovers: async () => ok(undefined),
    } as unknown as AwsInfrastructureOptions;
    const spec = anAwsSpec(aws);
    const ref = { cluster: 'one' as ClusterName, spec, path: 'one.yaml', term: 1, isGoing: true };
    const infrastructure = createAwsInfrastructure(options);
    const seen = await infrastructure.observe(ref, signal);
    expect(seen.ok && seen.value.shared.leftovers).toBe(2);
    expect(await infrastructure.destroy(ref, signal)).toEqual({ ok: true });
    expect(sent).toEqual([
      ['DeleteStackCommand', { StackName: 'arn:skep-one-Base' }],
      ['DeleteStackCommand', { StackName: 'arn:skep-one-Pool-web' }],
    ]);
  });
});
