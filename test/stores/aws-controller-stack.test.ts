import {
  CloudFormationClient,
  CreateStackCommand,
  DeleteStackCommand,
  DescribeStackEventsCommand,
} from '@aws-sdk/client-cloudformation';
import { expect, inject, it, onTestFinished } from 'vitest';
import { listStacks } from '../../src/providers/aws/cloudformation/stacks.ts';
import { parseTemplate, templateText } from '../support/aws/cloudformation-template.ts';

const { signal } = new AbortController();
const StackName = 'skep-prod-Controller';
const PARAMETERS = {
  ...{ ClusterName: 'prod', TableName: 'skep', ControllerPolicy: 'arn:aws:iam::aws:policy/ReadOnlyAccess' },
  ...{ Release: '0.7.0-1', ReleaseSha256: '0'.repeat(64), ImageId: 'ami-12c6146b' },
};

/** MiniStack knows neither key pairs nor EC2 Instance Connect Endpoints, and boots no instance that could send a signal. */
function supportedTemplate(): string {
  const text = templateText('controller')
    .replace(', KeyPair, InstanceConnectEndpoint]', ']')
    .replaceAll('!GetAtt KeyPair.KeyPairId', '!Ref KeyPair')
    .replaceAll('KeyPair.KeyPairId', 'KeyPair');
  const { Parameters, Resources, ...rest } = parseTemplate(text);
  const { KeyPair: _key, InstanceConnectEndpoint: _endpoint, Group, ...others } = Resources;
  const standIn = { Type: 'String', Default: 'unsupported' };
  return JSON.stringify({
    ...rest,
    Parameters: { ...Parameters, KeyPair: standIn, InstanceConnectEndpoint: standIn },
    Resources: { ...others, Group: { ...Group, CreationPolicy: undefined } },
  });
}

it("the controller's stack is created and deleted on MiniStack, which shares no assumptions with skep's emulator", async () => {
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
  const client = new CloudFormationClient({
    region: 'us-east-1',
    endpoint: inject('endpoints').MiniStack,
    credentials,
  });
  onTestFinished(() => client.destroy());
  const stack = async () => (await listStacks(client, signal)).get(StackName);
  const Parameters = Object.entries(PARAMETERS).map(([ParameterKey, ParameterValue]) => ({
    ParameterKey,
    ParameterValue,
  }));
  await client.send(
    new CreateStackCommand({
      StackName,
      TemplateBody: supportedTemplate(),
      Capabilities: ['CAPABILITY_IAM'],
      Parameters,
    }),
  );
  await expect.poll(async () => (await stack())?.status).toMatch(/(COMPLETE|FAILED)$/);

  const { StackEvents = [] } = await client.send(new DescribeStackEventsCommand({ StackName }));
  const failures = StackEvents.filter(({ ResourceStatus = '' }) => ResourceStatus.endsWith('FAILED'));
  expect(failures.map((event) => `${event.LogicalResourceId}: ${event.ResourceStatusReason}`)).toEqual([]);
  expect((await stack())?.outputs).toMatchObject({
    ControllerGroup: StackName,
    SubnetIds: expect.stringMatching(/^subnet-\w+,subnet-\w+,subnet-\w+$/),
    ReleasesUrl: expect.stringMatching(/^https:\/\/.+\.s3\..+\/releases$/),
  });

  await client.send(new DeleteStackCommand({ StackName }));
  await expect.poll(stack).toBeUndefined();
});
