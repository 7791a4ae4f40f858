import { AutoScalingClient, DescribeAutoScalingGroupsCommand } from '@aws-sdk/client-auto-scaling';
import {
  CloudFormationClient,
  DescribeStacksCommand,
  StackStatus,
  UpdateTerminationProtectionCommand,
} from '@aws-sdk/client-cloudformation';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ClusterName, MachineId } from '../../src/model/ids.ts';
import { actionForStatus, type StackAction } from '../../src/providers/aws/cloudformation/stack-status.ts';
import type { ClusterRef } from '../../src/providers/refs.ts';
import { type Aws, providerOn, refOf, type Subject, see, settle, startAws } from '../support/aws/aws-provider.ts';
import { type AwsProxy, inPages, startAwsProxy, unchanged } from '../support/aws/aws-proxy.ts';
import { type Microburst, startMicroburst } from '../support/aws/stand-ins.ts';

/** AWS as it is on a bad day: the shipped templates on moto, behind microburst, behind a proxy of ours that counts and rewrites. */
const { signal } = new AbortController();
let aws: Aws;
let burst: Microburst;
let proxy: AwsProxy;
let subject: Subject;
const clients: { destroy(): void }[] = [];
let count = 0;
let ref: ClusterRef;

/** Over the proxies. `requestTimeout`: how many ms it waits for an answer; 0: however long that takes. */
function connect(requestTimeout = 0): Subject {
  const at = {
    region: 'us-east-1',
    endpoint: proxy.url,
    credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
    maxAttempts: 5,
    requestHandler: { requestTimeout, throwOnRequestTimeout: true },
  };
  const [cloudformation, autoscaling] = [new CloudFormationClient(at), new AutoScalingClient(at)];
  clients.push(cloudformation, autoscaling);
  return providerOn({ ...aws, cloudformation, autoscaling });
}

beforeAll(async () => {
  aws = await startAws();
  burst = await startMicroburst(aws.url);
  proxy = await startAwsProxy(burst.url);
  subject = connect();
});
afterAll(async () => {
  for (const client of clients) client.destroy();
  await proxy?.end();
  await burst?.end();
  await aws?.end();
});
beforeEach(async () => {
  ref = refOf(`f${++count}` as ClusterName);
  proxy.through = unchanged;
  await burst.inject([]);
  proxy.calls.length = 0;
});

const ensure = () => subject.infrastructure.ensure(ref, { forwardTo: [] }, signal);
const grow = (to: number) => subject.infrastructure.resize(ref, { pool: 'web', count: to, machines: [] }, signal);
/** By moto's own word. */
const stacks = async () =>
  ((await aws.cloudformation.send(new DescribeStacksCommand({}))).Stacks ?? []).filter(({ StackName }) =>
    StackName?.startsWith(`skep-${ref.cluster}-`),
  );
const group = async () => {
  const AutoScalingGroupNames = [`skep-${ref.cluster}-Pool-web`];
  return (await aws.autoscaling.send(new DescribeAutoScalingGroupsCommand({ AutoScalingGroupNames })))
    .AutoScalingGroups?.[0];
};
const LOST = { response: { abort_bytes: 0 } };
const asked = (action: string) => proxy.calls.filter((each) => each === action).length;

