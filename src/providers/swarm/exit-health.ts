import { mapLimit } from '../../base/concurrency.ts';
import type { Engine } from '../../docker/engine.ts';
import { isStatus } from '../../docker/problems.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Machine } from '../../model/observed.ts';
import type { EngineRestart } from '../../model/service/inspection.ts';
import type { ApiContainer, ApiTask } from './api.ts';
import type { SwarmOptions } from './swarm-options.ts';

/**
 * What only the engine on its node knows about an exited task. If Docker stops a container, because it is unhealthy or
 * the engine has restarted, and the process exits with 0, managers report the task as complete.
 */
export interface ExitHealth {
  readonly status: 'none' | 'starting' | 'healthy' | 'unhealthy';
  /** Present only if the kernel killed a process of the container because it was out of memory. */
  readonly oomKilled?: true;
  /** Omitted if the container never started, or the engine's start time is not available. */
  readonly engineRestart?: EngineRestart;
  /**
   * True: the container is gone, as after a clean shutdown of its engine. The next start then gives the task a new
   * timestamp, so it may have exited long before.
   */
  readonly isRemoved?: true;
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
const REMOVED: ExitHealth = { ...NONE, engineRestart: 'after', isRemoved: true };
/** A container that exited this long before its engine started was not stopped by that restart. */
const MAX_RESTART_MS = 3_600_000;

const keyOf = ({ ID, Status }: ApiTask): string => `${ID} ${Status.Timestamp}`;

/** The state of an exited container never changes, so a result is cached until its task is reported again. */
export function createExitHealthReader({ engineOf }: Pick<SwarmOptions, 'engineOf'>) {
  const cache = new Map<string, ExitHealth>();

  return (cluster: ClusterName, machines: readonly Machine[]): ReadExitHealth =>
    async (tasks, signal) => {
      const unknown = tasks.filter((task) => !cache.has(keyOf(task)));
      const inspectors = new Map<Machine, ReturnType<typeof createInspector>>();
      await mapLimit(unknown, MAX_CONCURRENT_INSPECTS, async (task) => {
        const machine = machines.find(({ engine }) => engine?.nodeId === task.NodeID);
        const hasLeft = !machine && machines.every(({ engine }) => engine !== null);
        if (hasLeft || !task.Status.ContainerStatus?.ContainerID) return void cache.set(keyOf(task), NONE);
        if (!machine) return;
        const inspect = inspectors.get(machine) ?? createInspector(engineOf(cluster, machine.id), signal);
        inspectors.set(machine, inspect);
        const health = await inspect(task);
        if (health) cache.set(keyOf(task), health);
      });
      const healthByTask = new Map(
        tasks.flatMap((task) => (cache.has(keyOf(task)) ? [[task.ID, cache.get(keyOf(task)) ?? NONE] as const] : [])),
      );
      for (const id of [...cache.keys()].slice(0, Math.max(0, cache.size - MAX_CACHE_ENTRIES))) cache.delete(id);
      return healthByTask;
    };
}

/** Inspects the tasks of one node during one observation. Once a request has failed, it returns null without asking. */
function createInspector(engine: Engine, signal: AbortSignal) {
  let hasFailed = false;
  let bridge: Promise<{ readonly Created?: string } | null> | undefined;
  const get = <T>(path: string): Promise<T | null> =>
    engine
      .call<T>({ method: 'GET', path, limitMs: INSPECT_TIMEOUT_MS }, signal)
      .catch((error) => (isStatus(error, 404) ? null : Promise.reject(error)));

  async function inspect({ Status }: ApiTask): Promise<ExitHealth> {
    const container = await get<ApiContainer>(`/containers/${Status.ContainerStatus?.ContainerID}/json`);
    if (!container) return REMOVED;
    const startedAt = Date.parse(container.State.StartedAt ?? '');
    if (!(startedAt > 0)) return parseExitHealth(container);
    // Docker reports no start time of its own. It creates its default network again in each start, after it has
    // stopped the surviving containers, and before it reports their tasks.
    bridge ??= get('/networks/bridge');
    const engineStartedAt = Date.parse((await bridge)?.Created ?? '');
    const isOld = engineStartedAt - Date.parse(container.State.FinishedAt ?? '') > MAX_RESTART_MS;
    const engineRestart = isOld ? 'after' : engineRestartOf(startedAt, Date.parse(Status.Timestamp), engineStartedAt);
    return { ...parseExitHealth(container), ...(engineStartedAt > 0 && { engineRestart }) };
  }

  return async (task: ApiTask): Promise<ExitHealth | null> => {
    if (hasFailed) return null;
    return inspect(task).catch(() => {
      signal.throwIfAborted();
      hasFailed = true;
      return null;
    });
  };
}

/** All three times come from the node's clock. */
export function engineRestartOf(startedAt: number, reportedAt: number, engineStartedAt: number): EngineRestart {
  if (engineStartedAt <= startedAt) return 'before';
  return engineStartedAt <= reportedAt ? 'during' : 'after';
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
