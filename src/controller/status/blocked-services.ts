import { blockedCause, isBlockable } from '../../model/service/blocked.ts';
import type { ServiceStatus } from '../../model/status/service-status.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { servicesOf } from '../../model/swarm/stack-services.ts';
import { excusedUntil } from '../plan/stacks/health/crashes.ts';
import { requiredBy, type StackServices } from '../plan/stacks/health/outages.ts';
import { stoppedForDataOperation } from '../plan/stacks/stacks.ts';
import type { StatusInput } from './status-input.ts';

const isUnavailable = ({ running, declared, isHanging }: ServiceStatus): boolean =>
  isHanging === true || (running === 0 && (declared ?? 0) > 0);

/** Null if the swarm or the stack's files cannot be read. */
export function stackOf(name: string | undefined, { observed, desired }: StatusInput): StackServices | null {
  const swarm = observed.swarm.ok ? observed.swarm.value : null;
  const declared = desired?.spec.spec.stacks?.find((other) => other.name === name);
  const files = observed.stacks?.find((other) => other.name === name)?.desired;
  if (!swarm || !declared || !files?.ok) return null;
  return { declared, desired: files.value, liveServices: servicesOf(declared.name, swarm), situation: { swarm } };
}

/** Drops the cause of a service that runs again, and that crashed only until what it needs had started, as in a boot. */
export function withoutStartupCrashes<T extends Pick<ClusterStatus, 'services'>>(current: T, input: StatusInput): T {
  const services = current.services?.map((service): ServiceStatus => {
    const { cause, ...recovered } = service;
    if (cause?.reason !== 'Crashed' || service.update || service.running < (service.declared ?? 1)) return service;
    const stack = stackOf(service.stack, input);
    const live = stack?.liveServices.find(({ name }) => name === service.name);
    const lastCrashAt = live?.deployment?.crashedAt?.at(-1);
    if (!stack || !live || lastCrashAt === undefined) return service;
    const until = excusedUntil(live, stack);
    return Number.isFinite(until) && lastCrashAt <= until ? recovered : service;
  });
  return services ? { ...current, services } : current;
}

/** Names the unavailable service that a failing one needs, so that the failing one does not get the blame. */
export function withBlockers<T extends Pick<ClusterStatus, 'services'>>(current: T, input: StatusInput): T {
  const { services } = current;
  const { record, observed } = input;
  const swarm = observed.swarm.ok ? observed.swarm.value : null;
  // A service that skep has stopped has no replicas, and so no problem of its own.
  const stopped = record && swarm && stoppedForDataOperation({ record, swarm });
  if (!services || (!stopped && !services.some(isUnavailable))) return current;

  const needsOf = ({ name, stack }: ServiceStatus): readonly string[] => {
    const facts = stackOf(stack, input);
    return facts ? requiredBy(name, facts).map((service) => service.name) : [];
  };
  const unavailableNeedsOf = (service: ServiceStatus): readonly ServiceStatus[] => {
    const required = needsOf(service);
    return services.filter((other) => required.includes(other.name) && isUnavailable(other));
  };
  const explained = services.map((service): ServiceStatus => {
    if (!isBlockable(service)) return service;
    const { cause } = service;
    const awaited = stopped && needsOf(service).find((name) => stopped.services.includes(name));
    if (stopped && awaited && cause)
      return { ...service, cause: { ...cause, nextStep: `wait, because it needs ${awaited}, which ${stopped.what}` } };
    // Two databases may each seem to need the other.
    const blocker = unavailableNeedsOf(service).find((other) => unavailableNeedsOf(other).length === 0);
    if (!blocker) return service;
    return { ...service, blockedBy: blocker.name, ...(cause && { cause: blockedCause(cause, blocker.name) }) };
  });
  return { ...current, services: explained };
}
