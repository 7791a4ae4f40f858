import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import type { CloudFormationClient, StackStatus } from '@aws-sdk/client-cloudformation';
import { describe, expect, it } from 'vitest';
import { balancerChangeOf } from '../../../src/controller/status/endpoints.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { BALANCER_DRAIN_S } from '../../../src/model/sites/proxy-health.ts';
import type { Group } from '../../../src/providers/aws/autoscaling/groups.ts';
import { createBalancer } from '../../../src/providers/aws/balancer/balancer.ts';
import { desiredBalancer, groupsOf, viewPorts } from '../../../src/providers/aws/balancer/view.ts';
import { changeName } from '../../../src/providers/aws/cloudformation/desired-stack.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const { signal } = new AbortController();
const spec = anAwsSpec({ balancer: { follow: true } }, { workers: [{ name: 'web', count: 2 }] });
const ref = { cluster: 'one' as ClusterName, spec, path: 'one.yaml', term: 1 };
const aStack = (name: string, over: Partial<DescribedStack> = {}): DescribedStack => ({
  ...{ name, id: `arn:${name}`, status: 'CREATE_COMPLETE', parameters: {}, outputs: {}, tags: {}, isProtected: false },
  ...over,
});
const base = aStack('skep-one-Base', { outputs: { Subnets: 'subnet-1,subnet-2', WorkerSecurityGroups: 'sg-1,sg-2' } });
const aGroup = (pool: string, ...targetGroups: readonly string[]) =>
  ({ name: `skep-one-Pool-${pool}`, targetGroups }) as unknown as Group;
const byName = <T extends { readonly name: string }>(...all: readonly T[]) =>
  new Map(all.map((one) => [one.name, one]));

/** The balancer as it is with these ports, and groups that register with all of its target groups. */
function withPorts(ports: readonly string[], over: Partial<DescribedStack> = {}) {
  const bare = { stacks: byName(base), groups: byName(aGroup('web')) };
  const desired = desiredBalancer(ref, bare, ports, 'me');
  if (!desired) throw new Error('no balancer');
  const { Outputs } = JSON.parse(desired.template) as { Outputs: Record<string, { Value: unknown }> };
  const told = Object.entries(Outputs).map(([key, { Value }]) => [
    key,
    typeof Value === 'string' ? Value : `arn:${key}`,
  ]);
  const outputs = Object.fromEntries(told) as Record<string, string>;
  const stack = aStack(desired.name, { outputs, tags: desired.tags, parameters: { VpcId: 'vpc-1' }, ...over });
  const targets = Object.values(outputs).filter((value) => value.startsWith('arn:Targets'));
  return {
    stack,
    desired,
    sweep: { stacks: byName(base, stack), groups: byName(aGroup('web', ...targets), aGroup('managers')) },
  };
}
type Sweep = ReturnType<typeof withPorts>['sweep'];

/** What is asked of AWS, in order, and what comes of it. */
async function follow(sweep: Sweep, ports: readonly string[], events: readonly object[] = [], of = ref) {
  const asked: string[] = [];
  const answers: Readonly<Record<string, object>> = {
    DescribeChangeSetCommand: { Status: 'CREATE_COMPLETE', ExecutionStatus: 'AVAILABLE', Changes: [] },
    GetTemplateSummaryCommand: { Parameters: [{ ParameterKey: 'VpcId' }] },
    DescribeStackResourcesCommand: { StackResources: [{ PhysicalResourceId: 'vpc-1' }] },
    DescribeStackEventsCommand: { StackEvents: events },
  };
  const send = async ({
    constructor: { name },
    input,
  }: { input: { TargetGroupARNs?: readonly string[] } } & object) => {
    if (!/^(Describe|Get)/.test(name))
      asked.push([name.replace('Command', ''), ...(input.TargetGroupARNs ?? [])].join(' '));
    return answers[name] ?? {};
  };
  const clock = createFakeClock();
  const [cloudformation, autoscaling] = [
    { send } as unknown as CloudFormationClient,
    { send } as unknown as AutoScalingClient,
  ];
  const balancer = createBalancer({ owner: 'me', cloudformation, autoscaling, clock });
  return { done: await balancer.follow(of, ports, { sweep, role: 'role' }, signal), asked };
}
const CHANGE = ['CreateChangeSet', 'ExecuteChangeSet'];

/** The same cluster, whose document no longer wants a balancer. */
const without = { ...ref, spec: anAwsSpec({}, { workers: [{ name: 'web', count: 2 }] }) };

