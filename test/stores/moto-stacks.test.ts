import { DetachLoadBalancerTargetGroupsCommand } from '@aws-sdk/client-auto-scaling';
import {
  CreateStackCommand,
  DeleteStackCommand,
  DescribeStackEventsCommand,
  DescribeStackResourcesCommand,
  UpdateTerminationProtectionCommand,
} from '@aws-sdk/client-cloudformation';
import { describe } from 'vitest';
import { IMAGE, onBoth, outcome, type World } from '../support/aws/moto-pair.ts';

/** These cases test the emulator, not skep. */
const LONG = process.env.SKEP_TEST_LONG === '1';
const patch = onBoth();
const Vpc = { Type: 'AWS::EC2::VPC', Properties: { CidrBlock: '10.0.0.0/16' } };
/** A template that says no more than an output. */
const saying = (Value: unknown, more: object = {}) => ({ Resources: { Vpc }, Outputs: { Said: { Value } }, ...more });
const said = async (world: World, template: object) => world.outputOf(await world.stack({ ...template }), 'Said');
const resourceOf = async ({ cloudformation }: World, StackName: string, LogicalResourceId: string) => {
  const asked = new DescribeStackResourcesCommand({ StackName, LogicalResourceId });
  return (await cloudformation.send(asked)).StackResources?.[0]?.PhysicalResourceId ?? '';
};
/** The number of the newest version of a launch template. */
const latestOf = async ({ ec2 }: World, id: string) => {
  const text = await ec2({ Action: 'DescribeLaunchTemplates', 'LaunchTemplateId.1': id });
  return /<latestVersionNumber>(\d+)/.exec(text)?.[1];
};

describe.runIf(LONG)('moto patches: intrinsic functions', () => {
  patch('cidr_function', { patched: '10.0.0.0/24,10.0.1.0/24', moto: 'Fn::Cidr' }, async (world) =>
    said(world, saying({ 'Fn::Join': [',', { 'Fn::Cidr': ['10.0.0.0/16', 2, 8] }] })),
  );

  const zones = ['a', 'b', 'c'].map((zone) => `eu-west-3${zone}`).join(',');
  patch('zones_of_region', { patched: zones, moto: 'us-east-1a,us-east-1b,us-east-1c,us-east-1d' }, async (world) => {
    const there = world.stacksOf('eu-west-3');
    const template = JSON.stringify(saying({ 'Fn::Join': [',', { 'Fn::GetAZs': '' }] }));
    const StackName = world.aName();
    await there.send(new CreateStackCommand({ StackName, TemplateBody: template }));
    return world.outputOf(StackName, 'Said', there);
  });

  patch('no_value_in_list', { patched: 'a-b', moto: 'a-None-b' }, async (world) => {
    const nothing = { 'Fn::If': ['Never', 'x', { Ref: 'AWS::NoValue' }] };
    const Conditions = { Never: { 'Fn::Equals': ['1', '2'] } };
    return said(world, saying({ 'Fn::Join': ['-', ['a', nothing, 'b']] }, { Conditions }));
  });

  const left = "{'Fn::GetAtt': ['Subnet', 'AvailabilityZone']}";
  patch('zone_of_subnet', { patched: 'us-east-1b', moto: left }, async (world) => {
    const Properties = { VpcId: { Ref: 'Vpc' }, CidrBlock: '10.0.0.0/24', AvailabilityZone: 'us-east-1b' };
    const Resources = { Vpc, Subnet: { Type: 'AWS::EC2::Subnet', Properties } };
    return said(world, saying({ 'Fn::GetAtt': ['Subnet', 'AvailabilityZone'] }, { Resources }));
  });
});

