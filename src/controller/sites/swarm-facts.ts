import { diagnose } from '../../model/service/diagnosis.ts';
import { proxyPortConflictOf } from '../../model/sites/proxy-ports.ts';
import { PROXY_SERVICE, type Route } from '../../model/sites/route.ts';
import type { SwarmView } from '../../model/swarm/swarm-view.ts';

/** What a reconciliation's view of the swarm says about the proxy and the routed services. Pure. */

/** The proxy holds a request for this long. A service that has been down for longer delays no reload. */
const MAX_HOLD_MS = 30_000;
const FAILED_STARTUP_EXIT_CODE = 1;

/** The IDs of the nodes on which the proxy runs. */
export function proxyNodesOf({ services, tasks, members }: SwarmView): readonly string[] {
  const proxy = services.find(({ name }) => name === PROXY_SERVICE);
  const running = tasks.filter((task) => task.serviceId === proxy?.id && task.state === 'running');
  return members.flatMap(({ id, state }) =>
    state === 'ready' && running.some(({ nodeId }) => nodeId === id) ? id : [],
  );
}

/** Why the proxy's tasks fail. Undefined if they do not, or only wait for a task that is stopping. */
export function proxyFailureOf({ services, members }: SwarmView): string | undefined {
  const { failure, updating } = services.find(({ name }) => name === PROXY_SERVICE) ?? {};
  // In an update, the new task waits for the ports of the old one.
  if (!failure || updating) return undefined;
  const { reason, message } = diagnose(failure, members);
  // The tasks of a removed service, such as the user's former proxy, keep their ports until they have stopped.
  return reason === 'PortInUse' && !proxyPortConflictOf(services) ? undefined : message;
}

/** Whether Caddy itself gives up, as with an invalid configuration. A kill, a taken port or a missing image is no such failure. */
export const exitsAtStart = ({ services }: SwarmView): boolean =>
  services.find(({ name }) => name === PROXY_SERVICE)?.failure?.exitCode === FAILED_STARTUP_EXIT_CODE;

/** Routed service → since when it has had no running task, in ms of the monotonic clock. */
export function downSinceOf(
  routes: readonly Route[],
  { services, tasks }: SwarmView,
  known: ReadonlyMap<string, number> | undefined,
  now: number,
): ReadonlyMap<string, number> {
  const running = new Set(tasks.flatMap(({ serviceId, state }) => (state === 'running' ? serviceId : [])));
  const down = services.filter(({ id, name }) => !running.has(id) && routes.some(({ service }) => service === name));
  return new Map(down.map(({ name }) => [name, known?.get(name) ?? now]));
}

/**
 * The routed services for which the proxy may be holding requests, or is about to.
 * @param deploying the names of the stacks that are being deployed
 */
export const interruptedServicesOf = (
  routes: readonly Route[],
  deploying: readonly string[],
  downSince: ReadonlyMap<string, number>,
  now: number,
): readonly string[] =>
  routes.flatMap(({ stack, service, isFrozen }) => {
    const isRestarting = now - (downSince.get(service) ?? Number.NEGATIVE_INFINITY) < MAX_HOLD_MS;
    return isRestarting || (isFrozen && deploying.includes(stack)) ? service : [];
  });
