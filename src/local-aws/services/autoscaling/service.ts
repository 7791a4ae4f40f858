import type { Clock } from '../../../base/clock.ts';
import { pageOf } from '../../protocol/page.ts';
import { type AwsCaller, type AwsService, ServiceError, validationError } from '../../protocol/service.ts';
import { type JsonMap, jsonAt, listAt, ownProperty, textAt } from '../../template/json.ts';
import {
  activitiesIn,
  describeGroup,
  describeHook,
  describeMember,
  isListed,
  terminationActivity,
} from './describe.ts';
import { countsTowardCapacity, type GroupMember, type GroupRecord, withMembers } from './group.ts';
import {
  withDeregistering,
  withForcedDeletion,
  withHeartbeat,
  withLifecycleResult,
  withoutHooks,
  withTerminating,
} from './lifecycle.ts';
import type { GroupReconciler } from './reconciler.ts';
import { hookOf, stringListIn, withHook, withSettings } from './settings.ts';

const PROCESSES = [
  ...['Launch', 'Terminate', 'AddToLoadBalancer', 'AlarmNotification', 'AZRebalance', 'HealthCheck'],
  ...['InstanceRefresh', 'ReplaceUnhealthy', 'ScheduledActions'],
];

/**
 * The subset of Amazon EC2 Auto Scaling that swarm clients use.
 * @param deregistrationMs how long a target group delays a requested termination
 */
