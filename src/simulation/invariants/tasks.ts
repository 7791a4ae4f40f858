import type { DesiredPool } from '../../model/desired.ts';
import { expand } from '../../model/desired.ts';
import { type ClusterSnapshot, memberOn, removedBy, snapshotsOf } from '../snapshot.ts';
import {
  changesOf,
  type Invariant,
  isBeingDeleted,
  isBeingRecovered,
  type TracedChange,
  type Violation,
} from '../trace.ts';
import { hostsStoppedBy } from './hosts.ts';

/**
 * S4: a ready node is terminated, rebooted or upgraded while tasks run or stop on it, before `drainTimeout` expires
 * under `Force`.
 */
export const S4: Invariant = (trace) => [
  ...removals(trace, (snapshot, id, change) => {
    const count = awaitedTaskCount(snapshot, id, change);
    return count === 0 ? null : `S4 ${id} is terminated with ${count} tasks on it`;
  }),
  ...changesOf(trace, 'restart-machine', 'remake-machine').flatMap((change) =>
    (isBeingDeleted(change) || isBeingRecovered(change) ? [] : hostsStoppedBy(change))
      .filter(({ id }) => snapshotsOf(change).every((snapshot) => awaitedTaskCount(snapshot, id, change) > 0))
      .map(({ id }) => ({
        invariant: 'S4',
        at: change.at,
        why: `${change.cluster}: ${id} is stopped with tasks on it`,
      })),
  ),
];

function awaitedTaskCount(snapshot: ClusterSnapshot, id: string, change: TracedChange): number {
  const member = memberOf(snapshot, id);
  const pool = poolOf(snapshot, id);
  // An undeclared pool is checked against the spec that is still on the record.
  if (member?.state !== 'ready' || pool === null) return 0;
  const since = Number(member.labels['skep.since'] || Number.NaN);
  const overdueMs = (change.reconcile?.observed.now ?? change.before?.at ?? 0) - since - pool.rollout.drainTimeoutMs;
  const isTimedOut = member.availability === 'drain' && overdueMs >= 0;
  const awaited = (snapshot.swarm?.services ?? []).filter((service) => {
    const drainMode = service.labels['skep.drain'];
    const isForced = drainMode === 'force' || (drainMode !== 'wait' && pool.rollout.onDrainTimeout === 'Force');
    return !service.mode.endsWith('-job') && drainMode !== 'skip' && !(isForced && isTimedOut);
  });
  return (snapshot.swarm?.tasks ?? []).filter(
    (task) => task.nodeId === member.id && task.state === 'running' && awaited.some((s) => s.id === task.serviceId),
  ).length;
}

type RemovalCheck = (snapshot: ClusterSnapshot, id: string, change: TracedChange) => string | null;

/**
 * Finds machine removals that violate a rule in every snapshot.
 * @param check returns the rule ID and the violation, or null
 */
export function removals(trace: Parameters<Invariant>[0], check: RemovalCheck): readonly Violation[] {
  return changesOf(trace, 'remove-machine').flatMap((change) => {
    if (isBeingDeleted(change)) return [];
    return removedBy(change).flatMap((id) => {
      const results = snapshotsOf(change).map((snapshot) => check(snapshot, id, change));
      const [first] = results;
      if (!first || results.some((fault) => fault === null)) return [];
      const space = first.indexOf(' ');
      return [{ invariant: first.slice(0, space), at: change.at, why: `${change.cluster}: ${first.slice(space + 1)}` }];
    });
  });
}

export function memberOf(snapshot: ClusterSnapshot, id: string) {
  const machine = snapshot.machines.find((m) => m.id === id);
  return machine && memberOn(snapshot, machine);
}

/** The pool as declared on the record, or null if it is not declared. */
export function poolOf({ machines, record }: ClusterSnapshot, id: string): DesiredPool | null {
  const name = machines.find((m) => m.id === id)?.pool;
  return record
    ? (expand(record.spec, record.source, record.sizes).pools.find((pool) => pool.name === name) ?? null)
    : null;
}
