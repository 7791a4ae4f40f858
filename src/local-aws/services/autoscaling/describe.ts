import { sha256 } from '../../../model/hash.ts';
import type { AwsCaller, OutputMap } from '../../protocol/service.ts';
import { textAt } from '../../template/json.ts';
import { groupArn, uuid } from '../../template/resource-type.ts';
import type { GroupMember, GroupRecord, Hook } from './group.ts';

/** The API representation of a group. */
export const describeGroup = (group: GroupRecord, caller: AwsCaller): OutputMap => ({
  AutoScalingGroupName: group.name,
  AutoScalingGroupARN: groupArn(group.name, group.key, caller),
  ...launchOf(group, group.launches.at(-1)?.key ?? '', textAt(group.launched, 'LaunchTemplate', 'Version')),
  MinSize: group.min,
  MaxSize: group.max,
  DesiredCapacity: group.desired,
  DefaultCooldown: 300,
  AvailabilityZones: [...new Set(group.subnets.map(({ zone }) => zone))],
  VPCZoneIdentifier: group.subnets.map(({ id }) => id).join(','),
  LoadBalancerNames: group.balancers.classic,
  TargetGroupARNs: group.balancers.targetGroups,
  HealthCheckType: group.healthCheck.type,
  HealthCheckGracePeriod: group.healthCheck.graceS,
  Instances: group.members.filter(isListed).map((member) => ({
    ...describeMember(group, member),
    HealthStatus: member.isHealthy ? 'Healthy' : 'Unhealthy',
  })),
  CreatedTime: new Date(group.createdAt),
  SuspendedProcesses: Object.entries(group.suspended).map(([ProcessName, SuspensionReason]) => ({
    ProcessName,
    SuspensionReason,
  })),
  Tags: group.tags.map(({ key, value, isPropagated }) => ({
    ResourceId: group.name,
    ResourceType: 'auto-scaling-group',
    Key: key,
    Value: value,
    PropagateAtLaunch: isPropagated,
  })),
  TerminationPolicies: ['Default'],
  NewInstancesProtectedFromScaleIn: group.protectsNew,
});

/** Whether Auto Scaling lists an instance in its group. */
export const isListed = ({ goneAt, state }: GroupMember): boolean => goneAt === null && state !== 'Detached';

/** The instance fields shared by DescribeAutoScalingGroups and DescribeAutoScalingInstances. */
export const describeMember = (group: GroupRecord, member: GroupMember): OutputMap => ({
  InstanceId: member.id,
  AvailabilityZone: member.subnet.zone,
  LifecycleState: member.state,
  InstanceType: textAt(group.launches.find(({ key }) => key === member.launch)?.properties, 'InstanceType'),
  ...launchOf(group, member.launch),
  ProtectedFromScaleIn: member.isProtected,
});

/** @param requested the version as it was set, such as `$Latest`. An instance reports the number instead */
function launchOf({ launches }: GroupRecord, key: string, requested = ''): OutputMap {
  const template = launches.find((launch) => launch.key === key)?.template;
  if (!template) return { LaunchConfigurationName: key };
  const { id, name, version } = template;
  return { LaunchTemplate: { LaunchTemplateId: id, LaunchTemplateName: name, Version: requested || version } };
}

export const describeHook = (group: GroupRecord, { name, transition, timeoutMs, result }: Hook): OutputMap => ({
  LifecycleHookName: name,
  AutoScalingGroupName: group.name,
  LifecycleTransition: transition,
  HeartbeatTimeout: timeoutMs / 1_000,
  GlobalTimeout: Math.min(172_800, timeoutMs / 10),
  DefaultResult: result,
});

/** A group's scaling activities. */
export const activitiesIn = (group: GroupRecord) =>
  group.members.flatMap((member) => {
    const isTerminating = member.endingAt !== null && member.startedAt !== null;
    return [launchActivity(group, member), ...(isTerminating ? [terminationActivity(group, member)] : [])];
  });

function launchActivity(group: GroupRecord, member: GroupMember) {
  const { id, state, failure, begunAt, startedAt, endingAt } = member;
  const progress = state === 'Pending' ? 'InProgress' : state === 'Pending:Wait' ? 'MidLifecycleAction' : 'Successful';
  // `Cancelled` means that the instance started and then failed.
  const code = failure === null ? progress : startedAt === null ? 'Failed' : 'Cancelled';
  return {
    ...activity(group, `${id} launching`, begunAt, failure === null ? startedAt : endingAt),
    Description:
      code === 'Failed'
        ? `Launching a new EC2 instance.  Status Reason: ${failure}`
        : `Launching a new EC2 instance: ${id}`,
    Cause: 'the group was below its desired capacity',
    StatusCode: code,
    StatusMessage: failure ?? undefined,
  };
}

export function terminationActivity(group: GroupRecord, { id, state, endingAt, goneAt }: GroupMember) {
  const code = state === 'Terminating:Wait' ? 'MidTerminatingLifecycleAction' : 'InProgress';
  return {
    ...activity(group, `${id} terminating`, endingAt ?? 0, goneAt),

    Description: `Terminating EC2 instance: ${id}`,
    Cause: 'the instance was unhealthy, no longer needed, or replaced',
    StatusCode: goneAt === null ? code : 'Successful',
  };
}

const activity = (group: GroupRecord, idSeed: string, startedAt: number, endedAt: number | null) => ({
  ActivityId: uuid(sha256(idSeed)),
  AutoScalingGroupName: group.name,
  StartTime: new Date(startedAt),
  EndTime: endedAt === null ? undefined : new Date(endedAt),
  Progress: endedAt === null ? 50 : 100,
});
