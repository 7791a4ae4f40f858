import { setTimeout as sleep } from 'node:timers/promises';
import {
  CompleteLifecycleActionCommand,
  DescribeLifecycleHooksCommand,
  RecordLifecycleActionHeartbeatCommand,
  SetDesiredCapacityCommand,
  SetInstanceProtectionCommand,
  SuspendProcessesCommand,
  TerminateInstanceInAutoScalingGroupCommand,
  UpdateAutoScalingGroupCommand,
} from '@aws-sdk/client-auto-scaling';
import { DeleteStackCommand } from '@aws-sdk/client-cloudformation';
import { describe } from 'vitest';
import { IMAGE, onBoth, outcome, type World } from '../support/aws/moto-pair.ts';

const idOf = async (world: World, group: string | undefined) => (await world.instancesOf(group))[0]?.InstanceId ?? '';
const terminate = async ({ autoscaling }: World, InstanceId: string) =>
  autoscaling.send(
    new TerminateInstanceInAutoScalingGroupCommand({ InstanceId, ShouldDecrementDesiredCapacity: true }),
  );
/** The first subnet of each of these zones. */
async function subnetsIn({ ec2 }: World, zones: readonly string[]): Promise<readonly string[]> {
  const text = await ec2({ Action: 'DescribeSubnets' });
  const items = text.split('<item>');
  return zones.map((zone) => /subnet-[0-9a-f]+/.exec(items.find((item) => item.includes(zone)) ?? '')?.[0] ?? '');
}
const stateIn = async ({ ec2 }: World, id: string) => {
  const text = await ec2({ Action: 'DescribeInstances', 'InstanceId.1': id });
  return /<instanceState>[\s\S]*?<name>([a-z-]+)/.exec(text)?.[1];
};

/** These cases test the emulator, not skep. */
const LONG = process.env.SKEP_TEST_LONG === '1';
const patch = onBoth();

describe.runIf(LONG)('moto patches: group launches', () => {
  patch('launched_version', { patched: '2', moto: '1' }, async (world) => {
    const LaunchTemplateName = await world.launchTemplate('t3.small', 't3.large');
    const group = await world.group({ LaunchTemplate: { LaunchTemplateName, Version: '2' }, DesiredCapacity: 1 });
    const text = await world.ec2({ Action: 'DescribeInstances', 'InstanceId.1': await idOf(world, group) });
    return /aws:ec2launchtemplate:version<\/key>\s*<value>(\d)/.exec(text)?.[1];
  });

  patch('told_version', { patched: ['1', '2'], moto: ['2', '2'] }, async (world) => {
    const LaunchTemplateName = await world.launchTemplate('t3.small', 't3.large');
    const AutoScalingGroupName = await world.group({ LaunchTemplate: { LaunchTemplateName, Version: '1' } });
    const grown = (DesiredCapacity: number) =>
      world.autoscaling.send(new SetDesiredCapacityCommand({ AutoScalingGroupName, DesiredCapacity }));
    await grown(1);
    const LaunchTemplate = { LaunchTemplateName, Version: '2' };
    await world.autoscaling.send(new UpdateAutoScalingGroupCommand({ AutoScalingGroupName, LaunchTemplate }));
    await grown(2);
    await world.ec2({ Action: 'ModifyLaunchTemplate', LaunchTemplateName, SetDefaultVersion: '2' });
    return (await world.instancesOf(AutoScalingGroupName)).map((each) => each.LaunchTemplate?.Version);
  });

  patch('spread_over_subnets', { patched: 3, moto: 1 }, async (world) => {
    const subnets = await subnetsIn(world, ['us-east-1a', 'us-east-1b', 'us-east-1c']);
    const group = await world.group({
      VPCZoneIdentifier: subnets.join(','),
      AvailabilityZones: undefined,
      DesiredCapacity: 3,
    });
    return new Set((await world.instancesOf(group)).map((each) => each.AvailabilityZone)).size;
  });
});

