import type { CloudFormationClient, StackEvent, StackStatus } from '@aws-sdk/client-cloudformation';
import { describe, expect, it } from 'vitest';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { viewDeletingStacks } from '../../../src/providers/aws/stacks/view.ts';

const { signal } = new AbortController();
const NAME = 'skep-one-Base';

const ofStack = (ResourceStatus: string): Partial<StackEvent> => ({
  ...{ PhysicalResourceId: NAME, LogicalResourceId: NAME, ResourceType: 'AWS::CloudFormation::Stack' },
  ResourceStatus: ResourceStatus as never,
});
const ofVpc = (ResourceStatus: string, ResourceStatusReason = 'it has dependencies'): Partial<StackEvent> => ({
  ...{ PhysicalResourceId: 'vpc-1', LogicalResourceId: 'Vpc', ResourceType: 'AWS::EC2::VPC' },
  ...{ ResourceStatus: ResourceStatus as never, ResourceStatusReason },
});
const FAILED = [ofStack('DELETE_IN_PROGRESS'), ofVpc('DELETE_FAILED'), ofStack('DELETE_FAILED')];
const BROKEN = [ofStack('UPDATE_IN_PROGRESS'), ofVpc('UPDATE_FAILED'), ofStack('UPDATE_ROLLBACK_FAILED')];

/** What is said of a stack in this state to which this happened, in this order. */
const stuckIn = async (status: StackStatus, ...events: readonly Partial<StackEvent>[]) => {
  const client = { send: async () => ({ StackEvents: events.toReversed() }) } as unknown as CloudFormationClient;
  const stack = { id: NAME, name: NAME, status } as DescribedStack;
  const view = await viewDeletingStacks(client, [{ stack, desired: null }], signal);
  expect(view.leftovers).toBe(1);
  return view.stuck;
};

describe('a stack of a cluster that is being deleted', () => {
  const why = `${NAME} could not be deleted: Vpc (AWS::EC2::VPC): it has dependencies`;

  it('reports the first failure of its deletion, and how to leave the stack behind', async () => {
    const release = expect.stringContaining(`delete-stack --stack-name ${NAME} --retain-resources Vpc`);
    expect(await stuckIn('DELETE_FAILED', ...FAILED)).toMatchObject({ why, release });
  });

  it('keeps reporting that failure during a retry, until a new one occurs', async () => {
    const again = [...FAILED, ofStack('DELETE_IN_PROGRESS')];
    expect(await stuckIn('DELETE_IN_PROGRESS', ...again)).toMatchObject({ why });
    const other = await stuckIn('DELETE_IN_PROGRESS', ...again, ofVpc('DELETE_FAILED', 'not allowed'));
    expect(other?.why).toContain('not allowed');
  });

  it('does not report failures from before the deletion', async () => {
    expect(await stuckIn('UPDATE_ROLLBACK_FAILED', ...BROKEN)).toBeUndefined();
    expect(await stuckIn('DELETE_IN_PROGRESS', ...BROKEN, ofStack('DELETE_IN_PROGRESS'))).toBeUndefined();
  });
});
