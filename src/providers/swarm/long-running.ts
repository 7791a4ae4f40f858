import { MAX_ONE_SHOT_MS } from '../../model/service/stopped-server.ts';
import type { ApiServiceSpec, ApiTask } from './api.ts';
import type { ExitHealthByTask } from './exit-health.ts';

/**
 * Infers whether a service is long-running or one-shot. Docker reports a clean exit of either kind as `complete`. Pure.
 */

/** A migration usually runs the application's image, and may pass that image's health check while it runs. */
const MAX_HEALTHY_ONE_SHOT_MS = 300_000;
/** Labels that give a reverse proxy the service's port: Traefik, Docker Flow Proxy, Caddy. */
const PROXY_LABEL = /(\.port|\breverse_proxy)$/;

export const restartConditionOf = ({ TaskTemplate }: ApiServiceSpec): string =>
  TaskTemplate?.RestartPolicy?.Condition ?? 'any';

export function hasHealthCheck({ TaskTemplate }: ApiServiceSpec): boolean {
  const [kind = 'NONE'] = TaskTemplate?.ContainerSpec?.Healthcheck?.Test ?? [];
  return kind !== 'NONE';
}

/**
 * Whether a task that exited cleanly was meant to keep running: it serves traffic, Docker stopped it, or it was once
 * healthy. The restart policy is not enough, because `condition: on-failure` is used for both servers and migrations.
 * This includes guesses, so it decides only what skep reports. See `isStoppedServer` for what skep restarts.
 * @param health null if no node can be queried
 */
export function isLongRunning(
  { ID, CreatedAt, Status }: ApiTask,
  spec: ApiServiceSpec,
  health: ExitHealthByTask | null,
): boolean {
  const healthStatus = health?.get(ID)?.status;
  const servesTraffic =
    (spec.EndpointSpec?.Ports ?? []).length > 0 ||
    Object.keys(spec.Labels ?? {}).some((name) => PROXY_LABEL.test(name));
  const wasStopped = healthStatus === 'unhealthy' || health?.get(ID)?.engineRestart === 'during';
  if (restartConditionOf(spec) === 'any' || servesTraffic || wasStopped) return true;
  if (restartConditionOf(spec) === 'none') return false;
  const ranMs = health?.get(ID)?.isRemoved ? 0 : Date.parse(Status.Timestamp) - Date.parse(CreatedAt);
  if (healthStatus === 'healthy') return hasHealthCheck(spec) || ranMs > MAX_HEALTHY_ONE_SHOT_MS;
  return ranMs > MAX_ONE_SHOT_MS || (healthStatus === undefined && hasHealthCheck(spec));
}
