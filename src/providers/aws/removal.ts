import { type AutoScalingClient, CompleteLifecycleActionCommand } from '@aws-sdk/client-auto-scaling';
import { ok, type Result } from '../../base/result.ts';
import type { MachineId } from '../../model/ids.ts';
import { type Problem, refused } from '../../model/problem.ts';
import type { ClusterRef } from '../refs.ts';
import type { Swarm } from '../swarm-control.ts';
import type { Group } from './autoscaling/groups.ts';
import { resizeGroup, terminateInstance } from './autoscaling/resize.ts';
import { callAws } from './problems.ts';
import type { AgentPoller } from './swarm/agent-poller.ts';
import { TERMINATION_HOOK } from './termination-hook.ts';

export interface RemovalOptions {
  readonly autoscaling: AutoScalingClient;
  readonly poller: AgentPoller;
  readonly leave: Swarm['leave'];
}

/**
 * Makes an instance leave its swarm, so that nothing waits for it, then terminates it. The lifecycle hook holds the
 * instance until its agent completes the hook. If the agent or engine is unreachable, skep completes the hook here. An
 * instance that is already held is not terminated again, because that would shrink the group twice.
 *
 * Behind a load balancer the order is reversed, because leaving closes the routing mesh. The termination deregisters the
 * instance, and a later call makes it leave once the deregistration delay has passed.
 * @param hasHook false for a custom template, which may lack the hook that this order needs
 */
export async function removeInstance(
  { autoscaling, poller, leave }: RemovalOptions,
  groups: readonly Group[],
  {
    ref,
    machine,
    hasHook = true,
  }: { readonly ref: ClusterRef; readonly machine: MachineId; readonly hasHook?: boolean },
  signal: AbortSignal,
): Promise<Result<void, Problem>> {
  const isMachine = ({ id }: { readonly id: string }): boolean => id === machine;
  const activeGroup = groups.find(({ instances }) => instances.some(isMachine));
  const terminatingGroup = groups.find(({ terminating }) => terminating.some(isMachine));
  // The instance may have entered Standby after the removal was planned.
  if (!ref.isGoing && activeGroup?.instances.find(isMachine)?.isStandby)
    return refused(`${machine} is in Standby, so skep does not terminate it`);
  if (hasHook && !ref.isGoing && activeGroup?.targetGroups.length)
    return terminateInstance(autoscaling, activeGroup, machine, signal);
  if (hasHook && terminatingGroup?.terminating.find(isMachine)?.isDeregistering) return ok(undefined);
  const last = await poller.last(ref.cluster, machine, signal);
  if (!last.ok) return last;
  const { report, isBehind, isUnresponsive } = last.value;
  if (terminatingGroup && (isUnresponsive || !report?.engine))
    return completeLifecycleHook(autoscaling, terminatingGroup, machine, signal);
  const isMember = (report?.engine?.swarm ?? 'inactive') !== 'inactive';
  // An agent that missed the last poll will not respond to this request either, and skep would wait 30 s for it.
  if ((activeGroup || terminatingGroup) && isMember && !isBehind) await leave(ref, machine, signal);
  return terminatingGroup ? ok(undefined) : terminateInstance(autoscaling, activeGroup, machine, signal);
}

/**
 * Empties a group before its stack is deleted. Otherwise CloudFormation times out waiting for instances with scale-in
 * protection. The cluster's machines are usually gone by then, so this handles late and pending launches.
 * @returns true if the group is empty and will stay empty
 */
export async function emptyGroup(
  options: RemovalOptions,
  ref: ClusterRef,
  group: Group,
  signal: AbortSignal,
): Promise<Result<boolean, Problem>> {
  if (group.desired > 0) {
    const resized = await resizeGroup(options.autoscaling, group, 0, signal);
    if (!resized.ok) return resized;
  }
  const remaining = [...group.instances, ...group.terminating];
  const groups = [{ ...group, desired: 0 }];
  const results = await Promise.all(
    remaining.map(({ id }) => removeInstance(options, groups, { ref, machine: id as MachineId }, signal)),
  );
  return results.find((result) => !result.ok) ?? ok(group.desired === 0 && remaining.length === 0);
}

/**
 * Completes the lifecycle hook on behalf of an instance's agent. Auto Scaling then terminates the instance immediately.
 */
function completeLifecycleHook(
  client: AutoScalingClient,
  { name: AutoScalingGroupName }: Group,
  InstanceId: string,
  signal: AbortSignal,
): Promise<Result<void, Problem>> {
  const input = { AutoScalingGroupName, LifecycleHookName: TERMINATION_HOOK, InstanceId };
  return callAws(`the termination hook of ${InstanceId}`, signal, async () => {
    const command = new CompleteLifecycleActionCommand({ ...input, LifecycleActionResult: 'CONTINUE' });
    await client.send(command, { abortSignal: signal });
  });
}
