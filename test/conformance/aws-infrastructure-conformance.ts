import { setTimeout as sleep } from 'node:timers/promises';
import {
  DescribeAutoScalingGroupsCommand,
  ResumeProcessesCommand,
  SetDesiredCapacityCommand,
  UpdateAutoScalingGroupCommand,
  type UpdateAutoScalingGroupCommandInput,
} from '@aws-sdk/client-auto-scaling';
import {
  DeleteStackCommand,
  DescribeStacksCommand,
  UpdateTerminationProtectionCommand,
} from '@aws-sdk/client-cloudformation';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { expand } from '../../src/model/desired.ts';
import type { ClusterName, MachineId } from '../../src/model/ids.ts';
import { isOutdated } from '../../src/model/machine-hash.ts';
import type { Machine } from '../../src/model/observed.ts';
import { SUSPENDED } from '../../src/providers/aws/autoscaling/processes.ts';
import { BOOT } from '../../src/providers/aws/table/boot.ts';
import { encode } from '../../src/providers/aws/table/item.ts';
import { bootKey } from '../../src/providers/aws/table/keys.ts';
import type { ClusterRef } from '../../src/providers/refs.ts';
import { type Aws, type Overrides, providerOn, refOf, type Subject, see, settle } from '../support/aws/aws-provider.ts';

const { signal } = new AbortController();

