import { join } from 'node:path';
import {
  CloudFormationClient,
  CreateStackCommand,
  DeleteStackCommand,
  DescribeStackEventsCommand,
  DescribeStacksCommand,
  UpdateStackCommand,
} from '@aws-sdk/client-cloudformation';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { FUNCTION_IMAGE } from '../../src/local-aws/services/ec2/images.ts';
import { type RealRegion, realRegion } from '../support/aws/real-region.ts';
import { buildOnce } from '../support/engine/build-once.ts';

/** The shape of public templates for swarms: one manager that begins, and a group that joins it. */
const TEMPLATE = `
Parameters:
  Size: {Type: Number}
Resources:
  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}
  Subnet: {Type: AWS::EC2::Subnet, Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.0.0/24}}
  Manager:
    Type: AWS::EC2::Instance
    Properties:
      ImageId: ami-1
      SubnetId: !Ref Subnet
      UserData:
        Fn::Base64: !Sub |
          #!/bin/sh -ex
          address=$(curl -fsS http://169.254.169.254/latest/meta-data/local-ipv4)
          docker swarm init --advertise-addr "$address"
          mkdir /tokens
          cd /tokens
          docker swarm join-token -q worker >new
          mv new worker
          setsid python3 -m http.server 8000 >/dev/null 2>&1 &
          curl -fsS -X PUT -d '{"Status": "SUCCESS", "UniqueId": "manager", "Data": "begun"}' "\${Begun}"
  Begun: {Type: AWS::CloudFormation::WaitConditionHandle}
  HasBegun:
    Type: AWS::CloudFormation::WaitCondition
    DependsOn: Manager
    Properties: {Handle: !Ref Begun, Timeout: 120}
  Launch:
    Type: AWS::AutoScaling::LaunchConfiguration
    Properties:
      ImageId: ami-1
      InstanceType: t3.small
      UserData:
        Fn::Base64: !Sub |
          #!/bin/sh -ex
          until token=$(curl -fsS http://\${Manager.PrivateIp}:8000/worker); do sleep 0.5; done
          docker swarm join --token "$token" \${Manager.PrivateIp}:2377
          cfn-signal --stack \${AWS::StackName} --resource Workers
  Workers:
    Type: AWS::AutoScaling::AutoScalingGroup
    DependsOn: HasBegun
    CreationPolicy: {ResourceSignal: {Count: !Ref Size, Timeout: PT2M}}
    Properties:
      MinSize: 0
      MaxSize: 5
      DesiredCapacity: !Ref Size
      LaunchConfigurationName: !Ref Launch
      VPCZoneIdentifier: [!Ref Subnet]
Outputs:
  Manager: {Value: !Ref Manager}
`;

/** One more machine, which fails. */
const BROKEN = `
  Broken:
    Type: AWS::EC2::Instance
    CreationPolicy: {ResourceSignal: {Timeout: PT2M}}
    Properties: {ImageId: ami-1, SubnetId: !Ref Subnet, UserData: !Base64 "#!/bin/sh -e\\nfalse"}
Outputs:`;

/** Each asks AWS in another language. The last one tells what it sees of its network. */
const FUNCTIONS = `
Resources:
  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}
  Subnet: {Type: AWS::EC2::Subnet, Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.0.0/24}}
  Boto: {Type: Custom::Zones, Properties: {ServiceToken: !GetAtt InPython.Arn}}
  Second: {Type: Custom::Zones, Properties: {ServiceToken: !GetAtt InOldNode.Arn}}
  Third: {Type: Custom::Zones, Properties: {ServiceToken: !GetAtt InNode.Arn}}
  Inside: {Type: Custom::Network, Properties: {ServiceToken: !GetAtt InVpc.Arn}}
  InPython:
    Type: AWS::Lambda::Function
    Properties:
      Handler: index.handler
      Role: arn:any
      Runtime: python2.7
      Timeout: 60
      Code:
        ZipFile: |
          import boto3, cfnresponse
          def handler(event, context):
              zones = boto3.client('ec2').describe_availability_zones()['AvailabilityZones']
              cfnresponse.send(event, context, cfnresponse.SUCCESS, {'Said': zones[0]['ZoneName']})
  InOldNode:
    Type: AWS::Lambda::Function
    Properties:
      Handler: index.handler
      Role: arn:any
      Runtime: nodejs12.x
      Timeout: 60
      Code:
        ZipFile: |
          var response = require('cfn-response'), AWS = require('aws-sdk'), ec2 = new AWS.EC2();
          exports.handler = function(event, context) {
            ec2.describeAvailabilityZones({}, function(error, zones) {
              response.send(event, context, error ? 'FAILED' : 'SUCCESS', {Said: zones && zones.AvailabilityZones[1].ZoneName});
            });
          };
  InNode:
    Type: AWS::Lambda::Function
    Properties:
      Handler: index.handler
      Role: arn:any
      Runtime: nodejs22.x
      Timeout: 60
      Code:
        ZipFile: |
          import { DescribeAvailabilityZonesCommand, EC2Client } from '@aws-sdk/client-ec2';
          import response from 'cfn-response';
          export const handler = async (event, context) => {
            const { AvailabilityZones } = await new EC2Client().send(new DescribeAvailabilityZonesCommand());
            await response.send(event, context, response.SUCCESS, { Said: AvailabilityZones[2].ZoneName });
          };
  InVpc:
    Type: AWS::Lambda::Function
    Properties:
      Handler: index.handler
      Role: arn:any
      Runtime: python3.13
      Timeout: 60
      VpcConfig: {SubnetIds: [!Ref Subnet], SecurityGroupIds: []}
      Code:
        ZipFile: |
          import cfnresponse, subprocess
          def handler(event, context):
              routes = subprocess.run(["ip", "route"], capture_output=True, text=True).stdout
              cfnresponse.send(event, context, cfnresponse.SUCCESS, {"Said": routes})
Outputs:
  Zones: {Value: !Sub "\${Boto.Said} \${Second.Said} \${Third.Said}"}
  Routes: {Value: !GetAtt Inside.Said}
`;

