import { sha256 } from '../../model/hash.ts';
import { isSameJson } from '../../model/same-json.ts';
import { type JsonMap, own } from './json.ts';
import { CREATE_ONLY } from './resource-schemas.ts';
import {
  arn,
  arnAs,
  groupArn,
  type Resource,
  type ResourceType,
  refAs,
  type StackContext,
  type,
  withArn,
  withId,
  withName,
  withProperties,
} from './resource-type.ts';

/** Base URL for signals. The rest of the path identifies the recipient. */
export const SIGNAL_URL_PREFIX = 'http://169.254.169.254/signal/';

/** An unroutable address from the documentation range (RFC 5737). */
const placeholderAddress = ({ key }: Resource): string => `203.0.113.${Number.parseInt(key.slice(0, 2), 16)}`;

/**
 * `fixed` lists properties that require replacement but are not among the `createOnlyProperties` of AWS's schemas, such
 * as an instance's disks.
 */
const TYPES: Readonly<Record<string, ResourceType>> = withCreateOnlyProperties({
  // Compute
  'EC2::Instance': withId('i', {
    means: 'made',
    fixed: 'BlockDeviceMappings Volumes',
    later: 'AvailabilityZone PrivateIp PrivateDnsName PublicIp PublicDnsName VpcId',
    attributes: refAs('InstanceId'),
  }),
  'AutoScaling::AutoScalingGroup': withName('AutoScalingGroupName', {
    means: 'made',
    attributes: ({ key, context }, ref) => ({ AutoScalingGroupARN: groupArn(ref, key, context) }),
  }),
  'AutoScaling::LifecycleHook': withName('LifecycleHookName', { means: 'made' }),
  'AutoScaling::LaunchConfiguration': withName('LaunchConfigurationName', {
    means: 'read',
  }),
  'EC2::LaunchTemplate': withId('lt', {
    means: 'read',
    attributes: ({ version }, ref) => ({
      LaunchTemplateId: ref,
      LatestVersionNumber: String(version),
      DefaultVersionNumber: '1',
    }),
  }),
  'AutoScaling::ScalingPolicy': withArn('PolicyName', 'autoscaling:scalingPolicy:', { attributes: refAs('Arn') }),
  'AutoScaling::ScheduledAction': withName('ScheduledActionName'),
  'EC2::KeyPair': withName('KeyName', {
    attributes: ({ key }) => ({ KeyPairId: `key-${key.slice(0, 17)}`, KeyFingerprint: key.slice(0, 32) }),
  }),

  // Network
  'EC2::VPC': withId('vpc', {
    means: 'made',
    attributes: (one, ref) => ({
      ...withProperties('VpcId', 'CidrBlock')(one, ref),
      DefaultSecurityGroup: `sg-${one.key.slice(0, 17)}`,
      DefaultNetworkAcl: `acl-${one.key.slice(0, 17)}`,
      CidrBlockAssociations: [`vpc-cidr-assoc-${one.key.slice(0, 17)}`],
      // The documentation range (RFC 3849). The emulator assigns no IPv6 addresses.
      Ipv6CidrBlocks: ['2001:db8:1:a00::/56'],
    }),
  }),
  'EC2::Subnet': withId('subnet', {
    means: 'read',
    attributes: (one, ref) => {
      const zone = own(one.properties, 'AvailabilityZone') ?? `${one.context.region}a`;
      const more = { AvailabilityZone: zone, Ipv6CidrBlocks: ['2001:db8:1:a00::/64'] };
      return { ...withProperties('SubnetId', 'CidrBlock', 'VpcId')(one, ref), ...more };
    },
  }),
  'EC2::NetworkInterface': withId('eni', {
    means: 'read',
    // This address is not in use: the instance gets its own.
    attributes: (one, ref) => ({
      ...{ Id: ref, PrimaryPrivateIpAddress: own(one.properties, 'PrivateIpAddress') ?? placeholderAddress(one) },
      SecondaryPrivateIpAddresses: [],
    }),
  }),
  'EC2::NetworkInterfaceAttachment': withId('eni-attach', {
    attributes: refAs('AttachmentId'),
  }),
  'EC2::SecurityGroup': withId('sg', {
    attributes: (one, ref) => ({ ...withProperties('GroupId', 'VpcId')(one, ref), Id: ref }),
  }),
  'EC2::SecurityGroupIngress': withId('sgr', {
    attributes: refAs(),
  }),
  'EC2::SecurityGroupEgress': withId('sgr', {
    attributes: refAs(),
  }),
  'EC2::InternetGateway': withId('igw', { attributes: refAs('InternetGatewayId') }),
  'EC2::VPCGatewayAttachment': withId('attach'),
  'EC2::NatGateway': withId('nat', {
    attributes: ({ key }, ref) => ({ NatGatewayId: ref, EniId: `eni-${key.slice(0, 17)}` }),
  }),
  'EC2::RouteTable': withId('rtb', { attributes: refAs('RouteTableId') }),
  'EC2::Route': withId('route'),
  'EC2::SubnetRouteTableAssociation': withId('rtbassoc', { attributes: refAs() }),
  'EC2::NetworkAcl': withId('acl', { attributes: refAs() }),
  'EC2::NetworkAclEntry': withId('entry', { attributes: refAs() }),
  'EC2::SubnetNetworkAclAssociation': withId('aclassoc', {
    attributes: refAs('AssociationId'),
  }),
  'EC2::DHCPOptions': withId('dopt', {
    attributes: refAs('DhcpOptionsId'),
  }),
  'EC2::VPCDHCPOptionsAssociation': withId('doptassoc'),
  'EC2::VPCEndpoint': withId('vpce', {
    attributes: ({ key }, ref) => ({
      Id: ref,
      CreationTimestamp: '2026-01-01T00:00:00Z',
      DnsEntries: [`Z0:${ref}.example`],
      NetworkInterfaceIds: [`eni-${key.slice(0, 17)}`],
    }),
  }),
  'EC2::VPCEndpointService': withId('vpce-svc', { attributes: refAs('ServiceId') }),
  'EC2::InstanceConnectEndpoint': withId('eice', {
    attributes: refAs(),
  }),
  'EC2::VPCCidrBlock': withId('vpccidr', { attributes: refAs() }),
  'EC2::EgressOnlyInternetGateway': withId('eigw', { attributes: refAs() }),
  'EC2::FlowLog': withId('fl', {
    attributes: refAs(),
  }),
  'EC2::EIP': type(placeholderAddress, null, {
    attributes: ({ key }, ref) => ({ PublicIp: ref, AllocationId: `eipalloc-${key.slice(0, 17)}` }),
  }),
  'EC2::EIPAssociation': withId('eipassoc', {
    attributes: refAs(),
  }),

  // DNS and certificates
  'Route53::HostedZone': withId('zone', {
    attributes: (_one, ref) => ({ Id: ref, NameServers: ['ns-1.example', 'ns-2.example'] }),
  }),
  'Route53::RecordSet': type(({ properties }) => String(own(properties, 'Name')), null, {
    fixed: 'Name',
  }),
  'Route53::RecordSetGroup': withId('records', { attributes: refAs() }),
  'CertificateManager::Certificate': type((one) => arn('acm:certificate/')(one, one.key.slice(0, 32)), null),

  // Load balancers
  'ElasticLoadBalancing::LoadBalancer': withName('LoadBalancerName', {
    means: 'made',
    later: 'DNSName CanonicalHostedZoneName',
    attributes: () => ({
      CanonicalHostedZoneNameID: 'Z0',
      'SourceSecurityGroup.GroupName': 'default',
      'SourceSecurityGroup.OwnerAlias': 'self',
    }),
  }),
  'ElasticLoadBalancingV2::LoadBalancer': withArn('Name', 'elasticloadbalancing:loadbalancer/', {
    means: 'made',
    later: 'DNSName',
    attributes: ({ properties }, ref) => ({
      CanonicalHostedZoneID: 'Z0',
      SecurityGroups: own(properties, 'SecurityGroups') ?? [],
      LoadBalancerArn: ref,
      LoadBalancerFullName: ref.split(':loadbalancer/')[1] ?? '',
      LoadBalancerName: ref.split('/')[1] ?? '',
    }),
  }),
  'ElasticLoadBalancingV2::Listener': type(
    (one) => arn('elasticloadbalancing:listener/')(one, one.key.slice(0, 16)),
    null,
    { means: 'made', attributes: refAs('ListenerArn') },
  ),
  'ElasticLoadBalancingV2::ListenerRule': type(
    (one) => arn('elasticloadbalancing:listener-rule/')(one, one.key.slice(0, 16)),
    null,
    { means: 'made', attributes: refAs('RuleArn') },
  ),
  'ElasticLoadBalancingV2::TargetGroup': withArn('Name', 'elasticloadbalancing:targetgroup/', {
    means: 'read',
    attributes: (_one, ref) => ({
      TargetGroupArn: ref,
      TargetGroupName: ref.split('/')[1] ?? '',
      TargetGroupFullName: ref.split(':').at(-1) ?? '',
    }),
  }),

  // Signals go to the sending instance's metadata service, which is reachable without a network.
  'CloudFormation::WaitConditionHandle': type(({ key }) => `${SIGNAL_URL_PREFIX}${key.slice(0, 17)}`, null, {
    means: 'read',
  }),
  'CloudFormation::WaitCondition': withId('wait', { means: 'made', later: 'Data', attributes: refAs() }),
  'CloudFormation::Stack': type(
    ({ key, name, context }) => {
      const { region, account, stack } = context;
      return `arn:aws:cloudformation:${region}:${account}:stack/${stack}-${name}-${key.slice(0, 12).toUpperCase()}/${key.slice(0, 32)}`;
    },
    null,
    { means: 'made', later: null, attributes: refAs('StackId') },
  ),
  'CloudFormation::CustomResource': withId('custom', { means: 'made', fixed: 'ServiceToken', later: null }),

  // Storage
  'DynamoDB::Table': withName('TableName', {
    means: 'made',
    fixed: 'KeySchema',
    attributes: (one, ref) => ({
      Arn: arn('dynamodb:table/')(one, ref),
      StreamArn: arn('dynamodb:table/')(one, `${ref}/stream/1`),
    }),
  }),
  'EC2::Volume': withId('vol', { means: 'made', attributes: refAs('VolumeId') }),
  'EC2::VolumeAttachment': withId('attach', { means: 'made' }),
  'EFS::FileSystem': withId('fs', {
    attributes: (one, ref) => ({ FileSystemId: ref, Arn: arn('elasticfilesystem:file-system/')(one, ref) }),
  }),
  'EFS::MountTarget': withId('fsmt', { attributes: refAs() }),
  'S3::Bucket': withName('BucketName', {
    attributes: (one, ref) => {
      const { region } = one.context;
      return {
        Arn: arn('s3:')(one, ref),
        DomainName: `${ref}.s3.amazonaws.com`,
        RegionalDomainName: `${ref}.s3.${region}.amazonaws.com`,
        DualStackDomainName: `${ref}.s3.dualstack.${region}.amazonaws.com`,
        WebsiteURL: `http://${ref}.s3-website-${region}.amazonaws.com`,
      };
    },
  }),
  'S3::BucketPolicy': withId('policy'),

  // IAM, messaging and logging
  'IAM::Role': withName('RoleName', {
    attributes: (one, ref) => ({
      Arn: arn('iam:role/')(one, ref),
      RoleId: `AROA${one.key.slice(0, 17).toUpperCase()}`,
    }),
  }),
  'IAM::User': withName('UserName', { attributes: arnAs('iam:user/') }),
  'IAM::Group': withName('GroupName', { attributes: arnAs('iam:group/') }),
  'IAM::InstanceProfile': withName('InstanceProfileName', {
    attributes: arnAs('iam:instance-profile/'),
  }),
  'IAM::ManagedPolicy': withArn('ManagedPolicyName', 'iam:policy/', {
    attributes: refAs('PolicyArn'),
  }),
  'IAM::Policy': withId('policy', { attributes: refAs() }),
  // Like an instance's key, this key gives access to the emulated account.
  'IAM::AccessKey': type(({ context }) => `ASIA${context.account}SKEP`, null, {
    attributes: () => ({ SecretAccessKey: 'none' }),
  }),
  'IAM::UserToGroupAddition': withId('addition'),
  'IAM::OIDCProvider': withId('oidc', { attributes: arnAs('iam:oidc-provider/') }),
  'SSM::Parameter': withName('Name', {
    means: 'made',
    fixed: 'DataType',
    attributes: ({ properties }) => ({
      Type: own(properties, 'Type') ?? 'String',
      Value: own(properties, 'Value') ?? '',
    }),
  }),
  'KMS::Key': withId('key', { attributes: (one, ref) => ({ Arn: arn('kms:key/')(one, ref), KeyId: ref }) }),
  'KMS::Alias': withName('AliasName'),
  'Lambda::Function': withName('FunctionName', { attributes: arnAs('lambda:function:') }),
  'Lambda::Permission': withId('permission', { attributes: refAs() }),
  'Logs::LogGroup': withName('LogGroupName', { attributes: arnAs('logs:log-group:') }),
  'CloudWatch::Alarm': withName('AlarmName', { attributes: arnAs('cloudwatch:alarm:') }),
  'CloudWatch::Dashboard': withName('DashboardName'),
  'Events::Rule': withName('Name', { attributes: arnAs('events:rule/') }),
  'SNS::Topic': withArn('TopicName', 'sns:', {
    attributes: (_one, ref) => ({ TopicArn: ref, TopicName: ref.split(':')[5] ?? '' }),
  }),
  'SNS::Subscription': withId('subscription'),
  'SNS::TopicPolicy': withId('policy', { attributes: refAs() }),
  'SQS::Queue': type(
    (one) => `https://sqs.${one.context.region}.amazonaws.com/${one.context.account}/${queueName(one)}`,
    'QueueName',
    {
      attributes: (one, ref) => ({ Arn: arn('sqs:')(one, queueName(one)), QueueName: queueName(one), QueueUrl: ref }),
    },
  ),
  'SQS::QueuePolicy': withId('policy', { attributes: refAs() }),
});

