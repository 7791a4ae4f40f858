import type { StackStatus } from '@aws-sdk/client-cloudformation';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { SUSPENDED } from '../../../src/providers/aws/autoscaling/processes.ts';
import { desiredBalancer } from '../../../src/providers/aws/balancer/view.ts';
import type { DesiredStack } from '../../../src/providers/aws/cloudformation/desired-stack.ts';
import { lastFailure } from '../../../src/providers/aws/cloudformation/failure.ts';
import { type AwsInfrastructureOptions, createAwsInfrastructure } from '../../../src/providers/aws/infrastructure.ts';
import { targetsPrefix } from '../../../src/providers/aws/names.ts';
import { desiredBase, desiredPools } from '../../../src/providers/aws/shipped/desired-stacks.ts';
import { createSweeps } from '../../../src/providers/aws/sweeps.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const { signal } = new AbortController();
const cluster = 'one' as ClusterName;
const specWith = (aws: object) =>
  anAwsSpec({ balancer: { follow: true }, ...aws }, { workers: [{ name: 'web', count: 1 }] });
const ref = { cluster, spec: specWith({}), path: 'one.yaml', term: 1 };
const TARGETS = `arn:aws:elasticloadbalancing:eu-west-3:1:targetgroup/${targetsPrefix(cluster)}80TCP/1`;
const BASE = { Subnets: 'subnet-1', WorkerSecurityGroups: 'sg-1', ManagerSecurityGroups: 'sg-1' };

/** The stacks of a healthy cluster with a load balancer, and their outputs. */
function healthyStacks(): readonly (readonly [Pick<DesiredStack, 'name' | 'parameters' | 'tags'>, object])[] {
  const options = { owner: 'me', table: 'skep', image: { id: ref.spec.spec.aws?.image?.id ?? '', fault: null } };
  const base = desiredBase(ref, options);
  const stacks = new Map([[base.name, { status: 'CREATE_COMPLETE', outputs: BASE }]]);
  const balancer = desiredBalancer(ref, { stacks, groups: new Map() } as never, ['80/tcp'], 'me');
  if (!balancer) throw new Error('no load balancer');
  return [
    [{ name: 'skep-account', parameters: { TableName: 'skep' }, tags: {} }, { StackRole: 'role' }],
    [base, BASE],
    [balancer, { Address: 'lb.example', Targets80TCP: TARGETS, Follows80: '80/tcp', ListenerRules: 'true' }],
    ...desiredPools(ref, BASE, options).map(
      (pool) => [pool, { LaunchTemplateVersion: '1', MachineHash: pool.parameters.MachineHash }] as const,
    ),
  ];
}
const STACKS = healthyStacks();

/** How AWS describes one stack during one reconciliation. */
interface Report {
  readonly status: StackStatus;
  readonly hasOutputs: boolean;
  readonly hasProtection: boolean;
  /** What the first read lacks. A second read has it. */
  readonly omitted: 'nothing' | 'stack' | 'Tags' | 'Parameters' | 'EnableTerminationProtection' | 'group' | 'instances';
}
const COMPLETE: Report = { status: 'UPDATE_COMPLETE', hasOutputs: true, hasProtection: true, omitted: 'nothing' };

