import type { Declared } from '../../model/declared.ts';
import type { Observed } from '../../model/observed.ts';
import type { Plan, Wait } from '../../model/plan.ts';
import { describeProblem } from '../../model/problem.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Step } from '../../model/step.ts';
import { planStoppedServices } from './backups/paused.ts';
import { planDeletion } from './lifecycle/deletion.ts';
import {
  brokenHold,
  conflictHold,
  differencesOf,
  effectiveSpec,
  harmfulEngineHold,
  pauseHold,
  specPause,
} from './lifecycle/effective-spec.ts';
import { evaluateDeletion } from './lifecycle/may-be-deleted.ts';
import { otherWriter, unreadableRecord } from './lifecycle/other-writer.ts';
import { planActiveCluster } from './plan-active-cluster.ts';
import { ACCEPTED, firstRecord, nextRecord, pruneIntents, recordStep, recordWriteReason, stamp } from './record.ts';
import { planBackupStop } from './recovery/backup-stop.ts';
import { holdOldManagersStopped, withoutRemovedManagers } from './recovery/old-managers.ts';
import { planRecovery } from './recovery/recovery.ts';
import { planReturned } from './recovery/returned.ts';
import { type PlanFacts, situationOf, sortObserved } from './situation.ts';
import { withNames } from './with-names.ts';

/**
 * Plans one cluster: the next safe batch of steps, the holds and the waits. Pure function.
 *
 * The stages run in order. The first one that produces a result ends planning.
 *
 * 1. **Record**: check that it exists, is readable, was not written by a newer skep or a later term, and is not marked
 * for deletion. `record.ts`, `lifecycle/other-writer.ts`
 * 2. **Spec**: use the spec file, or the last valid spec if the file is invalid, lagging or duplicated.
 * `lifecycle/effective-spec.ts`
 * 3. **Situation**: classify nodes by stage and correct the swarm's view, so that a member whose machine is gone counts
 * as down. This is the input of all later stages. `situation.ts`, `nodes.ts`
 * 4. **Pause**: if the cluster is paused, only accept the spec and resume services that were stopped for a data
 * operation. `lifecycle/effective-spec.ts`, `backups/paused.ts`
 * 5. **Recovery**: handle managers that return after being declared lost, a confirmed recovery, or a requested backup.
 * `recovery/returned.ts`, `recovery/recovery.ts`
 * 6. **Absence**: if the spec is missing, wait, hold or delete. Until deletion, keep managing the cluster but remove
 * nothing. `lifecycle/may-be-deleted.ts`, `lifecycle/deletion.ts`
 * 7. **Normal operation**: merge the steps, holds and waits of the parts below. A batch changes each member at most
 * once, and the first part wins. `plan-active-cluster.ts`
 *    - **Healing**: start stopped machines and replace unhealthy nodes, limited by the circuit breaker.
 *      `healing/heal.ts`, `healing/circuit-breaker.ts`
 *    - **Rollout**: replace or upgrade outdated nodes, reboot servers, remove surplus nodes. `rollout/rollout.ts`
 *    - **Pools**: update shared infrastructure and create missing machines. `pools/machines.ts`
 *    - **Members**: initialize the swarm, join and admit nodes, promote and demote managers, reconcile labels,
 *      availability and options. `members/members.ts`, `members/managers.ts`, `upkeep.ts`
 *    - **Drains**: safely drain and remove nodes. `members/removal.ts`, `drains/drain.ts`
 *    - **Sizes**: choose the size of autoscaled pools for the next reconciliation. `pools/sizes.ts`
 *    - **Services**: rebalance when the cluster is idle, and open published ports. `services/rebalance.ts`,
 *      `services/ports.ts`
 *    - **Stacks**: deploy changed stacks and evaluate their health. The Docker CLI runs in the background, and a later
 *      observation reports the result. The label `skep.deployed` holds each service's declared hash, so nothing is
 *      redeployed after a crash. `stacks/stacks.ts`
 *    - **Jobs**: start scheduled jobs that are due. Each run is persisted before it starts. `jobs/jobs.ts`
 *    - **Backups**: advance the backup, restore or move in progress, or start the next one. `backups/backups.ts`,
 *      `moves/moves.ts`
 *    - **Network repair**: restore missing overlay entries and DNS records, with `care.network: Mend`.
 *      `network/repair.ts`
 * 8. **Record** again: the accepted spec and updated state are written as the first step of the batch. `record.ts`
 */