describe('when AWS', () => {
  it.each([
    ['throttling', { error: { code: 'Throttling', status: 400 } }],
    ['status 500', { error: { code: 'InternalFailure', status: 500 } }],
    ['a connection reset', { reset: true }],
    ['a lost response', LOST],
  ])('fails each kind of request once with %s, everything is created exactly once', async (_, fault) => {
    const kinds = ['DescribeStacks', 'CreateChangeSet', 'DescribeChangeSet', 'ExecuteChangeSet', 'SuspendProcesses'];
    await burst.inject(kinds.map((operation) => ({ service: '*', operation, times: 1, ...fault })));
    await life(async () => {
      const view = await settle(subject, ref);
      expect(view.shared.state).toBe('ready');
    });
    expect((await stacks()).map(({ StackName }) => StackName).sort()).toEqual(
      ['Base', 'Pool-managers', 'Pool-web'].map((name) => `skep-${ref.cluster}-${name}`),
    );
    expect([...new Set((await burst.fired()).map((each) => each.split(' ')[0]))].sort()).toEqual(kinds.sort());
  });

  it('throttles every request, skep waits and changes nothing', async () => {
    await burst.inject([{ service: 'cloudformation', error: { code: 'Throttling', status: 400 } }]);
    const look = await subject.infrastructure.observe(ref, signal);
    expect(look).toMatchObject({ ok: false, problem: { kind: 'throttled', retryAfterMs: expect.any(Number) } });
    expect(proxy.calls).toEqual(Array(5).fill('DescribeStacks'));
  });

  it('responds late, skep retries, and reports it as unreachable if it never responds', async () => {
    await settle(subject, ref);
    // Longer than an answer takes on a busy machine, where moto needed more than a second.
    const patientMs = 5_000;
    await burst.inject([{ service: '*', operation: 'DescribeStacks', times: 1, latency: patientMs * 2 }]);
    expect((await see(connect(patientMs), ref)).shared.state).toBe('ready');
    expect(await burst.fired()).toHaveLength(1);
    await burst.inject([{ service: '*', operation: 'DescribeAutoScalingGroups', latency: 2_000 }]);
    const look = await connect(1_000).infrastructure.observe(ref, signal);
    expect(look).toMatchObject({ ok: false, problem: { kind: 'unreachable' } });
  });

  it('loses the responses to a scale-up and a termination, the counts are still correct', async () => {
    await settle(subject, ref);
    await burst.inject([{ service: '*', operation: 'SetDesiredCapacity', times: 1, ...LOST }]);
    expect(await grow(3)).toEqual({ ok: true });
    expect(asked('SetDesiredCapacity')).toBe(2);
    const { machines } = await see(subject, ref);
    expect(machines).toHaveLength(3);
    await burst.inject([{ service: '*', operation: 'TerminateInstanceInAutoScalingGroup', times: 1, ...LOST }]);
    const gone = machines[0]?.id as MachineId;
    const there = async () => (await see(subject, ref)).machines.map(({ id }) => id);
    // Its group's hook holds it; nobody runs on it who would let it go.
    await life(async () => {
      await subject.infrastructure.removeMachine(ref, gone, signal);
      expect(await there()).not.toContain(gone);
    });
    // The second is the SDK's own; a termination asked for once more would make the group smaller once more.
    expect(asked('TerminateInstanceInAutoScalingGroup')).toBe(2);
    await settle(subject, ref);
    expect(await there()).toEqual(machines.slice(1).map(({ id }) => id));
    expect((await group())?.DesiredCapacity).toBe(2);
  });

  it('fails one request in four, a cluster is still created, scaled, updated and deleted', async () => {
    const mixed = [
      { error: { code: 'Throttling', status: 400 } },
      { error: { code: 'ServiceUnavailable', status: 503 } },
      { reset: true },
      LOST,
    ];
    await burst.inject(mixed.map((fault) => ({ service: '*', probability: 0.07, ...fault })));
    await life(() => settle(subject, ref));
    await life(async () => expect(await grow(2)).toEqual({ ok: true }));
    await life(async () => expect((await see(subject, ref)).machines).toHaveLength(2));
    ref = refOf(ref.cluster, { type: 't3.large' });
    await life(() => settle(subject, ref));
    await life(async () => {
      expect(await subject.infrastructure.destroy(ref, signal)).toEqual({ ok: true });
      expect((await see(subject, ref)).shared.leftovers).toBe(0);
    });
    expect(await stacks()).toEqual([]);
    expect((await burst.fired()).length).toBeGreaterThan(5);
  });
});

/** As the loop does it: what did not succeed is tried again, and looked at anew. */
async function life(step: () => Promise<unknown>): Promise<void> {
  for (let left = 12; ; left--) {
    try {
      await step();
      return;
    } catch (error) {
      if (left === 0) throw error;
    }
  }
}

