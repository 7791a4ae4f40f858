import { EnterStandbyCommand, TerminateInstanceInAutoScalingGroupCommand } from '@aws-sdk/client-auto-scaling';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { instanceNotices } from '../../../src/controller/status/instance-notices.ts';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';
import { type Aws, providerWithEc2, refOf, see, settle, startAws } from '../../support/aws/aws-provider.ts';
import { startRegion } from '../../support/aws/region.ts';
import { anObserved } from '../../support/planner/builders.ts';

const { signal } = new AbortController();
let aws: Aws;
let clusters = 0;
beforeAll(async () => {
  aws = await startAws(startRegion);
});
afterAll(() => aws?.end());

/** A cluster with one instance on the emulator, whose agent never reports. */
async function aCluster(settings: object = {}) {
  const ref = refOf(`c${clusters++}` as ClusterName, { web: 1, aws: settings });
  const group = `skep-${ref.cluster}-Pool-web`;
  let skippedMs = 0;
  /** Replaces the responses of EC2 and Elastic Load Balancing, by action. */
  const faults = new Map<string, string | ((xml: unknown) => unknown)>();
  const actions: string[] = [];
  const clock = { ...systemClock, monotonic: () => systemClock.monotonic() + skippedMs };
  const subject = providerWithEc2(aws, clock, (calls) => ({
    ...calls,
    async query(service, action, ...rest) {
      actions.push(action);
      const fault = faults.get(action);
      if (typeof fault === 'string') throw Object.assign(new Error('injected'), { name: fault });
      const response = await calls.query(service, action, ...rest);
      return (fault?.(response) ?? response) as typeof response;
    },
  }));
  const { infrastructure } = subject;
  await settle(subject, ref);
  await infrastructure.resize(ref, { pool: 'web', count: 1, machines: [] }, signal);
  async function observe(ms: number) {
    skippedMs += ms;
    const view = await see(subject, ref);
    return { ...view, machine: view.machines[0] };
  }
  await expect.poll(async () => (await observe(5_000)).machine?.instance?.state).toBe('running');
  const id = (await observe(0)).machine?.id as MachineId;
  const ec2 = (Action: string, more = {}) => aws.ec2({ Action, 'InstanceId.1': id, ...more });
  const change = (kind: 'protect' | 'unprotect' | 'mark-healthy') =>
    infrastructure.changeInstance?.(ref, id, kind, signal);
  async function terminateInGroup(): Promise<void> {
    await aws.autoscaling.send(
      new TerminateInstanceInAutoScalingGroupCommand({ InstanceId: id, ShouldDecrementDesiredCapacity: true }),
    );
    await expect
      .poll(async () => (await infrastructure.removeMachine(ref, id, signal)) && (await ec2('DescribeInstances')))
      .toContain('<name>terminated');
  }
  return { ref, group, id, infrastructure, faults, actions, observe, ec2, change, terminateInGroup };
}

type Tree = string | readonly Tree[] | { readonly [name: string]: Tree };
const childrenOf = (tree: Tree): object[] =>
  typeof tree === 'string'
    ? []
    : (Array.isArray(tree) ? tree.map((item) => ['item', item]) : Object.entries(tree)).map(([name, inner]) => ({
        name,
        text: typeof inner === 'string' ? inner : '',
        children: childrenOf(inner),
      }));
/** A parsed response. */
const response = (tree: Tree) => () => ({ name: 'Response', text: '', children: childrenOf(tree) });

