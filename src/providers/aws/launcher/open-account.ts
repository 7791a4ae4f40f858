import process from 'node:process';
import {
  AutoScalingClient,
  type AutoScalingGroup,
  DeleteAutoScalingGroupCommand,
  DescribeAutoScalingGroupsCommand,
  DescribeScalingActivitiesCommand,
} from '@aws-sdk/client-auto-scaling';
import {
  CancelUpdateStackCommand,
  CloudFormationClient,
  CreateStackCommand,
  DeleteStackCommand,
  DescribeStackResourcesCommand,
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
import { listStacks, readStack } from '../cloudformation/stacks.ts';
import { deleteVolume, describeProtectedDisks } from '../ec2/api.ts';
import { suppressNodeVersionWarning } from '../node-support.ts';
import { createServerClock } from '../server-clock.ts';
import { openBucket } from './bucket.ts';
import { openImports } from './imports.ts';
import { openLimits } from './limits.ts';
import { createSession, on, type SessionOptions } from './session.ts';
import { createSignedCalls, textAt } from './signed-call.ts';
import { openStateTable } from './state-table.ts';

const UPLOAD_TIMEOUT_MS = 30 * 60_000;
const ABSENT_RESOURCE = /^(DELETE_COMPLETE|CREATE_(FAILED|IN_PROGRESS))$/;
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
  const s3 = new S3Client(config());
  const uploads = new S3Client(config(UPLOAD_TIMEOUT_MS));
  const stacks = () => read('list the CloudFormation stacks', () => listStacks(cloudformation, signal));
  const asList = (parameters: Readonly<Record<string, string>>) =>
    Object.entries(parameters).map(([ParameterKey, ParameterValue]) => ({ ParameterKey, ParameterValue }));

  const serverClock = createServerClock(session.clock);
  for (const client of [cloudformation, autoscaling, dynamodb]) serverClock.follow(client);
  const now = (): number => session.clock.now() - serverClock.leadMs();
  const calls = createSignedCalls(cloudformation, now);

  let accountId: string | undefined;
  async function id(): Promise<string | null> {
    // STS needs no permission. If it is unreachable, or rejects a skewed clock, the ARN of any stack has the ID too.
    accountId ??= await calls.query('sts', 'GetCallerIdentity', {}, signal).then(
      (response) => textAt(response, 'GetCallerIdentityResult', 'Account'),
      () => undefined,
    );
    accountId ??= [...(await stacks()).values()][0]?.id.split(':')[4];
    return accountId ?? null;
  }

  async function groupOf({ AutoScalingGroupName, Instances = [], DesiredCapacity = 0 }: AutoScalingGroup) {
    const instances = Instances.map(({ InstanceId = '' }) => InstanceId);
    const group = { name: AutoScalingGroupName ?? '', instances, desired: DesiredCapacity };
    if (Instances.length >= DesiredCapacity) return { ...group, launchFailure: null };
    const describe = new DescribeScalingActivitiesCommand({ AutoScalingGroupName, MaxRecords: 1 });
    const { Activities: [latest] = [] } = await autoscaling.send(describe, { abortSignal: signal });
    const failure = { message: latest?.StatusMessage ?? '', at: latest?.StartTime?.getTime() ?? 0 };
    return { ...group, launchFailure: latest?.StatusCode === 'Failed' ? failure : null } satisfies AwsGroup;
  }

  return {
    region,
    stacks,
    id,
    now,
    ...openImports(cloudformation, session),
    async describe() {
      const accountId = await id();
      return accountId
        ? `account ${accountId}`
        : `the account of the access key ${(await cloudformation.config.credentials()).accessKeyId}`;
    },
    stack: (name) => read(`read the stack ${name}`, () => readStack(cloudformation, name, signal)),
    resourcesOf: ({ id: StackName, name }) =>
      read(`list the resources of the stack ${name}`, async (options) => {
        const { StackResources } = await cloudformation.send(new DescribeStackResourcesCommand({ StackName }), options);
        if (!StackResources) throw new Error('the response has no list');
        return Object.fromEntries(
          StackResources.flatMap(({ LogicalResourceId, PhysicalResourceId, ResourceStatus = '' }) =>
            PhysicalResourceId && !ABSENT_RESOURCE.test(ResourceStatus)
              ? [[LogicalResourceId, PhysicalResourceId]]
              : [],
          ),
        );
      }),
    createStack: (StackName, TemplateBody, parameters, tags = {}) =>
      write(`create the stack ${StackName}`, async (options) => {
        const input = { StackName, TemplateBody, Parameters: asList(parameters), Capabilities: CAPABILITIES };
        const Tags = Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
        // The SDK repeats a request whose response was lost.
        await cloudformation
          .send(
            new CreateStackCommand({ ...input, ...(Tags.length > 0 && { Tags }), EnableTerminationProtection: true }),
            options,
          )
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
        return cloudformation.send(new UpdateStackCommand(input), options).then(
          () => true,
          (error: Error) => (NO_CHANGES.test(error.message) ? false : Promise.reject(error)),
        );
      }),
    cancelUpdate: ({ id, name }) =>
      write(`cancel the update of the stack ${name}`, async (options) => {
        // A ValidationError means that the update has ended meanwhile.
        await cloudformation
          .send(new CancelUpdateStackCommand({ StackName: id }), options)
          .catch(on(['ValidationError'], null));
      }),
    async deleteStack({ id: StackName, name, isProtected }, retained) {
      const action = `delete the stack ${name}`;
      const unprotect = new UpdateTerminationProtectionCommand({ StackName, EnableTerminationProtection: false });
      // A list of stacks does not always say whether they are protected.
      await write(action, (options) =>
        cloudformation.send(unprotect, options).catch(on(isProtected ? [] : ['ValidationError'], null)),
      );
      const input = { StackName, ...(retained && { RetainResources: [...retained] }) };
      await write(action, (options) => cloudformation.send(new DeleteStackCommand(input), options));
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
    deleteGroup: (AutoScalingGroupName) =>
      write(`delete the Auto Scaling group ${AutoScalingGroupName}`, async (options) => {
        const command = new DeleteAutoScalingGroupCommand({ AutoScalingGroupName, ForceDelete: true });
        await autoscaling.send(command, options).catch((error: Error) => {
          if (error.name !== 'ValidationError' || !/not found|pending delete/i.test(error.message)) throw error;
        });
      }),
    protectedDisks: (cluster) => read('list the EBS volumes', () => describeProtectedDisks(calls, cluster, signal)),
    deleteDisk: (volume) => write(`delete the EBS volume ${volume}`, () => deleteVolume(calls, volume, signal)),
    limits: openLimits(calls, region, session),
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
  // The AWS CLI also reads this variable, but the SDK does not.
  const { AWS_REGION, AWS_DEFAULT_REGION } = process.env;
  if (!AWS_REGION && AWS_DEFAULT_REGION) return AWS_DEFAULT_REGION;
  const client = new SSMClient({});
  try {
    return await client.config.region();
  } catch {
    throw badInput('No AWS region is configured. Pass --region, for example --region eu-west-3, or set AWS_REGION.');
  } finally {
    client.destroy();
  }
}
