import {
  type GroupMember,
  type GroupRecord,
  type Hook,
  isProcessActive,
  LAUNCHING,
  type LifecycleAction,
  TERMINATING,
  withMembers,
} from './group.ts';

/**
 * Heartbeats can extend a lifecycle action to at most 48 hours or 100 times its timeout, whichever is less (API
 * reference).
 */
const MAX_LIFECYCLE_ACTION_MS = 48 * 3_600_000;
const MAX_TIMEOUT_MULTIPLE = 100;

/** An instance that exits sooner than this counts as a failed launch. */
const MIN_UPTIME_MS = 60_000;

export const updateMember = (
  group: GroupRecord,
  id: string,
  update: (member: GroupMember) => GroupMember,
): GroupRecord => withMembers(group, (member) => (member.id === id ? update(member) : member));

const startLifecycleActions = (hooks: readonly Hook[], transition: string, now: number): readonly LifecycleAction[] =>
  hooks
    .filter((hook) => hook.transition === transition)
    .map((hook) => ({ ...hook, begunAt: now, until: now + hook.timeoutMs }));

/**
 * Records that an instance is running at `address`. Launch hooks apply only to new instances, not to restarted ones.
 */
export const withStarted = (group: GroupRecord, id: string, address: string, now: number): GroupRecord =>
  updateMember(group, id, (member) => {
    const running = { ...member, address, isRunning: true, startedAt: now };
    if (member.state !== 'Pending') return running;
    const actions = member.address === '' ? startLifecycleActions(group.hooks, LAUNCHING, now) : [];
    return { ...running, holds: actions, state: actions.length > 0 ? 'Pending:Wait' : 'InService' };
  });

/** Records a failed launch. The instance is terminated and replaced. */
export const withFailed = (group: GroupRecord, id: string, failure: string, now: number): GroupRecord =>
  withTerminating(
    updateMember(group, id, (member) => ({ ...member, failure })),
    [id],
    now,
  );

/**
 * Starts terminating these instances. Hooks are skipped for an instance that is not running, since it cannot respond.
 */
export const withTerminating = (group: GroupRecord, ids: readonly string[], now: number): GroupRecord =>
  withMembers(group, (member) => {
    if (!ids.includes(member.id) || member.endingAt !== null) return member;
    const actions = member.isRunning ? startLifecycleActions(group.hooks, TERMINATING, now) : [];
    return { ...member, holds: actions, endingAt: now, state: actions.length > 0 ? 'Terminating:Wait' : 'Terminating' };
  });

/** Starts terminating an instance, but delays its hooks until the target groups have deregistered it. */
export const withDeregistering = (group: GroupRecord, id: string, deregisteredAt: number): GroupRecord =>
  updateMember(group, id, (member) =>
    member.state === 'InService' ? { ...member, state: 'Terminating', deregisteredAt } : member,
  );

/** Continues the terminations whose deregistration has ended. */
export function withDeregistered(group: GroupRecord, now: number): GroupRecord {
  const due = group.members.flatMap(({ id, deregisteredAt = Number.POSITIVE_INFINITY }) =>
    deregisteredAt <= now ? id : [],
  );
  const cleared = withMembers(group, (member) => {
    const { deregisteredAt: _, ...rest } = member;
    return due.includes(member.id) ? rest : member;
  });
  return withTerminating(cleared, due, now);
}

/** Terminates all instances, despite their protection and the group's hooks (API reference, `ForceDelete`). */
export function withForcedDeletion(group: GroupRecord, now: number): GroupRecord {
  const hooks = group.hooks.map(({ name }) => name);
  const ids = group.members.map(({ id }) => id);
  const emptied = withTerminating(withoutHooks(group, hooks, now), ids, now);
  return { ...emptied, min: 0, max: 0, desired: 0, rolling: null, isDeleted: true };
}

export const withTerminated = (group: GroupRecord, id: string, now: number): GroupRecord =>
  updateMember(group, id, (member) => ({ ...member, isRunning: false, state: 'Terminated', goneAt: now }));

