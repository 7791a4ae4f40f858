import { afterAll, beforeAll, expect, inject, it } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { localDataHold } from '../../src/controller/plan/drains/local-data.ts';
import { zoneNotices } from '../../src/controller/status/zone-notices.ts';
import { AWS_CLI } from '../../src/model/commands.ts';
import { expand } from '../../src/model/desired.ts';
import type { ClusterName, MachineId } from '../../src/model/ids.ts';
import type { Machine } from '../../src/model/observed.ts';
import { stackRemediation } from '../../src/providers/aws/cloudformation/stack-status.ts';
import { type Aws, providerOn, providerWithEc2, refOf, see, settle, startAws } from '../support/aws/aws-provider.ts';
import { openAwsTerminal } from '../support/aws/aws-terminal.ts';
import { releaseWithoutBoundary } from '../support/aws/earlier-stacks.ts';
import { startRegion } from '../support/aws/region.ts';
import { anObserved, aRecord } from '../support/planner/builders.ts';
import { runAdvice } from '../support/run-advice.ts';

/** What skep tells people to type with the command `aws` is typed where skep says it, and helps. */

const CLUSTER = 'one' as ClusterName;
const GROUP = 'skep-one-Pool-web';
/** What a pool's stack has, as far as its deletion goes. */
const POOL = JSON.stringify({
  Resources: {
    Vpc: { Type: 'AWS::EC2::VPC', Properties: { CidrBlock: '10.7.0.0/16' } },
    Subnet: { Type: 'AWS::EC2::Subnet', Properties: { VpcId: { Ref: 'Vpc' }, CidrBlock: '10.7.0.0/24' } },
    Template: {
      Type: 'AWS::EC2::LaunchTemplate',
      Properties: { LaunchTemplateName: 'two', LaunchTemplateData: { ImageId: 'ami-12345678' } },
    },
    Group: {
      Type: 'AWS::AutoScaling::AutoScalingGroup',
      Properties: {
        ...{ AutoScalingGroupName: { Ref: 'AWS::StackName' }, MinSize: '0', MaxSize: '3', DesiredCapacity: '1' },
        ...{ VPCZoneIdentifier: [{ Ref: 'Subnet' }], LaunchTemplate: { LaunchTemplateName: 'two', Version: '1' } },
      },
    },
  },
});

let aws: Aws;
let type: (line: string) => Promise<string>;
beforeAll(async () => {
  aws = await startAws(startRegion);
  type = await openAwsTerminal(aws.url);
});
afterAll(() => aws?.end());

it('the advised command lets a pool launch machines again', async () => {
  const subject = providerOn(aws);
  const ref = refOf(CLUSTER);
  const stuck = async () => (await see(subject, ref)).shared.stuck?.release ?? '';
  await settle(subject, ref);

  await type(`aws autoscaling suspend-processes --auto-scaling-group-name ${GROUP} --scaling-processes Launch`);
  await type(`aws autoscaling set-desired-capacity --auto-scaling-group-name ${GROUP} --desired-capacity 1`);
  await runAdvice(await stuck(), AWS_CLI.resumeProcesses(GROUP, ['Launch']), type);
  expect(await stuck()).toBe('');

  const larger = refOf(CLUSTER, { type: 't3.large' });
  await settle(subject, larger);
  await type(AWS_CLI.setLaunchTemplate(GROUP, '1'));
  const { stuck: bar } = (await see(subject, larger)).shared;
  await runAdvice(bar?.release ?? '', AWS_CLI.setLaunchTemplate(GROUP, '2'), type);
  expect((await see(subject, larger)).shared.stuck).toBeUndefined();
});

it.each(['--should-decrement-desired-capacity', '--no-should-decrement-desired-capacity'])(
  'an instance that enters Standby with %s launches nothing more, and the advised command returns it',
  async (flag) => {
    const [subject, signal] = [providerOn(aws), new AbortController().signal];
    const ref = refOf(`standby${flag.length}` as ClusterName);
    const group = `skep-${ref.cluster}-Pool-web`;
    const machines = async () => (await settle(subject, ref)).machines;
    await settle(subject, ref);
    await subject.infrastructure.resize(ref, { pool: 'web', count: 2, machines: [] }, signal);
    const id = (await machines())[0]?.id as MachineId;
    await type(`aws autoscaling enter-standby --auto-scaling-group-name ${group} --instance-ids ${id} ${flag}`);

    const after = await machines();
    expect(after).toHaveLength(flag.startsWith('--no') ? 3 : 2);
    expect(await subject.infrastructure.removeMachine(ref, id, signal)).toMatchObject({ problem: { kind: 'refused' } });
    await runAdvice(
      after.find((machine) => machine.id === id)?.standby?.release ?? '',
      AWS_CLI.exitStandby(group, id),
      type,
    );
    expect((await machines()).map(({ id, standby }) => [id, standby])).toEqual(after.map(({ id }) => [id, undefined]));
  },
);