/** The provider, over an account in which the cluster never changes, however AWS describes it. */
function openAccount() {
  const writes: string[] = [];
  const state = {
    reports: [] as readonly Report[],
    deleted: '',
    groupReads: 0,
    readsById: 0,
    unprotected: new Set<string>(),
  };
  const reportOf = (name: string): Report =>
    state.reports[STACKS.findIndex(([stack]) => stack.name === name)] ?? COMPLETE;
  const list = (values: object, key: string, value: string) =>
    Object.entries(values).map(([each, text]) => ({ [key]: each, [value]: text }));

  function describeStacks(id: string | undefined) {
    if (id) state.readsById++;
    const found = STACKS.filter(([{ name }]) => name !== state.deleted && (id?.endsWith(`/${name}`) ?? true));
    if (found.length === 0)
      throw Object.assign(new Error(`Stack with id ${id} does not exist`), { name: 'ValidationError' });
    return found.flatMap(([{ name, parameters, tags }, outputs]) => {
      const { status, hasOutputs, hasProtection, omitted } = reportOf(name);
      const stack = {
        ...{
          StackName: name,
          StackId: `arn:aws:cloudformation:eu-west-3:123456789012:stack/${name}`,
          StackStatus: status,
        },
        ...{ Parameters: list(parameters, 'ParameterKey', 'ParameterValue'), Tags: list(tags, 'Key', 'Value') },
        ...(hasOutputs && { Outputs: list(outputs, 'OutputKey', 'OutputValue') }),
        ...(hasProtection && { EnableTerminationProtection: !state.unprotected.has(name) }),
      };
      return id ? [stack] : omitted === 'stack' ? [] : [{ ...stack, [omitted]: undefined }];
    });
  }
  function describeGroups(names: readonly string[]) {
    const isFirst = state.groupReads++ === 0;
    return STACKS.filter(([{ name }]) => names.includes(name)).flatMap(([{ name, parameters }]) => {
      const omitted = isFirst ? reportOf(name).omitted : 'nothing';
      const instance = { InstanceId: `i-${name}`, LifecycleState: 'InService', LaunchTemplate: { Version: '1' } };
      const group = {
        ...{ AutoScalingGroupName: name, DesiredCapacity: 1, MinSize: 0, MaxSize: Number(parameters.MaxSize) },
        ...{ HealthCheckType: 'EC2', NewInstancesProtectedFromScaleIn: true, VPCZoneIdentifier: 'subnet-1' },
        ...{ LaunchTemplate: { Version: '1' }, SuspendedProcesses: SUSPENDED.map((ProcessName) => ({ ProcessName })) },
        TargetGroupARNs: name.endsWith('web') ? [TARGETS] : [],
        Instances: omitted === 'instances' ? [] : [instance],
      };
      return omitted === 'group' ? [] : [group];
    });
  }
  async function send({
    constructor: { name },
    input,
  }: {
    input: { StackName?: string; AutoScalingGroupNames?: string[] };
  }) {
    if (name === 'DescribeStacksCommand') return { Stacks: describeStacks(input.StackName) };
    if (name === 'DescribeAutoScalingGroupsCommand')
      return { AutoScalingGroups: describeGroups(input.AutoScalingGroupNames ?? []) };
    if (!name.startsWith('Describe')) writes.push(name.replace('Command', ''));
    if (name === 'UpdateTerminationProtectionCommand') state.unprotected.delete(input.StackName ?? '');
    return {};
  }

  let time = 0;
  const clock = { ...createFakeClock(), monotonic: () => (time += 2_000) };
  const clients = { cloudformation: { send }, autoscaling: { send }, clock } as unknown as AwsInfrastructureOptions;
  const sweeps = createSweeps(clients);
  const infrastructure = createAwsInfrastructure({
    ...clients,
    ...{ owner: 'me', table: 'skep', region: async () => 'eu-west-3' },
    sweep(stop) {
      state.groupReads = 0;
      return sweeps.read(stop);
    },
    poller: { reports: async () => ok([]) } as never,
    bootFailures: async () => ok([]),
  });
  /** Observes, and then takes every step that the planner could ask for. */
  async function reconcile(reports: readonly Report[], at = ref) {
    state.reports = reports;
    const view = await infrastructure.observe(at, signal);
    await infrastructure.ensure(at, { forwardTo: [] }, signal);
    await infrastructure.followPorts?.(at, { ports: ['80/tcp'], forwardTo: [] }, signal);
    return view;
  }
  return { reconcile, writes, state };
}

