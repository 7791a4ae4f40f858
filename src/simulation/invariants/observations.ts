import type { Step } from '../../model/step.ts';
import type { Member } from '../../model/swarm/swarm-view.ts';
import { memberOn, observedSnapshotOf, removedBy, snapshotOf } from '../snapshot.ts';
import {
  type Change,
  changesOf,
  type Invariant,
  isBeingDeleted,
  reconcileEntriesOf,
  type Violation,
} from '../trace.ts';

/** Steps that require a successful observation of the swarm. */
const NEEDS_SWARM: ReadonlySet<Step['kind']> = new Set(['demote', 'remove-member', 'set-node']);
/** Faults that leave a reconciliation with no knowledge of the machines. */
const FAILED: readonly string[] = ['unreachable', 'throttle'].map((how) => `${how} infrastructure.observe`);

/**
 * S6: a destructive step is planned from an observation that failed, is partial, or belongs to another reconciliation.
 */
export const S6: Invariant = (trace) => [
  ...reconcileEntriesOf(trace).flatMap((look): readonly Violation[] => {
    const { record, infrastructure, swarm } = look.observed;
    // An observation that hit one of these faults failed, whatever the controller concluded.
    const isUnseen = !infrastructure.ok || look.lies.some((lie) => FAILED.includes(lie));
    const blind = look.plan.batch.filter(
      (step) =>
        (isDestructive(step) && (!record.ok || isUnseen)) ||
        (step.kind === 'grow-pool' && isUnseen) ||
        (NEEDS_SWARM.has(step.kind) && !swarm.ok),
    );
    return blind.map((step) => ({
      invariant: 'S6',
      at: look.at,
      why: `${look.cluster}: ${step.kind} after a failed observation`,
    }));
  }),
  ...changesOf(trace, 'remove-machine').flatMap((change): readonly Violation[] => {
    if (isBeingDeleted(change) || !change.look) return [];
    const seen = observedSnapshotOf(change.look);
    const truth = snapshotOf(change.before);
    return removedBy(change).flatMap((id): readonly Violation[] => {
      const [was, is] = [seen, truth].map(({ machines }) => machines.find((m) => m.id === id));
      // A machine and its clone both claim the same member. One must be removed, and the member survives on the other.
      const isCopied = truth.machines.some(
        (m) => m !== is && m.engine?.nodeId && m.engine.nodeId === is?.engine?.nodeId,
      );
      const isLive = is?.engine != null && !isCopied && memberOn(truth, is)?.state === 'ready';
      const why = was === undefined ? 'was missing from the observation' : 'could not be inspected';
      const isUnseen = was === undefined || was.state === 'unknown' || (was.state === 'running' && was.engine === null);
      return isLive && isUnseen
        ? [{ invariant: 'S6', at: change.at, why: `${change.cluster}: ${id} is removed and ${why}` }]
        : [];
    });
  }),
  ...changesOf(trace, 'set-node', 'promote', 'demote').flatMap(staleMemberUpdates),
];

/** Finds updates to a member that changed after it was observed. "Out of sequence" means that skep must replan. */
function staleMemberUpdates({ at, cluster, before, after, look }: Change): readonly Violation[] {
  const seen = new Map<string, Member>(
    (look ? (observedSnapshotOf(look).swarm?.members ?? []) : []).map((m) => [m.id, m]),
  );
  const now = new Map(after?.swarms.flatMap((swarm) => swarm.members.map((m) => [m.id, m])));
  const was = before?.swarms.flatMap((swarm) => swarm.members) ?? [];
  return was
    .filter((m) => now.get(m.id)?.version !== m.version && (seen.get(m.id)?.version ?? m.version) !== m.version)
    .map((m) => ({ invariant: 'S6', at, why: `${cluster}: ${m.hostname} is changed based on a stale observation` }));
}

export const isDestructive = (step: Step): boolean =>
  ['remove-machine', 'demote', 'remove-member', 'leave', 'destroy-carriers', 'forget-record'].includes(step.kind) ||
  (step.kind === 'set-node' && step.availability === 'drain');
