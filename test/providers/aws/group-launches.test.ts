import type { Activity, AutoScalingClient, AutoScalingGroup, SuspendedProcess } from '@aws-sdk/client-auto-scaling';
import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { describe, expect, it } from 'vitest';
import type { ClusterName } from '../../../src/model/ids.ts';
import { poolLimitsOf } from '../../../src/providers/aws/autoscaling/capacity.ts';
import { type Group, listGroups } from '../../../src/providers/aws/autoscaling/groups.ts';
import { processDifferences, SUSPENDED } from '../../../src/providers/aws/autoscaling/processes.ts';
import { growGroup, resizeGroup, terminateInstance } from '../../../src/providers/aws/autoscaling/resize.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { correctGroup } from '../../../src/providers/aws/stacks/pool-groups.ts';
import type { CloudFormationPlan } from '../../../src/providers/aws/stacks/stack-plan.ts';
import { viewStacks } from '../../../src/providers/aws/stacks/view.ts';
import { refOf } from '../../support/aws/aws-provider.ts';

const { signal } = new AbortController();
const NAME = 'skep-one-Pool-web';
const OURS: readonly SuspendedProcess[] = SUSPENDED.map((ProcessName) => ({
  ...{ ProcessName, SuspensionReason: 'User suspended at 2026-11-20T08:00:00Z' },
}));

/** Auto Scaling with a group that is to have three machines and has none. */
function scaling(group: AutoScalingGroup | object, Activities: readonly Activity[] = []) {
  const asked: (readonly [string, unknown])[] = [];
  const there = { AutoScalingGroupName: NAME, DesiredCapacity: 3, Instances: [], SuspendedProcesses: OURS, ...group };
  const answers: Readonly<Record<string, object>> = {
    DescribeAutoScalingGroupsCommand: { AutoScalingGroups: [there] },
    DescribeScalingActivitiesCommand: { Activities },
  };
  const send = async (command: { readonly input: { readonly ScalingProcesses?: unknown } }) => {
    const { name } = command.constructor;
    if (!(name in answers)) asked.push([name, command.input.ScalingProcesses]);
    return answers[name] ?? {};
  };
  const client = { send } as unknown as AutoScalingClient;
  const groupOf = async () => {
    const found = (await listGroups(client, [NAME], signal)).get(NAME);
    if (!found) throw new Error('no group');
    return found;
  };
  return { client, asked, groupOf };
}

describe('the reported launch failure', () => {
  const at = (minute: number, StatusCode: string, more: object = {}): Activity =>
    ({
      Description: 'Launching a new EC2 instance',
      StartTime: new Date(Date.UTC(2026, 10, 20, 8, minute)),
      StatusCode,
      StatusMessage: `${StatusCode} at ${minute}`,
      ...more,
    }) as Activity;
  const terminated = { Description: 'Terminating EC2 instance: i-0a' };

  it.each<[string, readonly Activity[], string | null]>([
    ['a launch that EC2 refused', [at(9, 'Failed')], 'Failed at 9'],
    ['an accepted launch whose instance did not start', [at(9, 'Cancelled')], 'Cancelled at 9'],
    [
      'the previous failure while the next launch is in progress',
      [at(9, 'InProgress'), at(5, 'Failed')],
      'Failed at 5',
    ],
    ['a failure that precedes terminations', [at(9, 'Successful', terminated), at(5, 'Failed')], 'Failed at 5'],
    ['a failure among successful launches', [at(9, 'Successful'), at(9, 'Failed')], 'Failed at 9'],
    ['absent after a later successful launch', [at(9, 'Successful'), at(5, 'Failed')], null],
    ['absent if only a termination was canceled', [at(9, 'Cancelled', terminated)], null],
    [
      'absent if a scale-in was canceled',
      [at(9, 'Cancelled', { Description: 'Could not scale to desired capacity' })],
      null,
    ],
    ['absent while the first launch is in progress', [at(9, 'InProgress')], null],
  ])('is %s', async (_, activities, why) => {
    const { client, groupOf } = scaling({}, activities);
    const problem = { kind: 'no-capacity', what: `${NAME}: ${why}` };
    expect(await resizeGroup(client, await groupOf(), 3, signal)).toEqual(
      why === null ? { ok: true } : { ok: false, problem },
    );
  });
});

it('a launch that failed before the capacity was raised is not reported', async () => {
  const failed = { Description: 'Launching a new EC2 instance', StatusCode: 'Failed', StartTime: new Date(0) };
  const { client, groupOf } = scaling({}, [failed as Activity]);
  expect(await resizeGroup(client, await groupOf(), 3, signal, 3_600_000)).toEqual({ ok: true });
});

