import type { DesiredPool } from '../../model/desired.ts';
import { expand } from '../../model/desired.ts';
import { memberOn, removedBy, type Snapshot, snapshotsOf } from '../snapshot.ts';
import { type Change, changesOf, type Invariant, isBeingDeleted, type Violation } from '../trace.ts';

/**
 * S4: a ready node is terminated with tasks on it, before its drain finishes or `drainTimeout` expires under `Force`.
 */
export const S4: Invariant = (trace) =>
  removals(trace, (sight, id, change) => {
    const member = memberOf(sight, id);
    if (member?.state !== 'ready') return null;
    const pool = poolOf(sight, id);
    const since = Number(member.labels['skep.since'] || Number.NaN);
    const ranOutMs =
      (change.look?.observed.now ?? change.before?.at ?? 0) - since - (pool?.rollout.drainTimeoutMs ?? 0);
    const isOver = member.availability === 'drain' && ranOutMs >= 0;
    const awaited = (sight.swarm?.services ?? []).filter((service) => {
      const manner = service.labels['skep.drain'];
      const isForced = manner === 'force' || (manner !== 'wait' && pool?.rollout.onDrainTimeout === 'Force');
      return service.mode === 'replicated' && manner !== 'skip' && !(isForced && isOver);
    });
    const tasks = (sight.swarm?.tasks ?? []).filter(
      (task) => task.nodeId === member.id && task.state === 'running' && awaited.some((s) => s.id === task.serviceId),
    );
    // An undeclared pool is checked against the spec that is still on the record.
    return tasks.length === 0 || pool === null ? null : `S4 ${id} is terminated with ${tasks.length} tasks on it`;
  });

type RemovalCheck = (sight: Snapshot, id: string, change: Change) => string | null;

/**
 * Finds machine removals that violate a rule in every snapshot.
 * @param judge returns the rule ID and the violation, or null
 */
export function removals(trace: Parameters<Invariant>[0], judge: RemovalCheck): readonly Violation[] {
  return changesOf(trace, 'remove-machine').flatMap((change) => {
    if (isBeingDeleted(change)) return [];
    return removedBy(change).flatMap((id) => {
      const found = snapshotsOf(change).map((sight) => judge(sight, id, change));
      const [first] = found;
      if (!first || found.some((fault) => fault === null)) return [];
      const space = first.indexOf(' ');
      return [{ invariant: first.slice(0, space), at: change.at, why: `${change.cluster}: ${first.slice(space + 1)}` }];
    });
  });
}

export function memberOf(sight: Snapshot, id: string) {
  const machine = sight.machines.find((m) => m.id === id);
  return machine && memberOn(sight, machine);
}

/** The pool as declared on the record, or null if it is not declared. */
export function poolOf({ machines, record }: Snapshot, id: string): DesiredPool | null {
  const name = machines.find((m) => m.id === id)?.pool;
  return record
    ? (expand(record.spec, record.source, record.sizes).pools.find((pool) => pool.name === name) ?? null)
    : null;
}
