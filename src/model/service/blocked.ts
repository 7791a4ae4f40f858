import type { ServiceStatus } from '../status/service-status.ts';
import type { Cause } from './diagnosis.ts';

/** Failures that come from another service, and services that hang. */

const BLOCKABLE: readonly Cause['reason'][] = ['Crashed', 'Exited', 'HealthCheckFailed'];

/** Whether the service fails as one does whose database is unavailable. Without a cause, its tasks never become healthy. */
export const isBlockable = ({ cause, running, declared, job }: ServiceStatus): boolean =>
  !job && (cause ? BLOCKABLE.includes(cause.reason) : running < (declared ?? 0));

export const blockedRemedy = (blocker: string): string => `first repair ${blocker}, which it needs`;

export const blockedCause = (cause: Cause, blocker: string | undefined): Cause =>
  blocker !== undefined && BLOCKABLE.includes(cause.reason) ? { ...cause, nextStep: blockedRemedy(blocker) } : cause;

export const HANGING: Cause = {
  reason: 'HealthCheckFailed',
  message: 'a task is running, but its health check keeps failing',
  nextStep: 'read its log, and restart it if it hangs; Docker restarts it only once healthcheck.retries is used up',
};