describe('suspended launches', () => {
  const suspended = (SuspensionReason?: string) => ({
    SuspendedProcesses: [...OURS, { ProcessName: 'Launch', ...(SuspensionReason && { SuspensionReason }) }],
  });
  const view = async (group: Awaited<ReturnType<ReturnType<typeof scaling>['groupOf']>>) => {
    const groups = [{ pool: 'web', group, bound: null, lostTargets: [] }];
    const at = { name: NAME, desired: null, stack: null, groups, hasAgent: true } as const;
    const plan: CloudFormationPlan = { ...at, action: 'change', changes: [], differences: [] };
    const client = {} as CloudFormationClient;
    return viewStacks([plan], { cluster: 'one', client, now: 0, images: {}, refusals: new Map() }, signal);
  };

  it('are resumed when machines are requested, if Auto Scaling suspended them after a day of failures', async () => {
    const { client, asked, groupOf } = scaling(suspended('Administratively suspended'));
    const group = await groupOf();
    // Nothing else of the cluster waits for it.
    expect([processDifferences(group), (await view(group)).stuck]).toEqual([[], undefined]);
    expect(await resizeGroup(client, group, 3, signal)).toEqual({ ok: true });
    expect(asked).toEqual([['ResumeProcessesCommand', ['Launch']]]);
  });

  it.each(['User suspended at 2026-11-20T08:22:00Z', undefined])(
    'stay suspended and are reported, if an operator suspended them: %s',
    async (why) => {
      const { client, asked, groupOf } = scaling(suspended(why));
      const group = await groupOf();
      expect([processDifferences(group), await resizeGroup(client, group, 3, signal), asked]).toEqual([
        [],
        { ok: true },
        [],
      ]);
      expect(await view(group)).toMatchObject({
        stuck: {
          why: `${NAME}: the Launch process of its Auto Scaling group was suspended manually`,
          release: `aws autoscaling resume-processes --auto-scaling-group-name ${NAME} --scaling-processes Launch`,
        },
        growable: [],
      });
    },
  );

  it('are not reported while no machine is pending, if an operator suspended them', async () => {
    const { groupOf } = scaling({ ...suspended(), DesiredCapacity: 0 });
    expect((await view(await groupOf())).stuck).toBeUndefined();
  });
});

describe('the capacity of a pool of two', () => {
  const { spec } = refOf('one' as ClusterName);

  /** Runs `act` on a group with instances in these states, and returns its result and the writes to the capacity. */
  async function writesOf<T>(
    DesiredCapacity: number,
    states: string,
    act: (client: AutoScalingClient, group: Group) => Promise<T>,
  ) {
    const Instances = states.split(' ').map((LifecycleState, i) => ({ InstanceId: `i-${i}`, LifecycleState }));
    const group = await scaling({ DesiredCapacity, Instances }).groupOf();
    const writes: unknown[] = [];
    const send = async ({ input }: { readonly input: Record<string, unknown> }) =>
      writes.push(...[input.DesiredCapacity ?? input.ShouldDecrementDesiredCapacity ?? []].flat());
    return { result: await act({ send } as unknown as AutoScalingClient, group), writes };
  }

  it.each([
    [1, 'InService Standby', []],
    [2, 'InService InService EnteringStandby', []],
    [1, 'InService Quarantined', []],
    [0, 'InService Standby', [1]],
    [2, 'InService InService InService InService InService', [3]],
  ])('at %i with instances that are %s is corrected by the writes %j', async (desired, states, expected) => {
    const stack = { parameters: {}, outputs: {} } as DescribedStack;
    const { writes } = await writesOf(desired, states, (client, group) =>
      correctGroup(
        client,
        { pool: 'web', group, bound: null, lostTargets: [] },
        { stack, spec, hasAgent: true },
        signal,
      ),
    );
    expect(writes).toEqual(expected);
  });

  it.each([
    [3, [2], true],
    [40, [4], false],
  ])(
    'grows to %i machines by %j, without the one in Standby and within the limit',
    async (machines, expected, isOk) => {
      const { writes, result } = await writesOf(1, 'InService Standby', (client, group) =>
        growGroup(client, group, { machines, limits: poolLimitsOf(spec, 'web') }, signal),
      );
      expect([writes, result.ok]).toEqual([expected, isOk]);
    },
  );

  it.each([
    ['i-0', true],
    ['i-2', false],
  ])('is decremented when %s is terminated: %s', async (id, isDecremented) => {
    const { writes } = await writesOf(2, 'InService InService Standby', (client, group) =>
      terminateInstance(client, group, id, signal),
    );
    expect(writes).toEqual([isDecremented]);
  });
});
