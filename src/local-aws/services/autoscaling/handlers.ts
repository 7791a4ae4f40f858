import type { Clock } from '../../../base/clock.ts';
import { fail, ok, type Result } from '../../../base/result.ts';
import type { ResourceHandler, ResourceHandlers } from '../../template/handler.ts';
import { type Json, listAt, textAt } from '../../template/json.ts';
import type { StackContext } from '../../template/resource-type.ts';
import type { HandlerResult, StackResource } from '../../template/stack.ts';
import type { ResourceLookup } from '../ec2/instance-spec.ts';
import { launchWarningsFor } from '../ec2/launch-warnings.ts';
import { type Signals, signalAddressesOf, signalsAwaited } from '../ec2/signals.ts';
import { decodeUserData } from '../ec2/user-data.ts';
import {
  countsTowardCapacity,
  type GroupMember,
  type GroupRecord,
  isProcessActive,
  type RollingUpdateConfig,
  withMembers,
} from './group.ts';
import { withoutHooks, withTerminating } from './lifecycle.ts';
import { failuresIn, isOutdated } from './reconcile-group.ts';
import type { GroupReconciler } from './reconciler.ts';
import { rollingUpdateConfigOf, toleratedFailuresIn } from './rolling-policy.ts';
import { createGroup, hookOf, withHook, withSettings } from './settings.ts';

interface GroupHandlersOptions {
  readonly clock: Clock;
  reconcilerOf(context: StackContext): GroupReconciler;
  awaitSignals: Signals['wait'];
}

/** A stack operation fails after this many consecutive launch failures. */
const MAX_LAUNCH_FAILURES = 3;

/** Resource handlers for Auto Scaling groups and lifecycle hooks. */
export function groupHandlers({ clock, reconcilerOf, awaitSignals }: GroupHandlersOptions): ResourceHandlers {
  /**
   * Waits until the group has reached its desired capacity and any rolling update has finished.
   *
   * @param mayFail how many new instances may fail to send a success signal
   */
  async function waitForCapacity(
    resource: StackResource,
    signal: AbortSignal,
    context: StackContext,
    toleratedFailures = 0,
  ): Promise<Result<HandlerResult, string>> {
    const reconciler = reconcilerOf(context);
    const name = resource.returnValues.ref;
    const since = clock.now();
    let remainingFailures = toleratedFailures;
    for (;;) {
      const next = await reconciler.until(name, (group) => convergenceResultOf(group, since), signal);
      if (!next.ok || next.value.length === 0)
        return next.ok ? ok(resultOf(reconciler.get(name), reconciler.context.find)) : next;
      const limitMs = reconciler.get(name)?.rolling?.pauseMs ?? 0;
      // An instance that dies during the wait is replaced, and its replacement must then send the signal.
      const awaitedIds = () => awaitedInstanceIds(reconciler.get(name));
      const signalRequest = {
        to: signalAddressesOf(context, resource.name),
        from: awaitedIds,
        count: next.value.length,
        mayFail: remainingFailures,
        limitMs,
      };
      const received = await awaitSignals(signalRequest, signal);
      if (!received.ok) return received;
      remainingFailures -= received.value.failed ?? 0;
      const ids = awaitedIds();
      reconciler.change(name, (group) =>
        withMembers(group, (member) => (ids.includes(member.id) ? { ...member, isAwaited: false } : member)),
      );
    }
  }

  /**
   * Applies the resource's properties to the group, and persists the group before any instance is launched.
   *
   * @param rollingOf returns the rolling update settings for a group of the given size
   */
  function applyProperties(
    resource: StackResource,
    context: StackContext,
    rollingOf: (members: number) => RollingUpdateConfig | null,
  ): Result<GroupRecord, string> {
    const reconciler = reconcilerOf(context);
    const name = resource.returnValues.ref;
    const existing = reconciler.get(name) ?? createGroup(name, resource.key, clock.now());
    if (existing.key !== resource.key) return fail(`Auto Scaling group ${name} already exists`);
    const { properties } = resource.definition;
    const Tags = [...listAt(properties, 'Tags'), ...stackTags(resource, context)];
    const group = withSettings(existing, { ...properties, Tags }, reconciler.context);
    if (group.ok) reconciler.put({ ...group.value, rolling: rollingOf(group.value.desired) });
    return group;
  }

  const group: ResourceHandler = {
    async create(resource, signal, context) {
      const applied = applyProperties(resource, context, () => null);
      if (!applied.ok) return applied;
      const converged = await waitForCapacity(resource, signal, context);
      const awaited = signalsAwaited(resource.policies);
      if (!converged.ok || !awaited) return converged;
      const memberIds = () =>
        reconcilerOf(context)
          .get(resource.returnValues.ref)
          ?.members.map(({ id }) => id) ?? [];
      const received = await awaitSignals(
        { to: signalAddressesOf(context, resource.name), from: memberIds, ...awaited },
        signal,
      );
      return received.ok ? converged : received;
    },
    async update(resource, signal, context) {
      const { policies } = resource;
      const applied = applyProperties(resource, context, (members) => rollingUpdateConfigOf(policies, members));
      if (!applied.ok) return applied;
      try {
        return await waitForCapacity(resource, signal, context, toleratedFailuresIn(policies, applied.value.desired));
      } finally {
        // Stop replacing instances after a failure or a rollback.
        reconcilerOf(context).change(resource.returnValues.ref, (current) => endRollingUpdate(current, clock.now()));
      }
    },
    async delete({ returnValues: { ref }, key }, signal, context) {
      const reconciler = reconcilerOf(context);
      if (reconciler.get(ref)?.key !== key) return ok({});
      // Remove the hooks first. They would block termination for an hour, because the stack has already deleted
      // whatever completes them.
      reconciler.change(ref, (current) => {
        const names = current.hooks.map(({ name }) => name);
        const idle = current.members
          .filter(({ state }) => state === 'Standby' || state === 'Detached')
          .map(({ id }) => id);
        return {
          ...withTerminating(withoutHooks(current, names, clock.now()), idle, clock.now()),
          ...SCALED_TO_ZERO,
        };
      });
      const emptied = await reconciler.until(
        ref,
        (current) => scaleToZeroResultOf(current, reconciler.removalFailures),
        signal,
      );
      if (emptied.ok) reconciler.forget(ref);
      return emptied;
    },
  };

  const putHook: ResourceHandler['create'] = async (
    { returnValues: { ref }, definition: { properties } },
    _signal,
    context,
  ) => {
    const name = textAt(properties, 'AutoScalingGroupName');
    const updated = reconcilerOf(context).change(name, (current) => withHook(current, hookOf(ref, properties)));
    return updated ? ok({}) : fail(`Auto Scaling group ${name} does not exist`);
  };
  const hook: ResourceHandler = {
    create: putHook,
    update: putHook,
    async delete({ returnValues: { ref }, definition: { properties } }, _signal, context) {
      const name = textAt(properties, 'AutoScalingGroupName');
      reconcilerOf(context).change(name, (current) => withoutHooks(current, [ref], clock.now()));
      return ok({});
    },
  };
  return { 'AWS::AutoScaling::AutoScalingGroup': group, 'AWS::AutoScaling::LifecycleHook': hook };
}

