import {
  AutoScalingClient,
  CompleteLifecycleActionCommand,
  DescribeAutoScalingGroupsCommand,
  SetDesiredCapacityCommand,
} from '@aws-sdk/client-auto-scaling';
import {
  CloudFormationClient,
  CreateStackCommand,
  DeleteStackCommand,
  DescribeStacksCommand,
  UpdateStackCommand,
} from '@aws-sdk/client-cloudformation';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type RealRegion, realRegion } from '../support/aws/real-region.ts';

const TEMPLATE = `
Resources:
  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}
  Subnet: {Type: AWS::EC2::Subnet, Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.0.0/24}}
  Launch: {Type: AWS::AutoScaling::LaunchConfiguration, Properties: {ImageId: ami-1, InstanceType: t3.small}}
  Group:
    Type: AWS::AutoScaling::AutoScalingGroup
    Properties:
      AutoScalingGroupName: web
      MinSize: 0
      MaxSize: 3
      DesiredCapacity: 2
      LaunchConfigurationName: !Ref Launch
      VPCZoneIdentifier: [!Ref Subnet]
  Hook:
    Type: AWS::AutoScaling::LifecycleHook
    Properties:
      AutoScalingGroupName: !Ref Group
      LifecycleHookName: ready-to-go
      LifecycleTransition: autoscaling:EC2_INSTANCE_TERMINATING
`;

describe('an Auto Scaling group of real machines', () => {
  let here: RealRegion;
  let stacks: CloudFormationClient;
  let client: AutoScalingClient;

  beforeAll(async () => {
    here = await realRegion('grp');
    await open();
  });
  afterAll(async () => {
    leave();
    await here?.down();
  });

  function leave(): void {
    stacks?.destroy();
    client?.destroy();
  }
  async function open(): Promise<void> {
    leave();
    const at = await here.open();
    [stacks, client] = [new CloudFormationClient(at), new AutoScalingClient(at)];
  }

  const AutoScalingGroupName = 'web';
  /** Ids and states of its members. */
  const members = async (): Promise<Readonly<Record<string, string>>> => {
    const { AutoScalingGroups } = await client.send(new DescribeAutoScalingGroupsCommand({}));
    const found = AutoScalingGroups?.[0]?.Instances ?? [];
    return Object.fromEntries(found.map((each) => [each.InstanceId ?? '', each.LifecycleState ?? '']));
  };
  const states = async () => Object.values(await members()).sort();
  /** Answers the hook of every member that is to go. */
  async function letGo(): Promise<void> {
    const answer = { AutoScalingGroupName, LifecycleHookName: 'ready-to-go', LifecycleActionResult: 'CONTINUE' };
    for (const [InstanceId, state] of Object.entries(await members()))
      if (state === 'Terminating:Wait')
        await client.send(new CompleteLifecycleActionCommand({ ...answer, InstanceId }));
  }
  const statusOf = async (StackName: string) =>
    (await stacks.send(new DescribeStacksCommand({ StackName }))).Stacks?.[0]?.StackStatus;
  const reach = (StackName: string, status: string) =>
    expect.poll(() => statusOf(StackName), { timeout: 60_000, interval: 250 }).toBe(status);

  it('replaces a dead instance, moves to another VPC, and terminates an instance when its hook completes', {
    timeout: 1_200_000,
  }, async () => {
    const { StackId = '' } = await stacks.send(new CreateStackCommand({ StackName: 'shop', TemplateBody: TEMPLATE }));
    await reach('shop', 'CREATE_COMPLETE');
    const [first = '', second = ''] = Object.keys(await members());
    await here.engine.docker('kill', first);
    const isReplaced = async () => !(first in (await members())) && (await states()).join();
    await expect.poll(isReplaced, { timeout: 60_000, interval: 250 }).toBe('InService,InService');
    expect(await members()).toHaveProperty(second);

    // Another range of addresses is another VPC, and the old one can go only without members.
    const TemplateBody = TEMPLATE.replaceAll('10.0.0.0', '10.1.0.0');
    await stacks.send(new UpdateStackCommand({ StackName: 'shop', TemplateBody }));
    const vpcs = () => here.engine.docker('network', 'ls', '-q', '--filter', 'type=custom');
    const before = await vpcs();
    const isMoved = () => letGo().then(() => statusOf('shop'));
    await expect.poll(isMoved, { timeout: 60_000, interval: 250 }).toBe('UPDATE_COMPLETE');
    expect([before === (await vpcs()), (await vpcs()).split('\n').length]).toEqual([false, 1]);

    await client.send(new SetDesiredCapacityCommand({ AutoScalingGroupName, DesiredCapacity: 1 }));
    expect(await states()).toEqual(['InService', 'Terminating:Wait']);
    await open();
    const [held = ''] = Object.entries(await members()).find(([, state]) => state === 'Terminating:Wait') ?? [];
    const url = 'http://169.254.169.254/latest/meta-data/autoscaling/target-lifecycle-state';
    expect(await here.engine.docker('exec', held, 'curl', '-fsS', url)).toBe('Terminated');
    await letGo();
    await expect.poll(states, { timeout: 60_000, interval: 250 }).toEqual(['InService']);

    await stacks.send(new DeleteStackCommand({ StackName: 'shop' }));
    await reach(StackId, 'DELETE_COMPLETE');
    expect(await here.engine.docker('ps', '-aq')).toBe('');
    expect(await here.engine.docker('volume', 'ls', '-q')).toBe('');
  });
});
