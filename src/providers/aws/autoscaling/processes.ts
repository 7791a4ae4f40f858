import { type AutoScalingClient, ResumeProcessesCommand, SuspendProcessesCommand } from '@aws-sdk/client-auto-scaling';
import { ok } from '../../../base/result.ts';
import { AWS_CLI } from '../../../model/commands.ts';
import type { AsyncResult } from '../../../model/problem.ts';
import { callAws } from '../problems.ts';
import { countedInstances } from './capacity.ts';
import type { Group } from './groups.ts';

/**
 * Processes that would terminate undrained instances or launch instances that skep did not request. Launch and
 * Terminate stay active because skep relies on them (Amazon EC2 Auto Scaling User Guide, "Types of processes").
 */
export const SUSPENDED: readonly string[] = [
  'AZRebalance',
  'AlarmNotification',
  'InstanceRefresh',
  'ReplaceUnhealthy',
  'ScheduledActions',
];

const processesToSuspend = ({ suspended }: Group): readonly string[] =>
  SUSPENDED.filter((process) => !suspended.includes(process));
const processesToResume = ({ autoSuspended }: Group): readonly string[] =>
  autoSuspended.filter((process) => !SUSPENDED.includes(process));

/** Describes the processes that conflict with skep and are not suspended. */
export function processDifferences(group: Group): readonly string[] {
  const missing = processesToSuspend(group);
  return missing.length > 0 ? [`${group.name}: ${missing.join(', ')} not suspended`] : [];
}

/** Describes the processes that Auto Scaling suspended itself. */
export function autoSuspensionDifferences(group: Group): readonly string[] {
  const processes = processesToResume(group);
  return processes.length > 0 ? [`${group.name}: Auto Scaling has suspended ${processes.join(', ')}`] : [];
}

export async function suspendProcesses(client: AutoScalingClient, group: Group, signal: AbortSignal): AsyncResult {
  if (processesToSuspend(group).length === 0) return ok(undefined);
  return callAws(`the group ${group.name}`, signal, async () => {
    const input = { AutoScalingGroupName: group.name, ScalingProcesses: [...SUSPENDED] };
    await client.send(new SuspendProcessesCommand(input), { abortSignal: signal });
  });
}

/** Resumes the processes that Auto Scaling suspended itself. An operator's suspensions are left in place. */
export async function resumeProcesses(client: AutoScalingClient, group: Group, signal: AbortSignal): AsyncResult {
  const processes = processesToResume(group);
  if (processes.length === 0) return ok(undefined);
  return callAws(`the group ${group.name}`, signal, async () => {
    const input = { AutoScalingGroupName: group.name, ScalingProcesses: [...processes] };
    await client.send(new ResumeProcessesCommand(input), { abortSignal: signal });
  });
}

/** The processes that skep relies on, and that an operator has suspended. */
export const manuallySuspended = ({ suspended, autoSuspended }: Group): readonly string[] =>
  ['Launch', 'Terminate', 'AddToLoadBalancer', 'HealthCheck'].filter(
    (process) => suspended.includes(process) && !autoSuspended.includes(process),
  );

/** Whether the group is below capacity because an operator suspended Launch. skep does not override that. */
export const isPaused = (group: Group): boolean =>
  countedInstances(group) < group.desired && manuallySuspended(group).includes('Launch');

export const PAUSED = 'the Launch process of its Auto Scaling group was suspended manually';
export const resumeLaunchesCommand = ({ name }: Group): string => AWS_CLI.resumeProcesses(name, ['Launch']);
