import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { describe, expect, it } from 'vitest';
import { createVirtualClock } from '../../../src/base/virtual-clock.ts';
import { createSweeps } from '../../../src/providers/aws/sweeps.ts';

const { signal } = new AbortController();

/** @param instances the IDs that successive listings report for each group */
function subject(pools: number, instances: (readonly string[])[] = []) {
  const clock = createVirtualClock(0);
  const calls: { readonly name: string; readonly at: number; readonly names?: number }[] = [];
  const stacks = Array.from({ length: pools }, (_, i) => `skep-c${i}-Pool-web`);
  const pages = [stacks.slice(0, pools / 2), [...stacks.slice(pools / 2), 'somebodys', 'skep-c0-Base']];
  const cloudformation = {
    async send({ input }: { readonly input: { readonly NextToken?: string } }) {
      calls.push({ name: 'stacks', at: clock.now() });
      const page = pages[input.NextToken ? 1 : 0] ?? [];
      const Stacks = page.map((StackName) => ({ StackName, StackId: 'arn', StackStatus: 'CREATE_COMPLETE' }));
      return { Stacks, ...(input.NextToken ? {} : { NextToken: 'more' }) };
    },
  } as unknown as CloudFormationClient;
  const autoscaling = {
    async send({ input }: { readonly input: { readonly AutoScalingGroupNames: readonly string[] } }) {
      calls.push({ name: 'groups', at: clock.now(), names: input.AutoScalingGroupNames.length });
      const Instances = instances.shift()?.map((InstanceId) => ({ InstanceId, LifecycleState: 'InService' }));
      return {
        AutoScalingGroups: input.AutoScalingGroupNames.map((AutoScalingGroupName) => ({
          AutoScalingGroupName,
          Instances,
        })),
      };
    },
  } as unknown as AutoScalingClient;
  return { clock, calls, sweeps: createSweeps({ cloudformation, autoscaling, clock }) };
}

describe('a sweep', () => {
  it('of 400 stacks makes one call per page and per 100 groups, for any number of callers', async () => {
    const { calls, sweeps } = subject(398);
    const looks = await Promise.all(Array.from({ length: 200 }, () => sweeps.read(signal)));
    expect(looks.every(({ ok }) => ok)).toBe(true);
    // The first sweep of a process lists the stacks and the groups twice.
    const groups = [100, 100, 100, 98];
    expect(calls.map(({ name, names }) => names ?? name)).toEqual([...Array(4).fill('stacks'), ...groups, ...groups]);
    const [first] = looks;
    expect(first?.ok && [first.value.stacks.size, first.value.groups.size]).toEqual([400, 398]);
  });

  it('drops an instance only if two listings lack it, also in a new process', async () => {
    const { clock, sweeps } = subject(2, [['a', 'b'], ['a', 'b', 'c'], ['b'], ['a']]);
    const first = await sweeps.read(signal);
    const [second] = await Promise.all([sweeps.read(signal), clock.step(2_000)]);
    const ids = [first, second].map(
      (sweep) =>
        sweep.ok &&
        sweep.value.groups
          .get('skep-c0-Pool-web')
          ?.instances.map(({ id }) => id)
          .join(''),
    );
    expect(ids).toEqual(['abc', 'ab']);
  });

  it('is shared only by callers that arrive before it starts, and starts 2 s after the previous one', async () => {
    const { clock, calls, sweeps } = subject(2);
    const first = await sweeps.read(signal);
    const [second, third] = [sweeps.read(signal), sweeps.read(signal)];
    expect(calls).toHaveLength(6);
    await clock.step(1_999);
    expect(calls).toHaveLength(6);
    await clock.step(1);
    const answers = await Promise.all([second, third]);
    expect(calls).toHaveLength(9);
    const values = [first, ...answers].map((each) => each.ok && each.value);
    expect(values[1]).toBe(values[2]);
    expect(values[0]).not.toBe(values[1]);
  });
});
