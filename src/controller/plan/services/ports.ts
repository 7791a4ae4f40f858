import { followedPorts } from '../../../model/swarm/published-ports.ts';
import { readyAddresses } from '../pools/machines.ts';
import { NOTHING, type Part, type Situation } from '../situation.ts';

/** Retry delay for a port that could not be opened. */
const RETRY_MS = 60_000;
/** Polling interval for a change in progress. A load balancer takes minutes. */
const IN_PROGRESS_RECHECK_MS = 3_000;

/**
 * Opens and closes ports to match those that services publish. Readiness does not depend on them, so nothing waits for
 * these steps. While the swarm is unreachable the ports are left unchanged, because its tasks keep running.
 */
export function planPorts({ desired, infrastructure: { ports }, swarm, nodes, now }: Situation): Part {
  const forwardTo = readyAddresses(nodes);
  if (!ports || swarm === null || forwardTo.length === 0) return NOTHING;
  if (ports.underWay) return { ...NOTHING, waits: [{ what: ports.underWay, recheckMs: IN_PROGRESS_RECHECK_MS }] };
  const wanted = followedPorts(desired.spec, swarm.services)?.open.map((one) => one.as) ?? [];
  const resting = ports.closed.filter(({ triedAt }) => now - triedAt < RETRY_MS).map(({ port }) => port);
  const isMissing = wanted.some((port) => !ports.open.includes(port) && !resting.includes(port));
  const isSurplus = [...ports.open, ...ports.closed.map(({ port }) => port)].some((port) => !wanted.includes(port));
  const isAstray =
    ports.open.length > 0 && ports.forwardTo !== undefined && ports.forwardTo?.join() !== forwardTo.join();
  const why =
    isMissing || isSurplus
      ? 'open ports must match the ports that services publish'
      : isAstray
        ? 'ports must forward to the ready nodes'
        : ports.difference;
  if (!why) return NOTHING;
  return { ...NOTHING, steps: [{ kind: 'follow-ports', ports: wanted, forwardTo, why }] };
}
