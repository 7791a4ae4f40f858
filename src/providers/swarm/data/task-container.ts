import type { Engine } from '../../../docker/engine.ts';
import { isLocalFolder } from '../../../model/swarm/local-data-item.ts';
import type { Mount, MountPoint } from './job.ts';

/** The container of a service's task on one node, as far as its data is concerned. */
export interface TaskContainer {
  /** Of its first process, on the node. */
  readonly pid: number;
  /** By its id, so that its node has it. */
  readonly image: string;
  /** `NAME=value`. */
  readonly env: readonly string[];
  /** Its volumes and folders below `/data`, which a helper may only read. */
  readonly mounts: readonly Mount[];
  /** Where the task has those. */
  readonly mountPoints: readonly MountPoint[];
}

interface Inspected {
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

/** Docker puts it on the containers of tasks. */
export const SERVICE = 'com.docker.swarm.service.name';

/** Rejects with a sentence for people when no task of the service runs on this engine. */
export async function findTask(engine: Engine, service: string, signal: AbortSignal): Promise<TaskContainer> {
  const task = await runningTask(engine, service, signal);
  if (!task) throw new Error(`no task of ${service} runs there now`);
  return task;
}

/** Null if no task of the service runs on this engine. */
export async function runningTask(engine: Engine, service: string, signal: AbortSignal): Promise<TaskContainer | null> {
  const query = { filters: { label: [`${SERVICE}=${service}`], status: ['running'] } };
  const path = '/containers/json';
  const [first] = await engine.call<readonly { readonly Id: string }[]>({ method: 'GET', path, query }, signal);
  if (!first) return null;
  const task = await engine.call<Inspected>({ method: 'GET', path: `/containers/${first.Id}/json` }, signal);
  const mounts = task.Mounts.flatMap(({ Type, Name, Source, RW }): readonly Mount[] => {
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
