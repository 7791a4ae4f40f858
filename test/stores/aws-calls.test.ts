import { AutoScalingClient, SetDesiredCapacityCommand } from '@aws-sdk/client-auto-scaling';
import { CloudFormationClient, CreateStackCommand, DescribeStacksCommand } from '@aws-sdk/client-cloudformation';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { mapLimit } from '../../src/base/concurrency.ts';
import { systemRandom } from '../../src/base/random.ts';
import { ok } from '../../src/base/result.ts';
import { observe } from '../../src/controller/observe.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import { createAwsProvider } from '../../src/providers/aws/provider.ts';
import { writeReport } from '../../src/providers/aws/table/report.ts';
import { writeView } from '../../src/providers/aws/table/view.ts';
import type { Provider } from '../../src/providers/provider.ts';
import type { ClusterRef } from '../../src/providers/refs.ts';
import { aReport } from '../providers/aws/items.ts';
import { refOf } from '../support/aws/aws-provider.ts';
import { type AwsProxy, startAwsProxy } from '../support/aws/aws-proxy.ts';
import { type StandIn, startMiniStack } from '../support/aws/stand-ins.ts';
import { aSwarm } from '../support/planner/builders.ts';
import { makeTableAt, type TestTable } from './tables.ts';

/** What looking at many clusters costs, counted before AWS. MiniStack gives a hundred stacks a page, as CloudFormation does. */
const CLUSTERS = 200;
const PAGE = 100;
/** Nodes and managers answer each look up to this one, as if they were as quick as the table. */
const ANSWERED = 1_000;
/** As `skep run` has it. */
const WORKERS = 8;
const { signal } = new AbortController();
const names = Array.from({ length: CLUSTERS }, (_, i) => `c${i}` as ClusterName);
let stack: StandIn;
let proxy: AwsProxy;
let table: TestTable;
let provider: Provider;
let client: CloudFormationClient;

const POOL = (cluster: string) => `Resources:
  Template:
    Type: AWS::EC2::LaunchTemplate
    Properties: {LaunchTemplateName: ${cluster}, LaunchTemplateData: {ImageId: ami-1, InstanceType: t3.micro}}
  Group:
    Type: AWS::AutoScaling::AutoScalingGroup
    Properties:
      AutoScalingGroupName: skep-${cluster}-Pool-web
      MinSize: "0"
      MaxSize: "3"
      AvailabilityZones: [eu-west-3a]
      LaunchTemplate: {LaunchTemplateId: !Ref Template, Version: !GetAtt Template.LatestVersionNumber}
`;
const BASE = 'Resources: {Queue: {Type: "AWS::SQS::Queue", Properties: {}}}';

beforeAll(async () => {
  stack = await startMiniStack();
  proxy = await startAwsProxy(stack.url);
  table = await makeTableAt(stack.url);
  vi.stubEnv('AWS_ENDPOINT_URL', proxy.url);
  vi.stubEnv('AWS_REGION', 'eu-west-3');
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'test');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'test');
  const common = {
    owner: 'me',
    table: table.name,
    writer: '0.4',
    specs: '/',
    variable: () => undefined,
    clock: systemClock,
    random: systemRandom,
  };
  provider = createAwsProvider(common);
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
  client = new CloudFormationClient({ region: 'eu-west-3', endpoint: stack.url, credentials });
  const autoscaling = new AutoScalingClient({ region: 'eu-west-3', endpoint: stack.url, credentials });
  const make = (name: string, StackName: string, TemplateBody: string) => {
    const tags = { 'skep:owner': 'me', 'skep:cluster': name, env: 'test' };
    const Tags = Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
    return client.send(new CreateStackCommand({ StackName, TemplateBody, Tags }));
  };
  await mapLimit(names, 8, async (name) => {
    await make(name, `skep-${name}-Base`, BASE);
    await make(name, `skep-${name}-Pool-web`, POOL(name));
    const AutoScalingGroupName = `skep-${name}-Pool-web`;
    await vi.waitFor(
      () => autoscaling.send(new SetDesiredCapacityCommand({ AutoScalingGroupName, DesiredCapacity: 1 })),
      { timeout: 20_000 },
    );
  });
  autoscaling.destroy();
});
afterAll(async () => {
  vi.unstubAllEnvs();
  client?.destroy();
  await provider?.close();
  table?.close();
  await proxy?.end();
  await stack?.end();
});

