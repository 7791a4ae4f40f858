import { forwardedPortsOf } from '../../../model/swarm/published-ports.ts';
import { readyAddresses } from '../pools/machines.ts';
import { EMPTY_PARTIAL_PLAN, type PartialPlan, type Situation } from '../situation.ts';

/** Retry delay for a port that could not be opened. */
const RETRY_MS = 60_000;
/** Polling interval for a change in progress. A load balancer takes minutes. */
const IN_PROGRESS_RECHECK_MS = 3_000;

/**
 * Opens and closes the provider's forwarded ports, such as a load balancer's, to match those that services publish, and
 * points them at the ready nodes. Readiness does not depend on them, so nothing waits for these steps. The ports are
 * left unchanged while no node is ready or the swarm is unreachable, because its tasks may keep running.
 */
export function planPorts({ desired, infrastructure: { ports }, swarm, nodes, now }: Situation): PartialPlan {
  const forwardTo = readyAddresses(nodes);
  if (!ports || swarm === null || forwardTo.length === 0) return EMPTY_PARTIAL_PLAN;
  if (ports.underWay)
    return { ...EMPTY_PARTIAL_PLAN, waits: [{ what: ports.underWay, recheckMs: IN_PROGRESS_RECHECK_MS }] };
  const desiredPorts = forwardedPortsOf(desired.spec, swarm.services)?.open.map((entry) => entry.as) ?? [];
  const portsInBackoff = ports.closed.filter(({ triedAt }) => now - triedAt < RETRY_MS).map(({ port }) => port);
  const isMissing = desiredPorts.some((port) => !ports.open.includes(port) && !portsInBackoff.includes(port));
  const isSurplus = [...ports.open, ...ports.closed.map(({ port }) => port)].some(
    (port) => !desiredPorts.includes(port),
  );
  const hasWrongTargets =
    ports.open.length > 0 && ports.forwardTo !== undefined && ports.forwardTo?.join() !== forwardTo.join();
  const reason =
    isMissing || isSurplus
      ? 'open ports must match the ports that services publish'
      : hasWrongTargets
        ? 'ports must forward to the ready nodes'
        : ports.difference;
  if (!reason) return EMPTY_PARTIAL_PLAN;
  return { ...EMPTY_PARTIAL_PLAN, steps: [{ kind: 'follow-ports', ports: desiredPorts, forwardTo, why: reason }] };
}