function withCreateOnlyProperties(
  types: Readonly<Record<string, ResourceType>>,
): Readonly<Record<string, ResourceType>> {
  const of = (short: string): readonly string[] => CREATE_ONLY[`AWS::${short}`]?.split(' ') ?? [];
  return Object.fromEntries(
    Object.entries(types).map(([short, one]) => [short, { ...one, fixed: [...new Set([...one.fixed, ...of(short)])] }]),
  );
}

function queueName({ key, name, properties, context }: Resource): string {
  return String(own(properties, 'QueueName') ?? `${context.stack}-${name}-${key.slice(0, 12)}`);
}

/** Services that only monitor, describe or back up other resources. All their resource types are stubs. */
const STUBBED_SERVICES =
  /^AWS::(ApplicationInsights|Backup|Budgets|CDK|CE|Chatbot|CloudTrail|CloudWatch|Config|Detective|DLM|Events|FIS|GuardDuty|Inspector(V2)?|Logs|Macie|Oam|ResourceGroups|Route53RecoveryControl|RUM|Scheduler|SecurityHub|Shield|SSM(?=::(Document|MaintenanceWindow\w*|PatchBaseline)$)|SSMIncidents|SSMContacts|Synthetics|WAF(Regional|v2)?|XRay)::/;
const STUB_TYPE = withId('id', { attributes: (one, ref) => ({ Id: ref, Arn: `${arn('any:')(one, ref)}` }) });

/** @returns null for an unsupported type */
export function typeOf(name: string): ResourceType | null {
  if (name.startsWith('Custom::')) return typeOf('AWS::CloudFormation::CustomResource');
  const [, short = ''] = name.split(/^AWS::/);
  if (Object.hasOwn(TYPES, short)) return TYPES[short] ?? null;
  return STUBBED_SERVICES.test(name) ? STUB_TYPE : null;
}

/**
 * Returns a globally unique resource key. `serial` is the resource's sequence number in its stack, and is never reused.
 */
export const keyOf = ({ stackId }: StackContext, name: string, serial: number): string =>
  sha256([stackId, name, serial].join('\n'));

/** Whether a property change requires replacing the resource. */
export const requiresReplacement = ({ fixed }: ResourceType, before: JsonMap, after: JsonMap): boolean =>
  fixed.some((name) => !isSameJson(own(before, name), own(after, name)));
