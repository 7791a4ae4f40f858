import { EventEmitter, once } from 'node:events';
import type { Clock } from '../../../base/clock.ts';
import { isSameJson } from '../../../model/same-json.ts';
import type { Collection } from '../../store.ts';
import type { Machines } from '../ec2/instances.ts';
import type { GroupMember, GroupRecord } from './group.ts';
import { type GroupContext, specFor, withLaunch } from './launch.ts';
import { withFailed, withObservation, withStarted, withTerminated } from './lifecycle.ts';
import { reconcileGroup } from './reconcile-group.ts';

interface GroupReconcilerOptions {
  readonly collection: Collection<GroupRecord>;
  readonly instances: Machines;
  readonly clock: Clock;
  readonly context: GroupContext;
  /** Reports unexpected errors. The next observation retries. */
  report(error: unknown): void;
}

/** Reconciles the groups of one account and region. */
export interface GroupReconciler {
  readonly context: GroupContext;
  /** Why instances could not be removed, by instance ID. The next observation retries. */
  readonly removalFailures: ReadonlyMap<string, string>;
  get(name: string): GroupRecord | null;
  list(): readonly GroupRecord[];
  /** Persists a group, and starts the resulting launches and terminations. */
  put(group: GroupRecord): void;
  /** Applies a change to a group's current state. Returns null if the group does not exist. */
  change(name: string, next: (group: GroupRecord) => GroupRecord): GroupRecord | null;
  /** Deletes the record of an empty group. */
  forget(name: string): void;
  /** Waits until `read` returns a non-null value for a group. Rejects once `signal` is aborted. */
  until<T>(name: string, read: (group: GroupRecord | null) => T | null, signal: AbortSignal): Promise<T>;
  /** Observes all instances, and starts any operations that are due. */
  observe(): Promise<void>;
  /** Resolves once no operation is in progress. */
  idle(): Promise<void>;
  /** Resolves once the operations now in progress have finished, ignoring any that start later. */
  currentOperationsDone(): Promise<void>;
  /** Aborts the operations in progress. They resume when the region is reopened. */
  close(): Promise<void>;
}

/** The state change that results from an operation. Null if its outcome is unknown. */
type GroupUpdate = ((group: GroupRecord) => GroupRecord) | null;

export function createGroupReconciler({
  collection,
  instances,
  clock,
  context,
  report,
}: GroupReconcilerOptions): GroupReconciler {
  const abortController = new AbortController();
  const changes = new EventEmitter().setMaxListeners(0);
  /** The operations in progress, by instance ID. */
  const operations = new Map<string, Promise<void>>();
  const removalFailures = new Map<string, string>();
  /** Whether instances may have stopped unobserved, because the host or the engine restarted. */
  let mayHaveMissedStops = collection.list().length > 0;

  function put(input: GroupRecord): void {
    const now = clock.now();
    let group = withLaunch(input, context.find);
    for (;;) {
      const next = reconcileGroup(group, now);
      const isSettled = isSameJson(next, group);
      group = next;
      if (isSettled) break;
    }
    if (group.isDeleted && group.members.every(({ state }) => state === 'Terminated')) {
      collection.remove(group.name);
      changes.emit('change');
      return;
    }
    if (!isSameJson(group, collection.get(group.name))) {
      collection.put(group.name, group);
      changes.emit('change');
    }
    for (const member of group.members) startOperation(group, member);
    for (const { id, state } of group.members) if (state === 'Terminating:Wait') notifyTermination(id);
  }

  /**
   * Notifies an instance of its termination through its metadata. Every observation repeats this, so a failure can be
   * ignored.
   */
  function notifyTermination(id: string): void {
    instances.updateMetadata(id, { 'meta-data/autoscaling/target-lifecycle-state': 'Terminated' }).catch(() => {});
  }

  function change(name: string, next: (group: GroupRecord) => GroupRecord): GroupRecord | null {
    const group = collection.get(name);
    if (group) put(next(group));
    return collection.get(name);
  }

  function startOperation(group: GroupRecord, member: GroupMember): void {
    const { id, state, startedAt } = member;
    const isLaunching = state === 'Pending' && startedAt === null;
    const isTerminating =
      (state === 'Terminating' && member.deregisteredAt === undefined) || state === 'Terminating:Proceed';
    if (abortController.signal.aborted || operations.has(id) || !(isLaunching || isTerminating)) return;
    const operation = isLaunching ? start(group, member) : remove(id);
    const completion = operation.catch(report).then((next) => {
      operations.delete(id);
      // Must happen in the same tick, or the operation would be started again.
      if (next) change(group.name, next);
    });
    operations.set(id, completion.catch(report));
  }

  async function start(group: GroupRecord, member: GroupMember): Promise<GroupUpdate> {
    const { id, launch } = member;
    const spec = specFor(group, member, context);
    const started = await instances
      .start(id, { group: group.key, launch }, spec, abortController.signal)
      .catch(unlessStopped);
    if (!started) return null;
    return (current) =>
      started.ok
        ? withStarted(current, id, started.value, clock.now())
        : withFailed(current, id, started.problem, clock.now());
  }

  async function remove(id: string): Promise<GroupUpdate> {
    removalFailures.delete(id);
    const removed = await instances.remove(id, abortController.signal).catch(unlessStopped);
    if (removed?.ok) return (current) => withTerminated(current, id, clock.now());
    if (removed) removalFailures.set(id, removed.problem);
    changes.emit('change');
    return null;
  }

  function unlessStopped(error: unknown): null {
    if (abortController.signal.aborted) return null;
    throw error;
  }

  async function observeGroup(group: GroupRecord, restartsStopped: boolean): Promise<void> {
    const observedAt = clock.now();
    const isEmpty = group.members.every(({ startedAt, goneAt }) => startedAt === null || goneAt !== null);
    if (isEmpty) return put(group);
    const listing = await instances.list(group.key, abortController.signal);
    if (!listing.ok) {
      mayHaveMissedStops = true;
      return;
    }
    const running = new Set(listing.value.filter(({ isRunning }) => isRunning).map(({ id }) => id));
    const stopped = new Set(listing.value.filter(({ isStopped }) => isStopped).map(({ id }) => id));
    change(group.name, (current) => withObservation(current, { running, stopped, observedAt, restartsStopped }));
  }

  return {
    context,
    removalFailures,
    get: (name) => collection.get(name),
    list: () => collection.list(),
    put,
    change,
    forget(name) {
      collection.remove(name);
      changes.emit('change');
    },
    async until(name, read, signal) {
      for (;;) {
        const value = read(collection.get(name));
        if (value !== null) return value;
        await once(changes, 'change', { signal });
      }
    },
    async observe() {
      const restartsStopped = mayHaveMissedStops;
      mayHaveMissedStops = false;
      await Promise.all(
        collection.list().map((group) => observeGroup(group, restartsStopped).catch(unlessStopped).catch(report)),
      );
    },
    async idle() {
      while (operations.size > 0) await Promise.all(operations.values());
    },
    async currentOperationsDone() {
      await Promise.all(operations.values());
    },
    async close() {
      abortController.abort();
      await Promise.all(operations.values());
    },
  };
}