describe.runIf(LONG)('moto patches: stack updates', () => {
  const Parameters = { Type: { Type: 'String' } };
  const launch = (InstanceType: unknown) => ({
    Type: 'AWS::EC2::LaunchTemplate',
    Properties: { LaunchTemplateData: { ImageId: IMAGE, InstanceType } },
  });
  const latest = { 'Fn::GetAtt': ['Launch', 'LatestVersionNumber'] };

  patch('changed_by_parameters', { patched: '2', moto: '1' }, async (world) => {
    const Resources = { Launch: launch({ 'Fn::Sub': `\${Type}` }) };
    const template = { Parameters, Resources };
    const name = await world.stack(template, { Type: 't3.small' });
    await world.update(name, template, { Type: 't3.large' });
    return latestOf(world, await resourceOf(world, name, 'Launch'));
  });

  patch('changed_by_launch_template', { patched: '2', moto: '1' }, async (world) => {
    const LaunchTemplate = { LaunchTemplateId: { Ref: 'Launch' }, Version: latest };
    const Properties = { MinSize: '0', MaxSize: '2', AvailabilityZones: ['us-east-1a'], LaunchTemplate };
    const Group = { Type: 'AWS::AutoScaling::AutoScalingGroup', Properties };
    const template = { Parameters, Resources: { Launch: launch({ Ref: 'Type' }), Group } };
    const name = await world.stack(template, { Type: 't3.small' });
    await world.update(name, template, { Type: 't3.large' });
    return (await world.groupOf(await resourceOf(world, name, 'Group')))?.LaunchTemplate?.Version;
  });

  patch('security_group_updated_in_place', { patched: [true, '443'], moto: [false, '443'] }, async (world) => {
    const rule = { IpProtocol: 'tcp', FromPort: { Ref: 'Port' }, ToPort: { Ref: 'Port' }, CidrIp: '10.0.0.0/8' };
    const Properties = { GroupDescription: 'd', VpcId: { Ref: 'Vpc' }, SecurityGroupIngress: [rule] };
    const Resources = { Vpc, Group: { Type: 'AWS::EC2::SecurityGroup', Properties } };
    const template = { Parameters: { Port: { Type: 'String' } }, Resources };
    const name = await world.stack(template, { Port: '80' });
    const before = await resourceOf(world, name, 'Group');
    await world.update(name, template, { Port: '443' });
    const after = await resourceOf(world, name, 'Group');
    const text = await world.ec2({ Action: 'DescribeSecurityGroups', 'GroupId.1': after });
    return [before === after, [...text.matchAll(/<fromPort>(\d+)/g)].map((found) => found[1]).join()];
  });

  patch('rule_without_ports', { patched: 'taken', moto: '500' }, async (world) => {
    const Group = { Type: 'AWS::EC2::SecurityGroup', Properties: { GroupDescription: 'd', VpcId: { Ref: 'Vpc' } } };
    const Properties = { GroupId: { 'Fn::GetAtt': ['Group', 'GroupId'] }, IpProtocol: '50', CidrIp: '10.0.0.0/8' };
    const Rule = { Type: 'AWS::EC2::SecurityGroupIngress', Properties };
    return outcome(world.stack({ Resources: { Vpc, Group, Rule } }));
  });
});

describe.runIf(LONG)('moto patches: stacks', () => {
  patch('no_echo_is_hidden', { patched: '****', moto: 'hush' }, async (world) => {
    const template = { Parameters: { Secret: { Type: 'String', NoEcho: 'true' } }, Resources: { Vpc } };
    const { Parameters = [] } = await world.told(await world.stack(template, { Secret: 'hush' }));
    return Parameters[0]?.ParameterValue;
  });

  const remove = (world: World, StackName: string) =>
    outcome(world.cloudformation.send(new DeleteStackCommand({ StackName })));
  const status = (world: World, name: string) =>
    world.told(name).then(
      (stack) => stack.StackStatus,
      () => 'gone',
    );

  patch('protection_is_set', { patched: ['taken', true], moto: ['500', false] }, async (world) => {
    const StackName = await world.stack({ Resources: { Vpc } });
    const protect = new UpdateTerminationProtectionCommand({ StackName, EnableTerminationProtection: true });
    return [
      await outcome(world.cloudformation.send(protect)),
      (await world.told(StackName)).EnableTerminationProtection,
    ];
  });

  const heeded = { patched: ['400 ValidationError', 'CREATE_COMPLETE'], moto: ['taken', 'gone'] };
  patch('protection_is_heeded', heeded, async (world) => {
    const name = await world.stack({ Resources: { Vpc } }, {}, { EnableTerminationProtection: true });
    return [await remove(world, name), await status(world, name)];
  });

  const failed = { patched: ['taken', 'DELETE_FAILED', true], moto: ['400 DependencyViolation', 'gone', false] };
  patch('failed_deletion_is_told', failed, async (world) => {
    const StackName = await world.stack({ Resources: { Vpc } });
    await world.ec2({ Action: 'CreateRouteTable', VpcId: await resourceOf(world, StackName, 'Vpc') });
    const now = [await remove(world, StackName), await status(world, StackName)];
    const told = world.cloudformation.send(new DescribeStackEventsCommand({ StackName }));
    const events = (await told.catch(() => undefined))?.StackEvents ?? [];
    return [...now, events.some((each) => each.ResourceStatusReason?.includes('dependencies'))];
  });

  patch(
    'route_table_is_deleted',
    { patched: ['taken', 'gone'], moto: ['400 DependencyViolation', 'gone'] },
    async (world) => {
      const Routes = { Type: 'AWS::EC2::RouteTable', Properties: { VpcId: { Ref: 'Vpc' } } };
      const name = await world.stack({ Resources: { Vpc, Routes } });
      return [await remove(world, name), await status(world, name)];
    },
  );
});

const part = (Type: string, Properties: object) => ({ Type: `AWS::${Type}`, Properties });
const Subnet = part('EC2::Subnet', { VpcId: { Ref: 'Vpc' }, CidrBlock: '10.0.0.0/24' });
const Balancer = part('ElasticLoadBalancingV2::LoadBalancer', { Type: 'network', Subnets: [{ Ref: 'Subnet' }] });
const network = { Vpc, Subnet, Balancer };
const Targets = part('ElasticLoadBalancingV2::TargetGroup', { VpcId: { Ref: 'Vpc' }, Port: 80, Protocol: 'TCP' });
/** Of a protocol that moto gives to any balancer. */
const listener = (Protocol: string, more: object = {}) =>
  part('ElasticLoadBalancingV2::Listener', {
    LoadBalancerArn: { Ref: 'Balancer' },
    Port: 80,
    Protocol,
    DefaultActions: [{ Type: 'forward', TargetGroupArn: { Ref: 'Targets' } }],
    ...more,
  });

