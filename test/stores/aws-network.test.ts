import { DescribeAutoScalingGroupsCommand } from '@aws-sdk/client-auto-scaling';
import { ListChangeSetsCommand, ListStackResourcesCommand } from '@aws-sdk/client-cloudformation';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ClusterName, MachineId } from '../../src/model/ids.ts';
import { type Aws, providerOn, refOf, see, settle, startAws } from '../support/aws/aws-provider.ts';

/** Where machines are and what reaches them, on moto. */
const { signal } = new AbortController();
let aws: Aws;
let count = 0;
let cluster: ClusterName;

beforeAll(async () => {
  aws = await startAws();
});
afterAll(async () => aws?.end());
beforeEach(() => {
  cluster = `n${++count}` as ClusterName;
});

/** Of the one security group of the cluster whose description begins so: `protocol port network`. */
async function rulesOf(description: string): Promise<readonly string[]> {
  const xml = await aws.ec2({ Action: 'DescribeSecurityGroups' });
  const group = xml
    .split('<groupDescription>')
    .find((part) => part.startsWith(description) && part.includes(` ${cluster} of skep`));
  const ingress = group?.split('<ipPermissions>')[1]?.split('</ipPermissions>')[0] ?? '';
  const text = (of: string, tag: string) => new RegExp(`<${tag}>([^<]*)</${tag}>`).exec(of)?.[1];
  return ingress
    .split('<ipProtocol>')
    .slice(1)
    .flatMap((part) => {
      const networks = [...part.matchAll(/<cidrIp>([^<]*)</g)].map((m) => m[1]);
      return networks.map(
        (network) => `${part.split('<')[0]} ${text(part, 'fromPort')}-${text(part, 'toPort')} ${network}`,
      );
    })
    .sort();
}
const subnetsOf = async (pool: string): Promise<readonly string[]> => {
  const AutoScalingGroupNames = [`skep-${cluster}-Pool-${pool}`];
  const found = await aws.autoscaling.send(new DescribeAutoScalingGroupsCommand({ AutoScalingGroupNames }));
  return found.AutoScalingGroups?.[0]?.VPCZoneIdentifier?.split(',') ?? [];
};