describe('the load balancer of a cluster', () => {
  const { stack, desired, sweep } = withPorts(['80/tcp']);

  it('is created for the first port, and left unchanged while it matches the spec', async () => {
    const none = { stacks: byName(base), groups: sweep.groups };
    expect(viewPorts(ref, none, 'me')).toEqual({ at: null, open: [], closed: [] });
    expect((await follow(none, ['80/tcp'])).asked).toEqual(CHANGE);
    expect(viewPorts(ref, sweep, 'me')).toEqual({ at: 'arn:Address', open: ['80/tcp'], closed: [] });
    expect((await follow(sweep, ['80/tcp'])).asked).toEqual([]);
  });

  it('detaches Auto Scaling groups before deleting their target groups, because launches would fail otherwise', async () => {
    expect((await follow(sweep, ['81/tcp'])).asked).toEqual([
      'DetachLoadBalancerTargetGroups arn:Targets80TCP',
      ...CHANGE,
    ]);
    expect((await follow(sweep, [], [], without)).asked).toEqual([
      'DetachLoadBalancerTargetGroups arn:Targets80TCP',
      'DeleteStack',
    ]);
  });

  it('keeps its address when the last port is removed, and is not created without a port', async () => {
    expect((await follow(sweep, [])).asked).toEqual(['DetachLoadBalancerTargetGroups arn:Targets80TCP', ...CHANGE]);
    expect((await follow({ stacks: byName(base), groups: sweep.groups }, [])).asked).toEqual([]);
  });

  it('forwards to a pool that was added, and no longer to a deselected pool', async () => {
    const groups = byName(aGroup('web'), aGroup('managers', 'arn:Targets80TCP', 'arn:theirs'));
    const astray = { ...sweep, groups };
    expect(viewPorts(ref, astray, 'me')?.difference).toMatch(/does not forward to the declared pools/);
    expect((await follow(astray, ['80/tcp'])).asked).toEqual([
      'AttachLoadBalancerTargetGroups arn:Targets80TCP',
      'DetachLoadBalancerTargetGroups arn:Targets80TCP',
    ]);
  });

  it('is not modified while a CloudFormation operation is in progress', async () => {
    const busy = withPorts(['80/tcp'], { status: 'UPDATE_IN_PROGRESS' });
    expect(viewPorts(ref, busy.sweep, 'me')?.underWay).toBe('skep-one-Balancer is UPDATE_IN_PROGRESS');
    expect((await follow(busy.sweep, [])).asked).toEqual([]);
  });

  it.each<[string, StackStatus]>([
    ['failed to update', 'UPDATE_ROLLBACK_COMPLETE'],
    ['failed to create', 'ROLLBACK_COMPLETE'],
  ])(
    'that %s reports why, and tries a different change immediately but the same change after a delay',
    async (_, status) => {
      const isNew = status === 'ROLLBACK_COMPLETE';
      const failed = { ...stack, status, ...(isNew && { outputs: {} }) };
      const at = { ...sweep, stacks: byName(base, failed) };
      const next = desiredBalancer(ref, at, ['443/tcp@arn:aws:acm:x'], 'me');
      if (!next) throw new Error('no balancer');
      const token = isNew ? changeName({ ...next, parameters: failed.parameters }, null) : changeName(next, failed);
      const events = [
        {
          LogicalResourceId: 'Listener443',
          ResourceStatus: 'CREATE_FAILED',
          ResourceStatusReason: 'no such certificate',
          Timestamp: new Date(createFakeClock().now()),
          ClientRequestToken: `${token}-1`,
        },
        { PhysicalResourceId: failed.id, ResourceStatus: 'UPDATE_IN_PROGRESS' },
      ];
      const { done, asked } = await follow(at, ['443/tcp@arn:aws:acm:x'], events);
      expect(done).toMatchObject({
        problem: { kind: 'refused', detail: expect.stringContaining('no such certificate') },
      });
      expect(asked).toEqual([]);
      expect((await follow(at, ['444/tcp'], events)).asked.at(-1)).toBe(isNew ? 'DeleteStack' : 'ExecuteChangeSet');
    },
  );

  it("uses the machines' subnets or its own, and is internet-facing unless it is internal", () => {
    const network = { vpcId: 'vpc-0a1b2c3d', subnetIds: ['subnet-0a1b2c3d'] };
    const made = (more: object) => {
      const at = { ...ref, spec: anAwsSpec({ network, balancer: { follow: true, ...more } }) };
      const { Resources } = JSON.parse(desiredBalancer(at, sweep, ['80/tcp'], 'me')?.template ?? '');
      return Resources.Balancer.Properties;
    };
    expect(made({})).toMatchObject({ Subnets: ['subnet-1', 'subnet-2'], Scheme: 'internet-facing' });
    const own = { subnetIds: ['subnet-0a1b2c3e'], scheme: 'internal' };
    expect(made(own)).toMatchObject({ Subnets: own.subnetIds, Scheme: 'internal' });
  });

  it("rejects more ports than a load balancer supports, and another owner's stack", async () => {
    const many = Array.from({ length: 51 }, (_, i) => `${8_000 + i}/tcp`);
    expect((await follow(sweep, many)).done).toMatchObject({
      problem: { detail: expect.stringMatching(/at most 50 ports, but 51/) },
    });
    const theirs = { ...sweep, stacks: byName(base, aStack(desired.name)) };
    for (const ports of [['80/tcp'], []]) expect((await follow(theirs, ports)).asked).toEqual([]);
  });
});

