import type { Engine } from '../../../docker/engine.ts';
import { isLocalFolder } from '../../../model/swarm/local-data-item.ts';
import type { ContainerMount, MountPoint } from './job.ts';

/** The data-related properties of a task's container on one node. */
export interface TaskContainerDetails {
  /** The host PID of the container's main process. */
  readonly pid: number;
  /** The image ID, which always resolves on this node. */
  readonly image: string;
  /** `NAME=value`. */
  readonly env: readonly string[];
  /** The task's volumes and bind mounts, as read-only mounts below `/data` for the data container. */
  readonly mounts: readonly ContainerMount[];
  /** Where they are mounted in the task's container. */
  readonly mountPoints: readonly MountPoint[];
}

interface ContainerInspect {
  readonly Image: string;
  readonly State: { readonly Pid: number };
  readonly Config: { readonly Env: readonly string[] | null };
  readonly Mounts: readonly {
    readonly Type: string;
    readonly Name?: string;
    readonly Source: string;
    readonly Destination: string;
    readonly RW: boolean;
  }[];
}

/** Docker sets this label on task containers. */
export const SERVICE_NAME_LABEL = 'com.docker.swarm.service.name';

/** Rejects with a user-facing message if no task of the service runs on this engine. */
export async function findTask(engine: Engine, service: string, signal: AbortSignal): Promise<TaskContainerDetails> {
  const task = await runningTask(engine, service, signal);
  if (!task) throw new Error(`no task of ${service} is running on the node`);
  return task;
}

/** Null if no task of the service runs on this engine. */
export async function runningTask(
  engine: Engine,
  service: string,
  signal: AbortSignal,
): Promise<TaskContainerDetails | null> {
  const query = { filters: { label: [`${SERVICE_NAME_LABEL}=${service}`], status: ['running'] } };
  const path = '/containers/json';
  const [first] = await engine.call<readonly { readonly Id: string }[]>({ method: 'GET', path, query }, signal);
  if (!first) return null;
  const task = await engine.call<ContainerInspect>({ method: 'GET', path: `/containers/${first.Id}/json` }, signal);
  const mounts = task.Mounts.flatMap(({ Type, Name, Source, RW }): readonly ContainerMount[] => {
    const common = { ReadOnly: true };
    if (Type === 'volume' && Name) return [{ ...common, Type, Source: Name, Target: `/data/${Name}` }];
    if (Type === 'bind' && RW && isLocalFolder(Source)) return [{ ...common, Type, Source, Target: `/data${Source}` }];
    return [];
  });
  const mountPoints = task.Mounts.map(({ Name, Source, Destination }) => ({
    source: Name ?? Source,
    target: Destination,
  })).filter(({ source }) => mounts.some(({ Source }) => Source === source));
  return { pid: task.State.Pid, image: task.Image, env: task.Config.Env ?? [], mounts, mountPoints };
}