export function autoScaling(
  reconcilerOf: (caller: AwsCaller) => GroupReconciler,
  clock: Clock,
  deregistrationMs = 0,
): AwsService {
  const nameIn = (input: JsonMap): string => textAt(input, 'AutoScalingGroupName');

  /** Updates the group that a request names. */
  function change(input: JsonMap, caller: AwsCaller, next: (group: GroupRecord) => GroupRecord): Record<string, never> {
    const name = nameIn(input);
    if (!reconcilerOf(caller).change(name, next))
      throw validationError(`AutoScalingGroup name not found - AutoScalingGroup '${name}' not found`);
    return {};
  }

  /** The instance that a request names, and its group. */
  function memberIn(input: JsonMap, caller: AwsCaller): readonly [GroupRecord, GroupMember] {
    const id = textAt(input, 'InstanceId');
    for (const group of reconcilerOf(caller).list()) {
      const member = group.members.find((candidate) => candidate.id === id && isListed(candidate));
      if (member) return [group, member];
    }
    throw validationError(`Instance Id not found - No managed instance found for instance ID: ${id}`);
  }

  /** Updates an instance that has a pending lifecycle action. */
  function updateLifecycleAction(
    input: JsonMap,
    caller: AwsCaller,
    next: (group: GroupRecord, id: string, hook: string) => GroupRecord,
  ): Record<string, never> {
    const id = textAt(input, 'InstanceId');
    const hook = textAt(input, 'LifecycleHookName');
    const hasPendingAction = ({ members }: GroupRecord): boolean =>
      members.some((member) => member.id === id && member.holds.some(({ name }) => name === hook));
    return change(input, caller, (group) => {
      if (!hasPendingAction(group)) throw validationError(`No active Lifecycle Action found with instance ID ${id}`);
      return next(group, id, hook);
    });
  }

  /** Updates the instances that a request lists. */
  const changeMembers = (
    input: JsonMap,
    caller: AwsCaller,
    next: (member: GroupMember) => GroupMember,
  ): Record<string, never> => {
    const ids = stringListIn(ownProperty(input, 'InstanceIds')) ?? [];
    return change(input, caller, (group) => {
      const unknownId = ids.find((id) => !group.members.some((member) => member.id === id && isListed(member)));
      if (unknownId)
        throw validationError(`The instance ${unknownId} is not part of Auto Scaling group ${group.name}.`);
      return withMembers(group, (member) => (ids.includes(member.id) ? next(member) : member));
    });
  };

  /**
   * Takes instances out of service or returns them, which raises the desired capacity. Only an instance that was
   * detached from a group can be attached to it.
   */
  function changeState(
    input: JsonMap,
    caller: AwsCaller,
    [from, to]: readonly [GroupMember['state'], GroupMember['state']],
  ) {
    const ids = stringListIn(ownProperty(input, 'InstanceIds')) ?? [];
    const shouldDecrement = textAt(input, 'ShouldDecrementDesiredCapacity') === 'true';
    const capacityDelta = to === 'InService' ? ids.length : shouldDecrement ? -ids.length : 0;
    change(input, caller, (group) => {
      const { name, min, max, desired } = group;
      const unknownId = ids.find((id) => !group.members.some((member) => member.id === id && member.state === from));
      if (unknownId) throw validationError(`The instance ${unknownId} is not ${from} in Auto Scaling group ${name}.`);
      if (desired + capacityDelta < min || desired + capacityDelta > max)
        throw validationError(
          `AutoScalingGroup ${name} has min-size=${min}, max-size=${max}, and desired-size=${desired}. Change its sizes first.`,
        );
      const withNewState = (member: GroupMember): GroupMember =>
        ids.includes(member.id) ? { ...member, state: to } : member;
      return withMembers({ ...group, desired: desired + capacityDelta }, withNewState);
    });
    return { Activities: [] };
  }

  function processesIn(input: JsonMap): readonly string[] {
    const requested = stringListIn(ownProperty(input, 'ScalingProcesses')) ?? [];
    const unknown = requested.find((process) => !PROCESSES.includes(process));
    if (unknown)
      throw validationError(`The scaling process ${unknown} is invalid. Valid values: ${PROCESSES.join(', ')}`);
    return requested.length > 0 ? requested : PROCESSES;
  }

  const changeTargets = (
    input: JsonMap,
    caller: AwsCaller,
    next: (current: readonly string[], requested: readonly string[]) => readonly string[],
  ): Record<string, never> =>
    change(input, caller, (group) => {
      const targetGroups = next(
        group.balancers.targetGroups,
        stringListIn(ownProperty(input, 'TargetGroupARNs')) ?? [],
      );
      return { ...group, balancers: { ...group.balancers, targetGroups } };
    });

  return {
    DescribeAutoScalingGroups(input, caller) {
      const names = stringListIn(ownProperty(input, 'AutoScalingGroupNames')) ?? [];
      const matches = reconcilerOf(caller)
        .list()
        .filter(({ name }) => names.length === 0 || names.includes(name))
        .filter(filterIn(input));
      const { page, NextToken } = pageIn(input, 100, matches, ({ name }) => name);
      return { AutoScalingGroups: page.map((group) => describeGroup(group, caller)), NextToken };
    },
    DescribeAutoScalingInstances(input, caller) {
      const ids = stringListIn(ownProperty(input, 'InstanceIds')) ?? [];
      const matches = reconcilerOf(caller)
        .list()
        .flatMap((group) => group.members.filter(isListed).map((member) => ({ group, member })))
        .filter(({ member }) => ids.length === 0 || ids.includes(member.id));
      const { page, NextToken } = pageIn(input, 50, matches, ({ member }) => member.id);
      const AutoScalingInstances = page.map(({ group, member }) => ({
        ...describeMember(group, member),
        AutoScalingGroupName: group.name,
        HealthStatus: member.isHealthy ? 'HEALTHY' : 'UNHEALTHY',
      }));
      return { AutoScalingInstances, NextToken };
    },
    DescribeScalingActivities(input, caller) {
      const name = nameIn(input);
      const groups = reconcilerOf(caller)
        .list()
        .filter((group) => name === '' || group.name === name);
      const { page, NextToken } = pageIn(input, 100, groups.flatMap(activitiesIn), ({ StartTime, ActivityId }) =>
        [StartTime.toISOString(), ActivityId].join(' '),
      );
      return { Activities: page, NextToken };
    },

    SetDesiredCapacity: (input, caller) =>
      change(input, caller, (group) => {
        const capacity = Number(textAt(input, 'DesiredCapacity'));
        const limitError = (limit: string): ServiceError =>
          validationError(`New SetDesiredCapacity value ${capacity} is ${limit} for the AutoScalingGroup.`);
        if (capacity > group.max) throw limitError(`above max value ${group.max}`);
        if (!(capacity >= group.min)) throw limitError(`below min value ${group.min}`);
        return { ...group, desired: capacity };
      }),
    UpdateAutoScalingGroup: (input, caller) =>
      change(input, caller, (group) => {
        const next = withSettings(group, input, reconcilerOf(caller).context);
        if (!next.ok) throw validationError(next.problem);
        return next.value;
      }),
    SuspendProcesses: (input, caller) =>
      change(input, caller, (group) => {
        const reason = `User suspended at ${new Date(clock.now()).toISOString()}`;
        const entries = processesIn(input).map((process) => [process, reason]);
        return { ...group, suspended: { ...group.suspended, ...Object.fromEntries(entries) } };
      }),
    ResumeProcesses: (input, caller) =>
      change(input, caller, (group) => {
        const resumed = processesIn(input);
        const remaining = Object.entries(group.suspended).filter(([process]) => !resumed.includes(process));
        return { ...group, suspended: Object.fromEntries(remaining) };
      }),
    AttachLoadBalancerTargetGroups: (input, caller) =>
      changeTargets(input, caller, (current, requested) => [...new Set([...current, ...requested])]),
    DetachLoadBalancerTargetGroups: (input, caller) =>
      changeTargets(input, caller, (current, requested) => current.filter((arn) => !requested.includes(arn))),

    TerminateInstanceInAutoScalingGroup(input, caller) {
      const [{ name, min, desired }, member] = memberIn(input, caller);
      const { id } = member;
      // The capacity includes neither an instance in Standby nor one that is already terminating.
      const shouldDecrement =
        textAt(input, 'ShouldDecrementDesiredCapacity') === 'true' && countsTowardCapacity(member);
      if (shouldDecrement && desired <= min)
        throw validationError(
          `Currently, desiredSize equals minSize (${min}). Terminating instance without replacement will violate group's min size constraint. Either set shouldDecrementDesiredCapacity flag to false or lower group's min size.`,
        );
      change({ AutoScalingGroupName: name }, caller, (group) => {
        const resized = { ...group, desired: shouldDecrement ? desired - 1 : desired };
        return deregistrationMs > 0 && group.balancers.targetGroups.length > 0 && member.state !== 'Standby'
          ? withDeregistering(resized, id, clock.now() + deregistrationMs)
          : withTerminating(resized, [id], clock.now());
      });
      return { Activity: terminationActivity(...memberIn(input, caller)) };
    },
    DeleteAutoScalingGroup(input, caller) {
      if (textAt(input, 'ForceDelete') !== 'true' && reconcilerOf(caller).get(nameIn(input))?.members.some(isListed))
        throw new ServiceError(
          'ResourceInUse',
          'You cannot delete an AutoScalingGroup while there are instances in it.',
        );
      const group = reconcilerOf(caller).get(nameIn(input));
      if (!group)
        throw validationError(`AutoScalingGroup name not found - AutoScalingGroup '${nameIn(input)}' not found`);
      reconcilerOf(caller).put(withForcedDeletion(group, clock.now()));
      return {};
    },
    SetInstanceProtection: (input, caller) =>
      changeMembers(input, caller, (member) => ({
        ...member,
        isProtected: textAt(input, 'ProtectedFromScaleIn') === 'true',
      })),
    SetInstanceHealth(input, caller) {
      const [{ name }, { id }] = memberIn(input, caller);
      return changeMembers({ AutoScalingGroupName: name, InstanceIds: [id] }, caller, (member) => ({
        ...member,
        isHealthy: textAt(input, 'HealthStatus') === 'Healthy',
      }));
    },

    EnterStandby: (input, caller) => changeState(input, caller, ['InService', 'Standby']),
    ExitStandby: (input, caller) => changeState(input, caller, ['Standby', 'InService']),
    DetachInstances: (input, caller) => changeState(input, caller, ['InService', 'Detached']),
    AttachInstances: (input, caller) => changeState(input, caller, ['Detached', 'InService']),

    DescribeLifecycleHooks(input, caller) {
      const names = stringListIn(ownProperty(input, 'LifecycleHookNames')) ?? [];
      const group = reconcilerOf(caller).get(nameIn(input));
      const matches = group?.hooks.filter(({ name }) => names.length === 0 || names.includes(name)) ?? [];
      return { LifecycleHooks: group ? matches.map((hook) => describeHook(group, hook)) : [] };
    },
    PutLifecycleHook: (input, caller) =>
      change(input, caller, (group) => withHook(group, hookOf(textAt(input, 'LifecycleHookName'), input))),
    DeleteLifecycleHook: (input, caller) =>
      change(input, caller, (group) => withoutHooks(group, [textAt(input, 'LifecycleHookName')], clock.now())),
    CompleteLifecycleAction(input, caller) {
      const result = textAt(input, 'LifecycleActionResult') === 'CONTINUE' ? 'CONTINUE' : 'ABANDON';
      return updateLifecycleAction(input, caller, (group, id, hook) =>
        withLifecycleResult(group, id, hook, result, clock.now()),
      );
    },
    RecordLifecycleActionHeartbeat: (input, caller) =>
      updateLifecycleAction(input, caller, (group, id, hook) => withHeartbeat(group, id, hook, clock.now())),
  };
}

/** A group must match every filter, each on at least one value. */
function filterIn(input: JsonMap): (group: GroupRecord) => boolean {
  const tests = listAt(input, 'Filters').map((filter) => {
    const name = textAt(filter, 'Name');
    const values = stringListIn(jsonAt(filter, 'Values')) ?? [];
    if (!/^tag(-key|-value|:.+)$/.test(name)) throw validationError(`The filter ${name} is invalid`);
    return ({ key, value }: GroupRecord['tags'][number]): boolean =>
      name === 'tag-key'
        ? values.includes(key)
        : values.includes(value) && (name === 'tag-value' || name === `tag:${key}`);
  });
  return ({ tags }) => tests.every((test) => tags.some(test));
}

const pageIn = <T>(input: JsonMap, maxPageSize: number, items: readonly T[], orderOf: (item: T) => string) =>
  pageOf(
    items,
    textAt(input, 'NextToken'),
    Math.min(Number(textAt(input, 'MaxRecords') || maxPageSize), maxPageSize),
    orderOf,
  );