/** Completes a lifecycle action, explicitly or on timeout. An instance whose launch is abandoned is replaced. */
export function withLifecycleResult(
  group: GroupRecord,
  id: string,
  hook: string,
  result: Hook['result'],
  now: number,
): GroupRecord {
  const isLaunching = group.members.some((member) => member.id === id && member.endingAt === null);
  if (isLaunching && result === 'ABANDON')
    return withFailed(group, id, `the lifecycle hook ${hook} abandoned ${id}`, now);
  return updateMember(group, id, (member) => {
    const actions = result === 'ABANDON' ? [] : member.holds.filter(({ name }) => name !== hook);
    const next = isLaunching ? 'InService' : 'Terminating:Proceed';
    return { ...member, holds: actions, state: actions.length > 0 ? member.state : next };
  });
}

/** Resets the timeout of a lifecycle action. */
export const withHeartbeat = (group: GroupRecord, id: string, hook: string, now: number): GroupRecord =>
  updateMember(group, id, (member) => ({
    ...member,
    holds: member.holds.map((action) => {
      const deadline = action.begunAt + Math.min(MAX_LIFECYCLE_ACTION_MS, MAX_TIMEOUT_MULTIPLE * action.timeoutMs);
      return action.name === hook ? { ...action, until: Math.min(now + action.timeoutMs, deadline) } : action;
    }),
  }));

interface InstanceObservation {
  /** The IDs of the running instances. May omit instances that started after the observation began. */
  readonly running: ReadonlySet<string>;
  /** The IDs of the instances that can be started again. */
  readonly stopped?: ReadonlySet<string>;
  readonly observedAt: number;
  /** Whether to restart stopped instances, as after a host reboot. Otherwise they are marked unhealthy. */
  readonly restartsStopped: boolean;
}

/** Updates a group from an observation of its instances. */
export const withObservation = (
  group: GroupRecord,
  { running, stopped, observedAt, restartsStopped }: InstanceObservation,
): GroupRecord =>
  withMembers(group, (member) => {
    const { id, startedAt, state } = member;
    const isRunning = running.has(id);
    if (startedAt === null || startedAt >= observedAt || state === 'Terminated') return member;
    const isStopped = stopped?.has(id) ?? false;
    if (isRunning === member.isRunning) return member.isStopped && !isStopped ? { ...member, isStopped } : member;
    if (restartsStopped && state === 'InService') return { ...member, isRunning, state: 'Pending', startedAt: null };
    const observed = {
      ...member,
      isRunning,
      isStopped,
      isHealthy: member.isHealthy && (isRunning || !isProcessActive(group, 'HealthCheck')),
    };
    const exitedEarly = !isRunning && member.endingAt === null && observedAt - startedAt < MIN_UPTIME_MS;
    return exitedEarly
      ? { ...observed, failure: `${id} exited ${Math.round((observedAt - startedAt) / 1_000)} s after its start` }
      : observed;
  });

/** Deletes hooks, and completes their pending lifecycle actions (API reference, DeleteLifecycleHook). */
export function withoutHooks(group: GroupRecord, names: readonly string[], now: number): GroupRecord {
  const pendingActions = group.members.flatMap((member) =>
    member.holds.filter(({ name }) => names.includes(name)).map(({ name }) => ({ ...member, name })),
  );
  const completed = pendingActions.reduce(
    (next, { id, name, endingAt }) =>
      withLifecycleResult(next, id, name, endingAt === null ? 'ABANDON' : 'CONTINUE', now),
    group,
  );
  return { ...completed, hooks: completed.hooks.filter(({ name }) => !names.includes(name)) };
}

/** Records that an instance was stopped or terminated outside of Auto Scaling. */
export const withLost = (group: GroupRecord, id: string, isStopped = false): GroupRecord =>
  updateMember(group, id, (member) => ({
    ...member,
    isRunning: false,
    isStopped,
    ...(member.retirement && { retirement: { ...member.retirement, isCompleted: true } }),
    isHealthy: member.isHealthy && !isProcessActive(group, 'HealthCheck'),
  }));
