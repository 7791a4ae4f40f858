import type { Step } from '../../model/step.ts';
import type { Member } from '../../model/swarm/swarm-view.ts';
import { memberOn, observedSnapshotOf, removedBy, snapshotOf } from '../snapshot.ts';
import {
  changesOf,
  type Invariant,
  isBeingDeleted,
  reconcileEntriesOf,
  type TracedChange,
  type Violation,
} from '../trace.ts';

/** Steps that require a successful observation of the swarm. */
const NEEDS_SWARM: ReadonlySet<Step['kind']> = new Set(['demote', 'remove-member', 'set-node']);
/** Faults that leave a reconciliation with no knowledge of the machines. */
const OBSERVATION_FAILURES: readonly string[] = ['unreachable', 'throttle'].map(
  (kind) => `${kind} infrastructure.observe`,
);

/**
 * S6: a destructive step is planned from an observation that failed, is partial, or belongs to another reconciliation.
 */
export const S6: Invariant = (trace) => [
  ...reconcileEntriesOf(trace).flatMap((reconcile): readonly Violation[] => {
    const { record, infrastructure, swarm } = reconcile.observed;
    // An observation that hit one of these faults failed, whatever the controller concluded.
    const observationFailed =
      !infrastructure.ok || reconcile.readFaults.some((fault) => OBSERVATION_FAILURES.includes(fault));
    const unsafeSteps = reconcile.plan.batch.filter(
      (step) =>
        (isDestructive(step) && (!record.ok || observationFailed)) ||
        (step.kind === 'grow-pool' && observationFailed) ||
        (NEEDS_SWARM.has(step.kind) && !swarm.ok),
    );
    return unsafeSteps.map((step) => ({
      invariant: 'S6',
      at: reconcile.at,
      why: `${reconcile.cluster}: ${step.kind} after a failed observation`,
    }));
  }),
  ...changesOf(trace, 'remove-machine').flatMap((change): readonly Violation[] => {
    if (isBeingDeleted(change) || !change.reconcile) return [];
    const observed = observedSnapshotOf(change.reconcile);
    const truth = snapshotOf(change.before);
    return removedBy(change).flatMap((id): readonly Violation[] => {
      const [observedMachine, actualMachine] = [observed, truth].map(({ machines }) =>
        machines.find((m) => m.id === id),
      );
      // A machine and its clone both claim the same member. One must be removed, and the member survives on the other.
      const isCopied = truth.machines.some(
        (m) => m !== actualMachine && m.engine?.nodeId && m.engine.nodeId === actualMachine?.engine?.nodeId,
      );
      const isLive = actualMachine?.engine != null && !isCopied && memberOn(truth, actualMachine)?.state === 'ready';
      const why = observedMachine === undefined ? 'was missing from the observation' : 'could not be inspected';
      const isUnobserved =
        observedMachine === undefined ||
        observedMachine.state === 'unknown' ||
        (observedMachine.state === 'running' && observedMachine.engine === null);
      return isLive && isUnobserved
        ? [{ invariant: 'S6', at: change.at, why: `${change.cluster}: ${id} is removed and ${why}` }]
        : [];
    });
  }),
  ...changesOf(trace, 'set-node', 'promote', 'demote').flatMap(staleMemberUpdates),
];

/** Finds updates to a member that changed after it was observed. "Out of sequence" means that skep must replan. */
function staleMemberUpdates({ at, cluster, before, after, reconcile }: TracedChange): readonly Violation[] {
  const observed = new Map<string, Member>(
    (reconcile ? (observedSnapshotOf(reconcile).swarm?.members ?? []) : []).map((m) => [m.id, m]),
  );
  const membersAfter = new Map(after?.swarms.flatMap((swarm) => swarm.members.map((m) => [m.id, m])));
  const membersBefore = before?.swarms.flatMap((swarm) => swarm.members) ?? [];
  return membersBefore
    .filter(
      (m) => membersAfter.get(m.id)?.version !== m.version && (observed.get(m.id)?.version ?? m.version) !== m.version,
    )
    .map((m) => ({ invariant: 'S6', at, why: `${cluster}: ${m.hostname} is changed based on a stale observation` }));
}

export const isDestructive = (step: Step): boolean =>
  ['remove-machine', 'demote', 'remove-member', 'leave', 'destroy-infrastructure', 'forget-record'].includes(
    step.kind,
  ) ||
  (step.kind === 'set-node' && step.availability === 'drain');