describe('a healthy cluster of which AWS reports too little', () => {
  const report = fc.record<Report>({
    status: fc.constantFrom(
      ...(['UPDATE_COMPLETE', 'UPDATE_COMPLETE', 'UPDATE_IN_PROGRESS', 'UPDATE_ROLLBACK_IN_PROGRESS'] as const),
      ...(['UPDATE_ROLLBACK_COMPLETE', 'UPDATE_FAILED', 'UPDATE_ROLLBACK_FAILED'] as const),
    ),
    hasOutputs: fc.boolean(),
    hasProtection: fc.boolean(),
    omitted: fc.constantFrom(
      'nothing',
      'stack',
      'Tags',
      'Parameters',
      'EnableTerminationProtection',
      'group',
      'instances',
    ),
  });
  const reports = fc.array(fc.oneof(fc.constant(COMPLETE), report), {
    minLength: STACKS.length,
    maxLength: STACKS.length,
  });

  it('is never changed, and loses no machine', () =>
    fc.assert(
      fc.asyncProperty(fc.array(reports, { minLength: 1, maxLength: 3 }), async (history) => {
        const { reconcile, writes } = openAccount();
        expect(await reconcile([])).toMatchObject({ value: { shared: { state: 'ready' } } });
        for (const each of history) expect(await reconcile(each)).toMatchObject({ value: { machines: [{}, {}] } });
        expect(writes).toEqual([]);
      }),
      { numRuns: 60 },
    ));

  it('is not ready while the outputs of its base stack are unknown', async () => {
    const view = await openAccount().reconcile([COMPLETE, { ...COMPLETE, hasOutputs: false }]);
    expect(view).toMatchObject({
      value: { shared: { state: 'partial', underWay: expect.stringContaining('outputs') } },
    });
  });
});

describe('termination protection that no listing reports', () => {
  const reports = STACKS.map((): Report => ({ ...COMPLETE, omitted: 'EnableTerminationProtection' }));

  it('is reported as a difference, and switched on once', async () => {
    const { reconcile, writes, state } = openAccount();
    state.unprotected.add('skep-one-Base');
    const views = [await reconcile(reports), await reconcile(reports)];
    expect(views).toMatchObject([
      { value: { shared: { state: 'partial', differences: [expect.stringContaining('protection is off')] } } },
      { value: { shared: { state: 'ready' } } },
    ]);
    expect(writes).toEqual(['UpdateTerminationProtection']);
  });

  it('is read again only after minutes, which finds a change in the console', async () => {
    const { reconcile, writes, state } = openAccount();
    await reconcile(reports);
    state.unprotected.add('skep-one-Pool-web');
    await reconcile(reports);
    expect([state.readsById, writes]).toEqual([3, []]);
    for (let i = 0; i < 12; i++) await reconcile(reports);
    expect(writes).toEqual(['UpdateTerminationProtection']);
  });
});

describe('the pools are detached from the load balancer', () => {
  it('once CloudFormation confirms that its stack is gone', async () => {
    const { reconcile, writes, state } = openAccount();
    await reconcile([]);
    state.deleted = 'skep-one-Balancer';
    await reconcile([], { ...ref, spec: specWith({ balancer: undefined }) });
    expect(writes).toEqual(['DetachLoadBalancerTargetGroups']);
  });

  it('and it is deleted if the spec drops it, even without its outputs', async () => {
    const { reconcile, writes } = openAccount();
    const failed = { ...COMPLETE, status: 'UPDATE_ROLLBACK_FAILED', hasOutputs: false } as const;
    await reconcile([COMPLETE, COMPLETE, failed], { ...ref, spec: specWith({ balancer: undefined }) });
    expect(writes).toEqual(['DetachLoadBalancerTargetGroups', 'UpdateTerminationProtection', 'DeleteStack']);
  });
});

it('a cluster whose spec names another account is neither observed nor changed', async () => {
  const { reconcile, writes } = openAccount();
  const view = await reconcile([], { ...ref, spec: specWith({ accountId: '210987654321', balancer: undefined }) });
  expect([view, writes]).toMatchObject([{ problem: { kind: 'refused', field: 'spec.aws.accountId' } }, []]);
});

it('a rollback without a failed resource is explained by its own event', async () => {
  const own = { PhysicalResourceId: 'arn', ClientRequestToken: 'token' };
  const StackEvents = [
    { ...own, ResourceStatus: 'ROLLBACK_COMPLETE' },
    { ...own, ResourceStatus: 'ROLLBACK_IN_PROGRESS', ResourceStatusReason: 'No export named vpc found.' },
    { ...own, ResourceStatus: 'CREATE_IN_PROGRESS' },
  ];
  const failure = await lastFailure({ send: async () => ({ StackEvents }) } as never, 'arn', signal);
  expect(failure).toMatchObject({ cause: expect.stringContaining('No export named vpc'), token: 'token' });
});
