import {
  AutoScalingClient,
  type AutoScalingGroup,
  DescribeAutoScalingGroupsCommand,
  DescribeScalingActivitiesCommand,
} from '@aws-sdk/client-auto-scaling';
import {
  CancelUpdateStackCommand,
  CloudFormationClient,
  CreateStackCommand,
  DeleteStackCommand,
  SignalResourceCommand,
  UpdateStackCommand,
  UpdateTerminationProtectionCommand,
} from '@aws-sdk/client-cloudformation';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { S3Client } from '@aws-sdk/client-s3';
import { GetParameterCommand, SSMClient } from '@aws-sdk/client-ssm';
import { badInput } from '../../../base/exit.ts';
import type { AwsAccount, AwsGroup } from '../../aws-account.ts';
import { NO_CHANGES } from '../cloudformation/change-set.ts';
import { lastFailure } from '../cloudformation/failure.ts';
import { listStacks } from '../cloudformation/stacks.ts';
import { suppressNodeVersionWarning } from '../node-support.ts';
import { openBucket } from './bucket.ts';
import { createSession, on, type SessionOptions } from './session.ts';
import { openStateTable } from './state-table.ts';

const UPLOAD_TIMEOUT_MS = 30 * 60_000;
const CAPABILITIES = ['CAPABILITY_NAMED_IAM' as const];

/**
 * Uses the SDK's default credentials and endpoints.
 * @param given the region. Null selects the SDK's default
 */
export async function openAwsAccount(given: string | null, sessionOptions: SessionOptions): Promise<AwsAccount> {
  suppressNodeVersionWarning();
  const region = given ?? (await defaultRegion());
  const session = createSession(region, sessionOptions);
  const { config, read, write, signal } = session;
  const cloudformation = new CloudFormationClient(config());
  const autoscaling = new AutoScalingClient(config());
  const dynamodb = new DynamoDBClient(config());
  const ssm = new SSMClient(config());
  const [s3, uploads] = [new S3Client(config()), new S3Client(config(UPLOAD_TIMEOUT_MS))];
  const stacks = () => read('list the CloudFormation stacks', () => listStacks(cloudformation, signal));
  const asList = (parameters: Readonly<Record<string, string>>) =>
    Object.entries(parameters).map(([ParameterKey, ParameterValue]) => ({ ParameterKey, ParameterValue }));

  async function groupOf({ AutoScalingGroupName, Instances = [], DesiredCapacity = 0 }: AutoScalingGroup) {
    const group = { name: AutoScalingGroupName ?? '', instances: Instances.map(({ InstanceId = '' }) => InstanceId) };
    if (Instances.length >= DesiredCapacity) return { ...group, launchFailure: null };
    const describe = new DescribeScalingActivitiesCommand({ AutoScalingGroupName, MaxRecords: 1 });
    const { Activities: [latest] = [] } = await autoscaling.send(describe, { abortSignal: signal });
    const failure = { message: latest?.StatusMessage ?? '', at: latest?.StartTime?.getTime() ?? 0 };
    return { ...group, launchFailure: latest?.StatusCode === 'Failed' ? failure : null } satisfies AwsGroup;
  }

  return {
    region,
    stacks,
    async describe() {
      const [first] = (await stacks()).values();
      const { accountId = first?.id.split(':')[4], accessKeyId } = await cloudformation.config.credentials();
      return accountId ? `account ${accountId}` : `the account of the access key ${accessKeyId}`;
    },
    createStack: (StackName, TemplateBody, parameters) =>
      write(`create the stack ${StackName}`, async (options) => {
        const input = { StackName, TemplateBody, Parameters: asList(parameters), Capabilities: CAPABILITIES };
        // The SDK repeats a request whose response was lost.
        await cloudformation
          .send(new CreateStackCommand({ ...input, EnableTerminationProtection: true }), options)
          .catch(on(['AlreadyExistsException'], null));
      }),
    updateStack: (stack, TemplateBody, parameters) =>
      write(`update the stack ${stack.name}`, async (options) => {
        const kept = Object.keys(stack.parameters).filter((name) => !(name in parameters));
        const Parameters = [
          ...asList(parameters),
          ...kept.map((ParameterKey) => ({ ParameterKey, UsePreviousValue: true })),
        ];
        const input = { StackName: stack.id, TemplateBody, Parameters, Capabilities: CAPABILITIES };
        await cloudformation.send(new UpdateStackCommand(input), options).catch((error: Error) => {
          if (!NO_CHANGES.test(error.message)) throw error;
        });
      }),
    cancelUpdate: ({ id, name }) =>
      write(`cancel the update of the stack ${name}`, async (options) => {
        // A ValidationError means that the update has ended meanwhile.
        await cloudformation
          .send(new CancelUpdateStackCommand({ StackName: id }), options)
          .catch(on(['ValidationError'], null));
      }),
    async deleteStack({ id: StackName, name, isProtected }) {
      const action = `delete the stack ${name}`;
      const unprotect = new UpdateTerminationProtectionCommand({ StackName, EnableTerminationProtection: false });
      // A list of stacks does not always say whether they are protected.
      await write(action, (options) =>
        cloudformation.send(unprotect, options).catch(on(isProtected ? [] : ['ValidationError'], null)),
      );
      await write(action, (options) => cloudformation.send(new DeleteStackCommand({ StackName }), options));
    },
    failureOf: ({ id, name }) =>
      read(`read the events of the stack ${name}`, async () => {
        return (await lastFailure(cloudformation, id, signal))?.cause ?? null;
      }),
    signalSuccess: (StackName, UniqueId) =>
      write(`signal the stack ${StackName}`, async (options) => {
        const input = { StackName, UniqueId, LogicalResourceId: 'Group', Status: 'SUCCESS' } as const;
        await cloudformation.send(new SignalResourceCommand(input), options).catch(on(['ValidationError'], null));
      }),
    groups: (names) =>
      read('describe the Auto Scaling groups', async (options) => {
        const describe = new DescribeAutoScalingGroupsCommand({ AutoScalingGroupNames: [...names] });
        const { AutoScalingGroups = [] } = await autoscaling.send(describe, options);
        return Promise.all(AutoScalingGroups.map(groupOf));
      }),
    parameter: (Name) =>
      read(`read the SSM parameter ${Name}`, async (options) => {
        return (await ssm.send(new GetParameterCommand({ Name }), options)).Parameter?.Value ?? '';
      }),
    bucket: (name) => openBucket(name, s3, uploads, session),
    table: (name) => openStateTable(name, dynamodb, session),
    close() {
      for (const client of [cloudformation, autoscaling, dynamodb, ssm, s3, uploads]) client.destroy();
    },
  };
}

async function defaultRegion(): Promise<string> {
  const client = new SSMClient({});
  try {
    return await client.config.region();
  } catch {
    throw badInput('No AWS region is configured. Pass --region, for example --region eu-west-3, or set AWS_REGION.');
  } finally {
    client.destroy();
  }
}
