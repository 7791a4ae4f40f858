import type { Declared } from '../../model/declared.ts';
import type { Observed } from '../../model/observed.ts';
import type { Plan, Wait } from '../../model/plan.ts';
import { describeProblem } from '../../model/problem.ts';
import { areTheirs } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Step } from '../../model/step.ts';
import { planStoppedServices } from './backups/paused.ts';
import { planDeletion } from './lifecycle/deletion.ts';
import { judgeDeletion } from './lifecycle/may-be-deleted.ts';
import { otherWriter, unreadableRecord } from './lifecycle/other-writer.ts';
import {
  brokenHold,
  conflictHold,
  differencesOf,
  harmfulEngineHold,
  pauseHold,
  specInForce,
  specPause,
} from './lifecycle/spec-in-force.ts';
import { planLife } from './plan-life.ts';
import { ACCEPTED, firstRecord, nextRecord, recordStep, stamp, whyWritten, withoutSpent } from './record.ts';
import { planBackupStop } from './recovery/backup-stop.ts';
import { withOldsOff, withoutThose } from './recovery/old-managers.ts';
import { planRecovery } from './recovery/recovery.ts';
import { planReturned } from './recovery/returned.ts';
import { inOrder, type PlanFacts, situationOf } from './situation.ts';
import { withNames } from './with-names.ts';

/**
 * Plans what to do now about one cluster: the first safe batch, what is held, and what skep waits for. Pure.
 *
 * It asks these questions in order. The first that has an answer ends the plan.
 *
 * 1. **Record**: can it be read, and did no newer skep or later term write it? Is there none yet? Is a deletion marked on it?
 *    `record.ts`, `lifecycle/other-writer.ts`
 * 2. **Spec**: which one is in force, the document or the last good one, because the file is broken, behind or claimed twice?
 *    `lifecycle/spec-in-force.ts`
 * 3. **Situation**: what was seen becomes nodes with a stage, and the swarm as skep believes it: a member whose machine is gone
 *    counts as down. All that follows plans from this. `situation.ts`, `nodes.ts`
 * 4. **Pause**: an operator paused the cluster, so skep only accepts the document, and gives a service its tasks back that it has stopped
 *    for work on its data. `lifecycle/spec-in-force.ts`, `backups/paused.ts`
 * 5. **Recovery**: managers that were given up are back, or an operator agreed to a recovery or asked for a backup.
 *    `recovery/returned.ts`, `recovery/recovery.ts`
 * 6. **Absence**: the document is missing, so skep waits, holds or deletes. Until then it keeps the cluster and removes nothing.
 *    `lifecycle/may-be-deleted.ts`, `lifecycle/deletion.ts`
 * 7. **Life**: everything else. Each part returns steps, holds and waits, and they are merged. A batch changes a member only once:
 *    the first part that changes it wins. `plan-life.ts`
 *    - **Healing**: start stopped machines, replace nodes that look bad, under the brake. `healing/heal.ts`, `healing/brake.ts`
 *    - **Rollout**: replace or upgrade outdated nodes, restart servers, remove surplus nodes. `rollout/rollout.ts`
 *    - **Pools**: change what the machines share, make those that pools lack. `pools/machines.ts`
 *    - **Members**: start the swarm, join and admit nodes, promote and demote managers, keep labels, availability and options as
 *      declared. `members/members.ts`, `members/managers.ts`, `members/upkeep.ts`
 *    - **Drains**: drain nodes that go, without hurting services or data, and remove them. `members/removal.ts`, `drains/drain.ts`
 *    - **Sizes**: how many nodes pools with a range have from the next pass on. `pools/sizes.ts`
 *    - **Services**: spread them again when nothing else is to be done; open the ports that follow them. `services/rebalance.ts`,
 *      `services/ports.ts`
 *    - **Stacks**: deploy compose stacks that differ, and judge them. The docker client works beside the passes, and the next look
 *      tells how it went. Each service carries the hash of what was declared in the label `skep.deployed`, so a crash repeats
 *      nothing. `stacks/stacks.ts`
 *    - **Jobs**: begin services of stacks whose time has come. Each run is noted on the record before it begins. `jobs/jobs.ts`
 *    - **Backups**: advance the backup, restore or move in progress, or start the next one. `backups/backups.ts`, `moves/moves.ts`
 *    - **Network repair**: restore missing overlay entries and DNS records, with `care.network: Mend`. `network/mend.ts`
 * 8. **Record** again: what was accepted and learnt is written first in the batch. `record.ts`
 */
export function planCluster(declared: Declared, observed: Observed, facts: PlanFacts): Plan {
  const record = observed.record.ok ? observed.record.value : null;
  const named = withNames(planInOrder(declared, inOrder(observed), facts), observed.cluster);
  const plan = record && areTheirs(record.spec.spec.provider) ? withTheirs(named) : named;
  // A document that is there makes older confirmations void, also when little else can be done now.
  if (record === null || record.deletion !== null || declared.kind === 'absent' || otherWriter(record, facts))
    return plan;
  if (plan.batch.some((s) => s.kind === 'write-record')) return plan;
  const intents = withoutSpent(record, facts, {
    now: observed.now,
    shared: observed.infrastructure.ok ? observed.infrastructure.value.shared : null,
  });
  const takesOver = isToTake(record, facts);
  if (intents === record.intents && !takesOver) return plan;
  const why = takesOver
    ? 'this controller keeps it from now on'
    : 'its document is there: older confirmations are void';
  const step = recordStep(stamp({ ...record, intents }, facts), why);
  return { ...plan, batch: [step, ...plan.batch] };
}

