import { EventEmitter, once } from 'node:events';
import type { Clock } from '../../../base/clock.ts';
import { isSameJson } from '../../../model/same-json.ts';
import type { Collection } from '../../store.ts';
import type { Machines } from '../ec2/instances.ts';
import type { Group, Member } from './group.ts';
import { type GroupContext, specFor, withLaunch } from './launch.ts';
import { withFailed, withObservation, withStarted, withTerminated } from './lifecycle.ts';
import { reconcileGroup } from './reconcile-group.ts';

interface GroupReconcilerOptions {
  readonly shelf: Collection<Group>;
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
  readonly stuck: ReadonlyMap<string, string>;
  get(name: string): Group | null;
  list(): readonly Group[];
  /** Persists a group, and starts the resulting launches and terminations. */
  put(group: Group): void;
  /** Applies a change to a group's current state. Returns null if the group does not exist. */
  change(name: string, next: (group: Group) => Group): Group | null;
  /** Deletes the record of an empty group. */
  forget(name: string): void;
  /** Waits until `read` returns a non-null value for a group. Rejects once `signal` is aborted. */
  until<T>(name: string, read: (group: Group | null) => T | null, signal: AbortSignal): Promise<T>;
  /** Observes all instances, and starts any operations that are due. */
  look(): Promise<void>;
  /** Resolves once no operation is in progress. */
  idle(): Promise<void>;
  /** Resolves once the operations now in progress have finished, ignoring any that start later. */
  ended(): Promise<void>;
  /** Aborts the operations in progress. They resume when the region is reopened. */
  close(): Promise<void>;
}

/** The state change that results from an operation. Null if its outcome is unknown. */
type GroupUpdate = ((group: Group) => Group) | null;

export function createGroupReconciler({
  shelf: collection,
  instances,
  clock,
  context,
  report,
}: GroupReconcilerOptions): GroupReconciler {
  const stop = new AbortController();
  const changes = new EventEmitter().setMaxListeners(0);
  /** The operations in progress, by instance ID. */
  const busy = new Map<string, Promise<void>>();
  const stuck = new Map<string, string>();
  /** Whether instances may have stopped unobserved, because the host or the engine restarted. */
  let wasAway = collection.list().length > 0;

  function put(given: Group): void {
    const now = clock.now();
    let group = withLaunch(given, context.find);
    for (;;) {
      const next = reconcileGroup(group, now);
      const isSettled = isSameJson(next, group);
      group = next;
      if (isSettled) break;
    }
    if (!isSameJson(group, collection.get(group.name))) {
      collection.put(group.name, group);
      changes.emit('change');
    }
    for (const member of group.members) begin(group, member);
    for (const { id, state } of group.members) if (state === 'Terminating:Wait') announce(id);
  }

  /**
   * Notifies an instance of its termination through its metadata. Every observation repeats this, so a failure can be
   * ignored.
   */
  function announce(id: string): void {
    instances.tell(id, { 'meta-data/autoscaling/target-lifecycle-state': 'Terminated' }).catch(() => {});
  }

  function change(name: string, next: (group: Group) => Group): Group | null {
    const group = collection.get(name);
    if (group) put(next(group));
    return collection.get(name);
  }

  function begin(group: Group, member: Member): void {
    const { id, state, startedAt } = member;
    const isComing = state === 'Pending' && startedAt === null;
    const isGoing = state === 'Terminating' || state === 'Terminating:Proceed';
    if (stop.signal.aborted || busy.has(id) || !(isComing || isGoing)) return;
    const act = isComing ? start(group, member) : remove(id);
    const ended = act.catch(report).then((next) => {
      busy.delete(id);
      // Must happen in the same tick, or the operation would be started again.
      if (next) change(group.name, next);
    });
    busy.set(id, ended.catch(report));
  }

  async function start(group: Group, member: Member): Promise<GroupUpdate> {
    const { id, launch } = member;
    const spec = specFor(group, member, context);
    const started = await instances.start(id, { group: group.key, launch }, spec, stop.signal).catch(unlessStopped);
    if (!started) return null;
    return (now) =>
      started.ok ? withStarted(now, id, started.value, clock.now()) : withFailed(now, id, started.problem, clock.now());
  }

  async function remove(id: string): Promise<GroupUpdate> {
    stuck.delete(id);
    const removed = await instances.remove(id, stop.signal).catch(unlessStopped);
    if (removed?.ok) return (now) => withTerminated(now, id, clock.now());
    if (removed) stuck.set(id, removed.problem);
    changes.emit('change');
    return null;
  }

  function unlessStopped(error: unknown): null {
    if (stop.signal.aborted) return null;
    throw error;
  }

  async function see(group: Group, revives: boolean): Promise<void> {
    const lookedAt = clock.now();
    const isEmpty = group.members.every(({ startedAt, goneAt }) => startedAt === null || goneAt !== null);
    if (isEmpty) return put(group);
    const seen = await instances.list(group.key, stop.signal);
    if (!seen.ok) {
      wasAway = true;
      return;
    }
    const running = new Set(seen.value.filter(({ isRunning }) => isRunning).map(({ id }) => id));
    change(group.name, (now) => withObservation(now, { running, lookedAt, revives }));
  }

  return {
    context,
    stuck,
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
        const found = read(collection.get(name));
        if (found !== null) return found;
        await once(changes, 'change', { signal });
      }
    },
    async look() {
      const revives = wasAway;
      wasAway = false;
      await Promise.all(collection.list().map((group) => see(group, revives).catch(unlessStopped).catch(report)));
    },
    async idle() {
      while (busy.size > 0) await Promise.all(busy.values());
    },
    async ended() {
      await Promise.all(busy.values());
    },
    async close() {
      stop.abort();
      await Promise.all(busy.values());
    },
  };
}
