import type { Clock } from '../../../base/clock.ts';
import { pageOf } from '../../protocol/page.ts';
import { type Caller, type Service, type ServiceError, validationError } from '../../protocol/service.ts';
import { at, type JsonMap, listAt, own, textAt } from '../../template/json.ts';
import {
  activitiesIn,
  describeGroup,
  describeHook,
  describeMember,
  isNotTerminated,
  terminationActivity,
} from './describe.ts';
import { type Group, type Member, withMembers } from './group.ts';
import { withHeartbeat, withLifecycleResult, withoutHooks, withTerminating } from './lifecycle.ts';
import type { GroupReconciler } from './reconciler.ts';
import { hookOf, stringListIn, withHook, withSettings } from './settings.ts';

const PROCESSES = [
  ...['Launch', 'Terminate', 'AddToLoadBalancer', 'AlarmNotification', 'AZRebalance', 'HealthCheck'],
  ...['InstanceRefresh', 'ReplaceUnhealthy', 'ScheduledActions'],
];

/** The subset of Amazon EC2 Auto Scaling that swarm clients use. */
export function autoScaling(reconcilerOf: (caller: Caller) => GroupReconciler, clock: Clock): Service {
  const nameIn = (input: JsonMap): string => textAt(input, 'AutoScalingGroupName');

  /** Updates the group that a request names. */
  function change(input: JsonMap, caller: Caller, next: (group: Group) => Group): Record<string, never> {
    const name = nameIn(input);
    if (!reconcilerOf(caller).change(name, next))
      throw validationError(`AutoScalingGroup name not found - AutoScalingGroup '${name}' not found`);
    return {};
  }

  /** The instance that a request names, and its group. */
  function memberIn(input: JsonMap, caller: Caller): readonly [Group, Member] {
    const id = textAt(input, 'InstanceId');
    for (const group of reconcilerOf(caller).list()) {
      const member = group.members.find((each) => each.id === id && isNotTerminated(each));
      if (member) return [group, member];
    }
    throw validationError(`Instance Id not found - No managed instance found for instance ID: ${id}`);
  }

  /** Updates an instance that has a pending lifecycle action. */
  function answerHook(
    input: JsonMap,
    caller: Caller,
    next: (group: Group, id: string, hook: string) => Group,
  ): Record<string, never> {
    const [id, hook] = [textAt(input, 'InstanceId'), textAt(input, 'LifecycleHookName')];
    const isHeld = ({ members }: Group): boolean =>
      members.some((member) => member.id === id && member.holds.some(({ name }) => name === hook));
    return change(input, caller, (group) => {
      if (!isHeld(group)) throw validationError(`No active Lifecycle Action found with instance ID ${id}`);
      return next(group, id, hook);
    });
  }

  /** Updates the instances that a request lists. */
  const changeMembers = (input: JsonMap, caller: Caller, next: (member: Member) => Member): Record<string, never> => {
    const ids = stringListIn(own(input, 'InstanceIds')) ?? [];
    return change(input, caller, (group) => {
      const strange = ids.find((id) => !group.members.some((member) => member.id === id && isNotTerminated(member)));
      if (strange) throw validationError(`The instance ${strange} is not part of Auto Scaling group ${group.name}.`);
      return withMembers(group, (member) => (ids.includes(member.id) ? next(member) : member));
    });
  };

  /** Moves instances into or out of standby. Standby instances are neither health-checked nor replaced. */
  function move(
    input: JsonMap,
    caller: Caller,
    [from, to]: readonly ['InService' | 'Standby', 'InService' | 'Standby'],
  ) {
    const ids = stringListIn(own(input, 'InstanceIds')) ?? [];
    const isSmaller = textAt(input, 'ShouldDecrementDesiredCapacity') === 'true';
    const more = to === 'InService' ? ids.length : isSmaller ? -ids.length : 0;
    change(input, caller, (group) => {
      const { name, min, max, desired } = group;
      const strange = ids.find((id) => !group.members.some((member) => member.id === id && member.state === from));
      if (strange) throw validationError(`The instance ${strange} is not ${from} in Auto Scaling group ${name}.`);
      if (desired + more < min || desired + more > max)
        throw validationError(
          `AutoScalingGroup ${name} has min-size=${min}, max-size=${max}, and desired-size=${desired}. Change its sizes first.`,
        );
      const moved = (member: Member): Member => (ids.includes(member.id) ? { ...member, state: to } : member);
      return withMembers({ ...group, desired: desired + more }, moved);
    });
    return { Activities: [] };
  }

  function processesIn(input: JsonMap): readonly string[] {
    const asked = stringListIn(own(input, 'ScalingProcesses')) ?? [];
    const unknown = asked.find((each) => !PROCESSES.includes(each));
    if (unknown)
      throw validationError(`The scaling process ${unknown} is invalid. Valid values: ${PROCESSES.join(', ')}`);
    return asked.length > 0 ? asked : PROCESSES;
  }

  const changeTargets = (
    input: JsonMap,
    caller: Caller,
    next: (before: readonly string[], named: readonly string[]) => readonly string[],
  ): Record<string, never> =>
    change(input, caller, (group) => {
      const targetGroups = next(group.balancers.targetGroups, stringListIn(own(input, 'TargetGroupARNs')) ?? []);
      return { ...group, balancers: { ...group.balancers, targetGroups } };
    });

  return {
    DescribeAutoScalingGroups(input, caller) {
      const names = stringListIn(own(input, 'AutoScalingGroupNames')) ?? [];
      const found = reconcilerOf(caller)
        .list()
        .filter(({ name }) => names.length === 0 || names.includes(name))
        .filter(filterIn(input));
      const { page, NextToken } = pageIn(input, 100, found, ({ name }) => name);
      return { AutoScalingGroups: page.map((group) => describeGroup(group, caller)), NextToken };
    },
    DescribeAutoScalingInstances(input, caller) {
      const ids = stringListIn(own(input, 'InstanceIds')) ?? [];
      const found = reconcilerOf(caller)
        .list()
        .flatMap((group) => group.members.filter(isNotTerminated).map((member) => ({ group, member })))
        .filter(({ member }) => ids.length === 0 || ids.includes(member.id));
      const { page, NextToken } = pageIn(input, 50, found, ({ member }) => member.id);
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
        const wanted = Number(textAt(input, 'DesiredCapacity'));
        const refuse = (limit: string): ServiceError =>
          validationError(`New SetDesiredCapacity value ${wanted} is ${limit} for the AutoScalingGroup.`);
        if (wanted > group.max) throw refuse(`above max value ${group.max}`);
        if (!(wanted >= group.min)) throw refuse(`below min value ${group.min}`);
        return { ...group, desired: wanted };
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
        const more = processesIn(input).map((process) => [process, reason]);
        return { ...group, suspended: { ...group.suspended, ...Object.fromEntries(more) } };
      }),
    ResumeProcesses: (input, caller) =>
      change(input, caller, (group) => {
        const resumed = processesIn(input);
        const left = Object.entries(group.suspended).filter(([process]) => !resumed.includes(process));
        return { ...group, suspended: Object.fromEntries(left) };
      }),
    AttachLoadBalancerTargetGroups: (input, caller) =>
      changeTargets(input, caller, (before, named) => [...new Set([...before, ...named])]),
    DetachLoadBalancerTargetGroups: (input, caller) =>
      changeTargets(input, caller, (before, named) => before.filter((arn) => !named.includes(arn))),

    TerminateInstanceInAutoScalingGroup(input, caller) {
      const [{ name, min, desired }, { id, endingAt }] = memberIn(input, caller);
      // A repeated request must not decrement the desired capacity again.
      const isSmaller = textAt(input, 'ShouldDecrementDesiredCapacity') === 'true' && endingAt === null;
      if (isSmaller && desired <= min)
        throw validationError(
          `Currently, desiredSize equals minSize (${min}). Terminating instance without replacement will violate group's min size constraint. Either set shouldDecrementDesiredCapacity flag to false or lower group's min size.`,
        );
      change({ AutoScalingGroupName: name }, caller, (group) =>
        withTerminating({ ...group, desired: isSmaller ? desired - 1 : desired }, [id], clock.now()),
      );
      return { Activity: terminationActivity(...memberIn(input, caller)) };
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

    EnterStandby: (input, caller) => move(input, caller, ['InService', 'Standby']),
    ExitStandby: (input, caller) => move(input, caller, ['Standby', 'InService']),

    DescribeLifecycleHooks(input, caller) {
      const names = stringListIn(own(input, 'LifecycleHookNames')) ?? [];
      const group = reconcilerOf(caller).get(nameIn(input));
      const found = group?.hooks.filter(({ name }) => names.length === 0 || names.includes(name)) ?? [];
      return { LifecycleHooks: group ? found.map((hook) => describeHook(group, hook)) : [] };
    },
    PutLifecycleHook: (input, caller) =>
      change(input, caller, (group) => withHook(group, hookOf(textAt(input, 'LifecycleHookName'), input))),
    DeleteLifecycleHook: (input, caller) =>
      change(input, caller, (group) => withoutHooks(group, [textAt(input, 'LifecycleHookName')], clock.now())),
    CompleteLifecycleAction(input, caller) {
      const result = textAt(input, 'LifecycleActionResult') === 'CONTINUE' ? 'CONTINUE' : 'ABANDON';
      return answerHook(input, caller, (group, id, hook) => withLifecycleResult(group, id, hook, result, clock.now()));
    },
    RecordLifecycleActionHeartbeat: (input, caller) =>
      answerHook(input, caller, (group, id, hook) => withHeartbeat(group, id, hook, clock.now())),
  };
}

/** A group must match every filter, each on at least one value. */
function filterIn(input: JsonMap): (group: Group) => boolean {
  const tests = listAt(input, 'Filters').map((each) => {
    const name = textAt(each, 'Name');
    const values = stringListIn(at(each, 'Values')) ?? [];
    if (!/^tag(-key|-value|:.+)$/.test(name)) throw validationError(`The filter ${name} is invalid`);
    return ({ key, value }: Group['tags'][number]): boolean =>
      name === 'tag-key'
        ? values.includes(key)
        : values.includes(value) && (name === 'tag-value' || name === `tag:${key}`);
  });
  return ({ tags }) => tests.every((test) => tags.some(test));
}

const pageIn = <T>(input: JsonMap, most: number, all: readonly T[], orderOf: (one: T) => string) =>
  pageOf(all, textAt(input, 'NextToken'), Math.min(Number(textAt(input, 'MaxRecords') || most), most), orderOf);
