import {
  type Activity,
  type AutoScalingClient,
  DescribeScalingActivitiesCommand,
  SetDesiredCapacityCommand,
  TerminateInstanceInAutoScalingGroupCommand,
} from '@aws-sdk/client-auto-scaling';
import { fail, ok } from '../../../base/result.ts';
import { type AsyncResult, refused } from '../../../model/problem.ts';
import { callAws } from '../problems.ts';
import { capacityFor, countedInstances, type PoolLimits } from './capacity.ts';
import type { Group } from './groups.ts';
import { resumeProcesses, suspendProcesses } from './processes.ts';

/**
 * Suspends the processes that conflict with skep, then sets the desired capacity to `count`. All instances have
 * scale-in protection, so a low or stale count terminates none.
 * @param since launches that failed before this time, in ms since the epoch, are not reported
 */
export async function resizeGroup(
  client: AutoScalingClient,
  group: Group,
  count: number,
  signal: AbortSignal,
  since = 0,
): AsyncResult {
  const suspended = await suspendProcesses(client, group, signal);
  if (!suspended.ok) return suspended;
  const resumed = count > countedInstances(group) ? await resumeProcesses(client, group, signal) : ok(undefined);
  if (!resumed.ok) return resumed;
  const AutoScalingGroupName = group.name;
  // The capacity is already set, so check for a failed launch.
  if (group.desired === count) return checkLastLaunch(client, group, since, signal);
  return callAws(`the group ${group.name}`, signal, async () => {
    const command = new SetDesiredCapacityCommand({ AutoScalingGroupName, DesiredCapacity: count });
    await client.send(command, { abortSignal: signal });
  });
}

/** Grows a group until it has `machines` instances. Launches what the limit allows, and then refuses the rest. */
export async function growGroup(
  client: AutoScalingClient,
  group: Group,
  { machines, limits, since }: { readonly machines: number; readonly limits: PoolLimits; readonly since?: number },
  signal: AbortSignal,
): AsyncResult {
  const allowed = Math.min(machines, limits.withReplacements);
  const resized = await resizeGroup(client, group, capacityFor(group, allowed), signal, since);
  if (!resized.ok || allowed === machines) return resized;
  return refused(
    `${group.name} needs ${machines} instances, but the spec allows ${allowed}, including surge and replacements: skep launches more once replaced nodes are removed`,
  );
}

/**
 * Terminates a drained instance. Also decrements the desired capacity, unless that does not include the instance or is
 * already below the instance count. Succeeds if the instance is already gone.
 */
export function terminateInstance(
  client: AutoScalingClient,
  group: Group | undefined,
  InstanceId: string,
  signal: AbortSignal,
): AsyncResult {
  return callAws(InstanceId, signal, async () => {
    const instance = group?.instances.find(({ id }) => id === InstanceId);
    if (!group || !instance) return;
    const command = new TerminateInstanceInAutoScalingGroupCommand({
      InstanceId,
      ShouldDecrementDesiredCapacity: !instance.isStandby && group.desired >= countedInstances(group),
    });
    await client.send(command, { abortSignal: signal });
  });
}

/** Number of scaling activities to read. During a rollout, terminations can follow the last launch. */
const MAX_ACTIVITIES = 20;
/** Launches within this window count as one batch, in which one may fail although another succeeded. */
const LAUNCH_BATCH_WINDOW_MS = 60_000;
/** How far this computer's clock may be ahead of the times in activities. */
const CLOCK_TOLERANCE_MS = 60_000;

/**
 * Fails with Auto Scaling's message if the latest launch failed, e.g. because a zone lacks the instance type. A retry
 * may already be running.
 */
async function checkLastLaunch(
  client: AutoScalingClient,
  group: Group,
  since: number,
  signal: AbortSignal,
): AsyncResult {
  const { name, desired } = group;
  if (countedInstances(group) >= desired) return ok(undefined);
  const command = new DescribeScalingActivitiesCommand({ AutoScalingGroupName: name, MaxRecords: MAX_ACTIVITIES });
  const response = await callAws(`the group ${name}`, signal, () => client.send(command, { abortSignal: signal }));
  if (!response.ok) return response;
  // Activities are sorted newest first.
  const last = (...codes: readonly string[]): Activity | undefined =>
    response.value.Activities?.find(
      ({ StatusCode = '', Description = '' }) => codes.includes(StatusCode) && Description.startsWith('Launching'),
    );
  const startTimeOf = (launch: Activity | undefined): number => launch?.StartTime?.getTime() ?? 0;
  // `Cancelled`: EC2 accepted the launch, but the instance did not start (API reference, DescribeScalingActivities).
  const failed = last('Failed', 'Cancelled');
  const oldest = Math.max(since - CLOCK_TOLERANCE_MS, startTimeOf(last('Successful')) - LAUNCH_BATCH_WINDOW_MS);
  if (!failed || startTimeOf(failed) < oldest) return ok(undefined);
  return fail({ kind: 'no-capacity', what: `${name}: ${failed.StatusMessage ?? failed.Cause ?? 'a launch failed'}` });
}
