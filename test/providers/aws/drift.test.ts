import { readFileSync } from 'node:fs';
import type { DescribeAutoScalingGroupsCommandOutput } from '@aws-sdk/client-auto-scaling';
import { CreateStackCommand, type DescribeStacksCommandOutput, type Stack } from '@aws-sdk/client-cloudformation';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { ok } from '../../../src/base/result.ts';
import { missingRecordHold } from '../../../src/controller/plan/lifecycle/missing-record.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import { listGroups } from '../../../src/providers/aws/autoscaling/groups.ts';
import { readStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { desiredBase, desiredPools } from '../../../src/providers/aws/shipped/desired-stacks.ts';
import { must, signal } from '../../conformance/subject.ts';
import { type Aws, startAws } from '../../support/aws/aws-provider.ts';
import { parseTemplate } from '../../support/aws/cloudformation-template.ts';
import { changeElb, changeGroup, changeRule, replaceTags, useManagersTemplate } from '../../support/aws/drift-table.ts';
import { type DriftingCluster, driftingCluster, SETTINGS } from '../../support/aws/drifting-cluster.ts';
import { namesOnly, startRegion } from '../../support/aws/region.ts';
import { aDesired, anObserved } from '../../support/planner/builders.ts';
import { isAllowed } from './policies.ts';

const NEW_READS =
  /:(Describe(SecurityGroups|Listeners|LoadBalancers|TargetGroups|LifecycleHooks|Instances)|GetTemplate)$/;
let aws: Aws;
let cluster: DriftingCluster;
let requests: { readonly action: string; readonly resource: string }[];
let respond: (action: string) => Response | false;
let failingStack: string;

beforeEach(async () => {
  [requests, respond, failingStack] = [[], () => false, ''];
  aws = await startAws(() =>
    startRegion({ ...namesOnly(), failsUpdate: (stack) => stack === failingStack }, async (request) => {
      const input = new URLSearchParams(await request.clone().text());
      const action = `${/(\w+)\/aws4_request/.exec(request.headers.get('authorization') ?? '')?.[1]}:${input.get('Action')}`;
      requests.push({
        action,
        resource: input.get('StackName')?.replace(/us-east-1:\d+/, 'eu-west-3:123456789012') ?? '*',
      });
      return respond(action);
    }),
  );
  cluster = driftingCluster(aws, 'one');
});
afterEach(() => aws.end());

const error = (code: string) =>
  new Response(`<ErrorResponse><Error><Code>${code}</Code><Message>No</Message></Error></ErrorResponse>`, {
    status: 400,
  });
const everReported = () =>
  cluster.state.views.flatMap(({ drift = [], notCompared = [] }) => [...drift, ...notCompared]);
const groupOf = async (pool: string) =>
  [...(await listGroups(aws.autoscaling, [cluster.stack(`Pool-${pool}`)], signal)).values()][0];
const stackOf = (part: string) => readStack(aws.cloudformation, cluster.stack(part), signal);
const advisedEdits = async () =>
  ((await cluster.observe()).drift ?? []).flatMap(({ nextSteps }) =>
    nextSteps.flatMap(({ command, text }) => (command ? [] : text)),
  );

/** Changes what DescribeStacks says about one stack. */
function describeAs(part: string, change: (stack: Stack) => void): void {
  aws.cloudformation.middlewareStack.add((next) => async (input) => {
    const result = await next(input);
    for (const stack of (result.output as DescribeStacksCommandOutput).Stacks ?? [])
      if (stack.StackName === cluster.stack(part)) change(stack);
    return result;
  });
}

async function expectPortToClose(): Promise<void> {
  cluster.declare({ aws: { balancer: { follow: true } } });
  expect(await cluster.infrastructure.followPorts?.(cluster.state.ref, { ports: [], forwardTo: [] }, signal)).toEqual({
    ok: true,
  });
  await expect.poll(() => cluster.call('elasticloadbalancing', 'DescribeListeners', {})).not.toContain('<Port>443');
}

describe('no observation reports drift', () => {
  it.each([1, 2])(
    'while a cluster of template version %i is created, scaled, changed, opened, routed and deleted',
    async (templateVersion) => {
      const network = { allow: [{ port: 53, protocol: 'udp', from: ['0.0.0.0/0'] }] };
      for (const overrides of [
        {},
        { web: 2 },
        { web: 3, type: 't3.large' },
        { aws: { network, balancer: { follow: true, from: ['192.0.2.0/24'] } } },
      ]) {
        cluster.declare({ ...overrides, aws: { templateVersion, ...overrides.aws } });
        await cluster.expectAsDeclared();
      }
      const { state } = cluster;
      state.ports = ['443/tcp@arn:aws:acm:us-east-1:123456789012:certificate/0a', '53/udp', '80/tcp'];
      await cluster.expectAsDeclared();
      Object.assign(state.ref.spec.spec, { stacks: [{ name: 'shop', routes: [{ host: 'shop.example.com' }] }] });
      await cluster.expectAsDeclared();
      cluster.declare({ aws: { templateVersion, balancer: undefined } });
      await cluster.expectAsDeclared();
      state.ref = { ...state.ref, isGoing: true };
      await expect
        .poll(
          async () =>
            (await cluster.infrastructure.destroy(state.ref, signal)) && (await cluster.observe()).shared.leftovers,
        )
        .toBe(0);
      expect(everReported()).toEqual([]);
    },
  );

  it('on the stacks of skep 0.3, until a template is edited', async () => {
    const { ref } = cluster.state;
    const options = { owner: 'me', table: 'skep', image: { id: 'ami-12c6146b', fault: null } };
    const released = (file: string) =>
      readFileSync(new URL(`../../fixtures/v0.3/${file}.yaml`, import.meta.url), 'utf8');
    async function create(file: string, { name, parameters, tags }: ReturnType<typeof desiredBase>) {
      const TemplateBody = released(file);
      const Parameters = Object.keys(parseTemplate(TemplateBody).Parameters).map((ParameterKey) => ({
        ParameterKey,
        ParameterValue: parameters[ParameterKey] ?? '',
      }));
      const Tags = Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
      await aws.cloudformation.send(
        new CreateStackCommand({ StackName: name, TemplateBody, Parameters, Tags, Capabilities: ['CAPABILITY_IAM'] }),
      );
      await expect
        .poll(async () => (await readStack(aws.cloudformation, name, signal))?.status)
        .toBe('CREATE_COMPLETE');
    }
    await create('base', desiredBase(ref, options));
    for (const pool of desiredPools(ref, (await stackOf('Base'))?.outputs ?? {}, options)) await create('pool', pool);
    await cluster.expectAsDeclared();
    expect(everReported()).toEqual([]);

    await cluster.editTemplate('Base', 'EnableDnsHostnames: true', 'EnableDnsHostnames: false');
    expect(await advisedEdits()).toEqual([expect.stringContaining('base.yaml of skep 0.3')]);
    await cluster.update('Base', { TemplateBody: released('base') });
    await cluster.expectAsDeclared();
  });
});

describe('a running cluster', () => {
  beforeEach(() => cluster.expectAsDeclared());

  it("makes 160 requests in an idle hour for its resources, all of which the controller's policy allows", async () => {
    const reads = new Map(
      requests.filter(({ action }) => NEW_READS.test(action)).map((each) => [JSON.stringify(each), each]),
    );
    expect(new Set([...reads.values()].map(({ action }) => action)).size).toBe(7);
    for (const read of reads.values()) expect([read, await isAllowed('controller', read)]).toEqual([read, true]);
    requests = [];
    for (let minute = 0; minute < 60; minute++) await cluster.observe(60_000);
    // The worker has no agent, so each observation also asks EC2 whether it runs.
    expect(requests.filter(({ action }) => NEW_READS.test(action))).toHaveLength(160 + 60);
  });

  it('ignores one wrong response, whether it shows drift or hides it', async () => {
    const once = (code: Response) => {
      const responses = [code];
      respond = (action) => (action.endsWith(':DescribeListeners') && responses.pop()) || false;
    };
    const listeners = await cluster.call('elasticloadbalancing', 'DescribeListeners', {});
    once(error('LoadBalancerNotFound'));
    expect((await cluster.observe()).drift).toBeUndefined();
    await changeElb('DeleteListener', 'Listener')(cluster);
    await cluster.observe();
    once(new Response(listeners));
    expect((await cluster.observe()).drift).toHaveLength(1);
  });

  it('calls a denied or empty read not compared, stays ready, and retains what it knew', async () => {
    await changeRule('Authorize', 'Base/Outside', 'tcp 22 0.0.0.0/0')(cluster);
    const { drift } = await cluster.observe();
    const empty = '<DescribeSecurityGroupsResponse><securityGroupInfo/></DescribeSecurityGroupsResponse>';
    respond = (action) => action === 'ec2:DescribeSecurityGroups' && new Response(empty);
    expect(await cluster.observe()).toMatchObject({
      drift,
      notCompared: [{ what: 'security group rules', error: expect.any(String) }],
    });

    respond = (action) =>
      NEW_READS.test(action) && error(action.startsWith('ec2') ? 'UnauthorizedOperation' : 'AccessDenied');
    const restarted = driftingCluster(aws, 'one');
    const upgraded = await restarted.observe();
    expect([upgraded.shared.state, upgraded.drift]).toEqual(['ready', undefined]);
    expect(upgraded.notCompared?.map((gap) => gap.error)).toEqual(Array(5).fill(null));

    respond = () => false;
    const permitted = await restarted.observe();
    expect([permitted.notCompared, permitted.drift]).toEqual([undefined, drift]);
  });

  it("calls the load balancer's rules not compared while its update has failed", async () => {
    failingStack = cluster.stack('Balancer');
    cluster.declare({ aws: { balancer: { listeners: [{ port: 443, to: 8443 }], from: ['192.0.2.0/24'] } } });
    await cluster.infrastructure.followPorts?.(cluster.state.ref, { ports: [], forwardTo: [] }, signal);
    await expect.poll(async () => (await stackOf('Balancer'))?.status).toBe('UPDATE_ROLLBACK_COMPLETE');
    const { drift, notCompared } = await cluster.observe();
    expect([drift, notCompared?.map(({ what }) => what)]).toEqual([
      undefined,
      ['security group rules', 'stack templates'],
    ]);
  });

  it("reports an address that is added to the nodes' SSH group in the controller's stack", async () => {
    const SecurityGroupIngress = [{ IpProtocol: 'tcp', FromPort: 22, ToPort: 22, SourceSecurityGroupId: 'sg-0a' }];
    const TemplateBody = JSON.stringify({
      Resources: {
        Ssh: { Type: 'AWS::EC2::SecurityGroup', Properties: { GroupDescription: 'SSH', SecurityGroupIngress } },
      },
      Outputs: { NodeSecurityGroup: { Value: { Ref: 'Ssh' } } },
    });
    await aws.cloudformation.send(new CreateStackCommand({ StackName: cluster.stack('Controller'), TemplateBody }));
    await expect.poll(async () => (await stackOf('Controller'))?.status).toBe('CREATE_COMPLETE');
    await changeRule('Authorize', 'Controller/Ssh', 'tcp 22 0.0.0.0/0')(cluster);
    expect((await cluster.observe()).drift).toMatchObject([
      { stack: cluster.stack('Controller'), reason: 'OpenToWorld' },
    ]);
  });

  it('detaches its pools from a deleted target group, which would block their launches, and deletes no stack', async () => {
    await changeElb('DeleteLoadBalancer', 'LoadBalancer')(cluster);
    await changeElb('DeleteTargetGroup', 'TargetGroup')(cluster);
    const { ports } = await cluster.reconcile();
    expect([ports?.isDeleted, ports?.withoutTarget, (await groupOf('web'))?.targetGroups]).toEqual([
      true,
      undefined,
      [],
    ]);
    expect(requests.map(({ action }) => action)).not.toContain('cloudformation:DeleteStack');

    respond = (action) => NEW_READS.test(action) && error('AccessDenied');
    expect((await driftingCluster(aws, 'one').reconcile()).ports?.withoutTarget).toEqual([443]);
  });

  it('is as declared after the spec edits that keep added rules, which are offered only if the spec accepts them', async () => {
    const rules = [
      ['Base/Outside', 'tcp 5432 192.0.2.0/24'],
      ['Base/Outside', 'tcp 8000-8100 192.0.2.0/24'],
      ['Base/Managers', 'tcp 2377 192.0.2.0/24'],
      ['Balancer/Outside', 'tcp 443 198.51.100.0/24'],
    ] as const;
    for (const [group, rule] of rules) await changeRule('Authorize', group, rule)(cluster);
    const edits = (await advisedEdits()).map((text) => /add (.*) to spec\.aws\.([\w.]+)/.exec(text) ?? []);
    expect(edits.map(([, , field]) => field)).toEqual(['network.allow', 'balancer.from']);
    for (const [group, rule] of rules) await changeRule('Revoke', group, rule)(cluster);
    const [allow, from] = edits.map(([, value = '']) => [parse(value)]);
    cluster.declare({ aws: { network: { allow }, balancer: { ...SETTINGS.balancer, from } } });
    await cluster.expectAsDeclared();
    const groups = await cluster.call('ec2', 'DescribeSecurityGroups', {});
    for (const kept of ['>5432<', '192.0.2.0/24', '198.51.100.0/24']) expect(groups).toContain(kept);
  });

  it("is as declared after the spec edit that keeps an instance's type, and the replacement of that instance", async () => {
    const InstanceId = cluster.worker() as MachineId;
    await cluster.call('ec2', 'StopInstances', { 'InstanceId.1': InstanceId });
    await cluster.call('ec2', 'ModifyInstanceAttribute', { InstanceId, 'InstanceType.Value': 'm5.large' });
    await cluster.call('ec2', 'StartInstances', { 'InstanceId.1': InstanceId });
    const [, type = ''] = /machine.instanceType: (\S+) for pool web/.exec(`${await advisedEdits()}`) ?? [];
    cluster.declare({ type });
    await cluster.expectAsDeclared();
    await expect
      .poll(async () => {
        must(await cluster.infrastructure.removeMachine(cluster.state.ref, InstanceId, signal));
        return (await cluster.observe()).machines;
      })
      .toEqual([]);
    await cluster.expectAsDeclared();
    expect(await cluster.call('ec2', 'DescribeInstances', { 'InstanceId.1': cluster.worker() })).toContain('m5.large');
  });

  it("reports an instance's type, and compares a resized instance although it was launched with another hash", async () => {
    const InstanceId = cluster.worker();
    cluster.declare({ type: 'm5.large' });
    await cluster.expectAsDeclared();
    const resized = { [InstanceId]: (await stackOf('Pool-web'))?.parameters.MachineHash ?? '' };
    cluster.state.ref = { ...cluster.state.ref, resized };
    expect((await cluster.observe()).drift).toMatchObject([{ what: `instance ${InstanceId}` }]);
    await cluster.call('ec2', 'StopInstances', { 'InstanceId.1': InstanceId });
    await cluster.call('ec2', 'ModifyInstanceAttribute', { InstanceId, 'InstanceType.Value': 'm5.large' });
    await cluster.call('ec2', 'StartInstances', { 'InstanceId.1': InstanceId });
    const { drift, machines } = await cluster.observe();
    expect([drift, machines[0]?.instance?.type]).toEqual([undefined, 'm5.large']);
  });

  it("offers the controller's release as the nodes' agent", async () => {
    const TemplateBody = JSON.stringify({
      Parameters: {
        Release: { Type: 'String', Default: '0.12.0-ab' },
        ReleaseSha256: { Type: 'String', Default: 'ff' },
      },
      Resources: { Ssh: { Type: 'AWS::EC2::SecurityGroup', Properties: { GroupDescription: 'SSH' } } },
      Outputs: { ReleasesUrl: { Value: 'https://example.com/releases' } },
    });
    await aws.cloudformation.send(new CreateStackCommand({ StackName: cluster.stack('Controller'), TemplateBody }));
    await expect.poll(async () => (await stackOf('Controller'))?.status).toBe('CREATE_COMPLETE');
    const source = 'https://example.com/releases/0.12.0-ab.tgz';
    expect((await cluster.observe()).controllerAgent).toEqual({ source, sha256: 'ff' });
  });

  it('keeps the port range of an older load balancer, and does not advise revoking a rule that replaces it', async () => {
    await cluster.editTemplate('Balancer', '"ListenerRules":{"Value":"true"},', '');
    cluster.state.ports = ['80/tcp'];
    await cluster.expectAsDeclared();
    await changeRule('Revoke', 'Balancer/Outside', 'tcp 0-65535 0.0.0.0/0')(cluster);
    await changeRule('Authorize', 'Balancer/Outside', 'tcp 80 0.0.0.0/0')(cluster);
    expect((await cluster.observe()).drift).toMatchObject([
      { reason: 'RuleMissing', difference: expect.stringContaining('0-65535/tcp') },
    ]);
  });

  it("keeps an added security group in the command that restores an instance's own", async () => {
    const name = await cluster.id('Base', 'Managers');
    await cluster.call('ec2', 'ModifyInstanceAttribute', { InstanceId: cluster.worker(), 'GroupId.1': name });
    expect(await cluster.observe()).toMatchObject({
      drift: [{ nextSteps: [{ command: expect.stringContaining(name) }] }],
      additions: [{ addition: { kind: 'SecurityGroupAdded', name } }],
    });
  });

  it("takes a failed zone's subnet from the pools of an existing VPC, and leaves the load balancer and the instance alone", async () => {
    const subnetIds = (await stackOf('Base'))?.outputs?.Subnets?.split(',') ?? [];
    const network = { vpcId: await cluster.id('Base', 'Vpc'), subnetIds };
    cluster = driftingCluster(aws, 'two');
    cluster.declare({ aws: { network } });
    const [before] = (await cluster.reconcile()).machines;
    const balancer = await stackOf('Balancer');
    const remaining = subnetIds.filter((subnet) => subnet !== before?.instance?.subnet).sort();
    cluster.declare({
      aws: { network: { ...network, subnetIds: remaining }, balancer: { ...SETTINGS.balancer, subnetIds } },
    });
    await cluster.expectAsDeclared();
    expect([remaining.length, (await groupOf('web'))?.settings.subnets]).toEqual([2, remaining]);
    expect([await stackOf('Balancer'), cluster.worker()]).toEqual([balancer, before?.id]);
  });

  it('does not blame an instance for a parameter that someone edited in its stack', async () => {
    // A real update would add a launch template version, and only an agent could then report the instance's hash.
    describeAs('Pool-web', ({ Parameters = [] }) => {
      for (const each of Parameters) if (each.ParameterKey === 'InstanceType') each.ParameterValue = 'm5.large';
    });
    const { shared, drift } = await cluster.observe();
    expect([shared.state, drift]).toEqual(['partial', undefined]);
  });

  it('holds a group that is being deleted, sends it no correction, and expects no manager from it', async () => {
    const group = cluster.stack('Pool-managers');
    aws.autoscaling.middlewareStack.add((next) => async (input) => {
      const result = await next(input);
      for (const each of (result.output as DescribeAutoScalingGroupsCommandOutput).AutoScalingGroups ?? [])
        if (each.AutoScalingGroupName === group) Object.assign(each, { Status: 'Delete in progress', MaxSize: 0 });
      return result;
    });
    expect((await cluster.observe()).shared).toMatchObject({
      differences: [],
      stuck: { group },
      managersBlocked: { group },
      growable: ['web'],
    });
  });

  it.each(['Pool-web', 'Base'])(
    "closes a port of the load balancer, and reports an open one, while %s lacks skep's tags",
    async (stack) => {
      await changeRule('Authorize', 'Base/Outside', 'tcp 22 0.0.0.0/0')(cluster);
      await replaceTags(stack)(cluster);
      expect((await cluster.observe()).drift).toMatchObject([{ reason: 'OpenToWorld' }]);
      await expectPortToClose();
    },
  );

  it("closes a port of the load balancer while the base stack's rollback has failed", async () => {
    describeAs('Base', (stack) => Object.assign(stack, { StackStatus: 'UPDATE_ROLLBACK_FAILED' }));
    expect((await cluster.observe()).ports?.underWay).toBeUndefined();
    await expectPortToClose();
  });

  it("gets no new record while its only machine is in a stack without skep's tags", async () => {
    const worker = cluster.worker();
    await replaceTags('Pool-web')(cluster);
    const { swarm: _, ...withoutRecord } = cluster.state.ref;
    cluster.state.ref = withoutRecord;
    const hold = missingRecordHold(aDesired(), anObserved({ infrastructure: ok(await cluster.observe()) }));
    expect([hold?.why, hold?.nextSteps[0]?.command]).toEqual([
      expect.stringContaining(worker),
      expect.stringContaining('update-stack'),
    ]);
  });

  it.each(['a launch template', 'a failed update'])(
    'closes a port and corrects its groups while %s holds a pool',
    async (cause) => {
      const type = cause === 'a failed update' ? 't3.large' : 't3.medium';
      if (cause === 'a failed update') failingStack = cluster.stack('Pool-web');
      else await useManagersTemplate(cluster);
      cluster.declare({ type });
      const { stuck } = (await cluster.reconcile()).shared;
      expect(stuck?.why).toContain('Pool-web');
      for (const pool of ['web', 'managers']) await changeGroup('ResumeProcesses', {}, pool)(cluster);
      cluster.declare({ type, aws: { network: {} } });
      requests = [];
      expect((await cluster.reconcile()).shared.stuck).toEqual(stuck);
      expect((await stackOf('Base'))?.parameters.Allow1).toBe('');
      expect(requests.filter(({ action }) => action.endsWith('ExecuteChangeSet'))).toHaveLength(1);
      for (const pool of ['web', 'managers']) expect((await groupOf(pool))?.suspended).toContain('ReplaceUnhealthy');
    },
  );
});
