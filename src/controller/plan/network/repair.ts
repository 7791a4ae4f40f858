import { SKEP } from '../../../model/commands.ts';
import { FAST_PROBE_INTERVAL_MS, type TrackedFault } from '../../../model/network/watch.ts';
import type { ServiceRestart } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { isUpdatePaused } from '../drains/placement.ts';
import { isPathFault, lastingFaults } from '../network-faults.ts';
import { holdLabelOf } from '../nodes.ts';
import { outsideWindow } from '../rollout/pace.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';
import { dueAt } from '../upkeep.ts';

/**
 * With `care.network: Mend`, skep applies the smallest repair that fixes a fault: it writes the missing FDB or neighbor
 * entry, which causes no disruption, or restarts the tasks of a service whose DNS record is missing. It never restarts
 * an engine or drains a node.
 */

export interface NetworkRepairPlan {
  readonly steps: readonly Step[];
  /** Subjects that the steps correct, for the record. */
  readonly corrected: readonly string[];
  /** The service restarts to persist on the record. */
  readonly renewals: readonly ServiceRestart[];
  /** Delay until the next reconciliation. Null if there is nothing to wait for. */
  readonly lookAgainMs: number | null;
}

const HOUR_MS = 3_600_000;
/** Maximum service restarts per hour, across all services. Needing more indicates a different cause. */
const MAX_RESTARTS_PER_HOUR = 3;
/** If this many services lack DNS records, the cause is not in the services. */
const WIDESPREAD_FAULT_SERVICES = 4;
/** A persisted restart that has not started within this time is abandoned, but still counts toward the limit. */
const RESTART_DEADLINE_MS = 60_000;
const REQUEUE_MS = 50;
/** Delay before a repair is verified. */
const VERIFY_DELAY_MS = 1_000;

/** @param isCalm all nodes are present and no other work is pending */
export function planNetworkRepair(at: Situation, isCalm: boolean): NetworkRepairPlan {
  const renewals = recentRestartsIn(at);
  const nothing = { steps: [], corrected: [], renewals, lookAgainMs: null };
  if (!isRepairEnabled(at) || !isLive(at)) return nothing;
  const ways = repairOverlayEntries(at);
  const lost = lastingFaults(at.infrastructure, at.now).filter(({ kind }) => kind === 'NameLost');
  const begun = renewals.find(
    (one) => at.now - one.at < RESTART_DEADLINE_MS && serviceOf(one.service, at)?.forceUpdate === one.forceUpdate,
  );
  const service = begun && serviceOf(begun.service, at);
  if (
    service &&
    lost.some((fault) => fault.service?.id === service.id) &&
    reasonCannotRestartTasks(service, at.swarm) === null
  ) {
    const { id, name, version } = service;
    const why = 'DNS record missing: nodes cannot resolve the service although its tasks are running';
    return {
      ...nothing,
      ...ways,
      steps: [...ways.steps, { kind: 'restart-service', service: id, name, version, why }],
    };
  }
  // Docker reports a service as updating only shortly after the change.
  const isBusy = renewals.some((one) => at.now - one.at < RESTART_DEADLINE_MS || serviceOf(one.service, at)?.updating);
  const next =
    isCalm && !isWidespreadFault(at, renewals) && !isBusy
      ? lost.find((fault) => isRestartCandidate(fault, at, renewals))
      : undefined;
  const wanted = next && serviceOf(next.service?.id, at);
  if (!wanted) return { ...nothing, ...ways };
  const note = { service: wanted.id, forceUpdate: wanted.forceUpdate, at: at.now };
  return { ...ways, renewals: [...renewals, note], lookAgainMs: REQUEUE_MS };
}

/**
 * Whether the fault is too widespread for service restarts to help. New faults count too, because a widespread fault
 * does not appear everywhere in one probe.
 */
function isWidespreadFault({ infrastructure }: Situation, renewals: readonly ServiceRestart[]): boolean {
  const faults = infrastructure.network?.faults ?? [];
  const names = faults.filter(({ kind }) => kind === 'NameLost');
  return (
    names.length >= WIDESPREAD_FAULT_SERVICES || renewals.length >= MAX_RESTARTS_PER_HOUR || faults.some(isPathFault)
  );
}

const isRepairEnabled = ({ desired }: Pick<Situation, 'desired'>): boolean =>
  desired.spec.spec.care?.network === 'Mend';

