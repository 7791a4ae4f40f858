import {
  DescribeAutoScalingGroupsCommand,
  SetInstanceHealthCommand,
  TerminateInstanceInAutoScalingGroupCommand,
} from '@aws-sdk/client-auto-scaling';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ClusterName, MachineId, NodeId } from '../../src/model/ids.ts';
import type { Machine } from '../../src/model/observed.ts';
import { readAgentPoll } from '../../src/providers/aws/table/poll.ts';
import { type Report, writeReport } from '../../src/providers/aws/table/report.ts';
import { type Aws, providerOn, refOf, type Subject, see, settle, startAws } from '../support/aws/aws-provider.ts';

/** Instances that AWS takes away, held by their group's hook on moto; what their agents would say is written here. */
const { signal } = new AbortController();
let aws: Aws;
let count = 0;
let cluster: ClusterName;
let subject: Subject;
let id: MachineId;

beforeAll(async () => {
  aws = await startAws();
});
afterAll(async () => aws?.end());
beforeEach(async () => {
  cluster = `t${++count}` as ClusterName;
  subject = providerOn(aws);
  await settle(subject, ref());
  await subject.infrastructure.resize(ref(), { pool: 'web', count: 2, machines: [] }, signal);
  id = (await see(subject, ref())).machines[0]?.id as MachineId;
});

const ref = () => refOf(cluster);
const seen = async (): Promise<Machine | undefined> =>
  (await see(subject, ref())).machines.find((machine) => machine.id === id);
const remove = () => subject.infrastructure.removeMachine(ref(), id, signal);
async function inGroup() {
  const AutoScalingGroupNames = [`skep-${cluster}-Pool-web`];
  const { AutoScalingGroups } = await aws.autoscaling.send(
    new DescribeAutoScalingGroupsCommand({ AutoScalingGroupNames }),
  );
  const [group] = AutoScalingGroups ?? [];
  const instance = group?.Instances?.find(({ InstanceId }) => InstanceId === id);
  return { desired: group?.DesiredCapacity, state: instance?.LifecycleState };
}
/** As somebody does it by hand: the group makes another one by itself. */
const terminateByHand = () =>
  aws.autoscaling.send(
    new TerminateInstanceInAutoScalingGroupCommand({ InstanceId: id, ShouldDecrementDesiredCapacity: false }),
  );
/** What its agent last said, in answer to that look; by default none is newer. */
const says = (swarm: 'active' | 'inactive', { look = 1_000, leaving = null }: Partial<Report> = {}) => {
  const nodeId = swarm === 'active' ? ('n1' as NodeId) : null;
  const engine = { version: '28.5.2', swarm, nodeId, isManager: false, error: null };
  const arn = `arn:aws:ec2:us-east-1:123456789012:instance/${id}`;
  const report: Report = { machine: id, look, address: '10.0.0.1', engine, request: null, leaving };
  return writeReport(subject.table, cluster, { arn, now: 0 }, report, signal);
};

describe('an instance that AWS terminates', () => {
  it('is listed until its agent completes the hook, and is never terminated a second time', async () => {
    await says('active');
    await terminateByHand();
    expect(await seen()).toMatchObject({ state: 'running', leaving: { cause: 'terminating', at: null } });
    expect(await remove()).toEqual({ ok: true });
    expect(subject.left).toEqual([id]);
    await says('inactive');
    expect(await remove()).toEqual({ ok: true });
    expect(subject.left).toEqual([id]);
    expect(await inGroup()).toEqual({ desired: 2, state: 'Terminating:Wait' });
  });

  it('is released by the controller if its agent missed too many polls', async () => {
    const look = await readAgentPoll(subject.table, cluster, signal);
    if (!look.ok || !look.value) throw new Error('nobody has looked');
    await says('active', { look: look.value.look });
    await terminateByHand();
    for (let unanswered = 0; unanswered < 3; unanswered++) await seen();
    expect(await remove()).toEqual({ ok: true });
    expect((await inGroup()).state).toBe('Terminating:Wait');
    await seen();
    expect(await remove()).toEqual({ ok: true });
    expect(await inGroup()).toEqual({ desired: 2, state: undefined });
    expect(await seen()).toBeUndefined();
  });

  it('reports a spot interruption before its group knows of it', async () => {
    const leaving = { cause: 'spot', at: 1_800_000_000_000 } as const;
    await says('active', { leaving });
    expect((await seen())?.leaving).toEqual(leaving);
  });

  it('is marked unhealthy by its group, which does not replace it', async () => {
    expect((await seen())?.unhealthy).toBeUndefined();
    await aws.autoscaling.send(new SetInstanceHealthCommand({ InstanceId: id, HealthStatus: 'Unhealthy' }));
    expect((await seen())?.unhealthy).toBe(true);
    expect(await inGroup()).toEqual({ desired: 2, state: 'InService' });
  });

  it('stays in its group as unhealthy after a manual termination in EC2, and the group does not replace it', async () => {
    await aws.ec2({ Action: 'TerminateInstances', 'InstanceId.1': id });
    expect((await seen())?.unhealthy).toBe(true);
    expect((await see(subject, ref())).machines).toHaveLength(2);
  });
});
