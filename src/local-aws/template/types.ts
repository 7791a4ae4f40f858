import { sha256 } from '../../model/hash.ts';
import { isSameJson } from '../../model/same-json.ts';
import { type JsonMap, ownProperty } from './json.ts';
import { CREATE_ONLY } from './resource-schemas.ts';
import {
  arn,
  arnAs,
  groupArn,
  type NewResource,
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
const placeholderAddress = ({ key }: NewResource): string => `203.0.113.${Number.parseInt(key.slice(0, 2), 16)}`;

/**
 * `createOnly` lists properties that require replacement but are not among the `createOnlyProperties` of AWS's schemas,
 * such as an instance's disks.
 */
const TYPES: Readonly<Record<string, ResourceType>> = withCreateOnlyProperties({
  // Compute
  'EC2::Instance': withId('i', {
    emulation: 'made',
    createOnly: 'BlockDeviceMappings Volumes',
    lateAttributes: 'AvailabilityZone PrivateIp PrivateDnsName PublicIp PublicDnsName VpcId',
    attributes: refAs('InstanceId'),
  }),
  'AutoScaling::AutoScalingGroup': withName('AutoScalingGroupName', {
    emulation: 'made',
    attributes: ({ key, context }, ref) => ({ AutoScalingGroupARN: groupArn(ref, key, context) }),
  }),
  'AutoScaling::LifecycleHook': withName('LifecycleHookName', { emulation: 'made' }),
  'AutoScaling::LaunchConfiguration': withName('LaunchConfigurationName', {
    emulation: 'read',
  }),
  'EC2::LaunchTemplate': withId('lt', {
    emulation: 'read',
    attributes: ({ version }, ref) => ({
      LaunchTemplateId: ref,
      LatestVersionNumber: String(version),
      DefaultVersionNumber: '1',
    }),
  }),
  'AutoScaling::ScalingPolicy': withArn('PolicyName', 'autoscaling:scalingPolicy:', { attributes: refAs('Arn') }),
  'AutoScaling::ScheduledAction': withName('ScheduledActionName'),
  'EC2::KeyPair': withName('KeyName', {
    emulation: 'made',
    attributes: ({ key }) => ({ KeyPairId: `key-${key.slice(0, 17)}`, KeyFingerprint: key.slice(0, 32) }),
  }),

  // Network
  'EC2::VPC': withId('vpc', {
    emulation: 'made',
    attributes: (resource, ref) => ({
      ...withProperties('VpcId', 'CidrBlock')(resource, ref),
      DefaultSecurityGroup: `sg-${resource.key.slice(0, 17)}`,
      DefaultNetworkAcl: `acl-${resource.key.slice(0, 17)}`,
      CidrBlockAssociations: [`vpc-cidr-assoc-${resource.key.slice(0, 17)}`],
      // The documentation range (RFC 3849). The emulator assigns no IPv6 addresses.
      Ipv6CidrBlocks: ['2001:db8:1:a00::/56'],
    }),
  }),
  'EC2::Subnet': withId('subnet', {
    emulation: 'read',
    attributes: (resource, ref) => {
      const zone = ownProperty(resource.properties, 'AvailabilityZone') ?? `${resource.context.region}a`;
      const zoneAttributes = { AvailabilityZone: zone, Ipv6CidrBlocks: ['2001:db8:1:a00::/64'] };
      return { ...withProperties('SubnetId', 'CidrBlock', 'VpcId')(resource, ref), ...zoneAttributes };
    },
  }),
  'EC2::NetworkInterface': withId('eni', {
    emulation: 'read',
    // This address is not in use: the instance gets its own.
    attributes: (resource, ref) => ({
      Id: ref,
      PrimaryPrivateIpAddress: ownProperty(resource.properties, 'PrivateIpAddress') ?? placeholderAddress(resource),
      SecondaryPrivateIpAddresses: [],
    }),
  }),
  'EC2::NetworkInterfaceAttachment': withId('eni-attach', {
    attributes: refAs('AttachmentId'),
  }),
  'EC2::SecurityGroup': withId('sg', {
    attributes: (resource, ref) => ({ ...withProperties('GroupId', 'VpcId')(resource, ref), Id: ref }),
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
    attributes: (_resource, ref) => ({ Id: ref, NameServers: ['ns-1.example', 'ns-2.example'] }),
  }),
  'Route53::RecordSet': type(({ properties }) => String(ownProperty(properties, 'Name')), null, {
    createOnly: 'Name',
  }),
  'Route53::RecordSetGroup': withId('records', { attributes: refAs() }),
  'CertificateManager::Certificate': type(
    (resource) => arn('acm:certificate/')(resource, resource.key.slice(0, 32)),
    null,
  ),

  // Load balancers
  'ElasticLoadBalancing::LoadBalancer': withName('LoadBalancerName', {
    emulation: 'made',
    lateAttributes: 'DNSName CanonicalHostedZoneName',
    attributes: () => ({
      CanonicalHostedZoneNameID: 'Z0',
      'SourceSecurityGroup.GroupName': 'default',
      'SourceSecurityGroup.OwnerAlias': 'self',
    }),
  }),
  'ElasticLoadBalancingV2::LoadBalancer': withArn('Name', 'elasticloadbalancing:loadbalancer/', {
    emulation: 'made',
    lateAttributes: 'DNSName',
    attributes: ({ properties }, ref) => ({
      CanonicalHostedZoneID: 'Z0',
      SecurityGroups: ownProperty(properties, 'SecurityGroups') ?? [],
      LoadBalancerArn: ref,
      LoadBalancerFullName: ref.split(':loadbalancer/')[1] ?? '',
      LoadBalancerName: ref.split('/')[1] ?? '',
    }),
  }),
  'ElasticLoadBalancingV2::Listener': type(
    (resource) => arn('elasticloadbalancing:listener/')(resource, resource.key.slice(0, 16)),
    null,
    { emulation: 'made', attributes: refAs('ListenerArn') },
  ),
  'ElasticLoadBalancingV2::ListenerRule': type(
    (resource) => arn('elasticloadbalancing:listener-rule/')(resource, resource.key.slice(0, 16)),
    null,
    { emulation: 'made', attributes: refAs('RuleArn') },
  ),
  'ElasticLoadBalancingV2::TargetGroup': withArn('Name', 'elasticloadbalancing:targetgroup/', {
    emulation: 'read',
    attributes: (_resource, ref) => ({
      TargetGroupArn: ref,
      TargetGroupName: ref.split('/')[1] ?? '',
      TargetGroupFullName: ref.split(':').at(-1) ?? '',
    }),
  }),

  // Signals go to the sending instance's metadata service, which is reachable without a network.
  'CloudFormation::WaitConditionHandle': type(({ key }) => `${SIGNAL_URL_PREFIX}${key.slice(0, 17)}`, null, {
    emulation: 'read',
  }),
  'CloudFormation::WaitCondition': withId('wait', { emulation: 'made', lateAttributes: 'Data', attributes: refAs() }),
  'CloudFormation::Stack': type(
    ({ key, name, context }) => {
      const { region, account, stack } = context;
      return `arn:aws:cloudformation:${region}:${account}:stack/${stack}-${name}-${key.slice(0, 12).toUpperCase()}/${key.slice(0, 32)}`;
    },
    null,
    { emulation: 'made', lateAttributes: null, attributes: refAs('StackId') },
  ),
  'CloudFormation::CustomResource': withId('custom', {
    emulation: 'made',
    createOnly: 'ServiceToken',
    lateAttributes: null,
  }),

  // Storage
  'DynamoDB::Table': withName('TableName', {
    emulation: 'made',
    createOnly: 'KeySchema',
    attributes: (resource, ref) => ({
      Arn: arn('dynamodb:table/')(resource, ref),
      StreamArn: arn('dynamodb:table/')(resource, `${ref}/stream/1`),
    }),
  }),
  'EC2::Volume': withId('vol', { emulation: 'made', attributes: refAs('VolumeId') }),
  'EC2::VolumeAttachment': withId('attach', { emulation: 'made' }),
  'EFS::FileSystem': withId('fs', {
    attributes: (resource, ref) => ({ FileSystemId: ref, Arn: arn('elasticfilesystem:file-system/')(resource, ref) }),
  }),
  'EFS::MountTarget': withId('fsmt', { attributes: refAs() }),
  'S3::Bucket': withName('BucketName', {
    attributes: (resource, ref) => {
      const { region } = resource.context;
      return {
        Arn: arn('s3:')(resource, ref),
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
    attributes: (resource, ref) => ({
      Arn: arn('iam:role/')(resource, ref),
      RoleId: `AROA${resource.key.slice(0, 17).toUpperCase()}`,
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
    emulation: 'made',
    createOnly: 'DataType',
    attributes: ({ properties }) => ({
      Type: ownProperty(properties, 'Type') ?? 'String',
      Value: ownProperty(properties, 'Value') ?? '',
    }),
  }),
  'KMS::Key': withId('key', { attributes: (resource, ref) => ({ Arn: arn('kms:key/')(resource, ref), KeyId: ref }) }),
  'KMS::Alias': withName('AliasName'),
  'Lambda::Function': withName('FunctionName', { attributes: arnAs('lambda:function:') }),
  'Lambda::Permission': withId('permission', { attributes: refAs() }),
  'Logs::LogGroup': withName('LogGroupName', { attributes: arnAs('logs:log-group:') }),
  'CloudWatch::Alarm': withName('AlarmName', { attributes: arnAs('cloudwatch:alarm:') }),
  'CloudWatch::Dashboard': withName('DashboardName'),
  'Events::Rule': withName('Name', { attributes: arnAs('events:rule/') }),
  'SNS::Topic': withArn('TopicName', 'sns:', {
    attributes: (_resource, ref) => ({ TopicArn: ref, TopicName: ref.split(':')[5] ?? '' }),
  }),
  'SNS::Subscription': withId('subscription'),
  'SNS::TopicPolicy': withId('policy', { attributes: refAs() }),
  'SQS::Queue': type(
    (resource) =>
      `https://sqs.${resource.context.region}.amazonaws.com/${resource.context.account}/${queueName(resource)}`,
    'QueueName',
    {
      attributes: (resource, ref) => ({
        Arn: arn('sqs:')(resource, queueName(resource)),
        QueueName: queueName(resource),
        QueueUrl: ref,
      }),
    },
  ),
  'SQS::QueuePolicy': withId('policy', { attributes: refAs() }),
});

function withCreateOnlyProperties(
  types: Readonly<Record<string, ResourceType>>,
): Readonly<Record<string, ResourceType>> {
  const createOnlyOf = (shortName: string): readonly string[] => CREATE_ONLY[`AWS::${shortName}`]?.split(' ') ?? [];
  return Object.fromEntries(
    Object.entries(types).map(([shortName, resourceType]) => [
      shortName,
      { ...resourceType, createOnly: [...new Set([...resourceType.createOnly, ...createOnlyOf(shortName)])] },
    ]),
  );
}

function queueName({ key, name, properties, context }: NewResource): string {
  return String(ownProperty(properties, 'QueueName') ?? `${context.stack}-${name}-${key.slice(0, 12)}`);
}

/** Services that only monitor, describe or back up other resources. All their resource types are stubs. */
const STUBBED_SERVICES =
  /^AWS::(ApplicationInsights|Backup|Budgets|CDK|CE|Chatbot|CloudTrail|CloudWatch|Config|Detective|DLM|Events|FIS|GuardDuty|Inspector(V2)?|Logs|Macie|Oam|ResourceGroups|Route53RecoveryControl|RUM|Scheduler|SecurityHub|Shield|SSM(?=::(Document|MaintenanceWindow\w*|PatchBaseline)$)|SSMIncidents|SSMContacts|Synthetics|WAF(Regional|v2)?|XRay)::/;
const STUB_TYPE = withId('id', { attributes: (resource, ref) => ({ Id: ref, Arn: `${arn('any:')(resource, ref)}` }) });

/** @returns null for an unsupported type */
export function typeOf(name: string): ResourceType | null {
  if (name.startsWith('Custom::')) return typeOf('AWS::CloudFormation::CustomResource');
  const [, shortName = ''] = name.split(/^AWS::/);
  if (Object.hasOwn(TYPES, shortName)) return TYPES[shortName] ?? null;
  return STUBBED_SERVICES.test(name) ? STUB_TYPE : null;
}

/** Ends the error about an unsupported type. Only the case may differ, because a similar name is often another real type. */
export function spellingHintFor(name: string): string {
  const match = Object.keys(TYPES).find((shortName) => `AWS::${shortName}`.toLowerCase() === name.toLowerCase());
  return match && typeOf(name) === null ? `. Did you mean AWS::${match}?` : '';
}

/**
 * Returns a globally unique resource key. `serial` is the resource's sequence number in its stack, and is never reused.
 */
export const keyOf = ({ stackId }: StackContext, name: string, serial: number): string =>
  sha256([stackId, name, serial].join('\n'));

/** Whether a property change requires replacing the resource. */
export const requiresReplacement = ({ createOnly }: ResourceType, before: JsonMap, after: JsonMap): boolean =>
  createOnly.some((name) => !isSameJson(ownProperty(before, name), ownProperty(after, name)));