describe('a change that would replace the network', () => {
  it('stays the same change although every response is lost once, and other drift is corrected', async () => {
    await settle(subject, ref);
    const other = refOf(ref.cluster, { aws: { network: { cidr: '172.21.0.0/16' } } });
    const held = async () => (await see(subject, other)).shared.held ?? [];
    expect(await subject.infrastructure.ensure(other, { forwardTo: [] }, signal)).toEqual({ ok: true });
    const [change] = await held();
    expect(change?.why).toMatch(
      /replace Vpc \(AWS::EC2::VPC\), due to a change in CidrBlock: this loses the machines in it/,
    );
    const base = `skep-${ref.cluster}-Base`;
    await aws.cloudformation.send(
      new UpdateTerminationProtectionCommand({ StackName: base, EnableTerminationProtection: false }),
    );
    const isProtected = async () => (await stacks()).find((s) => s.StackName === base)?.EnableTerminationProtection;
    expect((await see(subject, other)).shared.differences).toContain(`${base}: termination protection is off`);
    const kinds = ['DescribeStacks', 'CreateChangeSet', 'DescribeChangeSet', 'UpdateTerminationProtection'];
    await burst.inject(kinds.map((operation) => ({ service: '*', operation, times: 1, ...LOST })));
    proxy.calls.length = 0;
    await life(async () =>
      expect(await subject.infrastructure.ensure(other, { forwardTo: [] }, signal)).toEqual({ ok: true }),
    );
    expect([asked('ExecuteChangeSet'), await isProtected()]).toEqual([0, true]);
    expect(await held()).toEqual([change]);
  });
});

describe('result pages', () => {
  it('are all read, even if they are short, empty or numerous', async () => {
    await settle(subject, ref);
    const whole = await see(subject, ref);
    for (const [action, list] of [
      ['DescribeStacks', 'Stacks'],
      ['DescribeAutoScalingGroups', 'AutoScalingGroups'],
    ] as const) {
      proxy.calls.length = 0;
      proxy.through = inPages(action, list, [0, 1, 2]);
      expect((await see(subject, ref)).shared).toEqual(whole.shared);
      expect(asked(action)).toBeGreaterThan(2);
    }
  });
});

describe('a pool’s stack', () => {
  /** What skep asks of CloudFormation about it, besides looking. */
  const WRITES: Readonly<Record<StackAction, readonly string[]>> = {
    make: ['CreateChangeSet'],
    change: ['CreateChangeSet'],
    wait: [],
    // Its protection is taken off first; that is refused here.
    recreate: ['UpdateTerminationProtection'],
    person: [],
  };
  const ALL: readonly string[] = [...Object.values(StackStatus), 'SOMETHING_NEW_IN_PROGRESS'];

  beforeAll(async () => {
    await settle(subject, refOf('rows' as ClusterName));
  });

  const KEEP = { onStackFailure: 'Keep' };
  const cases = [...ALL.map((status) => [status, {}] as const), ['CREATE_FAILED', KEEP] as const];
  it.each(cases)(
    'that is %s (%o) gets the action for that status, and nothing else is changed',
    async (status, more) => {
      ref = refOf('rows' as ClusterName, { aws: more });
      const name = `skep-${ref.cluster}-Pool-web`;
      const answer = actionForStatus(status as StackStatus, more === KEEP);
      // What changes something is refused: the stack is in no such state.
      proxy.through = async (call, forward) => {
        if (!call.action.startsWith('Describe'))
          return forward(new URLSearchParams({ Action: 'DescribeStacks', StackName: 'nobody' }).toString());
        const text = await forward(call.body);
        const members = text.split(/(?=<StackId>)/);
        return members
          .map((each) =>
            call.action === 'DescribeStacks' && each.includes(`<StackName>${name}</StackName>`)
              ? each.replace(/<StackStatus>\w+<\/StackStatus>/, `<StackStatus>${status}</StackStatus>`)
              : each,
          )
          .join('');
      };
      const { shared } = await see(subject, ref);
      expect(shared.state).toBe(answer === 'change' ? 'ready' : 'partial');
      expect(shared.underWay).toEqual(answer === 'wait' ? expect.stringContaining(`${name} is ${status}`) : undefined);
      if (answer === 'person') expect(shared.stuck).toMatchObject({ why: expect.stringContaining(status) });
      // What is declared is another than what is there.
      ref = refOf(ref.cluster, { type: 't3.large', aws: more });
      proxy.calls.length = 0;
      await ensure();
      const writes = proxy.calls.filter((action) => !action.startsWith('Describe'));
      expect(writes).toEqual(WRITES[answer]);
    },
  );
});
