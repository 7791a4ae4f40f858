import type { Engine } from '../../../docker/engine.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import type { ClusterName } from '../../../model/ids.ts';
import type { BackupRepository } from '../../service-data.ts';

/** A mount in the format of the Docker API. */
export interface ContainerMount {
  readonly Type: string;
  /** Missing: an anonymous volume, which is removed with the container. */
  readonly Source?: string;
  readonly Target: string;
  readonly ReadOnly?: boolean;
  readonly BindOptions?: Readonly<Record<string, unknown>>;
  readonly VolumeOptions?: Readonly<Record<string, unknown>>;
}

/** Where a service mounts its data. */
export interface MountPoint {
  /** A volume name or a path on the node. */
  readonly source: string;
  /** The path in the service's container. Null: unknown, as in the snapshots of skep 0.6. */
  readonly target: string | null;
}

/** A script to run in a container of the restic image, and what the script needs. */
export interface ScriptJob {
  /** A file name in programs/data. */
  readonly script: string;
  /** Sent over standard input and exported, so they may contain secrets. */
  readonly variables?: Readonly<Record<string, string>>;
  readonly mounts?: readonly ContainerMount[];
  /** Overrides fields of the container's HostConfig. */
  readonly hostConfig?: Readonly<Record<string, unknown>>;
  /** The container gets no network and no repository credentials. */
  readonly isOffline?: true;
  /** The container gets the node's cache volume. A job that restores or tests a backup must read only the repository. */
  readonly sharesCache?: true;
  /** The script does not start while a container uses one of these sources, unless it is a task of the service `except`. */
  readonly exclusive?: { readonly sources: readonly string[]; readonly except?: string };
  /** The line that `await_release` in common.sh reads. It is sent after the check of `exclusive`. */
  readonly release?: string;
}

/** Where a container runs. */
export interface NodeContext {
  /** The engine of the node that has the data. */
  readonly engine: Engine;
  readonly cluster: ClusterName;
  /** The ID of the swarm, if it is known. */
  readonly swarm?: string | null | undefined;
  readonly repository: BackupRepository;
  readonly signal: AbortSignal;
}

/** The context in which the job for a data action is prepared. */
export interface JobContext extends NodeContext {
  /** The engine of a manager, which has the service's spec. */
  readonly manager: Engine;
  readonly service: string;
}

/** A failure to start a job that the planner can tell apart from others. */
export class JobError extends Error {
  readonly flags: Pick<DataResult, 'isInUse' | 'isUnchanged' | 'isRefused' | 'sharedWith'>;
  constructor(message: string, flags: JobError['flags']) {
    super(message);
    this.flags = flags;
  }
}

/** A list as a variable, for `for_each` in common.sh. */
export function asLines(items: readonly string[]): string {
  const invalid = items.find((item) => item.includes('\n'));
  if (invalid !== undefined)
    throw new Error(`${JSON.stringify(invalid)} contains a line break, which is not supported`);
  return items.join('\n');
}
