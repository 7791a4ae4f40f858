import { readFileSync } from 'node:fs';
import { CreateStackCommand } from '@aws-sdk/client-cloudformation';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { listGroups } from '../../../src/providers/aws/autoscaling/groups.ts';
import { readStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { desiredBase, desiredPools } from '../../../src/providers/aws/shipped/desired-stacks.ts';
import { signal } from '../../conformance/subject.ts';
import { type Aws, startAws } from '../../support/aws/aws-provider.ts';
import { parseTemplate } from '../../support/aws/cloudformation-template.ts';
import { changeElb, changeGroup, changeRule, useManagersTemplate } from '../../support/aws/drift-table.ts';
import { type DriftingCluster, driftingCluster } from '../../support/aws/drifting-cluster.ts';
import { namesOnly, startRegion } from '../../support/aws/region.ts';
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

  it('on the stacks of skep 0.3', async () => {
    const { ref } = cluster.state;
    const options = { owner: 'me', table: 'skep', image: { id: 'ami-12c6146b', fault: null } };
    async function create(file: string, { name, parameters, tags }: ReturnType<typeof desiredBase>) {
      const TemplateBody = readFileSync(new URL(`../../fixtures/v0.3/${file}.yaml`, import.meta.url), 'utf8');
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
    const upgraded = await driftingCluster(aws, 'one').observe();
    expect([upgraded.shared.state, upgraded.drift]).toEqual(['ready', undefined]);
    expect(upgraded.notCompared?.map((gap) => gap.error)).toEqual(Array(5).fill(null));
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
