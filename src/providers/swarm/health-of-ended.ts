import { mapLimit } from '../../base/concurrency.ts';
import { isStatus, oneLine } from '../../docker/problems.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Machine } from '../../model/observed.ts';
import type { ApiTask } from './api.ts';
import type { SwarmOptions } from './swarm-options.ts';

/**
 * The health check result of an exited task. If Docker stops an unhealthy container and the process exits with 0,
 * managers report the task as complete. Only the engine on its node knows the cause.
 */
export interface EndHealth {
  readonly status: 'none' | 'starting' | 'healthy' | 'unhealthy';
  /** The output of the last failed check, as one line. */
  readonly said: string;
}

/** Keyed by task ID. A task is missing if its engine could not be queried. */
export type HealthOfEnded = ReadonlyMap<string, EndHealth>;
export type LookAtHealth = (tasks: readonly ApiTask[], signal: AbortSignal) => Promise<HealthOfEnded>;

/** An engine normally responds within milliseconds, and this request delays the observation of the swarm. */
const LIMIT_MS = 1_000;
const AT_ONCE = 8;
/** Enough for the task history of a few hundred replicas. */
const MOST_KEPT = 1_000;
/** The container has no health check, or the result is no longer available. */
const NONE: EndHealth = { status: 'none', said: '' };

interface Container {
  readonly State: {
    readonly Health?: {
      readonly Status: EndHealth['status'];
      readonly Log?: readonly { readonly ExitCode: number; readonly Output: string }[] | null;
    } | null;
  };
}

/** The state of an exited container never changes, so results are cached. */
export function createHealthOfEnded({ engineOf }: Pick<SwarmOptions, 'engineOf'>) {
  const known = new Map<string, EndHealth>();

  /** Returns null if the engine is unreachable. */
  async function askFor(
    { NodeID, Status: { ContainerStatus } }: ApiTask,
    cluster: ClusterName,
    machines: readonly Machine[],
    signal: AbortSignal,
  ): Promise<EndHealth | null> {
    const machine = machines.find(({ engine }) => engine?.nodeId === NodeID);
    const container = ContainerStatus?.ContainerID;
    if (!container || (!machine && machines.every(({ engine }) => engine !== null))) return NONE;
    if (!machine) return null;
    const call = { method: 'GET', path: `/containers/${container}/json`, limitMs: LIMIT_MS } as const;
    return engineOf(cluster, machine.id)
      .call<Container>(call, signal)
      .then(healthIn, (error) => {
        signal.throwIfAborted();
        return isStatus(error, 404) ? NONE : null;
      });
  }

  return (cluster: ClusterName, machines: readonly Machine[]): LookAtHealth =>
    async (tasks, signal) => {
      const unknown = tasks.filter(({ ID }) => !known.has(ID));
      await mapLimit(unknown, AT_ONCE, async (task) => {
        const health = await askFor(task, cluster, machines, signal);
        if (health) known.set(task.ID, health);
      });
      const found = new Map(tasks.flatMap(({ ID }) => (known.has(ID) ? [[ID, known.get(ID) ?? NONE] as const] : [])));
      for (const id of [...known.keys()].slice(0, Math.max(0, known.size - MOST_KEPT))) known.delete(id);
      return found;
    };
}

function healthIn({ State: { Health } }: Container): EndHealth {
  const failed = Health?.Log?.findLast(({ ExitCode }) => ExitCode !== 0);
  return { status: Health?.Status ?? 'none', said: oneLine(failed?.Output ?? '') };
}