it('a sweep over 200 clusters makes one request per page of stacks, and per 100 groups, polls, reports and views', async () => {
  const page = await client.send(new DescribeStacksCommand({}));
  expect(page.Stacks).toHaveLength(PAGE);
  const refs = names.map(
    (name) => ({ ...refOf(name, { aws: { region: 'eu-west-3' } }), term: undefined }) as unknown as ClusterRef,
  );
  const lookAtAll = async () => {
    const looks = await Promise.all(refs.map((ref) => provider.infrastructure.observe(ref, signal)));
    expect(looks.filter(({ ok }) => !ok).slice(0, 1)).toEqual([]);
    return looks.flatMap((look) => (look.ok ? look.value.machines : []));
  };
  // The first look asks for the launches of each group besides, which are known then.
  const machines = await vi.waitFor(lookAtAll, { timeout: 40_000 });
  expect(machines).toHaveLength(CLUSTERS);
  const stackId = page.Stacks?.[0]?.StackId ?? '';
  const [, , , region, account] = stackId.split(':');
  await mapLimit([...machines.entries()], 8, async ([i, { id }]) => {
    const from = { arn: `arn:aws:ec2:${region}:${account}:instance/${id}`, now: Date.now() };
    await writeReport(
      table.table,
      names[i] as ClusterName,
      from,
      { ...aReport, machine: id, look: ANSWERED, leaving: null },
      signal,
    );
  });

  proxy.calls.length = 0;
  expect((await lookAtAll()).filter(({ engine }) => engine !== null)).toHaveLength(CLUSTERS);
  const stacks = Math.ceil((2 * CLUSTERS) / PAGE);
  const groups = Math.ceil(CLUSTERS / 100);
  // Each cluster's latest poll, and then the report of its one machine.
  const reads = 2 * Math.ceil(CLUSTERS / 100);
  expect(proxy.calls).toEqual([
    ...Array(stacks).fill('DescribeStacks'),
    ...Array(groups).fill('DescribeAutoScalingGroups'),
    ...Array(reads).fill('BatchGetItem'),
  ]);

  proxy.calls.length = 0;
  const following = new AbortController();
  provider.infrastructure.hints(() => {}, following.signal);
  // One item for each cluster: k is 1.
  const views = Math.ceil(CLUSTERS / 100);
  await vi.waitFor(() => expect(proxy.calls.length).toBeGreaterThanOrEqual(views), { timeout: 20_000 });
  following.abort();
  expect(proxy.calls).toEqual(Array(views).fill('BatchGetItem'));
});

it('a controller observes eight clusters at a time, which share a sweep and each poll their nodes with one small item', async () => {
  const some = names.slice(0, 3 * WORKERS);
  const by = { look: ANSWERED, through: aReport.machine, ring: null, parts: 'p1', now: Date.now() };
  await mapLimit(some, 8, (name) => writeView(table.table, name, null, by, ok(aSwarm({ members: [] })), signal));
  proxy.calls.length = 0;
  const seen = await mapLimit(some, WORKERS, async (name) => {
    const record = await provider.records.read(name, signal);
    return observe(refOf(name, { aws: { region: 'eu-west-3' } }), record, provider, systemClock, signal);
  });
  expect(seen.filter(({ infrastructure, swarm }) => !infrastructure.ok || !swarm.ok)).toEqual([]);
  const count = (action: string): number => proxy.calls.filter((call) => call === action).length;
  const sweeps = count('DescribeStacks') / Math.ceil((2 * CLUSTERS) / PAGE);
  expect(count('DescribeAutoScalingGroups')).toBe(sweeps * Math.ceil(CLUSTERS / 100));
  // The first to ask has one of its own; on a busy machine some come too late for that of the others.
  expect(sweeps).toBeGreaterThanOrEqual(some.length / WORKERS);
  expect(sweeps).toBeLessThan(some.length / 2);
  expect(count('PutItem')).toBe(some.length);
  // The record, the look before, the report, the view's head and its one part.
  expect(count('BatchGetItem')).toBeLessThanOrEqual(5 * some.length);
});
