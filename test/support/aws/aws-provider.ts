import { setTimeout as sleep } from 'node:timers/promises';
import { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import { CloudFormationClient, CreateStackCommand } from '@aws-sdk/client-cloudformation';
import { type Clock, systemClock } from '../../../src/base/clock.ts';
import { systemRandom } from '../../../src/base/random.ts';
import { fail, ok } from '../../../src/base/result.ts';
import { clusterSpecSchema } from '../../../src/model/cluster-spec/schema.ts';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';
import type { InfrastructureView } from '../../../src/model/observed.ts';
import { listGroups } from '../../../src/providers/aws/autoscaling/groups.ts';
import { createTargetHealthReader } from '../../../src/providers/aws/balancer/target-health.ts';
import { listStacks } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { createDriftReader } from '../../../src/providers/aws/drift/reader.ts';
import { withEc2 } from '../../../src/providers/aws/ec2/with-ec2.ts';
import type { AwsInfrastructureOptions } from '../../../src/providers/aws/infrastructure.ts';
import { createAwsInfrastructure } from '../../../src/providers/aws/infrastructure.ts';
import { createSignedCalls, type SignedCalls } from '../../../src/providers/aws/launcher/signed-call.ts';
import { isPoolStack } from '../../../src/providers/aws/names.ts';
import { callAws } from '../../../src/providers/aws/problems.ts';
import { createStoredTemplates } from '../../../src/providers/aws/s3/stored-templates.ts';
import { createAgentPoller } from '../../../src/providers/aws/swarm/agent-poller.ts';
import { readBootFailures } from '../../../src/providers/aws/table/boot.ts';
import { getOrCreateDigestKey } from '../../../src/providers/aws/table/digest-key.ts';
import { deleteLeftoverItems, listLeftoverItems } from '../../../src/providers/aws/table/leftovers.ts';
import { writeReport } from '../../../src/providers/aws/table/report.ts';
import type { ClusterRef } from '../../../src/providers/refs.ts';
import { createMemoryTable } from '../table/memory-table.ts';
import { cleanMoto } from './clean-moto.ts';
import { templateText } from './cloudformation-template.ts';
import type { StandIn } from './stand-ins.ts';

/** The infrastructure port over a stand-in for AWS: the shipped templates, groups that launch, hooks that hold. */

const { signal } = new AbortController();
const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };

export type Aws = Awaited<ReturnType<typeof startAws>>;

/** An account with the stack that skep needs first, on moto or on another stand-in. */
export async function startAws(start: () => Promise<StandIn> = cleanMoto) {
  const { url, end: endStandIn } = await start();
  const at = { region: 'us-east-1', endpoint: url, credentials };
  const [cloudformation, autoscaling] = [new CloudFormationClient(at), new AutoScalingClient(at)];
  await cloudformation.send(
    new CreateStackCommand({
      StackName: 'skep-account',
      TemplateBody: templateText('account'),
      Capabilities: ['CAPABILITY_NAMED_IAM'],
    }),
  );
  while ((await listStacks(cloudformation, signal)).get('skep-account')?.status !== 'CREATE_COMPLETE') await sleep(5);
  /** Sends one request to EC2, without an SDK that nothing else needs. */
  async function ec2(body: Readonly<Record<string, string>>): Promise<string> {
    const authorization = 'AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/ec2/aws4_request, Signature=x';
    const answered = await fetch(url, {
      method: 'POST',
      headers: { authorization },
      body: new URLSearchParams({ Version: '2016-11-15', ...body }),
    });
    return answered.text();
  }
  async function end(): Promise<void> {
    cloudformation.destroy();
    autoscaling.destroy();
    await endStandIn();
  }
  return { url, cloudformation, autoscaling, ec2, end };
}