describe('the targets of the load balancer', () => {
  const withSpec = (balancer: object, more: object) => ({
    ...ref,
    spec: anAwsSpec({ balancer: { follow: true, ...balancer } }, more),
  });
  const { sweep } = withPorts(['80/tcp']);

  it.each([
    [2, [], ['web']],
    [0, [], ['web', 'managers']],
    [0, ['web'], ['web']],
  ])('with %i workers and the pools %j are %j', (count, pools, expected) => {
    const targets = groupsOf(withSpec({ pools }, { workers: [{ name: 'web', count }] }), sweep).filter(
      ({ isTarget }) => isTarget,
    );
    expect(targets.map(({ group }) => group.name)).toEqual(expected.map((pool) => `skep-one-Pool-${pool}`));
  });

  it('include the managers until a worker can take over', () => {
    const groups = byName(aGroup('web', 'arn:Targets80TCP'), aGroup('managers', 'arn:Targets80TCP'));
    const differences = [false, true].map(
      (mayDetach) => viewPorts(ref, { ...sweep, groups }, 'me', mayDetach)?.difference,
    );
    expect(differences).toEqual([undefined, expect.stringContaining('declared pools')]);
  });

  it("are checked at the proxy's health path on ports 80 and 443 if a stack has routes, and may be in any zone", () => {
    const routes = [{ host: 'shop.example.org', service: 'web', port: 80 }];
    const routed = withSpec({ crossZone: true }, { stacks: [{ name: 'shop', compose: ['shop.yaml'], routes }] });
    const { Resources } = JSON.parse(
      desiredBalancer(routed, sweep, ['80/tcp', '443/tcp', '8080/tcp'], 'me')?.template ?? '',
    );
    const checks = [80, 443, 8080].map((port) => Resources[`Targets${port}TCP`].Properties);
    expect(checks.map(({ HealthCheckPort, HealthCheckPath }) => [HealthCheckPort, HealthCheckPath])).toEqual([
      ['80', '/.skep/health'],
      ['80', '/.skep/health'],
      [undefined, undefined],
    ]);
    const keepsConnections = { Key: 'target_health_state.unhealthy.connection_termination.enabled', Value: 'false' };
    for (const { TargetGroupAttributes } of checks.slice(0, 2))
      expect(TargetGroupAttributes).toContainEqual(keepsConnections);
    expect(checks[2].TargetGroupAttributes).not.toContainEqual(keepsConnections);
    const {
      HealthCheckIntervalSeconds: intervalS,
      HealthCheckTimeoutSeconds: timeoutS,
      UnhealthyThresholdCount: count,
    } = checks[0];
    expect(intervalS * count + timeoutS).toBeLessThan(BALANCER_DRAIN_S);
    expect(Resources.Balancer.Properties.LoadBalancerAttributes).toEqual([
      { Key: 'load_balancing.cross_zone.enabled', Value: 'true' },
    ]);
  });
});

describe('a change of the load balancer', () => {
  const { sweep } = withPorts(['80/tcp']);
  const spec = anAwsSpec({ balancer: { follow: true, listeners: [{ port: 443, to: 443 }] } });
  const ports = viewPorts({ ...ref, spec }, sweep, 'me');
  const step = { kind: 'follow-ports', ports: [], forwardTo: [], why: 'a port is missing' } as const;
  const changeOf = (view: object | undefined, batch: readonly object[] = [], failed: readonly object[] = []) =>
    balancerChangeOf({
      desired: { spec },
      observed: { infrastructure: { ok: true, value: { ports: view } } },
      plan: { batch },
      failed,
    } as never).balancerChange;

  it('is in the status until a new listener exists, which is no endpoint before that', () =>
    expect([changeOf(ports), ports?.declared]).toEqual([
      { because: expect.stringContaining('differs'), hasFailed: false },
      undefined,
    ]));

  it('is in the status while it is planned, in progress or refused', () => {
    const settled = viewPorts(ref, sweep, 'me', false);
    const failed = [{ step, problem: { kind: 'refused', detail: 'quota' } }];
    const changes = [
      changeOf(settled),
      changeOf(settled, [step]),
      changeOf({ underWay: 'x' }),
      changeOf(settled, [step], failed),
    ];
    expect(changes.map((change) => change?.hasFailed)).toEqual([undefined, false, false, true]);
  });
});
