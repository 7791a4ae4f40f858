import { SKEP } from '../../../model/commands.ts';
import { volatileDataOf } from '../../../model/data/volatile-data.ts';
import { type Advice, commandStep } from '../../../model/diagnosis.ts';
import { FAST_PROBE_INTERVAL_MS, type TrackedFault } from '../../../model/network/watch.ts';
import { isPathFault } from '../../../model/network.ts';
import type { ServiceRestart } from '../../../model/record.ts';
import { PROXY_SERVICE } from '../../../model/sites/route.ts';
import type { Step } from '../../../model/step.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { acceptsTasks, isUpdatePaused } from '../drains/placement.ts';
import { dueAt } from '../drift-correction.ts';
import { confirmedFaults } from '../network-faults.ts';
import { holdLabelOf } from '../nodes.ts';
import { maintenanceWindowHold } from '../rollout/pace.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';
import { isRepairable, planRepairCommands } from './repair-commands.ts';

/**
 * With `care.network: Mend`, skep applies the smallest repair that fixes a fault. It writes the missing FDB or neighbor
 * entry or corrects a load balancer, which causes no disruption, or restarts the tasks of a service whose DNS record is
 * missing. It never restarts an engine or drains a node. It restarts its own proxy even without `Mend`.
 */

export interface NetworkRepairPlan {
  readonly steps: readonly Step[];
  /** Subjects that the steps correct, for the record. */
  readonly corrected: readonly string[];
  /** The service restarts to persist on the record. */
  readonly renewals: readonly ServiceRestart[];
  /** Delay until the next reconciliation. Null if there is nothing to wait for. */
  readonly requeueAfterMs: number | null;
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

/**
 * Plans the repairs of confirmed network faults. A service restart takes two reconciliations: the first persists it on
 * the record, and the second performs it.
 * @param isIdle all nodes are present and no other work is pending
 */
export function planNetworkRepair(situation: Situation, isIdle: boolean): NetworkRepairPlan {
  const restarts = recentRestartsIn(situation);
  const emptyPlan = { steps: [], corrected: [], renewals: restarts, requeueAfterMs: null };
  if (!isLive(situation)) return emptyPlan;
  const overlayRepair = isRepairEnabled(situation) ? repairOverlayEntries(situation) : emptyPlan;
  const dnsFaults = confirmedFaults(situation.infrastructure, situation.now).filter(
    (fault) => fault.kind === 'NameLost' && mayRepair(fault, situation),
  );
  const pendingRestart = restarts.find(
    (restart) =>
      situation.now - restart.at < RESTART_DEADLINE_MS &&
      serviceOf(restart.service, situation)?.forceUpdate === restart.forceUpdate,
  );
  const service = pendingRestart && serviceOf(pendingRestart.service, situation);
  if (
    service &&
    dnsFaults.some((fault) => fault.service?.id === service.id) &&
    reasonCannotRestartTasks(service, situation.swarm) === null
  ) {
    const { id, name, version } = service;
    const reason = 'DNS record missing: nodes cannot resolve the service although its tasks are running';
    return {
      ...emptyPlan,
      ...overlayRepair,
      steps: [...overlayRepair.steps, { kind: 'restart-service', service: id, name, version, why: reason }],
    };
  }
  // Docker reports a service as updating only shortly after the change.
  const isBusy = restarts.some(
    (restart) => situation.now - restart.at < RESTART_DEADLINE_MS || serviceOf(restart.service, situation)?.updating,
  );
  const faultToRepair =
    isIdle && !isWidespreadFault(situation, restarts) && !isBusy
      ? dnsFaults.find((fault) => isRestartCandidate(fault, situation, restarts))
      : undefined;
  const serviceToRestart = faultToRepair && serviceOf(faultToRepair.service?.id, situation);
  if (!serviceToRestart) return { ...emptyPlan, ...overlayRepair };
  const newRestart = { service: serviceToRestart.id, forceUpdate: serviceToRestart.forceUpdate, at: situation.now };
  return { ...overlayRepair, renewals: [...restarts, newRestart], requeueAfterMs: REQUEUE_MS };
}

/**
 * Whether service restarts are unlikely to restore DNS records: many services lack theirs, the hourly limit of restarts
 * is reached, or packets are being dropped between servers. Unconfirmed faults count too, because a widespread fault
 * does not appear everywhere in one probe.
 */
function isWidespreadFault({ infrastructure }: Situation, restarts: readonly ServiceRestart[]): boolean {
  const faults = infrastructure.network?.faults ?? [];
  const dnsFaults = faults.filter(({ kind }) => kind === 'NameLost');
  return (
    dnsFaults.length >= WIDESPREAD_FAULT_SERVICES ||
    restarts.length >= MAX_RESTARTS_PER_HOUR ||
    faults.some(isPathFault)
  );
}

const isRepairEnabled = ({ desired }: Pick<Situation, 'desired'>): boolean =>
  desired.spec.spec.care?.network === 'Mend';

/** A task of the proxy that has lost its network shows as a missing DNS record. It has no data, and serves no site. */
const mayRepair = ({ kind, service }: TrackedFault, situation: Situation): boolean =>
  isRepairEnabled(situation) || (kind === 'NameLost' && service?.name === PROXY_SERVICE);

const serviceOf = (id: string | undefined, { swarm }: LiveSituation): ServiceView | undefined =>
  swarm.services.find((service) => service.id === id);

/**
 * Plans the repairs that restart nothing: writing missing FDB and neighbor entries, and running the repair commands of
 * other faults, such as a wrong load balancer backend. Skips nodes that are unreachable, were just repaired, or are
 * labelled `skep.hold` (safety.md 5).
 */
function repairOverlayEntries(situation: LiveSituation): Omit<NetworkRepairPlan, 'renewals'> {
  const { infrastructure, nodes, record, now } = situation;
  const entries = confirmedFaults(infrastructure, now).flatMap((fault) => fault.entries ?? []);
  const entryRepairs = nodes.flatMap(({ machine, member }) => {
    const nodeEntries = entries.filter(({ on }) => on === member?.id);
    const subject = `ways of ${machine.id}`;
    const lastCorrection = record.corrections[subject];
    // Wait for the next probe to show the effect of the previous repair.
    const isDue =
      !lastCorrection || now >= dueAt(lastCorrection, now) + (lastCorrection.at <= now ? FAST_PROBE_INTERVAL_MS : 0);
    const reason = 'FDB or neighbor entries are missing, although Docker reports no problem';
    const step: Step = { kind: 'repair-forwarding-entries', machine: machine.id, entries: nodeEntries, why: reason };
    return nodeEntries.length > 0 && isDue && machine.engine !== null && holdLabelOf(member) === null
      ? [{ step, subject }]
      : [];
  });
  const repairs = [...entryRepairs, ...planRepairCommands(situation)];
  return {
    steps: repairs.map(({ step }) => step),
    corrected: repairs.map(({ subject }) => subject),
    requeueAfterMs: repairs.length > 0 ? VERIFY_DELAY_MS : null,
  };
}

/**
 * Whether the fault's service may be restarted now to restore its DNS record. The last probe must have seen the fault,
 * the restart must be safe and allowed at this time, and the service must not be in `restarts`, those of the last hour.
 */
function isRestartCandidate(
  fault: TrackedFault,
  situation: LiveSituation,
  restarts: readonly ServiceRestart[],
): boolean {
  const service = serviceOf(fault.service?.id, situation);
  // A fault that no probe confirms any more would otherwise restart the service every hour.
  if (fault.isUnheard) return false;
  // A drain or a crash may have replaced the task that lacked its record. The next probe decides.
  const isRunning = (id: string) => situation.swarm.tasks.some((task) => task.id === id && task.state === 'running');
  if (fault.probedTasks?.some((id) => !isRunning(id))) return false;
  if (
    !service ||
    restarts.some((restart) => restart.service === service.id) ||
    reasonCannotRestartTasks(service, situation.swarm) !== null
  )
    return false;
  return mayRestartNow(fault, situation);
}

/**
 * Whether the restart for this fault may happen now. A service that no node can resolve can be restarted without
 * further harm. Other restarts wait for a maintenance window.
 */
const mayRestartNow = ({ isLostToAll }: TrackedFault, situation: Situation): boolean =>
  isLostToAll === true || maintenanceWindowHold(situation, '') === null;

/** Why skep must not restart this service's tasks, or null if it may. */
function reasonCannotRestartTasks(service: ServiceView, swarm: SwarmView): string | null {
  const { mode, updating, localData, labels } = service;
  if (mode !== 'replicated' && mode !== 'global') return 'it is a job';
  if (localData.length > 0 || volatileDataOf(service) !== undefined) return 'the service has local data';
  if (labels[LABEL.drain] === 'wait') return 'it is labelled skep.drain=wait';
  if (lacksRoomToStartFirst(service, swarm)) return 'no node has room for the task that must start first';
  return updating || isUpdatePaused(service, swarm) ? 'its update has not finished' : null;
}

/** Such an update never finishes, and the probes ignore a service during its update. */
function lacksRoomToStartFirst(service: ServiceView, { members }: SwarmView): boolean {
  const { updateOrder, replicas, hostPorts, maxReplicasPerNode, constraints } = service;
  const perNode = hostPorts.length > 0 ? 1 : maxReplicasPerNode;
  if (updateOrder !== 'start-first' || replicas === null || perNode === 0) return false;
  return replicas >= perNode * members.filter((one) => acceptsTasks(one) && meetsConstraints(constraints, one)).length;
}

/**
 * How skep will repair a fault, or null if an operator must. `waits` is true if the repair needs a maintenance window.
 */
export function automaticRepairOf(
  fault: TrackedFault,
  situation: Situation,
): { readonly answer: Advice; readonly waits: boolean } | null {
  if (!mayRepair(fault, situation) || !isLive(situation)) return null;
  if (isRepairable(fault, situation)) return { answer: 'skep is repairing it', waits: false };
  if (fault.kind === 'WayLost') {
    const isHeld = situation.swarm.members.some(
      (member) => fault.servers.includes(member.id) && holdLabelOf(member) !== null,
    );
    return isHeld ? null : { answer: 'skep is repairing it', waits: false };
  }
  const service = fault.kind === 'NameLost' ? serviceOf(fault.service?.id, situation) : undefined;
  const recentRestarts = recentRestartsIn(situation);
  const serviceRestart = recentRestarts.find((restart) => restart.service === service?.id);
  const wasAttempted =
    serviceRestart !== undefined &&
    (serviceRestart.forceUpdate !== service?.forceUpdate || situation.now - serviceRestart.at >= RESTART_DEADLINE_MS);
  if (!service || wasAttempted || fault.isUnheard || reasonCannotRestartTasks(service, situation.swarm) !== null)
    return null;
  if (!serviceRestart && isWidespreadFault(situation, recentRestarts)) return null;
  if (serviceRestart || mayRestartNow(fault, situation))
    return { answer: "skep restarts the service's tasks one at a time", waits: false };
  const answer = commandStep(
    "skep restarts the service's tasks in the next maintenance window; to restart now: ",
    SKEP.rolloutNow(situation.record.cluster),
  );
  return { answer, waits: true };
}

const recentRestartsIn = ({ record, now }: Situation): readonly ServiceRestart[] =>
  (record.renewals ?? []).filter((restart) => now - restart.at < HOUR_MS);