describe.runIf(LONG)('moto patches: instance termination', () => {
  patch('terminating_hook_holds', { patched: ['Terminating:Wait'], moto: [] }, async (world) => {
    const group = await world.group({ DesiredCapacity: 1, NewInstancesProtectedFromScaleIn: true }, 300);
    await terminate(world, await idOf(world, group));
    return world.statesOf(group);
  });

  patch(
    'completed_hook_ends',
    { patched: ['taken', [], 'terminated'], moto: ['500', [], 'terminated'] },
    async (world) => {
      const group = await world.group({ DesiredCapacity: 1 }, 300);
      const InstanceId = await idOf(world, group);
      await terminate(world, InstanceId);
      const hook = { AutoScalingGroupName: group, LifecycleHookName: 'hook', InstanceId };
      const ended = new CompleteLifecycleActionCommand({ ...hook, LifecycleActionResult: 'CONTINUE' });
      return [
        await outcome(world.autoscaling.send(ended)),
        await world.statesOf(group),
        await stateIn(world, InstanceId),
      ];
    },
  );

  const prolonged = { patched: ['taken', ['Terminating:Wait']], moto: ['500', []] };
  patch('heartbeat_prolongs_hook', prolonged, async (world) => {
    const group = await world.group({ DesiredCapacity: 1 }, 6);
    const InstanceId = await idOf(world, group);
    await terminate(world, InstanceId);
    await sleep(3_500);
    const hook = { AutoScalingGroupName: group, LifecycleHookName: 'hook', InstanceId };
    const said = await outcome(world.autoscaling.send(new RecordLifecycleActionHeartbeatCommand(hook)));
    await sleep(3_500);
    return [said, await world.statesOf(group)];
  });

  patch('overdue_hook_ends', { patched: [['Terminating:Wait'], []], moto: [[], []] }, async (world) => {
    const group = await world.group({ DesiredCapacity: 1 }, 3);
    await terminate(world, await idOf(world, group));
    const before = await world.statesOf(group);
    await sleep(3_200);
    return [before, await world.statesOf(group)];
  });

  const scaledIn = { patched: ['InService', 'Terminating:Wait'], moto: ['InService'] };
  patch('scale_in_heeds_hooks', scaledIn, async (world) => {
    const AutoScalingGroupName = await world.group({ DesiredCapacity: 2 }, 300);
    const kept = { InstanceIds: [await idOf(world, AutoScalingGroupName)], ProtectedFromScaleIn: true };
    await world.autoscaling.send(new SetInstanceProtectionCommand({ AutoScalingGroupName, ...kept }));
    await world.autoscaling.send(new SetDesiredCapacityCommand({ AutoScalingGroupName, DesiredCapacity: 0 }));
    return world.statesOf(AutoScalingGroupName);
  });

  const refused = '400 ValidationError';
  const limits = { patched: ['taken', refused, refused, refused], moto: ['taken', 'taken', 'taken', '500'] };
  patch('desired_within_limits', limits, async (world) => {
    const group = await world.group({ MinSize: 1, MaxSize: 2 });
    const set = (AutoScalingGroupName: string, DesiredCapacity: number) =>
      outcome(world.autoscaling.send(new SetDesiredCapacityCommand({ AutoScalingGroupName, DesiredCapacity })));
    return [await set(group, 2), await set(group, 3), await set(group, 0), await set('nobody', 1)];
  });

  const suspended = { patched: [true, 'Unhealthy'], moto: [false, 'Healthy'] };
  patch('suspended_replacement', suspended, async (world) => {
    const AutoScalingGroupName = await world.group({ DesiredCapacity: 1 });
    const ScalingProcesses = ['ReplaceUnhealthy'];
    await world.autoscaling.send(new SuspendProcessesCommand({ AutoScalingGroupName, ScalingProcesses }));
    const id = await idOf(world, AutoScalingGroupName);
    await world.ec2({ Action: 'TerminateInstances', 'InstanceId.1': id });
    const [left] = await world.instancesOf(AutoScalingGroupName);
    return [left?.InstanceId === id, left?.HealthStatus];
  });

  const short = { patched: ['400 ValidationError', 'taken'], moto: ['taken', 'taken'] };
  patch('decrement_within_limits', short, async (world) => {
    const group = await world.group({ MinSize: 1, DesiredCapacity: 1 });
    const end = async (ShouldDecrementDesiredCapacity: boolean) => {
      const which = { InstanceId: await idOf(world, group), ShouldDecrementDesiredCapacity };
      return outcome(world.autoscaling.send(new TerminateInstanceInAutoScalingGroupCommand(which)));
    };
    // Moto's is empty after the first.
    return [await end(true), (await world.instancesOf(group)).length === 0 ? 'taken' : await end(false)];
  });
});