export interface Overrides {
  readonly type?: string;
  readonly web?: number | null;
  readonly zones?: readonly string[];
  readonly aws?: object;
}
export function refOf(
  cluster: ClusterName,
  { type = 't3.medium', web = 2, zones = [], aws = {} }: Overrides = {},
): ClusterRef {
  const spec = clusterSpecSchema.parse({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: cluster, labels: { env: 'test' } },
    spec: {
      provider: 'aws',
      managers: { count: 3 },
      workers: web === null ? [] : [{ name: 'web', count: web, zones, machine: { instanceType: type } }],
      aws: {
        region: 'us-east-1',
        image: { id: 'ami-12c6146b' },
        agent: { source: 'https://example.com/agent.tgz', sha256: '0'.repeat(64) },
        ...aws,
      },
    },
  });
  return { cluster, spec, path: 'one.yaml', term: 1 };
}
/** What a provider's infrastructure needs, with a table of its own. */
function partsOn({ cloudformation, autoscaling }: Pick<Aws, 'cloudformation' | 'autoscaling'>, owner: string) {
  const table = createMemoryTable();
  const left: string[] = [];
  const times = { pollMs: 10, responseTimeoutMs: 30, startTimeoutMs: 30, executeTimeoutMs: 30 };
  const arnOf = (_: string, machine: MachineId) => `arn:aws:ec2:us-east-1:123456789012:instance/${machine}`;
  const poller = createAgentPoller({ table, arnOf, clock: systemClock, random: systemRandom, times });
  // Without the pauses of the shipped sweeps.
  const sweep = (stop: AbortSignal) =>
    callAws('AWS', stop, async () => {
      const stacks = await listStacks(cloudformation, stop);
      return { stacks, groups: await listGroups(autoscaling, [...stacks.keys()].filter(isPoolStack), stop) };
    });
  const options = {
    ...{ owner, table: 'skep', cloudformation, autoscaling, sweep, poller, clock: systemClock },
    region: () => cloudformation.config.region(),
    leave: async (_: unknown, machine: MachineId) => {
      left.push(machine);
      return ok(undefined);
    },
    bootFailures: (at: ClusterName, machines: readonly MachineId[], stop: AbortSignal) =>
      readBootFailures(
        table,
        at,
        machines.map((id) => arnOf(at, id)),
        stop,
      ),
    async countLeftovers(name: ClusterName, stop: AbortSignal) {
      const keys = await listLeftoverItems({ table, arnOf }, name, stop);
      return keys.ok ? ok(keys.value.length) : keys;
    },
    deleteLeftovers: (at: Parameters<typeof deleteLeftoverItems>[1], stop: AbortSignal) =>
      deleteLeftoverItems({ table, arnOf }, at, stop),
    images: { named: async (what: string) => fail({ kind: 'gone', what }) },
    ...{ specs: '/', variable: () => undefined },
    digestKey: (at: { readonly cluster: ClusterName; readonly term: number }, stop: AbortSignal) =>
      getOrCreateDigestKey(table, at.cluster, { key: 'a key of theirs', term: at.term }, stop),
    templates: createStoredTemplates({ credentials: async () => credentials }),
  } satisfies AwsInfrastructureOptions;
  return { options, table, left, arnOf };
}
export function providerOn(aws: Aws, owner = 'me', images?: AwsInfrastructureOptions['images']) {
  const { options, table, left } = partsOn(aws, owner);
  return { infrastructure: createAwsInfrastructure({ ...options, ...(images && { images }) }), table, left };
}
/** As `providerOn`, with the calls to EC2. `clock` decides when they are repeated. */
export function providerWithEc2(aws: Aws, clock: Clock = systemClock, patch = (calls: SignedCalls) => calls) {
  const { options } = partsOn(aws, 'me');
  const calls = patch(createSignedCalls(aws.cloudformation, Date.now));
  const stacksAndGroups = createAwsInfrastructure({
    ...options,
    portsWithoutTarget: createTargetHealthReader(calls, clock),
  });
  return { infrastructure: withEc2(stacksAndGroups, { calls, autoscaling: aws.autoscaling, clock }) };
}
/** As `providerWithEc2`, and compares the resources inside the stacks. */
export function providerWithDrift(aws: Aws, clock: Clock) {
  const calls = createSignedCalls(aws.cloudformation, Date.now);
  const stacksAndGroups = createAwsInfrastructure({
    ...partsOn(aws, 'me').options,
    portsWithoutTarget: createTargetHealthReader(calls, clock),
    drift: createDriftReader({ ...aws, calls }, clock),
  });
  return { infrastructure: withEc2(stacksAndGroups, { calls, autoscaling: aws.autoscaling, clock }) };
}
export type Subject = ReturnType<typeof providerOn>;
type Port = ReturnType<typeof providerWithEc2>;

/** For clusters with a template of their own, in the directory `specs`, and with `variables` in the environment. `report`: writes a report as the machine's agent would. */
export function ownProviderOn(aws: Aws, specs: string, variables: Readonly<Record<string, string>> = {}) {
  const { options, table, arnOf } = partsOn(aws, 'me');
  async function report(cluster: ClusterName, machine: MachineId): Promise<void> {
    const from = { arn: arnOf('', machine), now: systemClock.now() };
    const said = { machine, look: 0, address: null, engine: null, request: null, leaving: null };
    await writeReport(table, cluster, from, said, signal);
  }
  return {
    infrastructure: createAwsInfrastructure({ ...options, specs, variable: (name) => variables[name] }),
    report,
  };
}

export async function see({ infrastructure }: Port, at: ClusterRef): Promise<InfrastructureView> {
  const look = await infrastructure.observe(at, signal);
  if (!look.ok) throw new Error(JSON.stringify(look.problem));
  return look.value;
}
/** Repeats the step until nothing differs, as the controller does. */
export async function settle(subject: Port, at: ClusterRef): Promise<InfrastructureView> {
  for (let pass = 0; pass < 8; pass++) {
    let view = await see(subject, at);
    for (; view.shared.underWay; view = await see(subject, at)) await sleep(5);
    if (view.shared.state === 'ready') return view;
    const done = await subject.infrastructure.ensure(at, { forwardTo: [] }, signal);
    // Something else changed the stack, or our own change was answered late: look again, as the controller does.
    if (!done.ok && done.problem.kind !== 'conflict') throw new Error(JSON.stringify(done.problem));
  }
  throw new Error(JSON.stringify((await see(subject, at)).shared));
}