/**
 * Whether another controller kept the cluster until now. If that one still lives, it sees by the next write that it no
 * longer does.
 */
const isToTake = ({ keeper, term }: ClusterRecord, facts: PlanFacts): boolean =>
  facts.takesOver === true && (keeper ? keeper.place !== facts.keeper?.place : term > 0);

/** skep neither makes nor ends machines that the document lists, and the steps must say so to people. */
function withTheirs(plan: Plan): Plan {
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
  if (!observed.record.ok) return waiting(`its record cannot be read: ${describeProblem(observed.record.problem)}`);
  const record = observed.record.value;
  if (record === null) return planBirth(declared, observed, facts);
  const foreign = otherWriter(record, facts);
  if (foreign) return { ...EMPTY, holds: [foreign] };
  if (!observed.infrastructure.ok) {
    return waiting(`the look at its machines failed: ${describeProblem(observed.infrastructure.problem)}`);
  }
  const infrastructure = observed.infrastructure.value;
  if (record.deletion !== null) return { ...EMPTY, ...planDeletion(record, record.deletion.because, infrastructure) };

  const force = specInForce(declared, record);
  const isDocumented = declared.kind !== 'absent';
  const at = situationOf(force.desired, record, infrastructure, observed, facts, isDocumented);
  const differences = differencesOf(force.desired, infrastructure, at, observed.stacks);
  /**
   * The document is accepted even when nothing else is done. Otherwise a later deletion would use the policy of the
   * spec before.
   */
  const accepting = (): readonly Step[] => {
    const next = nextRecord(at, { ready: false });
    return next ? [recordStep(next, whyWritten(record, next))] : [];
  };
  /** Nothing is changed, but a service that stands still for work on its data gets its tasks back. */
  const only = (otherwise: readonly Step[], holds: Plan['holds']): Plan => {
    const still = planStoppedServices(at);
    if (still === null) return { ...EMPTY, batch: otherwise, differences, holds };
    const next = nextRecord(at, { ready: false, backups: still.note });
    const noted = next ? [recordStep(next, whyWritten(record, next))] : [];
    return { ...EMPTY, batch: [...noted, ...still.steps], waits: [still.wait], differences, holds };
  };
  const pause = pauseHold(declared, force.desired, record, { facts, now: observed.now });
  if (pause) return only(accepting(), [...force.holds, pause]);

  const returned = planReturned(at);
  // A manager that cannot leave its old swarm must not keep skep from everything else.
  const isBeside = declared.kind === 'document' && returned?.batch.every(({ kind }) => kind === 'leave') === true;
  const exception = (isBeside ? null : returned) ?? planRecovery(at) ?? planBackupStop(at);
  if (exception) {
    const batch = record.specHash === force.desired.specHash ? exception.batch : accepting();
    return { ...exception, batch, holds: [...exception.holds, ...force.holds], differences };
  }
  const rest = withoutThose(infrastructure, record);
  const life = () =>
    withOldsOff(
      planLife(rest === infrastructure ? at : situationOf(force.desired, record, rest, observed, facts, isDocumented)),
      at,
    );

  if (declared.kind === 'conflict') return only([], force.holds);
  if (declared.kind === 'absent') {
    const verdict = judgeDeletion(record, declared.absence, facts, observed.now);
    if (verdict.kind === 'retained') return { ...EMPTY, differences };
    if (verdict.kind === 'allowed') {
      const deletion = { markedAt: observed.now, because: verdict.because };
      return { ...EMPTY, batch: [recordStep(stamp({ ...record, deletion }, facts), verdict.because)] };
    }
    // Until the cluster may be deleted, skep keeps it as it was last declared and begins nothing that removes
    // something.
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

/** Whoever reads the plan of a change has to know before what will wait for a person. */
const heldStacks = ({ stacks = [] }: Pick<Plan, 'stacks'>): Plan['differences'] =>
  stacks.flatMap(({ name, state, because }) =>
    state === 'Held' ? [{ sign: '!', subject: `stack ${name}`, change: `is held: ${because}` }] : [],
  );

const EMPTY: Plan = { batch: [], holds: [], waits: [], asDeclared: false, differences: [], drift: [] };

/**
 * What people are told about the next try. The worker's back-off decides when a failed look is really repeated. Our
 * choice.
 */
const RETRY_MS = 2_000;
const waiting = (what: string): Plan => ({ ...EMPTY, waits: [{ what, recheckMs: RETRY_MS }] satisfies Wait[] });

function planBirth(declared: Declared, observed: Observed, facts: PlanFacts): Plan {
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
    return waiting(`the look at its machines failed: ${describeProblem(observed.infrastructure.problem)}`);
  }
  return { ...EMPTY, differences, batch: [recordStep(firstRecord(desired, facts), ACCEPTED)] };
}