describe.runIf(LONG)('moto patches: groups in stacks', () => {
  const launch = { LaunchTemplateData: { ImageId: IMAGE, InstanceType: 't3.small' } };
  const Launch = { Type: 'AWS::EC2::LaunchTemplate', Properties: launch };
  const version = { 'Fn::GetAtt': ['Launch', 'LatestVersionNumber'] };
  const Group = {
    Type: 'AWS::AutoScaling::AutoScalingGroup',
    Properties: {
      MinSize: '0',
      MaxSize: { Ref: 'Most' },
      AvailabilityZones: ['us-east-1a'],
      LaunchTemplate: { LaunchTemplateId: { Ref: 'Launch' }, Version: version },
    },
  };
  const Outputs = { Group: { Value: { Ref: 'Group' } } };
  const template = { Parameters: { Most: { Type: 'String' } }, Resources: { Launch, Group }, Outputs };

  patch('hook_in_stack', { patched: [['skep-terminate'], []], moto: [[], []] }, async (world) => {
    const Properties = {
      AutoScalingGroupName: { Ref: 'Group' },
      LifecycleHookName: 'skep-terminate',
      LifecycleTransition: 'autoscaling:EC2_INSTANCE_TERMINATING',
    };
    const Hook = { Type: 'AWS::AutoScaling::LifecycleHook', Properties };
    const StackName = await world.stack({ ...template, Resources: { Launch, Group, Hook } }, { Most: '2' });
    const AutoScalingGroupName = await world.outputOf(StackName, 'Group');
    const hooks = async () => {
      const found = await world.autoscaling.send(new DescribeLifecycleHooksCommand({ AutoScalingGroupName }));
      return found.LifecycleHooks?.map((each) => each.LifecycleHookName) ?? [];
    };
    const before = await hooks();
    await world.cloudformation.send(new DeleteStackCommand({ StackName }));
    return [before, await hooks()];
  });

  const kept = { patched: ['DELETE_FAILED', 'running'], moto: ['gone', 'running'] };
  patch('protected_keep_their_group', kept, async (world) => {
    const Properties = { ...Group.Properties, DesiredCapacity: '1', NewInstancesProtectedFromScaleIn: true };
    const StackName = await world.stack(
      { ...template, Resources: { Launch, Group: { ...Group, Properties } } },
      { Most: '2' },
    );
    const id = await idOf(world, await world.outputOf(StackName, 'Group'));
    await world.cloudformation.send(new DeleteStackCommand({ StackName }));
    const status = await world.told(StackName).then(
      (told) => told.StackStatus,
      () => 'gone',
    );
    return [status, await stateIn(world, id)];
  });

  patch('group_updated_in_place', { patched: [true, 2], moto: [false, 0] }, async (world) => {
    const name = await world.stack(template, { Most: '2' });
    const AutoScalingGroupName = await world.outputOf(name, 'Group');
    await world.autoscaling.send(new SetDesiredCapacityCommand({ AutoScalingGroupName, DesiredCapacity: 2 }));
    const before = await idOf(world, AutoScalingGroupName);
    await world.update(name, template, { Most: '4' });
    const after = await world.outputOf(name, 'Group');
    return [(await idOf(world, after)) === before, (await world.instancesOf(after)).length];
  });
});
