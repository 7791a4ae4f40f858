import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import { describe, expect, it } from 'vitest';
import type { ClusterName } from '../../../src/model/ids.ts';
import { SUSPENDED } from '../../../src/providers/aws/autoscaling/processes.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { correctGroup, groupDifferences, type PoolGroup } from '../../../src/providers/aws/stacks/pool-groups.ts';
import { refOf } from '../../support/aws/aws-provider.ts';

const { signal } = new AbortController();
const stack = {} as DescribedStack;
const { spec } = refOf('edge' as ClusterName);

/** A pool of two whose parameter says so, and whose group is to have another number of machines. */
const web = (desired: number): PoolGroup => ({
  pool: 'web',
  lostTargets: [],
  bound: { pool: 'web', group: 'NodeAsg', countParameter: 'ClusterSize', count: 2, machineHash: '' },
  group: {
    name: 'edge-NodeAsg',
    desired,
    suspended: SUSPENDED,
    autoSuspended: [],
    instances: [],
    terminating: [],
  } as never,
});
const differences = (group: PoolGroup, hasAgent: boolean, isAtRest = true) =>
  groupDifferences(group, { stack, spec, hasAgent }, isAtRest);

async function corrected(group: PoolGroup, hasAgent: boolean): Promise<readonly unknown[]> {
  const asked: unknown[] = [];
  const send = async ({ input }: { readonly input: unknown }) => void asked.push(input);
  expect(
    await correctGroup({ send } as unknown as AutoScalingClient, group, { stack, spec, hasAgent }, signal),
  ).toEqual({
    ok: true,
  });
  return asked;
}

describe("a custom template's group that was resized outside skep", () => {
  it.each([5, 1])('is reset to the declared size if no machine has an agent: from %i', async (desired) => {
    expect(differences(web(desired), false)).toEqual([`edge-NodeAsg: DesiredCapacity is ${desired}, declared 2`]);
    expect(await corrected(web(desired), false)).toEqual([
      { AutoScalingGroupName: 'edge-NodeAsg', DesiredCapacity: 2 },
    ]);
  });

  it('keeps its size if agents drain the excess, or during a surge', async () => {
    expect(differences(web(3), true)).toEqual([]);
    expect(await corrected(web(3), true)).toEqual([]);
  });

  it('has launches resumed that Auto Scaling suspended, although no machines are requested without an agent', async () => {
    const { group, ...pool } = web(2);
    const halted = { ...pool, group: { ...group, autoSuspended: ['Launch'] } };
    expect(differences(halted, false)).toEqual(['edge-NodeAsg: Auto Scaling has suspended Launch']);
    expect(await corrected(halted, false)).toEqual([
      { AutoScalingGroupName: 'edge-NodeAsg', ScalingProcesses: ['Launch'] },
    ]);
    expect(differences(halted, true)).toEqual([]);
  });

  it('is not drift during a CloudFormation update, or if it has the declared size', () => {
    expect([differences(web(5), false, false), differences(web(2), false)]).toEqual([[], []]);
  });
});