const serviceOf = (id: string | undefined, { swarm }: LiveSituation): ServiceView | undefined =>
  swarm.services.find((service) => service.id === id);

/**
 * One step for each server with missing FDB or neighbor entries. safety.md 5: nodes labelled `skep.hold` are skipped.
 */
function repairOverlayEntries({
  infrastructure,
  nodes,
  record,
  now,
}: LiveSituation): Omit<NetworkRepairPlan, 'renewals'> {
  const entries = lastingFaults(infrastructure, now).flatMap((fault) => fault.entries ?? []);
  const mended = nodes.flatMap(({ machine, member }) => {
    const its = entries.filter(({ on }) => on === member?.id);
    const subject = `ways of ${machine.id}`;
    const last = record.corrections[subject];
    // Wait for the next probe to show the effect of the previous repair.
    const isDue = !last || now >= dueAt(last, now) + (last.at <= now ? FAST_PROBE_INTERVAL_MS : 0);
    const why = 'FDB or neighbor entries are missing, although Docker reports no problem';
    const step: Step = { kind: 'mend-way', machine: machine.id, entries: its, why };
    return its.length > 0 && isDue && machine.engine !== null && holdLabelOf(member) === null
      ? [{ step, subject }]
      : [];
  });
  return {
    steps: mended.map(({ step }) => step),
    corrected: mended.map(({ subject }) => subject),
    lookAgainMs: mended.length > 0 ? VERIFY_DELAY_MS : null,
  };
}

/** Whether a service may be restarted now to restore its DNS record. At most once an hour. */
function isRestartCandidate(fault: TrackedFault, at: LiveSituation, renewals: readonly ServiceRestart[]): boolean {
  const service = serviceOf(fault.service?.id, at);
  // A fault that no probe confirms any more would otherwise restart the service every hour.
  if (fault.isUnheard) return false;
  if (
    !service ||
    renewals.some((one) => one.service === service.id) ||
    reasonCannotRestartTasks(service, at.swarm) !== null
  )
    return false;
  return mayRestartNow(fault, at);
}

/**
 * A service that no node can resolve can be restarted without further harm. Other restarts wait for a maintenance
 * window.
 */
const mayRestartNow = ({ isLostToAll }: TrackedFault, at: Situation): boolean =>
  isLostToAll === true || outsideWindow(at, '') === null;

/** Why skep must not restart this service's tasks, or null if it may. */
function reasonCannotRestartTasks(service: ServiceView, swarm: SwarmView): string | null {
  const { mode, updating, localData, labels } = service;
  if (mode !== 'replicated' && mode !== 'global') return 'it is a job';
  if (localData.length > 0) return 'the service has local data';
  if (labels[LABEL.drain] === 'wait') return 'it is labelled skep.drain=wait';
  return updating || isUpdatePaused(service, swarm) ? 'its update has not finished' : null;
}

/**
 * How skep will repair a fault, or null if an operator must. `waits` is true if the repair needs a maintenance window.
 */
export function automaticRepairOf(
  fault: TrackedFault,
  at: Situation,
): { readonly answer: string; readonly waits: boolean } | null {
  if (!isRepairEnabled(at) || !isLive(at)) return null;
  if (fault.kind === 'WayLost') {
    const isKept = at.swarm.members.some((one) => fault.servers.includes(one.id) && holdLabelOf(one) !== null);
    return isKept ? null : { answer: 'skep is repairing it', waits: false };
  }
  const service = fault.kind === 'NameLost' ? serviceOf(fault.service?.id, at) : undefined;
  const recent = recentRestartsIn(at);
  const own = recent.find((one) => one.service === service?.id);
  const isTried =
    own !== undefined && (own.forceUpdate !== service?.forceUpdate || at.now - own.at >= RESTART_DEADLINE_MS);
  if (!service || isTried || fault.isUnheard || reasonCannotRestartTasks(service, at.swarm) !== null) return null;
  if (!own && isWidespreadFault(at, recent)) return null;
  if (own || mayRestartNow(fault, at))
    return { answer: "skep restarts the service's tasks one at a time", waits: false };
  const answer = `skep restarts the service's tasks in the next maintenance window; to restart now: ${SKEP.rolloutNow(at.record.cluster)}`;
  return { answer, waits: true };
}

const recentRestartsIn = ({ record, now }: Situation): readonly ServiceRestart[] =>
  (record.renewals ?? []).filter((one) => now - one.at < HOUR_MS);
