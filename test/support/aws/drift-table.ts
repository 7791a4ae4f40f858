import type { DriftAlert } from '../../../src/model/resource-drift.ts';
import type { DriftingCluster } from './drifting-cluster.ts';

type Change = (cluster: DriftingCluster) => Promise<unknown>;
type Fields = Readonly<Record<string, string>>;

/** The change, skep's response, what skep says about it, and how it is notified besides a hold. */
type Case = readonly [title: string, Change, 'corrected' | 'held' | 'reported' | 'noticed', says: RegExp, DriftAlert?];

/** @param text the protocol, the ports and the source, which may be a security group such as `Base/Nodes` */
export const changeRule =
  (verb: 'Authorize' | 'Revoke', group: string, text: string): Change =>
  async (cluster) => {
    const idOf = (path: string) => cluster.id(...(path.split('/') as [string, string]));
    const [IpProtocol = '', ports = '', source = ''] = text.split(' ');
    const [FromPort, ToPort = FromPort] = ports.split('-');
    const from = /^[A-Z]/.test(source)
      ? { 'Groups.1.GroupId': await idOf(source) }
      : { [source.includes(':') ? 'Ipv6Ranges.1.CidrIpv6' : 'IpRanges.1.CidrIp']: source };
    const fields = Object.entries({ IpProtocol, ...(FromPort && { FromPort, ToPort }), ...from });
    const permission = Object.fromEntries(fields.map(([key, value]) => [`IpPermissions.1.${key}`, value]));
    return cluster.call('ec2', `${verb}SecurityGroupIngress`, { GroupId: await idOf(group), ...permission });
  };
const revoked = (group: string, rule: string, says: RegExp): Case => [
  'loses a rule',
  changeRule('Revoke', group, rule),
  'reported',
  says,
  'RuleMissing',
];

export const changeGroup =
  (action: string, input: Fields, pool = 'web'): Change =>
  (cluster) =>
    cluster.call('autoscaling', action, { AutoScalingGroupName: cluster.stack(`Pool-${pool}`), ...input });

const ELB_IDS = { LoadBalancer: 'Balancer', Listener: 'Listener443', TargetGroup: 'Targets443TCPTo8443' };
export const changeElb =
  (action: string, kind: keyof typeof ELB_IDS, input: Fields = {}): Change =>
  async (cluster) =>
    cluster.call('elasticloadbalancing', action, {
      [`${kind}Arn`]: await cluster.id('Balancer', ELB_IDS[kind]),
      ...input,
    });

export const useManagersTemplate: Change = (cluster) =>
  changeGroup('UpdateAutoScalingGroup', {
    'LaunchTemplate.LaunchTemplateName': cluster.stack('Pool-managers'),
    'LaunchTemplate.Version': '1',
  })(cluster);

export const replaceTags =
  (stack: string): Change =>
  (cluster) =>
    cluster.update(stack, { UsePreviousTemplate: true, Tags: [{ Key: 'team', Value: 'a' }] });

const HOOK = { LifecycleHookName: 'skep-terminate', LifecycleTransition: 'autoscaling:EC2_INSTANCE_TERMINATING' };
const notCompared = (words: string, stack: string, ...ids: string[]) =>
  Object.fromEntries(ids.map((id) => [`${stack}/${id}`, words]));

/**
 * Every resource of the shipped templates: what can happen to it, or the words with which the manual lists it as not
 * compared. AWS refuses to delete a security group that is in use. A key without a resource is the stack itself.
 */
