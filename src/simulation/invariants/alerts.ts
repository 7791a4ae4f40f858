import { isScheduled } from '../../model/jobs/schedule.ts';
import { DEFAULT_ALERT_DELAY_MS } from '../../model/problems/alert-policy.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { Message } from '../../notify/message.ts';
import type { WorldService } from '../../providers/simulated/workload.ts';
import { failsToStart } from '../../providers/simulated/workload.ts';
import type { World, WorldSwarm } from '../../providers/simulated/world.ts';
import { type Notification, notificationsOf } from '../notifications.ts';
import type { Invariant, ReconcileEntry, Trace, TraceEntry, Violation } from '../trace.ts';

/** Both invariants read the outages from the simulated world, and use neither the observation nor the status. */

/** skep promises 90 s beyond the delay. Up to 60 s pass before the first reconciliation, from which this is counted. */
const NAMED_WITHIN_MS = DEFAULT_ALERT_DELAY_MS + 30_000;
/** A longer gap between two reconciliations means that no controller was working. */
const MAX_GAP_MS = 70_000;

interface Outage {
  readonly cluster: string;
  readonly service: string;
  /** The first and the last reconciliation during which the service had no running task. */
  readonly from: number;
  to: number;
}

/** L7: a service has no running task for longer than the alert delay, and the receiver has no open alert for it. */
export const L7: Invariant = (trace) => {
  const outages = outagesOf(trace).filter(({ from, to }) => to - from >= NAMED_WITHIN_MS);
  if (outages.length === 0) return [];
  const notifications = notificationsOf(trace);
  return outages.flatMap((outage) => checkOutage(outage, notifications));
};

function checkOutage({ cluster, service, from, to }: Outage, notifications: readonly Notification[]): Violation[] {
  const isOfService = ({
    reason,
    subject,
  }: {
    readonly reason: string;
    readonly subject?: { readonly name: string };
  }) => subject?.name === service && (reason === 'ServiceDown' || reason === 'ServiceDegraded');
  const names = ({ clusters, title, lines }: Message): boolean =>
    clusters.some(({ name, troubles }) => name === cluster && troubles.some(isOfService)) &&
    [title, ...lines].some((line) => line.includes(service));
  const resolves = ({ ended, recovered = [] }: Message): boolean =>
    ended.includes(cluster) || recovered.some((alert) => alert.cluster === cluster && isOfService(alert));
  const dueAt = from + NAMED_WITHIN_MS;
  const named = notifications.findLast(({ at, message }) => at <= dueAt && names(message));
  const resolved = notifications.find(({ at, message }) => named && at > named.at && at <= to && resolves(message));
  if (named && !resolved) return [];
  const why =
    resolved && resolved.at > from
      ? `${service} is reported as resolved while it is down`
      : `${service} has been down for ${NAMED_WITHIN_MS / 1_000} s, and no notification names it`;
  return [{ invariant: 'L7', at: Math.max(dueAt, resolved?.at ?? 0), why: `${cluster}: ${why}` }];
}

/** The periods in which one controller could observe, without interruption, that a service was down. */
function outagesOf({ entries }: Trace): readonly Outage[] {
  const outages: Outage[] = [];
  const ongoing = new Map<string, { readonly last: ReconcileEntry; readonly outages: readonly Outage[] }>();
  const haveRun = new Set<string>();
  for (const entry of entries) {
    // The status could not be written.
    if (entry.kind === 'said' && entry.code === 'SKP415') ongoing.clear();
    if (entry.kind !== 'look') continue;
    const { cluster, at, by, term } = entry;
    const previous = ongoing.get(cluster);
    const isContinued = previous?.last.by === by && previous.last.term === term && at - previous.last.at <= MAX_GAP_MS;
    const down = canObserve(entry) ? downServicesOf(entry.worlds?.after ?? null, haveRun) : [];
    const current = down.map((service) => {
      const known = isContinued ? previous.outages.find((outage) => outage.service === service) : undefined;
      if (known) return Object.assign(known, { to: at });
      const outage = { cluster, service, from: at, to: at };
      outages.push(outage);
      return outage;
    });
    ongoing.set(cluster, { last: entry, outages: current });
  }
  return outages;
}

