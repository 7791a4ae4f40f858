import { movingWith } from '../../../model/data/move.ts';
import { servicesStoppedBy } from '../../../model/data/operation.ts';
import type { Drift } from '../../../model/plan.ts';
import { filesHashOf, NO_VALUES, type ObservedStack, type StackRecord, type StackState } from '../../../model/stack.ts';
import type { StackStep, Step } from '../../../model/step.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { isStandingStill } from '../moves/move.ts';
import { isLive, type Situation } from '../situation.ts';
import { withRestoreGate } from './awaiting-data.ts';
import { refreshed } from './baseline.ts';
import { uncompared } from './comparison.ts';
import { judgeDeployed, renewLogin } from './deployed.ts';
import { judgeNew, unwell } from './deploying.ts';
import { differing, servicesOf } from './differences.ts';
import { judgeGone } from './gone.ts';
import { strengthOf } from './health.ts';
import { askedAt, isAskedAgain, type StackPlan, type StackSituation, subjectOf, UNDER_WAY_MS } from './verdict.ts';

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
    const verdict = isBorn ? judge(look, at, states, beside) : UNBORN;
    const { note, state, because, recheckMs = null, change, isUnseen } = verdict;
    if (note === null) delete notes[look.name];
    else if (note) notes[look.name] = note;
    const strength = isLive(at) ? strengthOf(servicesOf(look.name, at.swarm), at.swarm) : { running: 0, declared: 0 };
    const commit = notes[look.name]?.commit ?? null;
    const hash = look.desired?.ok ? filesHashOf(look.desired.value) : null;
    const notices = [...(look.notices ?? []), ...(notes[look.name]?.notices ?? []), ...(verdict.notices ?? [])];
    const rolledBack = isLive(at) ? rolledBackIn(servicesOf(look.name, at.swarm), notes[look.name]) : [];
    const more = {
      ...(change && { change }),
      ...(rolledBack.length > 0 && { rolledBack }),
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
    corrected: verdicts.flatMap(({ isAgain, steps: some = [] }) => (isAgain ? some.map(subjectOf) : [])),
  };
}

/** Includes the rollback of a failed manual update, after which the stack matches its files again. */
const rolledBackIn = (services: readonly ServiceView[], note: StackRecord | undefined): string[] =>
  services.flatMap(({ name, deployment }) => {
    const isAutomatic = deployment?.stopped === 'rolled back' && !deployment.isManualRollback;
    return isAutomatic || note?.rolledBack?.[name] !== undefined ? name : [];
  });

const UNBORN: StackPlan = { state: 'Waiting', because: 'it is deployed when the cluster is Ready' };

function judge(look: ObservedStack, at: Situation, before: readonly StackState[], beside: readonly Step[]): StackPlan {
  const declared = at.desired.spec.spec.stacks?.find(({ name }) => name === look.name);
  if (!isLive(at)) return { state: 'Waiting', because: 'the swarm does not answer', isUnseen: true };
  if (!declared || look.desired === null) return judgeGone(look, at);
  const seen = servicesOf(look.name, at.swarm);
  if (!look.desired.ok) {
    const { problem } = look.desired;
    const rest = seen.length > 0 ? '; until then its services run on as they are' : '';
    return problem.startsWith(NO_VALUES)
      ? { state: 'Held', because: `${problem}; git may leave it out: copy it there${rest}` }
      : { state: 'Failed', because: `its files are wrong: ${problem}; what ends it: correct them${rest}` };
  }
  const one: StackSituation = { look, declared, desired: look.desired.value, seen, at };
  const why = whyStandsStill(at) ?? whyPlaced(beside);
  // A deployment would start the service while its data must not be used.
  const still = why && seen.find(({ name }) => why.services.includes(name));
  if (still) {
    const because = `${still.name} ${why.what}`;
    return { state: 'Waiting', because, recheckMs: UNDER_WAY_MS };
  }
  const recorded = at.record.deployments?.[look.name];
  const note = recorded && refreshed(one, recorded);
  const verdict = note?.hash === one.desired.hash ? judgeAgain(one, note, before) : judgeNew(one, note, before);
  return { ...(note && { note }), ...withRestoreGate(one, verdict), notices: uncompared(one) };
}

/** The services that skep has stopped for a data operation, or null. */
function whyStandsStill({ record }: Situation): { readonly services: readonly string[]; readonly what: string } | null {
  const { operation, work, move } = record.backups ?? {};
  const stopped = [...servicesStoppedBy(operation), ...(work?.still ? [work.service] : [])];
  if (stopped.length > 0) return { services: stopped, what: `is stopped for a ${operation?.kind ?? 'backup'}` };
  if (!move || !isStandingStill(move)) return null;
  return { services: movingWith(move), what: `is on its way from ${move.from} to ${move.to} with its data` };
}

/**
 * The services whose placement or replica count changes in this batch. A concurrent deployment would replace their
 * tasks twice.
 */
function whyPlaced(beside: readonly Step[]): ReturnType<typeof whyStandsStill> {
  const services = beside.flatMap((step) => (step.kind === 'place-service' ? [step.name] : []));
  return services.length > 0 ? { services, what: 'gets its place first' } : null;
}

/** Plans a stack whose files are unchanged since the last deployment. A retry redeploys its unhealthy services. */
function judgeAgain(one: StackSituation, note: StackRecord, before: readonly StackState[]): StackPlan {
  const renewal = renewLogin(one, note);
  if (renewal !== null) return renewal;
  if (!isAskedAgain(note, one.at)) return judgeDeployed(one, note);
  if (note.mismatches || differing(one, note.services).length > 0 || unwell(one.seen, one.at).length > 0)
    return judgeNew(one, note, before);
  const verdict = judgeDeployed(one, note);
  return { ...verdict, note: { ...(verdict.note ?? note), askedAt: askedAt(one.at) } };
}
