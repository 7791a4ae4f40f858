import { SKEP } from '../../../model/commands.ts';
import { type SeenFault, SOON_MS } from '../../../model/network/watch.ts';
import type { Renewal } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { isUpdatePaused } from '../drains/placement.ts';
import { dueAt } from '../members/upkeep.ts';
import { keptByLabel } from '../nodes.ts';
import { outsideWindow } from '../rollout/pace.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';
import { isOfWays, lastingFaults } from './faults.ts';

/**
 * With `care.network: Mend`, skep applies the smallest repair that fixes a fault: it writes the missing FDB or neighbor
 * entry, which causes no disruption, or restarts the tasks of a service whose DNS record is missing. It never restarts
 * an engine or drains a node.
 */

export interface Mending {
  readonly steps: readonly Step[];
  /** Subjects that the steps correct, for the record. */
  readonly corrected: readonly string[];
  /** The service restarts to persist on the record. */
  readonly renewals: readonly Renewal[];
  /** Delay until the next reconciliation. Null if there is nothing to wait for. */
  readonly lookAgainMs: number | null;
}

const HOUR_MS = 3_600_000;
/** Maximum service restarts per hour, across all services. Needing more indicates a different cause. */
const MOST_RENEWALS = 3;
/** If this many services lack DNS records, the cause is not in the services. */
const MOST_CONCERNED = 4;
/** A persisted restart that has not started within this time is abandoned, but still counts toward the limit. */
const BEGINS_WITHIN_MS = 60_000;
const NEXT_MS = 50;
/** Delay before a repair is verified. */
const CHECK_MS = 1_000;

/** @param isCalm all nodes are present and no other work is pending */
export function planMending(at: Situation, isCalm: boolean): Mending {
  const renewals = recentIn(at);
  const nothing = { steps: [], corrected: [], renewals, lookAgainMs: null };
  if (!mends(at) || !isLive(at)) return nothing;
  const ways = mendWays(at);
  const lost = lastingFaults(at.infrastructure, at.now).filter(({ kind }) => kind === 'NameLost');
  const begun = renewals.find(
    (one) => at.now - one.at < BEGINS_WITHIN_MS && serviceOf(one.service, at)?.forceUpdate === one.forceUpdate,
  );
  const service = begun && serviceOf(begun.service, at);
  if (service && lost.some((fault) => fault.service?.id === service.id) && refusal(service, at.swarm) === null) {
    const { id, name, version } = service;
    const why = 'nodes do not find it by its name, though its tasks run';
    return {
      ...nothing,
      ...ways,
      steps: [...ways.steps, { kind: 'restart-service', service: id, name, version, why }],
    };
  }
  // Docker reports a service as updating only shortly after the change.
  const isBusy = renewals.some((one) => at.now - one.at < BEGINS_WITHIN_MS || serviceOf(one.service, at)?.updating);
  const next =
    isCalm && !isStorm(at, renewals) && !isBusy ? lost.find((fault) => isNext(fault, at, renewals)) : undefined;
  const wanted = next && serviceOf(next.service?.id, at);
  if (!wanted) return { ...nothing, ...ways };
  const note = { service: wanted.id, forceUpdate: wanted.forceUpdate, at: at.now };
  return { ...ways, renewals: [...renewals, note], lookAgainMs: NEXT_MS };
}

/**
 * Whether the fault is too widespread for service restarts to help. New faults count too, because a widespread fault
 * does not appear everywhere in one probe.
 */
function isStorm({ infrastructure }: Situation, renewals: readonly Renewal[]): boolean {
  const faults = infrastructure.network?.faults ?? [];
  const names = faults.filter(({ kind }) => kind === 'NameLost');
  return names.length >= MOST_CONCERNED || renewals.length >= MOST_RENEWALS || faults.some(isOfWays);
}

const mends = ({ desired }: Pick<Situation, 'desired'>): boolean => desired.spec.spec.care?.network === 'Mend';

const serviceOf = (id: string | undefined, { swarm }: LiveSituation): ServiceView | undefined =>
  swarm.services.find((service) => service.id === id);