/** What skep needs of AWS to keep clusters by the shipped templates: stacks, groups that launch, hooks that hold, versions of launch templates. */
export function awsInfrastructureConformance(name: string, start: () => Promise<Aws>): void {
  let aws: Aws;
  let count = 0;
  let cluster: ClusterName;

  beforeAll(async () => {
    aws = await start();
  });
  afterAll(async () => aws?.end());
  beforeEach(() => {
    cluster = `c${++count}` as ClusterName;
  });

  const ref = (options: Overrides = {}) => refOf(cluster, options);
  const provider = (owner?: string) => providerOn(aws, owner);
  const group = async (pool: string) => {
    const name = `skep-${cluster}-Pool-${pool}`;
    const found = await aws.autoscaling.send(new DescribeAutoScalingGroupsCommand({ AutoScalingGroupNames: [name] }));
    return found.AutoScalingGroups?.[0];
  };
  const grow = (subject: Subject, at: ClusterRef, pool: string, to: number) =>
    subject.infrastructure.resize(at, { pool, count: to, machines: [] }, signal);
  const inPool = (machines: readonly Machine[], pool: string) => machines.filter((m) => m.pool === pool);
  const ours = async () =>
    ((await aws.cloudformation.send(new DescribeStacksCommand({}))).Stacks ?? [])
      .map(({ StackName }) => StackName)
      .filter((name) => name?.startsWith(`skep-${cluster}-`))
      .sort();

  /** Deletes the cluster as the controller does: again and again, until nothing of it is left. */
  const destroy = async (subject: Subject, at = ref()) => {
    while ((await see(subject, at)).shared.leftovers > 0) {
      expect(await subject.infrastructure.destroy(at, signal)).toEqual({ ok: true });
      await sleep(5);
    }
  };

  describe(`a cluster on ${name}`, () => {
    it('starts as stacks without machines, whose groups only skep changes', async () => {
      const subject = provider();
      expect((await see(subject, ref())).shared).toMatchObject({ state: 'absent', leftovers: 0 });
      const view = await settle(subject, ref());
      expect(view.machines).toEqual([]);
      expect(await ours()).toEqual([
        `skep-${cluster}-Base`,
        `skep-${cluster}-Pool-managers`,
        `skep-${cluster}-Pool-web`,
      ]);
      const web = await group('web');
      expect(web).toMatchObject({ MinSize: 0, DesiredCapacity: 0, NewInstancesProtectedFromScaleIn: true });
      expect(web?.SuspendedProcesses?.map((p) => p.ProcessName).sort()).toEqual([...SUSPENDED].sort());
      expect(web?.VPCZoneIdentifier?.split(',')).toHaveLength(3);
      expect(await subject.infrastructure.ensure(ref(), { forwardTo: [] }, signal)).toEqual({ ok: true });
    });

    it('scales up to absolute counts, and a late or smaller count removes nothing', async () => {
      const subject = provider();
      await settle(subject, ref());
      expect(await grow(subject, ref(), 'web', 3)).toEqual({ ok: true });
      expect(await grow(subject, ref(), 'web', 3)).toEqual({ ok: true });
      const { machines } = await see(subject, ref());
      const pool = expand(ref().spec, { path: '', line: 1, commit: null }).pools[1];
      expect(machines).toHaveLength(3);
      for (const machine of machines)
        expect(machine).toMatchObject({ pool: 'web', state: 'booting', engine: null, hash: pool?.machineHash });
      expect(new Set(machines.map(({ zone }) => zone)).size).toBe(3);
      const small = { AutoScalingGroupName: `skep-${cluster}-Pool-web`, DesiredCapacity: 1 };
      await aws.autoscaling.send(new SetDesiredCapacityCommand(small));
      const shrunk = await see(subject, ref());
      expect(shrunk.machines.map(({ id }) => id)).toEqual(machines.map(({ id }) => id));
      expect(shrunk.shared.differences).toEqual([
        `skep-${cluster}-Pool-web: its desired capacity is 1, but its instance count is 3`,
      ]);
      await settle(subject, ref());
      expect((await group('web'))?.DesiredCapacity).toBe(3);
    });

    it("reports a machine's boot failure while it has no agent", async () => {
      const subject = provider();
      await settle(subject, ref());
      await grow(subject, ref(), 'web', 1);
      const id = (await see(subject, ref())).machines[0]?.id as MachineId;
      const failure = { machine: id, step: 'agent', lines: ['/opt/skep-agent.tgz: FAILED'] };
      const arn = `arn:aws:ec2:us-east-1:123456789012:instance/${id}`;
      expect((await see(subject, ref())).machines[0]?.detail).toBeNull();
      await subject.table.write(bootKey(cluster, arn), encode(BOOT, failure, 'boot'), null, signal);
      expect((await see(subject, ref())).machines[0]).toMatchObject({
        state: 'booting',
        detail: 'its boot failed at "agent": /opt/skep-agent.tgz: FAILED',
      });
    });

    it('has manually resumed processes suspended again before it scales up', async () => {
      const subject = provider();
      await settle(subject, ref());
      const resume = { AutoScalingGroupName: `skep-${cluster}-Pool-web`, ScalingProcesses: ['AZRebalance'] };
      await aws.autoscaling.send(new ResumeProcessesCommand(resume));
      expect((await see(subject, ref())).shared).toMatchObject({
        state: 'partial',
        differences: [`skep-${cluster}-Pool-web: AZRebalance not suspended`],
      });
      await grow(subject, ref(), 'web', 1);
      expect((await group('web'))?.SuspendedProcesses).toHaveLength(SUSPENDED.length);
    });

    it('has manual changes to a group reverted to match its stack', async () => {
      const subject = provider();
      await settle(subject, ref());
      const AutoScalingGroupName = `skep-${cluster}-Pool-web`;
      const subnets = (await group('web'))?.VPCZoneIdentifier ?? '';
      const change = (more: Omit<UpdateAutoScalingGroupCommandInput, 'AutoScalingGroupName'>) =>
        aws.autoscaling.send(new UpdateAutoScalingGroupCommand({ AutoScalingGroupName, ...more }));
      const other = { MaxSize: 1, HealthCheckType: 'ELB', NewInstancesProtectedFromScaleIn: false };
      await change({ ...other, VPCZoneIdentifier: subnets.split(',')[0] });
      const { shared } = await see(subject, ref());
      expect([shared.state, shared.stuck, shared.differences.length]).toEqual(['partial', undefined, 4]);
      expect(shared.differences).toContain(`${AutoScalingGroupName}: MaxSize is 1, but its stack specifies 2000`);
      await settle(subject, ref());
      const { VPCZoneIdentifier = '', ...after } = (await group('web')) ?? {};
      expect(after).toMatchObject({ MaxSize: 2000, HealthCheckType: 'EC2', NewInstancesProtectedFromScaleIn: true });
      expect(VPCZoneIdentifier.split(',').sort()).toEqual(subnets.split(',').sort());
    });

    it('creates no machines from an undeclared launch template, and reports the remediation', async () => {
      const subject = provider();
      await settle(subject, ref());
      await settle(subject, ref({ type: 't3.large' }));
      const AutoScalingGroupName = `skep-${cluster}-Pool-web`;
      const launch = (Version: string) =>
        aws.autoscaling.send(
          new UpdateAutoScalingGroupCommand({
            AutoScalingGroupName,
            LaunchTemplate: { LaunchTemplateName: AutoScalingGroupName, Version },
          }),
        );
      await launch('1');
      const { shared } = await see(subject, ref({ type: 't3.large' }));
      expect(shared.stuck).toMatchObject({
        why: `${AutoScalingGroupName}: its Auto Scaling group launches machines that differ from the spec`,
        release: expect.stringContaining(`LaunchTemplateName=${AutoScalingGroupName},Version=2`),
      });
      expect(shared.growable).toEqual(['managers']);
      // A change of the stack that is due takes it back.
      expect((await see(subject, ref({ type: 't3.small' }))).shared.stuck).toBeUndefined();
      await launch('2');
      expect((await see(subject, ref({ type: 't3.large' }))).shared.state).toBe('ready');
    });

    it('marks machines as outdated when their settings change, and creates new ones with the new settings', async () => {
      const subject = provider();
      await settle(subject, ref());
      await grow(subject, ref(), 'web', 2);
      const other = ref({ type: 't3.large' });
      expect((await see(subject, other)).shared.state).toBe('partial');
      const view = await settle(subject, other);
      const pool = expand(other.spec, { path: '', line: 1, commit: null }).pools[1];
      if (!pool) throw new Error('no pool');
      expect(view.machines.map((machine) => isOutdated(machine, pool, null))).toEqual([true, true]);
      await grow(subject, other, 'web', 3);
      const after = inPool((await see(subject, other)).machines, 'web');
      expect(after.filter((machine) => isOutdated(machine, pool, null))).toHaveLength(2);
      const types = (await group('web'))?.Instances?.map(({ InstanceType }) => InstanceType);
      expect(types?.sort()).toEqual(['t3.large', 't3.medium', 't3.medium']);
    });

    it('terminates a machine after it has left its swarm, without a replacement', async () => {
      const subject = provider();
      await settle(subject, ref());
      await grow(subject, ref(), 'web', 2);
      const [first, second] = (await see(subject, ref())).machines;
      if (!first || !second) throw new Error('no machines');
      expect(await subject.infrastructure.removeMachine(ref(), first.id, signal)).toEqual({ ok: true });
      const { machines } = await see(subject, ref());
      expect(machines.find(({ id }) => id === first.id)?.leaving).toEqual({ cause: 'terminating', at: null });
      expect(machines.find(({ id }) => id === second.id)?.leaving).toBeUndefined();
      expect(await group('web')).toMatchObject({ DesiredCapacity: 1 });
      const held = (await group('web'))?.Instances?.find(({ InstanceId }) => InstanceId === first.id);
      expect(held?.LifecycleState).toBe('Terminating:Wait');
      expect(await subject.infrastructure.removeMachine(ref(), first.id, signal)).toEqual({ ok: true });
      expect((await group('web'))?.DesiredCapacity).toBe(1);
      expect((await see(subject, ref())).machines.map(({ id }) => id)).toEqual([second.id]);
    });

    it('adds a pool, and deletes an undeclared pool once it is empty', async () => {
      const subject = provider();
      await settle(subject, ref({ web: null }));
      expect(await ours()).toHaveLength(2);
      await settle(subject, ref());
      await grow(subject, ref(), 'web', 1);
      const without = await see(subject, ref({ web: null }));
      expect([without.shared.state, without.machines.length]).toEqual(['ready', 1]);
      // The lifecycle hook holds the machine after the first removal, and the second completes the hook.
      for (const stacks of [3, 2]) {
        await subject.infrastructure.removeMachine(ref(), without.machines[0]?.id as MachineId, signal);
        await settle(subject, ref({ web: null }));
        expect(await ours()).toHaveLength(stacks);
      }
    });

    it('has termination protection, and is deleted completely by skep', async () => {
      const subject = provider();
      await settle(subject, ref());
      const protectedNow = async () =>
        (await aws.cloudformation.send(new DescribeStacksCommand({}))).Stacks?.filter(
          (stack) => stack.StackName?.startsWith(`skep-${cluster}-`) && stack.EnableTerminationProtection,
        ).length;
      expect(await protectedNow()).toBe(3);
      await destroy(subject);
      expect(await ours()).toEqual([]);
    });

    it('is deleted along with late machines, even after a manual deletion attempt in CloudFormation', async () => {
      const subject = provider();
      await settle(subject, ref());
      await grow(subject, ref(), 'web', 2);
      const StackName = `skep-${cluster}-Pool-web`;
      const off = { StackName, EnableTerminationProtection: false };
      await aws.cloudformation.send(new UpdateTerminationProtectionCommand(off));
      await aws.cloudformation.send(new DeleteStackCommand({ StackName }));
      await expect
        .poll(async () => (await see(subject, ref())).shared.stuck?.why, { interval: 5 })
        .toContain('DELETE_FAILED');
      await destroy(subject);
      expect(await ours()).toEqual([]);
    });

    it('does not count as deleted while the table has items for it, although its stacks are deleted', async () => {
      const subject = provider();
      await subject.table.write({ pk: `bell/${cluster}`, sk: '-' }, { columns: {}, body: '' }, null, signal);
      const going = { ...ref(), isGoing: true };
      expect((await see(subject, ref())).shared.leftovers).toBe(0);
      expect((await see(subject, going)).shared.leftovers).toBe(1);
      expect(await subject.infrastructure.destroy(going, signal)).toEqual({ ok: true });
      expect((await see(subject, going)).shared.leftovers).toBe(0);
    });

    it("does not touch another owner's stacks of the same name", async () => {
      const mine = provider('somebody');
      await settle(mine, ref());
      const other = provider('me');
      const view = await see(other, ref());
      expect(view.shared).toMatchObject({ state: 'absent', leftovers: 0 });
      expect(view.unmanaged).toHaveLength(3);
      expect(await other.infrastructure.ensure(ref(), { forwardTo: [] }, signal)).toMatchObject({ ok: false });
      expect(await other.infrastructure.destroy(ref(), signal)).toEqual({ ok: true });
      expect(await grow(other, ref(), 'web', 1)).toMatchObject({ ok: false });
      expect(await ours()).toHaveLength(3);
      expect((await group('web'))?.DesiredCapacity).toBe(0);
    });

    it('is rejected if it is in another region', async () => {
      const look = await provider().infrastructure.observe(ref({ aws: { region: 'eu-west-3' } }), signal);
      expect(look).toMatchObject({ ok: false, problem: { kind: 'refused', field: 'spec.aws.region' } });
    });
  });
}
