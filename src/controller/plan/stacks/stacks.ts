import { servicesInMove } from '../../../model/data/move.ts';
import { servicesStoppedBy } from '../../../model/data/operation.ts';
import type { Drift } from '../../../model/plan.ts';
import { filesHashOf, type ObservedStack, type StackRecord, type StackState } from '../../../model/stack.ts';
import type { StackStep, Step } from '../../../model/step.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { isStoppedByMove } from '../moves/move.ts';
import { isLive, type Situation } from '../situation.ts';
import { withRestoreGate } from './awaiting-data.ts';
import { refreshBaseline } from './baseline.ts';
import { unverifiedServiceNotices } from './comparison.ts';
import { evaluateDeployedStack, renewLogin } from './deployed.ts';
import { evaluatePendingDeployment, unhealthyServices } from './deploying.ts';
import { changedServices, servicesOf } from './differences.ts';
import { taskCountsOf } from './health.ts';
import { evaluateRemovedStack } from './removed.ts';
import {
  askedAt,
  backoffKeyOf,
  isRetryRequested,
  STACK_RECHECK_MS,
  type StackPlan,
  type StackSituation,
} from './verdict.ts';

/** The steps and states of a cluster's stacks. */
export interface StacksPlan {
  readonly steps: readonly StackStep[];
  readonly states: readonly StackState[];
  /** The state to persist, by stack. */
  readonly notes: Readonly<Record<string, StackRecord>>;
  readonly drift: readonly Drift[];
  /** The subjects that the steps correct, for the record. */
  readonly corrected: readonly string[];
  /** A deployment waits for a listing of the backup repository. */
  readonly needsListing: boolean;
}

/**
 * Evaluates each stack independently, in spec order. Stacks do not affect the Ready condition, which covers only nodes.
 * @param isBorn the cluster has been Ready at least once
 * @param beside the data operation steps in this batch
 */
export function planStacks(at: Situation, isBorn: boolean, beside: readonly Step[] = []): StacksPlan {
  const notes: Record<string, StackRecord> = { ...at.record.deployments };
  const states: StackState[] = [];
  const verdicts = at.stacks.map((look) => {
    const verdict = isBorn ? evaluateStack(look, at, states, beside) : AWAITING_CLUSTER;
    const { note, state, because, recheckMs = null, change, waitsFor, isUnseen } = verdict;
    if (note === null) delete notes[look.name];
    else if (note) notes[look.name] = note;
    const strength = isLive(at) ? taskCountsOf(servicesOf(look.name, at.swarm), at.swarm) : { running: 0, declared: 0 };
    const commit = notes[look.name]?.commit ?? null;
    const hash = look.desired?.ok ? filesHashOf(look.desired.value) : null;
    const notices = [...(look.notices ?? []), ...(notes[look.name]?.notices ?? []), ...(verdict.notices ?? [])];
    const rolledBack = isLive(at) ? rolledBackIn(servicesOf(look.name, at.swarm), notes[look.name]) : [];
    const more = {
      ...(change && { change }),
      ...(rolledBack.length > 0 && { rolledBack }),
      ...(waitsFor && { waitsFor }),
      ...(isUnseen && { isUnseen }),
      ...(notices.length > 0 && { notices }),
    };
    if (state !== null) states.push({ name: look.name, state, because, ...strength, hash, commit, recheckMs, ...more });
    return verdict;
  });
  const steps = verdicts.flatMap((v) => v.steps ?? []);
  return {
    steps,
    states,
    notes,
    needsListing: verdicts.some((v) => v.needsListing),
    drift: verdicts.flatMap((v) => v.drift ?? []),
    corrected: verdicts.flatMap(({ isAgain, steps: some = [] }) => (isAgain ? some.map(backoffKeyOf) : [])),
  };
}