export const DRIFT_TABLE: Readonly<Record<string, string | readonly Case[]>> = {
  ...notCompared('The VPC', 'Base', 'Vpc'),
  ...notCompared('internet gateway', 'Base', 'Internet', 'InternetOfVpc'),
  ...notCompared('subnets', 'Base', 'SubnetA', 'SubnetB', 'SubnetC'),
  ...notCompared('route table', 'Base', 'Routes', 'RouteOut', 'SubnetARoutes', 'SubnetBRoutes', 'SubnetCRoutes'),
  ...notCompared(
    'IAM roles, policies and instance profiles',
    'Base',
    'ManagerRole',
    'ManagerProfile',
    'WorkerRole',
    'WorkerProfile',
    'LogsPolicy',
  ),
  'Base/Logs': 'log group',
  'Balancer/Name': 'DNS record',
  'Pool/LaunchTemplate': 'Whether a launch template still exists',
  ...notCompared(
    '`skep-account`',
    'Account',
    'Table',
    'ControllerPolicy',
    'ControllerRole',
    'NodeBoundary',
    'StackRole',
  ),
  ...notCompared(
    "the controller's stack",
    'Controller',
    ...['Vpc', 'Internet', 'InternetOfVpc', 'Routes', 'RouteOut', 'S3Endpoint', 'InstanceConnectEndpoint'],
    ...['SubnetA', 'SubnetB', 'SubnetC', 'SubnetARoutes', 'SubnetBRoutes', 'SubnetCRoutes'],
    ...['EndpointSecurityGroup', 'ControllerSecurityGroup', 'NodeSecurityGroup'],
    ...['Bucket', 'BucketPolicy', 'KeyPair', 'Role', 'InstanceProfile', 'LaunchTemplate', 'Group'],
  ),

  'Base/Outside': [
    [
      'is opened',
      changeRule('Authorize', 'Base/Outside', 'tcp 5432 0.0.0.0/0'),
      'reported',
      /allows 5432\/tcp from 0.0.0.0\/0/,
      'OpenToWorld',
    ],
    revoked('Base/Outside', 'tcp 443 10.0.0.0/8', /443\/tcp from 10.0.0.0\/8 is missing/),
  ],
  'Base/Nodes': [
    [
      'is opened for IPv6',
      changeRule('Authorize', 'Base/Nodes', '-1 - ::/0'),
      'reported',
      /all traffic from ::\/0/,
      'OpenToWorld',
    ],
  ],
  'Base/Managers': [
    ['admits an office', changeRule('Authorize', 'Base/Managers', 'tcp 22 192.0.2.0/24'), 'reported', /allows 22\/tcp/],
  ],
  'Base/Joining': [revoked('Base/Managers', 'tcp 2377 Base/Nodes', /2377\/tcp from sg-.*unable to reach the managers/)],
  'Base/GossipTcp': [revoked('Base/Nodes', 'tcp 7946 Base/Nodes', /7946\/tcp/)],
  'Base/GossipUdp': [revoked('Base/Nodes', 'udp 7946 Base/Nodes', /7946\/udp/)],
  'Base/Overlay': [revoked('Base/Nodes', 'udp 4789 Base/Nodes', /4789\/udp/)],
  'Base/Encrypted': [revoked('Base/Nodes', '50 - Base/Nodes', /protocol 50/)],
  'Balancer/Outside': [revoked('Balancer/Outside', 'tcp 443 0.0.0.0/0', /443\/tcp from 0/)],
  'Balancer/FromBalancerTcp': [revoked('Base/Nodes', 'tcp 0-65535 Balancer/Outside', /0-65535\/tcp from sg-/)],
  'Balancer/FromBalancerUdp': [revoked('Base/Nodes', 'udp 0-65535 Balancer/Outside', /0-65535\/udp from sg-/)],

  'Balancer/Balancer': [
    [
      'gets another security group',
      async (c) =>
        changeElb('SetSecurityGroups', 'LoadBalancer', { 'SecurityGroups.member.1': await c.id('Base', 'Nodes') })(c),
      'reported',
      /the security groups sg-/,
    ],
    [
      'gets another listener',
      async (c) =>
        changeElb('CreateListener', 'LoadBalancer', {
          Port: '81',
          Protocol: 'TCP',
          'DefaultActions.member.1.Type': 'forward',
          'DefaultActions.member.1.TargetGroupArn': await c.id('Balancer', ELB_IDS.TargetGroup),
        })(c),
      'reported',
      /port 81 is not declared/,
    ],
    ['is deleted', changeElb('DeleteLoadBalancer', 'LoadBalancer'), 'reported', /it does not exist/, 'NoHealthyTarget'],
  ],
  'Balancer/Targets443TCPTo8443': [
    [
      'gets another health check',
      changeElb('ModifyTargetGroup', 'TargetGroup', { HealthCheckIntervalSeconds: '300' }),
      'reported',
      /300 instead of 10/,
    ],
    [
      'is detached',
      async (c) =>
        changeGroup('DetachLoadBalancerTargetGroups', {
          'TargetGroupARNs.member.1': await c.id('Balancer', ELB_IDS.TargetGroup),
        })(c),
      'corrected',
      /does not forward/,
    ],
    [
      'is deleted',
      (c) => changeElb('DeleteListener', 'Listener')(c).then(() => changeElb('DeleteTargetGroup', 'TargetGroup')(c)),
      'reported',
      /target group for port 443 does not exist/,
      'NoHealthyTarget',
    ],
  ],
  'Balancer/Listener443': [
    [
      'gets another protocol',
      changeElb('ModifyListener', 'Listener', { Protocol: 'TCP_UDP' }),
      'reported',
      /TCP_UDP instead of TCP/,
    ],
    [
      'is deleted',
      changeElb('DeleteListener', 'Listener'),
      'reported',
      /listener for port 443 is missing/,
      'NoHealthyTarget',
    ],
  ],

  'Pool/TerminateHook': [
    ['is deleted', changeGroup('DeleteLifecycleHook', HOOK), 'reported', /skep-terminate is missing/],
    [
      'is shortened',
      changeGroup('PutLifecycleHook', { ...HOOK, HeartbeatTimeout: '30' }),
      'reported',
      /30 instead of 300/,
    ],
  ],
  'Pool/Group': [
    ['gets another maximum', changeGroup('UpdateAutoScalingGroup', { MaxSize: '5' }), 'corrected', /MaxSize is 5/],
    [
      'gets another hook',
      changeGroup('PutLifecycleHook', { ...HOOK, LifecycleHookName: 'mine' }),
      'noticed',
      /mine is not declared/,
    ],
    [
      'has processes suspended',
      changeGroup('SuspendProcesses', {
        'ScalingProcesses.member.1': 'Launch',
        'ScalingProcesses.member.2': 'Terminate',
        'ScalingProcesses.member.3': 'AddToLoadBalancer',
      }),
      'reported',
      /Launch, Terminate, AddToLoadBalancer/,
    ],
    [
      'has an unprotected instance',
      (c) =>
        changeGroup('SetInstanceProtection', { 'InstanceIds.member.1': c.worker(), ProtectedFromScaleIn: 'false' })(c),
      'reported',
      /protection is off for i-/,
    ],
    [
      'has an instance that lacks a security group',
      async (c) =>
        c.call('ec2', 'ModifyInstanceAttribute', {
          InstanceId: c.worker(),
          'GroupId.1': await c.id('Base', 'Nodes'),
        }),
      'reported',
      /its security groups are sg-/,
    ],
    [
      'has an instance with a further security group',
      async (c) =>
        c.call('ec2', 'ModifyInstanceAttribute', {
          InstanceId: c.worker(),
          'GroupId.1': await c.id('Base', 'Nodes'),
          'GroupId.2': await c.id('Base', 'Outside'),
          'GroupId.3': await c.id('Base', 'Managers'),
        }),
      'noticed',
      /the security group sg-\w+ is not declared/,
    ],
    [
      'has a resized instance',
      async (c) => {
        await c.call('ec2', 'StopInstances', { 'InstanceId.1': c.worker() });
        await c.call('ec2', 'ModifyInstanceAttribute', { InstanceId: c.worker(), 'InstanceType.Value': 'm5.4xlarge' });
        await c.call('ec2', 'StartInstances', { 'InstanceId.1': c.worker() });
      },
      'reported',
      /m5.4xlarge, declared t3.medium/,
    ],
    ['gets another launch template of the same version', useManagersTemplate, 'held', /differ from the spec/],
    ['is deleted', changeGroup('DeleteAutoScalingGroup', { ForceDelete: 'true' }), 'held', /group does not exist/],
  ],

  Base: [
    [
      'has its template edited',
      (c) => c.editTemplate('Base', 'EnableDnsHostnames: true', 'EnableDnsHostnames: false'),
      'reported',
      /template was edited/,
    ],
  ],
  Pool: [
    [
      'has its template edited',
      (c) => c.editTemplate('Pool-web', 'HealthCheckType: EC2', 'HealthCheckType: EC2\n      Cooldown: "9"'),
      'reported',
      /template was edited/,
    ],
    ['has its tags replaced', replaceTags('Pool-web'), 'held', /lacks skep's tags/],
  ],
  Balancer: [
    ['has its tags replaced', replaceTags('Balancer'), 'reported', /lacks skep's tags/],
    [
      'has its template edited',
      // moto cannot update a target group, and would drop it from the stack.
      (c) => c.editTemplate('Balancer', '"Outputs":{', '"Outputs":{"Team":{"Value":"a"},'),
      'reported',
      /template was edited/,
    ],
  ],
};