describe('a cluster on AWS', () => {
  it('allows the ingress in its spec, and follows changes to it', async () => {
    const subject = providerOn(aws);
    const with_ = (allow: readonly object[], from: readonly string[]) =>
      refOf(cluster, { aws: { network: { allow }, access: { ssh: { from } } } });
    await settle(subject, with_([], []));
    expect(await rulesOf('What reaches')).toEqual([]);
    const web = { port: 443, from: ['0.0.0.0/0'] };
    await settle(subject, with_([web, { port: 53, protocol: 'udp', from: ['10.0.0.0/8'] }], ['203.0.113.7/32']));
    expect(await rulesOf('What reaches')).toEqual([
      'tcp 22-22 203.0.113.7/32',
      'tcp 443-443 0.0.0.0/0',
      'udp 53-53 10.0.0.0/8',
    ]);
    await settle(subject, with_([web], []));
    expect(await rulesOf('What reaches')).toEqual(['tcp 443-443 0.0.0.0/0']);
    expect(await rulesOf('Nodes of')).toEqual([]);
  });

  it('places a pool in its declared zones, and holds a pool whose zone is outside the network', async () => {
    const subject = providerOn(aws);
    const all = refOf(cluster);
    await settle(subject, all);
    expect(await subnetsOf('web')).toHaveLength(3);
    const there = await subnetsOf('web');
    const zoned = refOf(cluster, { zones: ['us-east-1b', 'us-east-1c'] });
    await settle(subject, zoned);
    expect(await subnetsOf('web')).toEqual(there.slice(1));
    expect(await subnetsOf('managers')).toEqual(there);
    const dark = refOf(cluster, { zones: ['us-east-1f'] });
    const { shared } = await see(subject, dark);
    const why = `skep-${cluster}-Pool-web: pool web: the cluster's network is in us-east-1a, us-east-1b, us-east-1c, not in us-east-1f`;
    expect(shared).toMatchObject({ state: 'partial', stuck: { why } });
    expect(await subject.infrastructure.ensure(dark, { forwardTo: [] }, signal)).toMatchObject({ ok: false });
    expect(await subnetsOf('web')).toEqual(there.slice(1));
  });

  it('uses an existing VPC, and leaves it unchanged', async () => {
    const made = async (body: Readonly<Record<string, string>>, id: RegExp) => id.exec(await aws.ec2(body))?.[0] ?? '';
    const vpcId = await made({ Action: 'CreateVpc', CidrBlock: '10.9.0.0/16' }, /vpc-[0-9a-f]{17}/);
    const subnet = (third: string, zone: string) =>
      made(
        { Action: 'CreateSubnet', VpcId: vpcId, CidrBlock: `10.9.${third}.0/24`, AvailabilityZone: zone },
        /subnet-[0-9a-f]{17}/,
      );
    const subnetIds = [await subnet('1', 'us-east-1a'), await subnet('2', 'us-east-1b')];
    const group = { Action: 'CreateSecurityGroup', GroupName: `own-${cluster}`, GroupDescription: 'own', VpcId: vpcId };
    const own = await made(group, /sg-[0-9a-f]{17}/);
    const before = (await aws.ec2({ Action: 'DescribeVpcs' })).match(/<vpcId>/g)?.length;
    const subject = providerOn(aws);
    const at = refOf(cluster, { aws: { network: { vpcId, subnetIds, securityGroupIds: [own] } } });
    await settle(subject, at);
    expect((await aws.ec2({ Action: 'DescribeVpcs' })).match(/<vpcId>/g)?.length).toBe(before);
    expect(await subnetsOf('web')).toEqual(subnetIds);
    const template = await aws.ec2({
      Action: 'DescribeLaunchTemplateVersions',
      LaunchTemplateName: `skep-${cluster}-Pool-web`,
    });
    const groups = [...new Set(template.match(/sg-[0-9a-f]+/g))];
    expect(groups).toHaveLength(3);
    expect(groups).toContain(own);
    for (let pass = 0; pass < 5 && (await see(subject, at)).shared.leftovers > 0; pass++)
      await subject.infrastructure.destroy(at, signal);
    expect((await aws.ec2({ Action: 'DescribeVpcs' })).match(/<vpcId>/g)?.length).toBe(before);
    expect(await aws.ec2({ Action: 'DescribeSubnets' })).toContain(subnetIds[0]);
  });

  it('previews what CloudFormation would change, without changing anything', async () => {
    const subject = providerOn(aws);
    const preview = async (at: ReturnType<typeof refOf>) => subject.infrastructure.preview?.(at, signal);
    const open = refOf(cluster, { aws: { network: { allow: [{ port: 443, from: ['0.0.0.0/0'] }] } } });
    expect(await preview(open)).toEqual({ ok: true, value: [`skep-${cluster}-Base: would be created`] });
    await settle(subject, refOf(cluster));
    expect(await preview(refOf(cluster))).toEqual({ ok: true, value: [] });
    const before = (await see(subject, open)).shared.differences;
    const name = `skep-${cluster}-Base`;
    expect(await preview(open)).toEqual({ ok: true, value: [`${name}: Modify Outside (AWS::EC2::SecurityGroup)`] });
    expect((await see(subject, open)).shared.differences).toEqual(before);
    const { Summaries = [] } = await aws.cloudformation.send(new ListChangeSetsCommand({ StackName: name }));
    expect(Summaries.filter(({ ChangeSetName }) => ChangeSetName?.endsWith('-plan'))).toEqual([]);
    expect(await rulesOf('What reaches')).toEqual([]);
  });

  it('has a log group as long as its spec declares one', async () => {
    const subject = providerOn(aws);
    const logs = async () => {
      const StackName = `skep-${cluster}-Base`;
      const { StackResourceSummaries } = await aws.cloudformation.send(new ListStackResourcesCommand({ StackName }));
      return (StackResourceSummaries ?? []).flatMap(({ ResourceType, PhysicalResourceId }) =>
        ResourceType === 'AWS::Logs::LogGroup' ? [PhysicalResourceId] : [],
      );
    };
    await settle(subject, refOf(cluster));
    expect(await logs()).toEqual([]);
    const made = refOf(cluster, { aws: { enableCloudWatchLogs: true } });
    await settle(subject, made);
    expect(await logs()).toEqual([`/skep/${cluster}`]);
    await subject.infrastructure.resize(made, { pool: 'web', count: 1, machines: [] }, signal);
    await settle(subject, refOf(cluster));
    // Its machine still needs it.
    expect(await logs()).toEqual([`/skep/${cluster}`]);
    const machine = (await see(subject, made)).machines[0]?.id as MachineId;
    for (let i = 0; i < 2; i++) await subject.infrastructure.removeMachine(made, machine, signal);
    await settle(subject, refOf(cluster));
    expect(await logs()).toEqual([]);
  });
});