/** Includes the rollback of a failed manual update, after which the stack matches its files again. */
const rolledBackIn = (services: readonly ServiceView[], note: StackRecord | undefined): string[] =>
  services.flatMap(({ name, deployment }) => {
    const isAutomatic = deployment?.stopped === 'rolled back' && !deployment.isManualRollback;
    return isAutomatic || note?.rolledBack?.[name] !== undefined ? name : [];
  });

const AWAITING_CLUSTER: StackPlan = {
  state: 'Waiting',
  because: 'waiting for the cluster to be Ready',
  waitsFor: 'Cluster',
};

function evaluateStack(
  look: ObservedStack,
  at: Situation,
  before: readonly StackState[],
  beside: readonly Step[],
): StackPlan {
  const declared = at.desired.spec.spec.stacks?.find(({ name }) => name === look.name);
  if (!isLive(at)) return { state: 'Waiting', because: 'the swarm is unreachable', isUnseen: true };
  if (!declared || look.desired === null) return evaluateRemovedStack(look, at);
  const seen = servicesOf(look.name, at.swarm);
  if (!look.desired.ok) {
    const { problem } = look.desired;
    const rest = seen.length > 0 ? '; until then its services run unchanged' : '';
    return look.desired.isEnvMissing
      ? { state: 'Held', because: `${problem}; the file may be ignored by git: copy it to the controller host${rest}` }
      : { state: 'Failed', because: `invalid stack files: ${problem}; correct them to continue${rest}` };
  }
  const one: StackSituation = { look, declared, desired: look.desired.value, seen, at };
  const why = stoppedForDataOperation(at) ?? placedInBatch(beside);
  // A deployment would start the service while its data must not be used.
  const still = why && seen.find(({ name }) => why.services.includes(name));
  if (still) {
    const because = `${still.name} ${why.what}`;
    return { state: 'Waiting', because, recheckMs: STACK_RECHECK_MS };
  }
  const recorded = at.record.deployments?.[look.name];
  const note = recorded && refreshBaseline(one, recorded);
  const verdict =
    note?.hash === one.desired.hash
      ? evaluateUnchangedStack(one, note, before)
      : evaluatePendingDeployment(one, note, before);
  return { ...(note && { note }), ...withRestoreGate(one, verdict), notices: unverifiedServiceNotices(one) };
}

/** The services that skep has stopped for a data operation, or null. */
function stoppedForDataOperation({
  record,
}: Situation): { readonly services: readonly string[]; readonly what: string } | null {
  const { operation, work, move } = record.backups ?? {};
  const stopped = [...servicesStoppedBy(operation), ...(work?.still ? [work.service] : [])];
  if (stopped.length > 0) return { services: stopped, what: `is stopped for a ${operation?.kind ?? 'backup'}` };
  if (!move || !isStoppedByMove(move)) return null;
  return { services: servicesInMove(move), what: `is moving from ${move.from} to ${move.to} with its data` };
}

/**
 * The services whose placement or replica count changes in this batch. A concurrent deployment would replace their
 * tasks twice.
 */
function placedInBatch(beside: readonly Step[]): ReturnType<typeof stoppedForDataOperation> {
  const services = beside.flatMap((step) => (step.kind === 'place-service' ? [step.name] : []));
  return services.length > 0 ? { services, what: 'is waiting for its placement to be updated' } : null;
}

/** Plans a stack whose files are unchanged since the last deployment. A retry redeploys its unhealthy services. */
function evaluateUnchangedStack(one: StackSituation, note: StackRecord, before: readonly StackState[]): StackPlan {
  const renewal = renewLogin(one, note);
  if (renewal !== null) return renewal;
  if (!isRetryRequested(note, one.at)) return evaluateDeployedStack(one, note);
  if (
    note.mismatches ||
    changedServices(one, note.services).length > 0 ||
    unhealthyServices(one.seen, one.at).length > 0
  )
    return evaluatePendingDeployment(one, note, before);
  const verdict = evaluateDeployedStack(one, note);
  return { ...verdict, note: { ...(verdict.note ?? note), askedAt: askedAt(one.at) } };
}