export function planCluster(declared: Declared, observed: Observed, facts: PlanFacts): Plan {
  const record = observed.record.ok ? observed.record.value : null;
  const named = withNames(planInOrder(declared, sortObserved(observed), facts), observed.cluster);
  const plan = record && usesExistingMachines(record.spec.spec.provider) ? markUserProvidedMachines(named) : named;
  // A spec that is present invalidates earlier deletion confirmations, even if the plan is otherwise blocked.
  if (record === null || record.deletion !== null || declared.kind === 'absent' || otherWriter(record, facts))
    return plan;
  if (plan.batch.some((s) => s.kind === 'write-record')) return plan;
  const intents = pruneIntents(record, facts, {
    now: observed.now,
    shared: observed.infrastructure.ok ? observed.infrastructure.value.shared : null,
  });
  const takesOver = isTakeover(record, facts);
  if (intents === record.intents && !takesOver) return plan;
  const why = takesOver
    ? 'this controller now manages the cluster'
    : 'the cluster spec exists: earlier confirmations no longer apply';
  const step = recordStep(stamp({ ...record, intents }, facts), why);
  return { ...plan, batch: [step, ...plan.batch] };
}

/**
 * Whether this controller is taking over from another one. If the other is still running, it detects the takeover from
 * the next write.
 */
const isTakeover = ({ keeper, term }: ClusterRecord, facts: PlanFacts): boolean =>
  facts.takesOver === true && (keeper ? keeper.place !== facts.keeper?.place : term > 0);

/** Marks steps on user-provided servers, so that their descriptions do not claim to create or delete a machine. */
function markUserProvidedMachines(plan: Plan): Plan {
  const batch = plan.batch.map((step): Step => {
    if (step.kind === 'grow-pool') return { ...step, areTheirs: true };
    return step.kind === 'remove-machine' ? { ...step, isTheirs: true } : step;
  });
  return { ...plan, batch };
}