it('the advised commands stop a silent instance with data, and start it again', async () => {
  let now = 0;
  const subject = providerWithEc2(aws, { ...systemClock, monotonic: () => (now += 10_000) });
  const ref = refOf('silent' as ClusterName);
  await settle(subject, ref);
  await subject.infrastructure.resize(ref, { pool: 'web', count: 1, machines: [] }, new AbortController().signal);
  const machine = async () => (await see(subject, ref)).machines[0];
  const state = async () => (await machine())?.instance?.state;
  async function release(): Promise<string> {
    const withData = { ...(await machine()), localData: [{ kind: 'volume', name: 'db' }] } as Machine;
    return localDataHold('demo', { machine: withData, member: null }, null, 'replace')?.release ?? '';
  }
  await expect.poll(state).toBe('running');
  const id = (await machine())?.id ?? '';

  await runAdvice(await release(), AWS_CLI.stopInstance(id), type);
  expect(await state()).toBe('stopped');
  await runAdvice(await release(), AWS_CLI.startInstance(id), type);
  expect(await state()).toBe('running');
});

it('the advised command moves a manager out of the zone that has the majority', async () => {
  const [subject, signal] = [providerOn(aws), new AbortController().signal];
  const ref = refOf('crowded' as ClusterName, { web: null });
  await settle(subject, ref);
  await subject.infrastructure.resize(ref, { pool: 'managers', count: 4, machines: [] }, signal);
  const managers = async () => (await see(subject, ref)).machines.filter(({ leaving }) => !leaving);
  const alone = (await managers()).find(({ zone }) => zone.endsWith('b'))?.id;
  await type(
    `aws autoscaling terminate-instance-in-auto-scaling-group --instance-id ${alone} --should-decrement-desired-capacity`,
  );
  async function notice() {
    const value = {
      ...(await see(subject, ref)),
      machines: (await managers()).map((each) => ({ ...each, localData: [] })),
    };
    const desired = expand(ref.spec, { path: '', line: 1, commit: null });
    return zoneNotices(anObserved({ infrastructure: { ok: true, value } }), desired, aRecord({ firstReadyAt: 1 }))[0];
  }

  const id = (await managers()).find(({ zone }) => zone.endsWith('a'))?.id ?? '';
  await runAdvice((await notice())?.cure ?? '', AWS_CLI.replaceInstance(id), type);
  expect([(await managers()).length, await notice()]).toEqual([3, undefined]);
});

it('the advised command adds a permissions boundary to a role that lacks one', async () => {
  const here = await openAwsTerminal(inject('endpoints').MiniStack);
  const [role, boundary] = ['skep-one-Base-ManagerRole-1A', 'arn:aws:iam::000000000000:policy/skep-nodes'];
  const trust = JSON.stringify({ Version: '2012-10-17', Statement: [] });
  await here(`aws iam create-role --role-name ${role} --assume-role-policy-document '${trust}'`);
  await runAdvice(await releaseWithoutBoundary(role, boundary), AWS_CLI.setBoundary(role, boundary), here);
  expect(await here(`aws iam get-role --role-name ${role} --query Role.PermissionsBoundary`)).toContain(boundary);
});

it('the advised command deletes a pool whose machines block the deletion of its stack', async () => {
  const stack = 'skep-two-Pool-web';
  const here = await openAwsTerminal(inject('endpoints').MiniStack);
  const statusOf = () =>
    here(`aws cloudformation describe-stacks --stack-name ${stack} --query 'Stacks[0].StackStatus' --output text`);
  await here(`aws cloudformation create-stack --stack-name ${stack} --template-body '${POOL}'`);
  await expect.poll(statusOf).toBe('CREATE_COMPLETE');
  const query = "--filters Name=cidr,Values=10.7.0.0/16 --query 'Vpcs[0].VpcId' --output text";
  const vpc = await here(`aws ec2 describe-vpcs ${query}`);
  const subnet = await here(
    `aws ec2 create-subnet --vpc-id ${vpc} --cidr-block 10.7.1.0/24 --query Subnet.SubnetId --output text`,
  );
  await here(`aws cloudformation delete-stack --stack-name ${stack}`);
  await expect.poll(statusOf).toBe('DELETE_FAILED');
  const id = await here(
    `aws cloudformation describe-stacks --stack-name ${stack} --query 'Stacks[0].StackId' --output text`,
  );
  const release = stackRemediation({ status: 'DELETE_FAILED', name: stack, id });
  await runAdvice(release, AWS_CLI.deleteGroup(stack, id), here);
  await here(`aws ec2 delete-subnet --subnet-id ${subnet}`);
  await runAdvice(release, AWS_CLI.deleteStack(id), here);
  await expect.poll(() => statusOf().catch(String)).toContain('does not exist');
});
