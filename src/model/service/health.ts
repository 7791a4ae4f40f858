import { exitsOnPurpose, restartsOnPurpose } from '../status/expected-exits.ts';
import type { ServiceStatus } from '../status/service-status.ts';
import type { ClusterStatus } from '../status/status.ts';

/**
 * Worst first. `Missing`: declared, but not in the swarm. `Failing`: all tasks are running, but an update failed or a
 * task keeps crashing. `Stopped`: it has no replicas. `Job`: a job whose last run did not fail.
 */
export const SERVICE_HEALTHS = [
  'Missing',
  'Down',
  'Degraded',
  'Failing',
  'Unknown',
  'Updating',
  'Healthy',
  'Job',
  'Stopped',
] as const;
export type ServiceHealth = (typeof SERVICE_HEALTHS)[number];

export const isUnhealthy = (health: ServiceHealth): boolean =>
  SERVICE_HEALTHS.indexOf(health) < SERVICE_HEALTHS.indexOf('Unknown');

export interface HealthFacts {
  readonly running: number;
  readonly desired: number;
  readonly isJob: boolean;
  readonly isUpdating: boolean;
  /** A task has failed or cannot be scheduled, or Docker paused or rolled back an update. */
  readonly hasFailure: boolean;
}

export function evaluateHealth({ running, desired, isJob, isUpdating, hasFailure }: HealthFacts): ServiceHealth {
  if (isJob) return hasFailure ? 'Failing' : 'Job';
  if (isUpdating && !hasFailure) return 'Updating';
  if (running < desired) return running === 0 ? 'Down' : 'Degraded';
  if (hasFailure) return 'Failing';
  return desired === 0 ? 'Stopped' : 'Healthy';
}

/** The health of a service in a status file. */
export function serviceHealthOf(service: ServiceStatus, status: ClusterStatus): ServiceHealth {
  if (status.staleSince !== undefined) return 'Unknown';
  const { name, declared, cause, job = false, update, downtime } = service;
  if (downtime === 'planned') return 'Updating';
  const shortfall = status.servicesBelowStrength.find((other) => other.name === name);
  const isDeploying = status.stacks?.some((stack) => stack.name === service.stack && stack.state === 'Deploying');
  // Such a worker has no shortfall between two of its runs.
  const running = service.running === 0 && exitsOnPurpose(name, status) ? (declared ?? 1) : service.running;
  const desired = shortfall?.declared ?? (declared === null ? running : Math.min(declared, running));
  const isRestarted = status.notices?.some(
    ({ kind, subject }) => kind === 'RecurringCrashes' && subject?.name === name && !restartsOnPurpose(name, status),
  );
  return evaluateHealth({
    running: shortfall?.running ?? running,
    desired,
    isJob: job,
    isUpdating: downtime !== 'overdue' && (update === 'updating' || (isDeploying === true && shortfall !== undefined)),
    hasFailure: cause !== undefined || isRestarted === true || update === 'paused' || update === 'rolled-back',
  });
}
