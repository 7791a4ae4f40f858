import { mapLimit } from '../../base/concurrency.ts';
import { isStatus } from '../../docker/problems.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Machine } from '../../model/observed.ts';
import type { ApiContainer, ApiTask } from './api.ts';
import type { SwarmOptions } from './swarm-options.ts';

/**
 * The health check result of an exited task. If Docker stops an unhealthy container and the process exits with 0,
 * managers report the task as complete. Only the engine on its node knows the cause.
 */
export interface ExitHealth {
  readonly status: 'none' | 'starting' | 'healthy' | 'unhealthy';
  /** Present only if the kernel killed a process of the container because it was out of memory. */
  readonly oomKilled?: true;
}

/** Keyed by task ID. A task is missing if its engine could not be queried. */
export type ExitHealthByTask = ReadonlyMap<string, ExitHealth>;
export type ReadExitHealth = (tasks: readonly ApiTask[], signal: AbortSignal) => Promise<ExitHealthByTask>;

/** An engine normally responds within milliseconds, and this request delays the observation of the swarm. */
const INSPECT_TIMEOUT_MS = 1_000;
const MAX_CONCURRENT_INSPECTS = 8;
/** Enough for the task history of a few hundred replicas. */
const MAX_CACHE_ENTRIES = 1_000;
/** Docker's default for `healthcheck.retries`. */
const DEFAULT_RETRIES = 3;
/** The container has no health check, or the result is no longer available. */
const NONE: ExitHealth = { status: 'none' };

/** The state of an exited container never changes, so results are cached. */
export function createExitHealthReader({ engineOf }: Pick<SwarmOptions, 'engineOf'>) {
  const cache = new Map<string, ExitHealth>();

  /** Returns null if the engine is unreachable. */
  async function inspectTask(
    { NodeID, Status: { ContainerStatus } }: ApiTask,
    cluster: ClusterName,
    machines: readonly Machine[],
    signal: AbortSignal,
  ): Promise<ExitHealth | null> {
    const machine = machines.find(({ engine }) => engine?.nodeId === NodeID);
    const container = ContainerStatus?.ContainerID;
    if (!container || (!machine && machines.every(({ engine }) => engine !== null))) return NONE;
    if (!machine) return null;
    const call = { method: 'GET', path: `/containers/${container}/json`, limitMs: INSPECT_TIMEOUT_MS } as const;
    return engineOf(cluster, machine.id)
      .call<ApiContainer>(call, signal)
      .then(parseExitHealth, (error) => {
        signal.throwIfAborted();
        return isStatus(error, 404) ? NONE : null;
      });
  }

  return (cluster: ClusterName, machines: readonly Machine[]): ReadExitHealth =>
    async (tasks, signal) => {
      const unknown = tasks.filter(({ ID }) => !cache.has(ID));
      await mapLimit(unknown, MAX_CONCURRENT_INSPECTS, async (task) => {
        const health = await inspectTask(task, cluster, machines, signal);
        if (health) cache.set(task.ID, health);
      });
      const healthByTask = new Map(
        tasks.flatMap(({ ID }) => (cache.has(ID) ? [[ID, cache.get(ID) ?? NONE] as const] : [])),
      );
      for (const id of [...cache.keys()].slice(0, Math.max(0, cache.size - MAX_CACHE_ENTRIES))) cache.delete(id);
      return healthByTask;
    };
}

function parseExitHealth(container: ApiContainer): ExitHealth {
  return { status: healthCheckResultOf(container), ...(container.State.OOMKilled && { oomKilled: true }) };
}

/**
 * The result of a container's health check, or its last result if the container has stopped. Docker overwrites the
 * status with `unhealthy` whenever a container stops, so that status counts only if enough probes failed in a row.
 */
export function healthCheckResultOf({ Config, State: { Health } }: ApiContainer): ExitHealth['status'] {
  if (Health?.Status !== 'unhealthy') return Health?.Status ?? 'none';
  if ((Health.FailingStreak ?? 0) >= (Config?.Healthcheck?.Retries || DEFAULT_RETRIES)) return 'unhealthy';
  return Health.Log?.some(({ ExitCode }) => ExitCode === 0) ? 'healthy' : 'starting';
}