/** The handler result, with any remarks for the user, for a group that has reached its desired state. */
function resultOf(group: GroupRecord | null, find: ResourceLookup): HandlerResult {
  const userData = decodeUserData(textAt(group?.launches.at(-1)?.properties, 'UserData'));
  const remark = launchWarningsFor({ userData, subnets: group?.subnets.map(({ id }) => id) ?? [] }, find);
  return remark ? { remark } : {};
}

/**
 * Ends a rolling update. Surplus instances that it launched and that never became ready are terminated first, so that
 * scale-in does not pick a healthy one instead.
 */
function endRollingUpdate(group: GroupRecord, now: number): GroupRecord {
  const counted = group.members.filter(countsTowardCapacity);
  const unreadyIds = counted.filter(({ isAwaited }) => isAwaited).map(({ id }) => id);
  return withTerminating(
    { ...group, rolling: null },
    unreadyIds.slice(0, Math.max(0, counted.length - group.desired)),
    now,
  );
}

const SCALED_TO_ZERO = { min: 0, max: 0, desired: 0, suspended: {}, rolling: null } as const;

/**
 * The IDs of the instances whose signals are awaited. Empty once the group has reached its desired state; null while it
 * is still converging.
 */
function convergenceResultOf(group: GroupRecord | null, since: number): Result<readonly string[], string> | null {
  if (!group) return fail('the group no longer exists');
  const failures = failuresIn(group).filter(({ begunAt }) => begunAt >= since);
  if (failures.length >= MAX_LAUNCH_FAILURES) return fail(failures[0]?.failure ?? '');
  const counted = group.members.filter(countsTowardCapacity);
  if (!counted.every(({ state }) => state === 'InService')) return null;
  if (counted.length < group.desired && isProcessActive(group, 'Launch')) return null;
  const awaited = awaitedInstanceIds(group);
  const isRolling = group.rolling !== null && counted.some((member) => isOutdated(group, member));
  return isRolling && awaited.length === 0 ? null : ok(awaited);
}

/** The IDs of the in-service instances whose signals a rolling update is waiting for. */
function awaitedInstanceIds(group: GroupRecord | null): readonly string[] {
  if (!group?.rolling?.awaitsSignals) return [];
  const isAwaitingSignal = (member: GroupMember): boolean =>
    member.state === 'InService' && member.isAwaited && !isOutdated(group, member);
  return group.members.filter(isAwaitingSignal).map(({ id }) => id);
}

/** The outcome of scaling a group to zero. Null while instances are still terminating. */
function scaleToZeroResultOf(
  group: GroupRecord | null,
  stuck: ReadonlyMap<string, string>,
): Result<HandlerResult, string> | null {
  const remaining = group?.members.filter(({ goneAt }) => goneAt === null) ?? [];
  if (remaining.length === 0) return ok({});
  const problem = remaining.map(({ id }) => stuck.get(id)).find((reason) => reason !== undefined);
  if (problem !== undefined) return fail(problem);
  const areAllProtected = remaining.every((member) => countsTowardCapacity(member) && member.isProtected);
  return areAllProtected ? fail(`protected from scale-in: ${remaining.map(({ id }) => id).join(', ')}`) : null;
}

/** The tags that CloudFormation adds to a group, which propagate to its instances. */
const stackTags = ({ name }: StackResource, { stack, stackId }: StackContext): readonly Json[] =>
  Object.entries({ 'logical-id': name, 'stack-id': stackId, 'stack-name': stack }).map(([key, Value]) => ({
    Key: `aws:cloudformation:${key}`,
    Value,
    PropagateAtLaunch: 'true',
  }));