const canObserve = ({ observed: { record, infrastructure, swarm }, declared, readFaults }: ReconcileEntry): boolean =>
  readFaults.length === 0 &&
  declared.kind !== 'absent' &&
  infrastructure.ok &&
  swarm.ok &&
  swarm.value !== null &&
  record.ok &&
  record.value !== null &&
  !record.value.deletion;

const swarmOf = (world: World | null): WorldSwarm | undefined =>
  world?.swarms.find(({ id }) => id === world.record?.swarmId);

const isDrainedBySkep = ({ members }: WorldSwarm): boolean =>
  members.some(({ availability, labels }) => availability === 'drain' && LABEL.intent in labels);

/**
 * Excludes downtime that skep may have planned, and a stack's service that has never run. A service whose own tasks fail
 * is never excluded.
 * @param haveRun the services that were ever seen running, to which this adds
 */
function downServicesOf(world: World | null, haveRun: Set<string>): readonly string[] {
  const swarm = swarmOf(world);
  if (!world || !swarm) return [];
  const { operation, move } = world.record?.backups ?? {};
  const mayBePlanned = isDrainedBySkep(swarm) || operation !== undefined || (move && move.phase !== 'over');
  const isUp = ({ id }: WorldService): boolean =>
    swarm.tasks.some(
      ({ service, state, node }) =>
        service === id &&
        (state === 'complete' ||
          (state === 'running' && swarm.members.some((member) => member.id === node && member.state !== 'down'))),
    );
  return swarm.services.flatMap((service) => {
    if (service.mode !== 'replicated' || !service.replicas || isScheduled(service.labels)) return [];
    const key = `${world.cluster} ${service.id}`;
    if (isUp(service)) {
      haveRun.add(key);
      return [];
    }
    const fails = swarm.tasks.some(
      (task) => task.service === service.id && task.crashLoop && task.desired === 'running',
    );
    const isExcluded = mayBePlanned || (service.stack !== undefined && !haveRun.has(key));
    return isExcluded && !fails ? [] : [service.name];
  });
}

/** What users do to a healthy cluster. Every other event is a fault. */
export const ROUTINE_EVENTS: readonly string[] = [
  'adopt',
  'edit',
  'deploy',
  'scale-service',
  'remove-service',
  'move-service',
  'needs-restart',
  'reboot',
  'rollout',
  'rebalance',
  'change-leader',
];

/** S38: an alert is sent before the first fault, although everything that users declared can be done. */
export const S38: Invariant = (trace) => {
  const [first] = notificationsOf(trace, firstFaultAt(trace));
  if (!first) return [];
  return [{ invariant: 'S38', at: first.at, why: `without a fault, a receiver is told: ${first.message.lines[0]}` }];
};

/** Also counts the first time that skep cannot do what users declared. Infinity if there is neither. */
export const firstFaultAt = ({ entries }: Trace): number => entries.find(isFault)?.at ?? Number.POSITIVE_INFINITY;

function isFault(entry: TraceEntry): boolean {
  if (entry.kind === 'act') return entry.action !== undefined && !ROUTINE_EVENTS.includes(entry.action);
  if (entry.kind !== 'look') return false;
  const { declared, plan, worlds } = entry;
  const swarm = swarmOf(worlds?.after ?? null);
  const cannotRun = swarm?.tasks.some(
    (task) =>
      task.broken ||
      failsToStart(task) ||
      task.crashedAt !== undefined ||
      (task.state === 'pending' && !isDrainedBySkep(swarm)),
  );
  const needsOperator = plan.holds.length > 0 || plan.stacks?.some(({ state }) => state === 'Held');
  // Replicas on several nodes cannot share a local volume.
  const splitsVolume = swarm?.services.some(({ replicas, localData }) => (replicas ?? 0) > 1 && localData.length > 0);
  const isImpossible = cannotRun === true || splitsVolume === true;
  return declared.kind !== 'document' || needsOperator === true || isImpossible || hasRemovedService(entry);
}

/** With `drift: Report`, a declared service that an operator removes stays down. */
function hasRemovedService({ observed, plan, worlds }: ReconcileEntry): boolean {
  const live = swarmOf(worlds?.after ?? null)?.services.map(({ name }) => name) ?? [];
  return (observed.stacks ?? []).some(
    ({ name, desired }) =>
      plan.stacks?.some((stack) => stack.name === name && stack.state === 'Drifted') &&
      desired?.ok &&
      desired.value.services.some((service) => !live.includes(service.name)),
  );
}
