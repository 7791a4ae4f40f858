import { durationMs } from '../../model/cluster-spec/duration.ts';
import { servicesStoppedBy } from '../../model/data/operation.ts';
import { fromIsoTime, isoTime } from '../../model/iso-time.ts';
import { DEFAULT_ALERT_DELAY_MS } from '../../model/problems/alert-policy.ts';
import { hasFailingTasks } from '../../model/problems/service-problems.ts';
import type { ServiceStatus } from '../../model/status/service-status.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { meetsConstraints } from '../../model/swarm/constraints.ts';
import type { Member } from '../../model/swarm/swarm-view.ts';
import { intentOf } from '../plan/nodes.ts';
import { moveOf } from './move.ts';
import { isBlocked, isRollingOut, maxMovingMsOf } from './moved-tasks.ts';
import type { StatusInput } from './status-input.ts';

type Services = Pick<ClusterStatus, 'services' | 'servicesBelowStrength' | 'staleSince'>;
type Stacks = NonNullable<ClusterStatus['stacks']>;

/** How long tasks may take to start after planned downtime, as a database that replays its log does. */
const MAX_PLANNED_START_MS = 600_000;

/** The alert settings of the effective spec, for the readers of the status. */
export function alertSettingsOf({ desired, before }: StatusInput): Pick<ClusterStatus, 'alerts'> {
  if (desired === null) return before?.status.alerts ? { alerts: before.status.alerts } : {};
  const { alerts } = desired.spec.spec;
  return alerts ? { alerts: { delayMs: durationMs(alerts.delay), mute: alerts.mute } } : {};
}

/** Marks the services whose missing tasks skep planned, and those that an update has left down for too long. */
export function withDowntime<T extends Services>(current: T, stacks: Stacks, input: StatusInput): T {
  if (!current.services || current.staleSince !== undefined) return current;
  const delayMs = alertSettingsOf(input).alerts?.delayMs ?? DEFAULT_ALERT_DELAY_MS;
  const { now } = input.observed;
  const servicesBelowStrength = [
    ...current.servicesBelowStrength,
    ...current.services
      .filter(({ name }) => current.servicesBelowStrength.every((other) => other.name !== name))
      .filter((service) => hasLostLastNode(service, input))
      .map(({ name }) => ({ name, declared: 1, running: 0 })),
  ];
  const services = current.services.map((service): ServiceStatus => {
    const shortfall = servicesBelowStrength.find(({ name }) => name === service.name);
    if (!shortfall) return service;
    const previous = input.before?.status.services?.find(({ name }) => name === service.name);
    const isStopped = isPlanned(service, previous, input);
    // A drain goes on while the tasks that it has moved are starting.
    const isMoved = isRollingOut(input) && hasStartingTask(service, input, 'assigned');
    if (isStopped && !isMoved) return { ...service, downtime: 'planned' };
    const startingSince = previous?.startingSince ?? isoTime(now);
    const limitMs = isMoved ? maxMovingMsOf(input) : MAX_PLANNED_START_MS;
    if ((isStopped || isStartingAgain(service, previous, input)) && now - fromIsoTime(startingSince) < limitMs)
      return { ...service, downtime: 'planned', startingSince };
    // Without this time, an overdue start would count as planned again.
    const late = isMoved && previous?.startingSince ? { ...service, startingSince } : service;
    if (shortfall.running > 0) return late;
    const downSince = previous?.downSince ?? (isReplaced(service, previous, stacks, input) ? isoTime(now) : null);
    if (downSince === null) return late;
    return { ...late, downSince, ...(now - fromIsoTime(downSince) >= delayMs && { downtime: 'overdue' }) };
  });
  return { ...current, services, servicesBelowStrength };
}

/**
 * Docker wants no task of a global service once no node is eligible, so only the previous status shows that it is down.
 * If skep removed the last eligible node because the spec says so, that is no outage.
 */
function hasLostLastNode(service: ServiceStatus, input: StatusInput): boolean {
  if (service.running > 0) return false;
  const { before, observed, plan } = input;
  const live = observed.swarm.ok ? observed.swarm.value?.services.find(({ name }) => name === service.name) : undefined;
  const previous = before?.status.services?.find(({ name }) => name === service.name);
  if (live?.mode !== 'global' || live.restart !== 'any' || !previous) return false;
  if (previous.downtime === 'planned') return isBlocked(plan) || isPlanned(service, previous, input);
  return (
    previous.running > 0 || (before?.status.servicesBelowStrength.some(({ name }) => name === service.name) ?? false)
  );
}

/** Whether an update is replacing the service's tasks. A service that a deployment creates has no outage yet. */
function isReplaced(
  { stack, update }: ServiceStatus,
  previous: ServiceStatus | undefined,
  stacks: Stacks,
  { before }: StatusInput,
): boolean {
  const isDeploying = (all: Stacks = []) => all.some(({ name, state }) => name === stack && state === 'Deploying');
  if (update === 'updating') return true;
  if (!isDeploying(stacks) || !previous) return false;
  return previous.running > 0 || previous.downtime === 'planned' || !isDeploying(before?.status.stacks);
}

/** Whether the tasks that skep stopped are starting. A new version is not part of the planned downtime. */
function isStartingAgain(service: ServiceStatus, previous: ServiceStatus | undefined, input: StatusInput): boolean {
  if (previous?.downtime !== 'planned' || service.cause || service.update || isBlocked(input.plan)) return false;
  return hasStartingTask(service, input, 'any');
}

/** @param which `assigned` omits the tasks that wait for a node */
function hasStartingTask({ name }: ServiceStatus, { observed }: StatusInput, which: 'any' | 'assigned'): boolean {
  const swarm = observed.swarm.ok ? observed.swarm.value : null;
  const id = swarm?.services.find((service) => service.name === name)?.id;
  return (swarm?.tasks ?? []).some(
    ({ serviceId, desired, state, nodeId }) =>
      serviceId === id && desired === 'running' && state !== 'running' && (which === 'any' || nodeId !== null),
  );
}

/** Tasks that fail are never planned. During a hold, maintenance does not end by itself. */
function isPlanned(service: ServiceStatus, previous: ServiceStatus | undefined, input: StatusInput): boolean {
  const { plan, record, observed, before } = input;
  if (hasFailingTasks(service) || isBlocked(plan)) return false;
  const { move } = moveOf(input);
  const moving = move?.state === 'Away' ? [move.service, ...(move.with ?? [])] : [];
  // A service with no replicas lacks no task, so a backup's downtime first shows in the reconciliation that ends it.
  const records = [record, observed.record.ok ? observed.record.value : null];
  const stopped = records.flatMap((one) => servicesStoppedBy(one?.backups?.operation));
  if (!service.cause && [...stopped, ...moving].includes(service.name)) return true;
  const swarm = observed.swarm.ok ? observed.swarm.value : null;
  const constraints = swarm?.services.find(({ name }) => name === service.name)?.constraints ?? [];
  // skep also drains a failed node before it removes it, which is no maintenance.
  const leftHealthyNode = ({ hostname, state }: Member): boolean =>
    state !== 'down' &&
    before?.status.nodes.find(({ name }) => name === hostname)?.services?.[service.name] !== undefined;
  const waitsFor = (member: Member): boolean =>
    previous?.downtime === 'planned' && meetsConstraints(constraints, member);
  return (swarm?.members ?? [])
    .filter((member) => member.availability === 'drain' && intentOf(member) !== null)
    .some((member) => leftHealthyNode(member) || waitsFor(member));
}
