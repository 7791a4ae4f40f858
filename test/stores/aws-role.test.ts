import { CloudFormationClient, CreateStackCommand, DescribeStacksCommand } from '@aws-sdk/client-cloudformation';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { systemRandom } from '../../src/base/random.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import { createAwsProvider } from '../../src/providers/aws/provider.ts';
import { credentialsOf } from '../../src/providers/aws/role.ts';
import type { Provider } from '../../src/providers/provider.ts';
import { type Aws, refOf, startAws } from '../support/aws/aws-provider.ts';
import { templateText } from '../support/aws/cloudformation-template.ts';

/** A cluster in another account than skep's own, on moto, which keeps accounts apart. */
const { signal } = new AbortController();
const roleArn = 'arn:aws:iam::222222222222:role/skep-controller-us-east-1';
let aws: Aws;
let other: CloudFormationClient;
let provider: Provider;

beforeAll(async () => {
  aws = await startAws();
  vi.stubEnv('AWS_ENDPOINT_URL', aws.url);
  vi.stubEnv('AWS_REGION', 'us-east-1');
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'test');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'test');
  other = new CloudFormationClient({ credentials: credentialsOf({ arn: roleArn, externalId: null }) });
  await other.send(
    new CreateStackCommand({
      StackName: 'skep-account',
      TemplateBody: templateText('account'),
      Capabilities: ['CAPABILITY_NAMED_IAM'],
      Parameters: [{ ParameterKey: 'ControllerPrincipal', ParameterValue: 'arn:aws:iam::123456789012:role/skep' }],
    }),
  );
  provider = createAwsProvider({
    owner: 'me',
    table: 'skep',
    writer: '0.4',
    specs: '/',
    variable: () => undefined,
    clock: systemClock,
    random: systemRandom,
  });
});
afterAll(async () => {
  vi.unstubAllEnvs();
  other?.destroy();
  await provider?.close();
  await aws?.end();
});

const names = async (client: CloudFormationClient) =>
  ((await client.send(new DescribeStacksCommand({}))).Stacks ?? []).map(({ StackName }) => StackName).sort();

it("a cluster whose spec names a role is created and deleted only in that role's account", async () => {
  const cluster = 'far' as ClusterName;
  const at = refOf(cluster, { aws: { roleArn } });
  const see = async () => {
    const look = await provider.infrastructure.observe(at, signal);
    if (!look.ok) throw new Error(JSON.stringify(look.problem));
    return look.value.shared;
  };
  for (let pass = 0; pass < 8 && (await see()).state !== 'ready'; pass++)
    expect(await provider.infrastructure.ensure(at, { forwardTo: [] }, signal)).toEqual({ ok: true });
  expect(await names(other)).toEqual(['skep-account', 'skep-far-Base', 'skep-far-Pool-managers', 'skep-far-Pool-web']);
  expect(await names(aws.cloudformation)).toEqual(['skep-account']);
  const { Stacks } = await other.send(new DescribeStacksCommand({ StackName: 'skep-account' }));
  expect(Stacks?.[0]?.Outputs?.find(({ OutputKey }) => OutputKey === 'ControllerRole')?.OutputValue).toBe(roleArn);
  for (let pass = 0; pass < 5 && (await see()).leftovers > 0; pass++)
    expect(await provider.infrastructure.destroy(at, signal)).toEqual({ ok: true });
  expect(await names(other)).toEqual(['skep-account']);
});
