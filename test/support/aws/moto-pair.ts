import {
  AutoScalingClient,
  CreateAutoScalingGroupCommand,
  type CreateAutoScalingGroupCommandInput,
  DescribeAutoScalingGroupsCommand,
  PutLifecycleHookCommand,
} from '@aws-sdk/client-auto-scaling';
import {
  CloudFormationClient,
  CreateChangeSetCommand,
  CreateStackCommand,
  DescribeStacksCommand,
  ExecuteChangeSetCommand,
} from '@aws-sdk/client-cloudformation';
import { beforeAll, expect, it } from 'vitest';
import { cleanMoto } from './clean-moto.ts';

/** An image that moto knows. */
export const IMAGE = 'ami-12c6146b';

type Parameters = Readonly<Record<string, string>>;
type Template = Readonly<Record<string, unknown>>;
export type World = ReturnType<typeof worldOn>;

/**
 * For tests of the patches in test/env/moto_skep.py. Answers a function that defines one test: the test sends the same requests to moto
 * with the patches and to moto without them, and compares both results. So it fails when moto no longer needs a patch.
 */
export function onBoth() {
  let patched: World;
  let moto: World;
  // The first start fetches moto: 60 s.
  beforeAll(async () => {
    const both = await Promise.all([cleanMoto(), cleanMoto('moto without patches')]);
    [patched, moto] = both.map(({ url }) => worldOn(url)) as [World, World];
  }, 300_000);
  return (patch: string, expected: { patched: unknown; moto: unknown }, ask: (world: World) => Promise<unknown>) =>
    it(patch, async () => {
      const [here, alone] = await Promise.all([ask(patched), ask(moto)]);
      expect({ patched: here, moto: alone }).toEqual(expected);
    });
}

/** What came of a request: `taken`, or the status and the name of the error. */
export async function outcome(request: Promise<unknown>): Promise<string> {
  try {
    await request;
    return 'taken';
  } catch (error) {
    const { $metadata, name } = error as { $metadata?: { httpStatusCode?: number }; name: string };
    const status =
      $metadata?.httpStatusCode ?? (error as { $response?: { statusCode?: number } }).$response?.statusCode;
    return status === 500 ? '500' : `${status} ${name}`;
  }
}

function worldOn(url: string) {
  const at = { endpoint: url, credentials: { accessKeyId: 'test', secretAccessKey: 'test' }, maxAttempts: 1 };
  const autoscaling = new AutoScalingClient({ ...at, region: 'us-east-1' });
  const stacksOf = (region: string) => new CloudFormationClient({ ...at, region });
  const cloudformation = stacksOf('us-east-1');
  let count = 0;
  const aName = (): string => `n${++count}`;

  /** The query protocol, for services whose SDK is not installed here. */
  async function query(service: string, body: Readonly<Record<string, string>>): Promise<Response> {
    const authorization = `AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/${service}/aws4_request, Signature=x`;
    return fetch(url, { method: 'POST', headers: { authorization }, body: new URLSearchParams(body) });
  }
  const ec2 = async (body: Readonly<Record<string, string>>): Promise<string> =>
    (await query('ec2', { Version: '2016-11-15', ...body })).text();

  /** A launch template, each of whose versions has another instance type. */
  async function launchTemplate(...types: readonly string[]): Promise<string> {
    const name = aName();
    for (const [i, type] of types.entries())
      await ec2({
        Action: i === 0 ? 'CreateLaunchTemplate' : 'CreateLaunchTemplateVersion',
        LaunchTemplateName: name,
        'LaunchTemplateData.ImageId': IMAGE,
        'LaunchTemplateData.InstanceType': type,
      });
    return name;
  }
  async function group(
    overrides: Partial<CreateAutoScalingGroupCommandInput> = {},
    hookSeconds?: number,
  ): Promise<string> {
    const AutoScalingGroupName = aName();
    const LaunchTemplate = { LaunchTemplateName: await launchTemplate('t3.small') };
    const least = { MinSize: 0, MaxSize: 5, AvailabilityZones: ['us-east-1a'], LaunchTemplate };
    await autoscaling.send(new CreateAutoScalingGroupCommand({ ...least, ...overrides, AutoScalingGroupName }));
    if (hookSeconds !== undefined) {
      const hook = { LifecycleHookName: 'hook', LifecycleTransition: 'autoscaling:EC2_INSTANCE_TERMINATING' };
      const of = { AutoScalingGroupName, HeartbeatTimeout: hookSeconds };
      await autoscaling.send(new PutLifecycleHookCommand({ ...hook, ...of }));
    }
    return AutoScalingGroupName;
  }
  async function groupOf(name: string | undefined) {
    if (name === undefined) throw new Error('no group');
    const asked = new DescribeAutoScalingGroupsCommand({ AutoScalingGroupNames: [name] });
    return (await autoscaling.send(asked)).AutoScalingGroups?.[0];
  }
  const instancesOf = async (name: string | undefined) => (await groupOf(name))?.Instances ?? [];
  const statesOf = async (name: string) => (await instancesOf(name)).map((each) => each.LifecycleState).sort();

  async function stack(template: Template, parameters: Parameters = {}, more: object = {}): Promise<string> {
    const StackName = aName();
    await cloudformation.send(
      new CreateStackCommand({ StackName, TemplateBody: JSON.stringify(template), ...given(parameters), ...more }),
    );
    return StackName;
  }
  async function changeSet(
    ChangeSetType: 'CREATE' | 'UPDATE',
    StackName: string,
    template: Template,
    parameters: Parameters = {},
    ChangeSetName = aName(),
  ) {
    const which = { ChangeSetType, StackName, ChangeSetName, ...given(parameters) };
    await cloudformation.send(new CreateChangeSetCommand({ ...which, TemplateBody: JSON.stringify(template) }));
    return { StackName, ChangeSetName };
  }
  async function update(StackName: string, template: Template, parameters: Parameters = {}): Promise<void> {
    const made = await changeSet('UPDATE', StackName, template, parameters);
    await cloudformation.send(new ExecuteChangeSetCommand(made));
  }
  async function told(StackName: string, client = cloudformation) {
    const [found] = (await client.send(new DescribeStacksCommand({ StackName }))).Stacks ?? [];
    if (!found) throw new Error(`no stack ${StackName}`);
    return found;
  }
  const outputOf = async (stack: string, key: string, client = cloudformation): Promise<string | undefined> =>
    (await told(stack, client)).Outputs?.find(({ OutputKey }) => OutputKey === key)?.OutputValue;
  return {
    ...{ autoscaling, cloudformation, stacksOf, aName, query, ec2 },
    ...{ launchTemplate, group, groupOf, instancesOf, statesOf, stack, changeSet, update, told, outputOf },
  };
}

const given = (parameters: Parameters) => ({
  Parameters: Object.entries(parameters).map(([ParameterKey, ParameterValue]) => ({ ParameterKey, ParameterValue })),
});
