import type { Clock } from '../../../base/clock.ts';
import { fail, ok, type Result } from '../../../base/result.ts';
import type { ResourceHandler, ResourceHandlers } from '../../template/handler.ts';
import { type Json, listAt, textAt } from '../../template/json.ts';
import type { StackContext } from '../../template/resource-type.ts';
import type { HandlerResult, StackResource } from '../../template/stack.ts';
import type { ResourceLookup } from '../ec2/instance-spec.ts';
import { remarksOn } from '../ec2/remarks.ts';
import { type Signals, signalAddressesOf, signalsAwaited } from '../ec2/signals.ts';
import { decodeUserData } from '../ec2/user-data.ts';
import {
  countsTowardCapacity,
  type Group,
  isProcessActive,
  type Member,
  type RollingUpdateConfig,
  withMembers,
} from './group.ts';
import { withoutHooks, withTerminating } from './lifecycle.ts';
import { failuresIn, isOutdated } from './reconcile-group.ts';
import type { GroupReconciler } from './reconciler.ts';
import { rollingIn, toleratedFailuresIn } from './rolling-policy.ts';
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
  async function fill(
    resource: StackResource,
    signal: AbortSignal,
    context: StackContext,
    mayFail = 0,
  ): Promise<Result<HandlerResult, string>> {
    const reconciler = reconcilerOf(context);
    const name = resource.returnValues.ref;
    const since = clock.now();
    let left = mayFail;
    for (;;) {
      const next = await reconciler.until(name, (group) => convergenceResultOf(group, since), signal);
      if (!next.ok || next.value.length === 0)
        return next.ok ? ok(resultOf(reconciler.get(name), reconciler.context.find)) : next;
      const limitMs = reconciler.get(name)?.rolling?.pauseMs ?? 0;
      // An instance that dies during the wait is replaced, and its replacement must then send the signal.
      const from = () => awaitedIn(reconciler.get(name));
      const waiting = {
        to: signalAddressesOf(context, resource.name),
        from,
        count: next.value.length,
        mayFail: left,
        limitMs,
      };
      const heard = await awaitSignals(waiting, signal);
      if (!heard.ok) return heard;
      left -= heard.value.failed ?? 0;
      const ids = from();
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
  function settle(
    resource: StackResource,
    context: StackContext,
    rollingOf: (members: number) => RollingUpdateConfig | null,
  ): Result<Group, string> {
    const reconciler = reconcilerOf(context);
    const name = resource.returnValues.ref;
    const before = reconciler.get(name) ?? createGroup(name, resource.key, clock.now());
    if (before.key !== resource.key) return fail(`Auto Scaling group ${name} already exists`);
    const { properties } = resource.definition;
    const Tags = [...listAt(properties, 'Tags'), ...stackTags(resource, context)];
    const group = withSettings(before, { ...properties, Tags }, reconciler.context);
    if (group.ok) reconciler.put({ ...group.value, rolling: rollingOf(group.value.desired) });
    return group;
  }

  const group: ResourceHandler = {
    async create(resource, signal, context) {
      const settled = settle(resource, context, () => null);
      if (!settled.ok) return settled;
      const filled = await fill(resource, signal, context);
      const awaited = signalsAwaited(resource.policies);
      if (!filled.ok || !awaited) return filled;
      const from = () =>
        reconcilerOf(context)
          .get(resource.returnValues.ref)
          ?.members.map(({ id }) => id) ?? [];
      const heard = await awaitSignals({ to: signalAddressesOf(context, resource.name), from, ...awaited }, signal);
      return heard.ok ? filled : heard;
    },
    async update(resource, signal, context) {
      const { policies } = resource;
      const settled = settle(resource, context, (members) => rollingIn(policies, members));
      if (!settled.ok) return settled;
      try {
        return await fill(resource, signal, context, toleratedFailuresIn(policies, settled.value.desired));
      } finally {
        // Stop replacing instances after a failure or a rollback.
        reconcilerOf(context).change(resource.returnValues.ref, (now) => endRollingUpdate(now, clock.now()));
      }
    },
    async delete({ returnValues: { ref }, key }, signal, context) {
      const reconciler = reconcilerOf(context);
      if (reconciler.get(ref)?.key !== key) return ok({});
      // Remove the hooks first. They would block termination for an hour, because the stack has already deleted
      // whatever completes them.
      reconciler.change(ref, (now) => {
        const names = now.hooks.map(({ name }) => name);
        const aside = now.members.filter(({ state }) => state === 'Standby').map(({ id }) => id);
        return { ...withTerminating(withoutHooks(now, names, clock.now()), aside, clock.now()), ...SCALED_TO_ZERO };
      });
      const emptied = await reconciler.until(ref, (now) => scaleToZeroResultOf(now, reconciler.stuck), signal);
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
    const put = reconcilerOf(context).change(name, (now) => withHook(now, hookOf(ref, properties)));
    return put ? ok({}) : fail(`Auto Scaling group ${name} does not exist`);
  };
  const hook: ResourceHandler = {
    create: putHook,
    update: putHook,
    async delete({ returnValues: { ref }, definition: { properties } }, _signal, context) {
      const name = textAt(properties, 'AutoScalingGroupName');
      reconcilerOf(context).change(name, (now) => withoutHooks(now, [ref], clock.now()));
      return ok({});
    },
  };
  return { 'AWS::AutoScaling::AutoScalingGroup': group, 'AWS::AutoScaling::LifecycleHook': hook };
}

/** The handler result, with any remarks for the user, for a group that has reached its desired state. */
function resultOf(group: Group | null, find: ResourceLookup): HandlerResult {
  const userData = decodeUserData(textAt(group?.launches.at(-1)?.properties, 'UserData'));
  const remark = remarksOn({ userData, subnets: group?.subnets.map(({ id }) => id) ?? [] }, find);
  return remark ? { remark } : {};
}

/**
 * Ends a rolling update. Surplus instances that it launched and that never became ready are terminated first, so that
 * scale-in does not pick a healthy one instead.
 */
function endRollingUpdate(group: Group, now: number): Group {
  const counted = group.members.filter(countsTowardCapacity);
  const useless = counted.filter(({ isAwaited }) => isAwaited).map(({ id }) => id);
  return withTerminating(
    { ...group, rolling: null },
    useless.slice(0, Math.max(0, counted.length - group.desired)),
    now,
  );
}

const SCALED_TO_ZERO = { min: 0, max: 0, desired: 0, suspended: {}, rolling: null } as const;

/**
 * The IDs of the instances whose signals are awaited. Empty once the group has reached its desired state; null while it
 * is still converging.
 */
function convergenceResultOf(group: Group | null, since: number): Result<readonly string[], string> | null {
  if (!group) return fail('the group no longer exists');
  const failures = failuresIn(group).filter(({ begunAt }) => begunAt >= since);
  if (failures.length >= MAX_LAUNCH_FAILURES) return fail(failures[0]?.failure ?? '');
  const counted = group.members.filter(countsTowardCapacity);
  if (!counted.every(({ state }) => state === 'InService')) return null;
  if (counted.length < group.desired && isProcessActive(group, 'Launch')) return null;
  const awaited = awaitedIn(group);
  const isRolling = group.rolling !== null && counted.some((member) => isOutdated(group, member));
  return isRolling && awaited.length === 0 ? null : ok(awaited);
}

/** The IDs of the in-service instances whose signals a rolling update is waiting for. */
function awaitedIn(group: Group | null): readonly string[] {
  if (!group?.rolling?.awaitsSignals) return [];
  const isMeant = (member: Member): boolean =>
    member.state === 'InService' && member.isAwaited && !isOutdated(group, member);
  return group.members.filter(isMeant).map(({ id }) => id);
}

/** The outcome of scaling a group to zero. Null while instances are still terminating. */
function scaleToZeroResultOf(
  group: Group | null,
  stuck: ReadonlyMap<string, string>,
): Result<HandlerResult, string> | null {
  const left = group?.members.filter(({ goneAt }) => goneAt === null) ?? [];
  if (left.length === 0) return ok({});
  const problem = left.map(({ id }) => stuck.get(id)).find((each) => each !== undefined);
  if (problem !== undefined) return fail(problem);
  const isKept = left.every((member) => countsTowardCapacity(member) && member.isProtected);
  return isKept ? fail(`protected from scale-in: ${left.map(({ id }) => id).join(', ')}`) : null;
}

/** The tags that CloudFormation adds to a group, which propagate to its instances. */
const stackTags = ({ name }: StackResource, { stack, stackId }: StackContext): readonly Json[] =>
  Object.entries({ 'logical-id': name, 'stack-id': stackId, 'stack-name': stack }).map(([key, Value]) => ({
    Key: `aws:cloudformation:${key}`,
    Value,
    PropagateAtLaunch: 'true',
  }));