describe('a stopped instance', () => {
  it('is started, and keeps its Unhealthy mark until skep clears it', async () => {
    const { ref, id, infrastructure, observe, ec2, change } = await aCluster();
    await ec2('StopInstances');
    const { machine } = await observe(5_000);
    expect(machine).toMatchObject({ state: 'stopped', detail: expect.stringContaining('Standby') });
    expect(machine?.unhealthy).toBeUndefined();

    expect(await infrastructure.startMachine(ref, id, signal)).toMatchObject({ ok: true });
    const started = (await observe(5_000)).machine;
    expect([started?.instance?.state, started?.instance?.hasStaleMark, started?.unhealthy]).toEqual([
      'running',
      true,
      undefined,
    ]);
    await change('mark-healthy');
    expect((await observe(0)).machine?.instance?.hasStaleMark).toBeUndefined();
  });

  it('is not started again while EC2 still lists it as stopped after a start', async () => {
    const { ref, id, infrastructure, observe, ec2 } = await aCluster();
    await infrastructure.startMachine(ref, id, signal);
    await ec2('StopInstances');
    expect((await observe(5_000)).machine?.state).toBe('booting');
    expect((await observe(30_000)).machine?.state).toBe('stopped');
  });

  it('is not started in Standby, even if the start was planned before', async () => {
    const { ref, id, group, infrastructure, observe, ec2, actions } = await aCluster();
    await aws.autoscaling.send(
      new EnterStandbyCommand({ AutoScalingGroupName: group, InstanceIds: [id], ShouldDecrementDesiredCapacity: true }),
    );
    await ec2('StopInstances');
    expect((await observe(5_000)).machine?.state).not.toBe('stopped');
    expect(await infrastructure.startMachine(ref, id, signal)).toMatchObject({ problem: { kind: 'refused' } });
    expect(actions).not.toContain('StartInstances');
  });

  it('is only unhealthy, as Auto Scaling lists it, once EC2 has not responded for two minutes', async () => {
    const { observe, ec2, faults } = await aCluster();
    await ec2('StopInstances');
    await observe(5_000);
    faults.set('DescribeInstances', 'UnauthorizedOperation');
    expect((await observe(5_000)).machine?.state).toBe('stopped');
    expect((await observe(125_000)).machine).toMatchObject({ unhealthy: true, instance: { state: 'unknown' } });
  });
});

describe('an instance is gone', () => {
  it('if EC2 lists it as terminated', async () => {
    const { observe, ec2 } = await aCluster();
    await ec2('TerminateInstances');
    expect((await observe(5_000)).machine).toMatchObject({ unhealthy: true, instance: { state: 'terminated' } });
  });

  it('if EC2 has stopped listing it for a minute, but not after one stale listing', async () => {
    const { observe, faults } = await aCluster();
    faults.set('DescribeInstances', response({ reservationSet: [] }));
    expect((await observe(5_000)).machine?.instance?.state).toBe('unknown');
    expect((await observe(60_000)).machine?.instance?.state).toBe('terminated');
  });

  it('never if EC2 has never listed it to this process', async () => {
    const { ref } = await aCluster();
    let now = 0;
    const subject = providerWithEc2(aws, { ...systemClock, monotonic: () => now }, (calls) => ({
      ...calls,
      query: async () => response({ reservationSet: [], volumeSet: [] })() as never,
    }));
    for (; now < 300_000; now += 100_000)
      expect((await see(subject, ref)).machines[0]?.instance?.state).toBe('unknown');
  });
});

it('reports a failed status check and the next scheduled event, but no past one', async () => {
  const { id, observe, faults } = await aCluster();
  const event = (code: string, description: string, day: string) => ({
    code,
    description,
    notBefore: `2027-01-${day}T00:00:00.000Z`,
  });
  const eventsSet = [
    event('system-reboot', '[Completed] scheduled reboot', '01'),
    event('instance-stop', 'The instance is running on degraded hardware', '20'),
  ];
  faults.set(
    'DescribeInstanceStatus',
    response({ instanceStatusSet: [{ instanceId: id, systemStatus: { status: 'impaired' }, eventsSet }] }),
  );
  expect((await observe(5_000)).machine?.instance).toMatchObject({
    failedCheck: 'system',
    event: { code: 'instance-stop', notBefore: Date.parse('2027-01-20') },
  });
});

it('reports a retirement until the instance has been stopped and started', async () => {
  const { ref, id, infrastructure, observe, ec2 } = await aCluster();
  const NotBefore = '2027-01-20T00:00:00Z';
  await aws.ec2({ Action: 'ModifyInstanceEventStartTime', InstanceId: id, NotBefore });
  async function notices() {
    const infrastructure = { ok: true, value: await observe(5_000) } as const;
    return instanceNotices(anObserved({ infrastructure }), null).map(({ what }) => what);
  }
  expect(await notices()).toEqual([expect.stringContaining(`instance-stop for ${id}, from 2027-01-20`)]);
  await ec2('StopInstances');
  await infrastructure.startMachine(ref, id, signal);
  expect([await notices(), await ec2('DescribeInstanceStatus')]).toEqual([[], expect.stringContaining('[Completed]')]);
});