describe('a template deployed locally', () => {
  let here: RealRegion;
  let client: CloudFormationClient;

  beforeAll(async () => {
    here = await realRegion('cfn');
    await open();
  });
  afterAll(async () => {
    client?.destroy();
    await here?.down();
  });

  async function open(): Promise<void> {
    client?.destroy();
    client = new CloudFormationClient(await here.open());
  }

  const template = (size: number) => ({
    ...{ StackName: 'shop', TemplateBody: TEMPLATE },
    Parameters: [{ ParameterKey: 'Size', ParameterValue: String(size) }],
  });
  async function reach(StackName: string, status: string): Promise<void> {
    const look = async () => (await client.send(new DescribeStacksCommand({ StackName }))).Stacks?.[0]?.StackStatus;
    await expect.poll(look, { timeout: 180_000, interval: 250 }).not.toMatch(/IN_PROGRESS/);
    const { StackEvents = [] } = await client.send(new DescribeStackEventsCommand({ StackName }));
    const lines = StackEvents.map(
      ({ Timestamp, LogicalResourceId, ResourceStatus, ResourceStatusReason = '' }) =>
        `${Timestamp?.toISOString()} ${LogicalResourceId} ${ResourceStatus} ${ResourceStatusReason}`,
    );
    expect(await look(), lines.reverse().join('\n')).toBe(status);
  }
  const nodes = async (): Promise<readonly string[]> => {
    const { Stacks } = await client.send(new DescribeStacksCommand({ StackName: 'shop' }));
    const manager = Stacks?.[0]?.Outputs?.[0]?.OutputValue ?? '';
    const list = await here.engine.inNode(manager, 'node', 'ls', '--format', '{{.Status}}').catch(() => '');
    return list.split('\n').filter(Boolean);
  };

  it('creates a swarm, scales up, rolls back a failed update, and leaves nothing behind', {
    timeout: 1_200_000,
  }, async () => {
    const { StackId = '' } = await client.send(new CreateStackCommand(template(1)));
    await reach('shop', 'CREATE_COMPLETE');
    await expect.poll(nodes, { timeout: 120_000, interval: 1_000 }).toEqual(['Ready', 'Ready']);
    await client.send(new UpdateStackCommand(template(2)));
    await open();
    await reach('shop', 'UPDATE_COMPLETE');
    await expect.poll(nodes, { timeout: 120_000, interval: 1_000 }).toEqual(['Ready', 'Ready', 'Ready']);
    const { TemplateBody } = template(2);
    await client.send(
      new UpdateStackCommand({ ...template(2), TemplateBody: TemplateBody.replace('Outputs:', BROKEN) }),
    );
    await reach('shop', 'UPDATE_ROLLBACK_COMPLETE');
    expect(await here.engine.labelled('skep.instance')).toHaveLength(6);
    expect(await nodes()).toEqual(['Ready', 'Ready', 'Ready']);
    await client.send(new DeleteStackCommand({ StackName: 'shop' }));
    await reach(StackId, 'DELETE_COMPLETE');
    expect(await here.engine.docker('ps', '-aq')).toBe('');
    expect(await here.engine.docker('volume', 'ls', '-q')).toBe('');
    expect(await here.engine.docker('network', 'ls', '-q', '--filter', 'type=custom')).toBe('');
  });

  it('runs its functions, in the image that skep builds for them', { timeout: 1_200_000 }, async () => {
    const { engine } = here;
    await engine.docker('import', join(await buildOnce('function-image'), 'function.tar'), FUNCTION_IMAGE);
    const { StackId } = await client.send(new CreateStackCommand({ StackName: 'lambda', TemplateBody: FUNCTIONS }));
    await reach('lambda', 'CREATE_COMPLETE');
    const { Stacks } = await client.send(new DescribeStacksCommand({ StackName: 'lambda' }));
    const [zones, routes] = Stacks?.[0]?.Outputs?.map(({ OutputValue }) => OutputValue) ?? [];
    expect(zones).toBe('eu-west-1a eu-west-1b eu-west-1c');
    // Only the VPC itself.
    expect(routes?.trim()).toMatch(/^10\.[\d.]+\/\d+ dev eth0 .*$/);
    await client.send(new DeleteStackCommand({ StackName: 'lambda' }));
    await reach(StackId ?? '', 'DELETE_COMPLETE');
    expect(await engine.docker('ps', '-aq')).toBe('');
  });
});
