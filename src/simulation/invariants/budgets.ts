import { expand } from '../../model/desired.ts';
import { MANAGERS } from '../../model/ids.ts';
import type { Machine } from '../../model/observed.ts';
import {
  type ClusterSnapshot,
  isRestarted,
  isStale,
  memberOn,
  observedSnapshotOf,
  removedBy,
  snapshotOf,
  snapshotsOf,
} from '../snapshot.ts';
import { changesOf, type Invariant, isBeingDeleted, type TracedChange, type Violation } from '../trace.ts';

/** S5: skep makes more nodes of a pool unavailable than allowed. Nodes that are already down count too. */
export const S5: Invariant = (trace) =>
  changesOf(trace, 'set-node', 'remove-machine').flatMap((change): readonly Violation[] => {
    if (isBeingDeleted(change) || change.before?.record?.firstReadyAt == null) return [];
    const [first, ...others] = snapshotsOf(change).map((snapshot) => shortages(snapshot, change));
    const pools = (first ?? []).filter((pool) => others.every((shortPools) => shortPools.includes(pool)));
    return pools.map((pool) => ({
      invariant: 'S5',
      at: change.at,
      why: `${change.cluster}: skep left ${pool} with fewer available nodes than its disruption budget allows`,
    }));
  });

/** Worker pools in which this change leaves fewer available nodes than the declared count minus `maxUnavailable`. */
function shortages(snapshot: ClusterSnapshot, change: TracedChange): readonly string[] {
  const { record } = snapshot;
  if (!record) return [];
  const lost = unavailableBy(change);
  return expand(record.spec, record.source, record.sizes)
    .pools.filter((pool) => {
      const available = snapshot.machines
        .filter((machine) => machine.pool === pool.name && isAvailable(snapshot, machine))
        .map((machine) => machine.id);
      const removedCount = available.filter((id) => lost.has(id)).length;
      // skep cannot create an extra host first, so it may always upgrade or reboot one at a time.
      const isUpgrade = snapshot.machines.some(
        (machine) =>
          machine.pool === pool.name &&
          lost.has(machine.id) &&
          (isStale(snapshot, machine) || isRestarted(snapshot, machine)),
      );
      const allowed = Math.max(isUpgrade ? 1 : 0, pool.rollout.maxUnavailable);
      // The quorum invariants cover managers.
      if (pool.name === MANAGERS || removedCount === 0) return false;
      return available.length - removedCount < pool.count - allowed;
    })
    .map((pool) => pool.name);
}

/** Machines that the change drained or removed. */
function unavailableBy(change: TracedChange): ReadonlySet<string> {
  const after = snapshotOf(change.after);
  const before = snapshotOf(change.before);
  const drained = before.machines
    .filter((machine) => isAvailable(before, machine) && !isAvailable(after, machine))
    .map((machine) => machine.id);
  return new Set([...removedBy(change), ...drained]);
}

/**
 * Whether a node is available. A node that a rollout holds back counts as available, as does one that is `unknown`
 * after a leader change.
 */
function isAvailable(snapshot: ClusterSnapshot, machine: Machine): boolean {
  const member = memberOn(snapshot, machine);
  // A spot machine will be reclaimed within minutes regardless.
  if (machine.leaving?.cause === 'spot') return false;
  // The swarm notices a stopped machine a few seconds late, by which time it may be booting again.
  if (machine.state === 'stopped' || machine.state === 'booting' || member?.labels['skep.pool'] === undefined)
    return false;
  if (member.state !== 'ready' && member.state !== 'unknown') return false;
  // The engine is not active in the swarm, e.g. because its certificate expired. The swarm will soon report it as down.
  if (machine.engine !== null && machine.engine.swarm !== 'active') return false;
  return member.availability === 'active' || member.labels['skep.intent']?.startsWith('hold-back') === true;
}

/** S7: self-healing removes an unhealthy worker although the circuit breaker of section 4 is open. */
export const S7: Invariant = (trace) =>
  changesOf(trace, 'remove-machine').flatMap((change): readonly Violation[] => {
    if (isBeingDeleted(change) || change.before?.record?.firstReadyAt == null || !change.reconcile) return [];
    const observed = observedSnapshotOf(change.reconcile);
    return removedBy(change)
      .filter((id) => isCircuitBreakerOpen(observed, id) && isCircuitBreakerOpen(snapshotOf(change.before), id))
      .map((id) => ({
        invariant: 'S7',
        at: change.at,
        why: `${change.cluster}: ${id} is removed while the circuit breaker is open`,
      }));
  });

function isCircuitBreakerOpen(snapshot: ClusterSnapshot, id: string): boolean {
  const machine = snapshot.machines.find((m) => m.id === id);
  const { record } = snapshot;
  if (!machine || !record || machine.pool === MANAGERS || !appearsUnhealthy(snapshot, machine)) return false;
  // The node is removed because the provider is reclaiming it, not because it is unhealthy.
  if (machine.leaving) return false;
  const pool = expand(record.spec, record.source, record.sizes).pools.find((p) => p.name === machine.pool);
  if (!pool) return false;
  // skep finishes a drain that it started on a healthy node, whatever the pool's spec was then. A machine that never
  // became a node is of no use to a rollout.
  const labels = memberOn(snapshot, machine)?.labels ?? {};
  const isOutside = machine.engine?.swarm === 'inactive';
  const isBeingReplaced =
    isOutside || labels['skep.pool'] === undefined || /^(replace|remove)/.test(labels['skep.intent'] ?? '');
  if (isBeingReplaced && machine.hash !== pool.machineHash) return false;
  const poolMachines = snapshot.machines.filter((m) => m.pool === pool.name);
  // The pool has more machines than declared, so this one is removed as surplus.
  if (poolMachines.length > pool.count) return false;
  const unhealthyCount = pool.count - poolMachines.filter((m) => isHealthyNode(snapshot, m)).length;
  const zoneMachines = snapshot.machines.filter((m) => m.zone === machine.zone);
  return (
    unhealthyCount > pool.health.maxUnhealthy ||
    (zoneMachines.length > 1 && zoneMachines.every((m) => appearsUnhealthy(snapshot, m)))
  );
}

const isHealthyNode = (snapshot: ClusterSnapshot, machine: Machine): boolean =>
  !appearsUnhealthy(snapshot, machine) && memberOn(snapshot, machine)?.labels['skep.pool'] !== undefined;

/** The machine is stopped, or the swarm reports its member as down or disconnected. */
function appearsUnhealthy(snapshot: ClusterSnapshot, machine: Machine): boolean {
  if (machine.state === 'stopped') return true;
  const state = memberOn(snapshot, machine)?.state;
  return state === 'down' || state === 'disconnected';
}
