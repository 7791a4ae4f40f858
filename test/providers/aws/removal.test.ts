import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import type { Group } from '../../../src/providers/aws/autoscaling/groups.ts';
import { removeInstance } from '../../../src/providers/aws/removal.ts';
import type { AgentPoller } from '../../../src/providers/aws/swarm/agent-poller.ts';

const MACHINE = 'i-0000000000000000a' as MachineId;

/** What is asked of whom, in order, when a machine of such a group that spoke like this is removed. */
async function asked(
  where: 'there' | 'held',
  word: { readonly isBehind: boolean; readonly isUnresponsive: boolean; readonly swarm?: 'active' | 'inactive' },
  balancer?: { readonly isDeregistering?: true },
  hasHook = true,
): Promise<readonly string[]> {
  const said: string[] = [];
  const autoscaling = {
    send: async (command: object) => void said.push(command.constructor.name),
  } as unknown as AutoScalingClient;
  const engine = { swarm: word.swarm ?? 'active' };
  const looks = { last: async () => ok({ ...word, report: { engine } }) } as unknown as AgentPoller;
  const group = {
    name: 'g',
    targetGroups: balancer ? ['arn'] : [],
    instances: [],
    terminating: [],
    [where === 'there' ? 'instances' : 'terminating']: [{ id: MACHINE, ...balancer }],
  };
  const leave = async () => {
    said.push('leave');
    return ok(undefined);
  };
  const ref = { cluster: 'demo' } as Parameters<typeof removeInstance>[2]['ref'];
  const options = { autoscaling, poller: looks, leave };
  const result = await removeInstance(
    options,
    [group as unknown as Group],
    { ref, machine: MACHINE, hasHook },
    AbortSignal.timeout(5_000),
  );
  expect(result.ok).toBe(true);
  return said;
}

const TERMINATE = 'TerminateInstanceInAutoScalingGroupCommand';

describe('an instance that is removed', () => {
  it('leaves its swarm first if it is reachable', async () => {
    expect(await asked('there', { isBehind: false, isUnresponsive: false })).toEqual(['leave', TERMINATE]);
    expect(await asked('there', { isBehind: false, isUnresponsive: false, swarm: 'inactive' })).toEqual([TERMINATE]);
  });

  it('leaves only after its deregistration if it is behind a load balancer', async () => {
    const alive = { isBehind: false, isUnresponsive: false };
    const dead = { isBehind: true, isUnresponsive: true };
    expect(await asked('there', alive, {})).toEqual([TERMINATE]);
    for (const word of [alive, dead]) expect(await asked('held', word, { isDeregistering: true })).toEqual([]);
    expect(await asked('held', alive, {})).toEqual(['leave']);
  });

  it('leaves first, also behind a load balancer, if its group may have no lifecycle hook', async () => {
    expect(await asked('there', { isBehind: false, isUnresponsive: false }, {}, false)).toEqual(['leave', TERMINATE]);
  });

  it('is not waited for if it missed the last poll', async () => {
    expect(await asked('there', { isBehind: true, isUnresponsive: false })).toEqual([TERMINATE]);
  });

  it('is released if its agent is unreachable, asked to leave otherwise, and never terminated twice', async () => {
    expect(await asked('held', { isBehind: true, isUnresponsive: true })).toEqual(['CompleteLifecycleActionCommand']);
    expect(await asked('held', { isBehind: false, isUnresponsive: false })).toEqual(['leave']);
    expect(await asked('held', { isBehind: true, isUnresponsive: false })).toEqual([]);
  });
});