/**
 * One step for each server with missing FDB or neighbor entries. safety.md 5: nodes labelled `skep.hold` are skipped.
 */
function mendWays({ infrastructure, nodes, record, now }: LiveSituation): Omit<Mending, 'renewals'> {
  const entries = lastingFaults(infrastructure, now).flatMap((fault) => fault.entries ?? []);
  const mended = nodes.flatMap(({ machine, member }) => {
    const its = entries.filter(({ on }) => on === member?.id);
    const subject = `ways of ${machine.id}`;
    const last = record.corrections[subject];
    // Wait for the next probe to show the effect of the previous repair.
    const isDue = !last || now >= dueAt(last, now) + (last.at <= now ? SOON_MS : 0);
    const why = 'it does not reach them, though Docker shows all green';
    const step: Step = { kind: 'mend-way', machine: machine.id, entries: its, why };
    return its.length > 0 && isDue && machine.engine !== null && keptByLabel(member) === null
      ? [{ step, subject }]
      : [];
  });
  return {
    steps: mended.map(({ step }) => step),
    corrected: mended.map(({ subject }) => subject),
    lookAgainMs: mended.length > 0 ? CHECK_MS : null,
  };
}

/** Whether a service may be restarted now to restore its DNS record. At most once an hour. */
function isNext(fault: SeenFault, at: LiveSituation, renewals: readonly Renewal[]): boolean {
  const service = serviceOf(fault.service?.id, at);
  // A fault that no probe confirms any more would otherwise restart the service every hour.
  if (fault.isUnheard) return false;
  if (!service || renewals.some((one) => one.service === service.id) || refusal(service, at.swarm) !== null)
    return false;
  return isItsTime(fault, at);
}

/**
 * A service that no node can resolve can be restarted without further harm. Other restarts wait for a maintenance
 * window.
 */
const isItsTime = ({ isLostToAll }: SeenFault, at: Situation): boolean =>
  isLostToAll === true || outsideWindow(at, '') === null;

/** Why skep must not restart this service's tasks, or null if it may. */
function refusal(service: ServiceView, swarm: SwarmView): string | null {
  const { mode, updating, localData, labels } = service;
  if (mode !== 'replicated' && mode !== 'global') return 'it is a job';
  if (localData.length > 0) return 'it has data on a disk';
  if (labels[LABEL.drain] === 'wait') return 'it is labelled skep.drain=wait';
  return updating || isUpdatePaused(service, swarm) ? 'its update is not over' : null;
}

/**
 * How skep will repair a fault, or null if an operator must. `waits` is true if the repair needs a maintenance window.
 */
export function mendingOf(
  fault: SeenFault,
  at: Situation,
): { readonly answer: string; readonly waits: boolean } | null {
  if (!mends(at) || !isLive(at)) return null;
  if (fault.kind === 'WayLost') {
    const isKept = at.swarm.members.some((one) => fault.servers.includes(one.id) && keptByLabel(one) !== null);
    return isKept ? null : { answer: 'skep puts that right', waits: false };
  }
  const service = fault.kind === 'NameLost' ? serviceOf(fault.service?.id, at) : undefined;
  const recent = recentIn(at);
  const own = recent.find((one) => one.service === service?.id);
  const isTried =
    own !== undefined && (own.forceUpdate !== service?.forceUpdate || at.now - own.at >= BEGINS_WITHIN_MS);
  if (!service || isTried || fault.isUnheard || refusal(service, at.swarm) !== null) return null;
  if (!own && isStorm(at, recent)) return null;
  if (own || isItsTime(fault, at)) return { answer: 'skep restarts its tasks, one after the other', waits: false };
  const answer = `skep restarts its tasks in the next maintenance window; at once: ${SKEP.rolloutNow(at.record.cluster)}`;
  return { answer, waits: true };
}

const recentIn = ({ record, now }: Situation): readonly Renewal[] =>
  (record.renewals ?? []).filter((one) => now - one.at < HOUR_MS);