describe('a protected instance', () => {
  it('cannot be terminated in EC2, and its disk outlives a termination by Auto Scaling until it is deleted', async () => {
    const { ref, id, infrastructure, observe, ec2, change, terminateInGroup } = await aCluster();
    await change('protect');
    const before = await observe(0);
    expect([before.machine?.instance?.protection, before.keptDisks]).toEqual([{ state: 'on' }, undefined]);
    expect(before.machine?.instance?.isDiskKept).toBe(true);
    expect(await ec2('TerminateInstances')).toContain('OperationNotPermitted');
    const volume = id.replace('i-', 'vol-');
    expect(await infrastructure.deleteDisk?.(ref, volume, signal)).toMatchObject({ ok: false });

    await terminateInGroup();
    expect((await observe(5_000)).keptDisks).toEqual([
      { volume, machine: id, zone: expect.stringMatching(/^us-east-1/), sizeGiB: 20 },
    ]);
    for (const _ of [1, 2]) expect(await infrastructure.deleteDisk?.(ref, volume, signal)).toMatchObject({ ok: true });
    expect((await observe(0)).keptDisks).toBeUndefined();
  });

  it('loses its disk as before once the protection is lifted', async () => {
    const { id, observe, ec2, change } = await aCluster();
    await change('protect');
    await change('unprotect');
    expect((await observe(0)).machine?.instance?.protection).toEqual({ state: 'off' });
    expect(await ec2('TerminateInstances')).toContain('<name>terminated');
    expect(await aws.ec2({ Action: 'DescribeVolumes' })).not.toContain(id);
  });

  it('is only partly protected after an operator has allowed its termination', async () => {
    const { id, observe, change } = await aCluster();
    await change('protect');
    await aws.ec2({ Action: 'ModifyInstanceAttribute', InstanceId: id, 'DisableApiTermination.Value': 'false' });
    expect((await observe(5_000)).machine?.instance?.protection?.state).toBe('partial');
  });

  it("is not one whose protection is an operator's", async () => {
    const { id, observe } = await aCluster();
    await aws.ec2({ Action: 'ModifyInstanceAttribute', InstanceId: id, 'DisableApiTermination.Value': 'true' });
    expect((await observe(5_000)).machine?.instance?.protection?.state).toBe('off');
  });

  it('reports a denied change, which is offered again after ten minutes', async () => {
    const { observe, change, faults } = await aCluster();
    faults.set('ModifyInstanceAttribute', 'UnauthorizedOperation');
    expect(await change('protect')).toMatchObject({ ok: false });
    expect((await observe(60_000)).machine?.instance?.protection).toEqual({
      state: 'off',
      error: expect.stringContaining('denied'),
    });
    expect((await observe(600_000)).machine?.instance?.protection).toEqual({ state: 'off' });
  });
});

it('reports the ports of the load balancer whose targets are all unhealthy', async () => {
  const { ref, infrastructure, observe, faults } = await aCluster({ balancer: { follow: true } });
  const targets = (...states: readonly string[]) =>
    response({
      DescribeTargetHealthResult: { TargetHealthDescriptions: states.map((State) => ({ TargetHealth: { State } })) },
    });
  faults.set('DescribeTargetHealth', targets('unhealthy', 'draining'));
  await expect
    .poll(
      async () => {
        await infrastructure.followPorts?.(ref, { ports: ['80/tcp'], forwardTo: [] }, signal);
        return (await observe(0)).ports;
      },
      { timeout: 10_000 },
    )
    .toMatchObject({ withoutTarget: [80] });
  for (const usable of [targets('unhealthy', 'healthy'), targets('initial'), 'AccessDenied']) {
    faults.set('DescribeTargetHealth', usable);
    expect((await observe(45_000)).ports?.withoutTarget).toBeUndefined();
  }
});
