import { blockedCause, isBlockable } from '../../model/service/blocked.ts';
import type { ServiceStatus } from '../../model/status/service-status.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { servicesOf } from '../plan/stacks/diff/differences.ts';
import { requiredBy } from '../plan/stacks/health/outages.ts';
import type { StatusInput } from './status-input.ts';

const isUnavailable = ({ running, declared, isHanging }: ServiceStatus): boolean =>
  isHanging === true || (running === 0 && (declared ?? 0) > 0);

/** Names the unavailable service that a failing one needs, so that the failing one does not get the blame. */
export function withBlockers<T extends Pick<ClusterStatus, 'services'>>(current: T, input: StatusInput): T {
  const { services } = current;
  const { observed, desired } = input;
  const swarm = observed.swarm.ok ? observed.swarm.value : null;
  if (!services?.some(isUnavailable) || !swarm) return current;

  const unavailableNeedsOf = ({ name, stack = '' }: ServiceStatus): readonly ServiceStatus[] => {
    const declared = desired?.spec.spec.stacks?.find((other) => other.name === stack);
    const files = observed.stacks?.find((other) => other.name === stack)?.desired;
    if (!declared || !files?.ok) return [];
    const stackFacts = { declared, desired: files.value, liveServices: servicesOf(stack, swarm), situation: { swarm } };
    const required = requiredBy(name, stackFacts).map((service) => service.name);
    return services.filter((other) => required.includes(other.name) && isUnavailable(other));
  };
  const explained = services.map((service): ServiceStatus => {
    if (!isBlockable(service)) return service;
    // Two databases may each seem to need the other.
    const blocker = unavailableNeedsOf(service).find((other) => unavailableNeedsOf(other).length === 0);
    if (!blocker) return service;
    const { cause } = service;
    return { ...service, blockedBy: blocker.name, ...(cause && { cause: blockedCause(cause, blocker.name) }) };
  });
  return { ...current, services: explained };
}