function planInOrder(declared: Declared, observed: Observed, facts: PlanFacts): Plan {
  if (!observed.record.ok && observed.record.problem.kind === 'unreadable') {
    return { ...EMPTY, holds: [unreadableRecord(observed.record.problem)] };
  }
  if (!observed.record.ok)
    return waiting(`cannot read the cluster record: ${describeProblem(observed.record.problem)}`);
  const record = observed.record.value;
  if (record === null) return planCreation(declared, observed, facts);
  const foreign = otherWriter(record, facts);
  if (foreign) return { ...EMPTY, holds: [foreign] };
  if (!observed.infrastructure.ok) {
    return waiting(`cannot observe the machines: ${describeProblem(observed.infrastructure.problem)}`);
  }
  const infrastructure = observed.infrastructure.value;
  if (record.deletion !== null) return { ...EMPTY, ...planDeletion(record, record.deletion.because, infrastructure) };

  const force = effectiveSpec(declared, record);
  const isDocumented = declared.kind !== 'absent';
  const at = situationOf(force.desired, record, infrastructure, observed, facts, isDocumented);
  const differences = differencesOf(force.desired, infrastructure, at, observed.stacks);
  /**
   * The spec is accepted even if nothing else is done. Otherwise a later deletion would use the previous spec's policy.
   */
  const accepting = (): readonly Step[] => {
    const next = nextRecord(at, { ready: false });
    return next ? [recordStep(next, recordWriteReason(record, next))] : [];
  };
  /** A plan that changes nothing, except for resuming services that were stopped for a data operation. */
  const only = (otherwise: readonly Step[], holds: Plan['holds']): Plan => {
    const still = planStoppedServices(at);
    if (still === null) return { ...EMPTY, batch: otherwise, differences, holds };
    const next = nextRecord(at, { ready: false, backups: still.note });
    const noted = next ? [recordStep(next, recordWriteReason(record, next))] : [];
    return { ...EMPTY, batch: [...noted, ...still.steps], waits: [still.wait], differences, holds };
  };
  const pause = pauseHold(declared, force.desired, record, { facts, now: observed.now });
  if (pause) return only(accepting(), [...force.holds, pause]);

  const returned = planReturned(at);
  // A manager that cannot leave its old swarm must not block all other work.
  const isBeside = declared.kind === 'document' && returned?.batch.every(({ kind }) => kind === 'leave') === true;
  const exception = (isBeside ? null : returned) ?? planRecovery(at) ?? planBackupStop(at);
  if (exception) {
    const batch = record.specHash === force.desired.specHash ? exception.batch : accepting();
    return { ...exception, batch, holds: [...exception.holds, ...force.holds], differences };
  }
  const rest = withoutRemovedManagers(infrastructure, record);
  const life = () =>
    holdOldManagersStopped(
      planActiveCluster(
        rest === infrastructure ? at : situationOf(force.desired, record, rest, observed, facts, isDocumented),
      ),
      at,
    );

  if (declared.kind === 'conflict') return only([], force.holds);
  if (declared.kind === 'absent') {
    const verdict = evaluateDeletion(record, declared.absence, facts, observed.now);
    if (verdict.kind === 'retained') return { ...EMPTY, differences };
    if (verdict.kind === 'allowed') {
      const deletion = { markedAt: observed.now, because: verdict.because };
      return { ...EMPTY, batch: [recordStep(stamp({ ...record, deletion }, facts), verdict.because)] };
    }
    // Until deletion is allowed, reconcile against the last accepted spec but start no removals.
    const kept = life();
    const holds = verdict.kind === 'held' ? [verdict.hold] : [];
    const waits = verdict.kind === 'wait' ? [verdict.wait] : [];
    return {
      ...kept,
      holds: [...holds, ...kept.holds],
      waits: [...waits, ...kept.waits],
      asDeclared: false,
      differences,
    };
  }
  const plan = life();
  return {
    ...plan,
    batch: [...plan.batch, ...(returned?.batch ?? [])],
    holds: [...force.holds, ...plan.holds],
    asDeclared: plan.asDeclared && force.holds.length === 0 && returned === null,
    differences: [...differences, ...heldStacks(plan)],
  };
}

/** Lists held stacks in the diff, so that the reader of a plan knows in advance what needs an operator. */
const heldStacks = ({ stacks = [] }: Pick<Plan, 'stacks'>): Plan['differences'] =>
  stacks.flatMap(({ name, state, because }) =>
    state === 'Held' ? [{ sign: '!', subject: `stack ${name}`, change: `is held: ${because}` }] : [],
  );

const EMPTY: Plan = { batch: [], holds: [], waits: [], asDeclared: false, differences: [], drift: [] };

/** The retry delay shown to users. The worker's backoff decides when a failed observation is actually retried. */
const RETRY_MS = 2_000;
const waiting = (what: string): Plan => ({ ...EMPTY, waits: [{ what, recheckMs: RETRY_MS }] satisfies Wait[] });

function planCreation(declared: Declared, observed: Observed, facts: PlanFacts): Plan {
  if (declared.kind === 'conflict')
    return { ...EMPTY, holds: [conflictHold(declared.places.map((p) => `${p.path}:${p.line}`))] };
  if (declared.kind === 'broken') return { ...EMPTY, holds: [brokenHold(declared.complaints)] };
  if (declared.kind !== 'document') return EMPTY;
  const { desired } = declared;
  const infrastructure = observed.infrastructure.ok ? observed.infrastructure.value : null;
  const differences = infrastructure ? differencesOf(desired, infrastructure, null, observed.stacks) : [];
  if (desired.spec.spec.paused) return { ...EMPTY, differences, holds: [specPause(desired)] };
  const harmful = harmfulEngineHold(desired, null);
  if (harmful) return { ...EMPTY, differences, holds: [harmful] };
  if (!observed.infrastructure.ok) {
    return waiting(`cannot observe the machines: ${describeProblem(observed.infrastructure.problem)}`);
  }
  return { ...EMPTY, differences, batch: [recordStep(firstRecord(desired, facts), ACCEPTED)] };
}
