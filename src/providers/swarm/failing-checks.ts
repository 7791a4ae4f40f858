import { mapLimit } from '../../base/concurrency.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Machine } from '../../model/observed.ts';
import type { ApiContainer, ApiService, ApiTask } from './api.ts';
import type { SwarmOptions } from './swarm-options.ts';

/**
 * Finds services that hang. With `format: Compose`, Docker stops a task only after its health check has failed for ten
 * minutes. Until then managers report the task as running, and only the engine on its node knows better.
 */

/** Returns the IDs of the services with a running task whose health check keeps failing. */
export type ReadFailingChecks = (
  services: readonly ApiService[],
  tasks: readonly ApiTask[],
  signal: AbortSignal,
) => Promise<ReadonlySet<string>>;

/** Docker's default for `healthcheck.retries`. */
const MIN_FAILING_STREAK = 3;
const DEFAULT_INTERVAL_NS = 30e9;
/** Docker itself soon stops a task whose check may fail for less than this. */
const MIN_PATIENCE_NS = 600e9;
/** A deployment observes the swarm every second. */
const MAX_RESULT_AGE_MS = 10_000;
/** This request delays the observation of the swarm. */
const INSPECT_TIMEOUT_MS = 1_000;
const MAX_CONCURRENT_INSPECTS = 8;

function isPatient({ Spec }: ApiService): boolean {
  const { Retries = 0, Interval } = Spec.TaskTemplate?.ContainerSpec?.Healthcheck ?? {};
  return Retries * (Interval || DEFAULT_INTERVAL_NS) >= MIN_PATIENCE_NS;
}

type Results = ReadonlyMap<string, { readonly at: number; readonly isFailing: boolean }>;

export function createFailingChecksReader({ engineOf, clock }: Pick<SwarmOptions, 'engineOf' | 'clock'>) {
  /** By task ID. */
  const clusters = new Map<ClusterName, Results>();

  return (cluster: ClusterName, machines: readonly Machine[]): ReadFailingChecks =>
    async (services, tasks, signal) => {
      const patient = new Set(services.filter(isPatient).map(({ ID }) => ID));
      const running = tasks.filter(({ ServiceID, Status }) => patient.has(ServiceID) && Status.State === 'running');
      const at = clock.monotonic();
      async function resultOf({ ID, NodeID, Status }: ApiTask) {
        const known = clusters.get(cluster)?.get(ID);
        const machine = machines.find(({ engine }) => engine?.nodeId === NodeID);
        const container = Status.ContainerStatus?.ContainerID;
        if (known && at - known.at < MAX_RESULT_AGE_MS) return known;
        // An engine that does not respond leaves the last result in place.
        const unchanged = { at, isFailing: known?.isFailing ?? false };
        if (!machine || !container) return unchanged;
        const call = { method: 'GET', path: `/containers/${container}/json`, limitMs: INSPECT_TIMEOUT_MS } as const;
        return engineOf(cluster, machine.id)
          .call<ApiContainer>(call, signal)
          .then(({ State }) => ({ at, isFailing: (State.Health?.FailingStreak ?? 0) >= MIN_FAILING_STREAK }))
          .catch(() => unchanged);
      }
      const results: Results = new Map(
        await mapLimit(running, MAX_CONCURRENT_INSPECTS, async (task) => [task.ID, await resultOf(task)] as const),
      );
      if (results.size > 0) clusters.set(cluster, results);
      else clusters.delete(cluster);
      return new Set(running.flatMap(({ ID, ServiceID }) => (results.get(ID)?.isFailing ? ServiceID : [])));
    };
}