async function told(world: World, Action: string, tag: string, more: Readonly<Record<string, string>> = {}) {
  const answered = await world.query('elasticloadbalancing', { Action, Version: '2015-12-01', ...more });
  return [...(await answered.text()).matchAll(new RegExp(`<${tag}>([^<]*)<`, 'g'))].map((m) => m[1] ?? '');
}

describe.runIf(LONG)('moto patches: load balancers in stacks', () => {
  patch('balancer_of_its_type', { patched: 'network', moto: 'application' }, async (world) => {
    const name = await world.stack({ Resources: network, Outputs: { Arn: { Value: { Ref: 'Balancer' } } } });
    const arn = (await world.outputOf(name, 'Arn')) ?? '';
    return (await told(world, 'DescribeLoadBalancers', 'Type', { 'LoadBalancerArns.member.1': arn }))[0];
  });

  patch('zone_of_balancer', { patched: true, moto: false }, async (world) => {
    const Value = { 'Fn::GetAtt': ['Balancer', 'CanonicalHostedZoneID'] };
    const name = await world.stack({ Resources: network, Outputs: { Zone: { Value } } });
    return /^Z\w+$/.test((await world.outputOf(name, 'Zone')) ?? '');
  });

  patch('target_group_is_deleted', { patched: 0, moto: 1 }, async (world) => {
    const before = await told(world, 'DescribeTargetGroups', 'TargetGroupArn');
    const name = await world.stack({ Resources: { Vpc, Targets } });
    await world.update(name, { Resources: { Vpc } });
    return (await told(world, 'DescribeTargetGroups', 'TargetGroupArn')).length - before.length;
  });

  patch('gone_target_group_is_detached', { patched: 'taken', moto: '400 TargetGroupNotFound' }, async (world) => {
    const [arn = ''] = await told(world, 'CreateTargetGroup', 'TargetGroupArn', { Name: 'gone', TargetType: 'lambda' });
    const AutoScalingGroupName = await world.group({ TargetGroupARNs: [arn] });
    await told(world, 'DeleteTargetGroup', '', { TargetGroupArn: arn });
    const TargetGroupARNs = [arn];
    return outcome(
      world.autoscaling.send(new DetachLoadBalancerTargetGroupsCommand({ AutoScalingGroupName, TargetGroupARNs })),
    );
  });

  patch('listener_is_deleted', { patched: 0, moto: 1 }, async (world) => {
    const Outputs = { Arn: { Value: { Ref: 'Balancer' } } };
    const all = { ...network, Targets, Listener: listener('HTTP') };
    const plain = { ...all, Balancer: part('ElasticLoadBalancingV2::LoadBalancer', { Subnets: [{ Ref: 'Subnet' }] }) };
    const { Listener: _, ...rest } = plain;
    const name = await world.stack({ Resources: plain, Outputs });
    await world.update(name, { Resources: rest, Outputs });
    const LoadBalancerArn = (await world.outputOf(name, 'Arn')) ?? '';
    return (await told(world, 'DescribeListeners', 'ListenerArn', { LoadBalancerArn })).length;
  });

  patch('listener_of_network_balancer', { patched: 'taken', moto: '400 UnsupportedProtocol' }, async (world) => {
    const plain = part('ElasticLoadBalancingV2::LoadBalancer', { Subnets: [{ Ref: 'Subnet' }] });
    const resources = (protocol: string) => ({ ...network, Balancer: plain, Targets, Listener: listener(protocol) });
    const name = await world.stack({ Resources: resources('HTTP') });
    return outcome(world.update(name, { Resources: resources('TLS') }));
  });
});

describe.runIf(LONG)('moto patches: the server', () => {
  patch('crash_is_not_retried', { patched: [400, true], moto: [500, false] }, async (world) => {
    const answered = await world.query('cloudformation', { Action: 'NoSuchAction', Version: '2010-05-15' });
    return [answered.status, (await answered.text()).includes('<Code>InvalidAction</Code>')];
  });

  patch('one_at_a_time', { patched: 'one of four', moto: 'more' }, async (world) => {
    // Moto reads a template for as long as it has resources, and only then takes the stack's name.
    const Resources = Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`V${i}`, Vpc]));
    const TemplateBody = JSON.stringify({ Resources });
    // On a busy machine, requests may come one after the other.
    for (let round = 0; round < 10; round += 1) {
      const overrides = { StackName: world.aName(), TemplateBody };
      const asked = Array.from({ length: 4 }, () =>
        outcome(world.cloudformation.send(new CreateStackCommand(overrides))),
      );
      if ((await Promise.all(asked)).filter((came) => came === 'taken').length !== 1) return 'more';
    }
    return 'one of four';
  });
});
