import type { DataHelper, DataWork, SnapshotListing } from '../model/data/data-work.ts';
import type { ReplacedData, ReplacedQuery } from '../model/data/replaced-data.ts';
import type { MachineId, SwarmId } from '../model/ids.ts';
import type { AsyncResult } from '../model/problem.ts';
import type { SwarmRef } from './refs.ts';

/** A restic repository and its settings. `env` contains secrets, which go only to the node's memory. */
export interface BackupRepository {
  /** The restic repository URL, e.g. `s3:https://s3.example.com/backups`. */
  readonly to: string;
  readonly env: Readonly<Record<string, string>>;
  /** The image that has restic. */
  readonly image: string;
  /** RESTIC_PASSWORD as skep 0.6 interpolated it, if that differs. Repositories created by that version need it. */
  readonly legacyPassword?: string;
  /** What is suspicious in the credentials file, with file and line. Shown when the repository cannot be read. */
  readonly warnings?: readonly string[];
}

/** A restore reads the spec of its service, and may start a twin of it, through this manager. */
export interface DataRef extends SwarmRef {
  readonly manager: MachineId;
  /** For the tag of intermediate snapshots. Missing or null: they get no swarm tag. */
  readonly swarm?: SwarmId | null;
}

interface WorkRef extends SwarmRef {
  /** The ID of the work whose result the caller records. Omitted: that of any container. */
  readonly work?: string;
}

/**
 * Backs up and restores service data. One `skep-data` container per machine does the work, so no data passes through
 * skep.
 */
export interface ServiceData {
  /**
   * The container on this machine, or null if there is none. The volumes that a return has emptied are deleted only when
   * the caller records its result. Otherwise their absence would mean that an operator has discarded the move's files.
   */
  observe(ref: WorkRef, machine: MachineId, signal: AbortSignal): AsyncResult<DataHelper | null>;
  /**
   * Stops any other work on this machine and starts this one. Work already started under this ID continues, or stays
   * finished. Once accepted, `observe` reports the progress, including a failure to start.
   */
  start(
    ref: DataRef,
    machine: MachineId,
    work: DataWork,
    repository: BackupRepository,
    signal: AbortSignal,
  ): AsyncResult;
  /**
   * Starts a standby container in the background, so that a later `start` with the same work ID takes less time. The
   * container does not touch the data before that. If it fails or is lost, `start` creates a container as usual.
   */
  prepare?(ref: DataRef, machine: MachineId, work: DataWork, repository: BackupRepository): void;
  /** Whether the machine runs a container of the service with this ID. Omitted if the swarm's task list always shows that. */
  runsService?(ref: SwarmRef, machine: MachineId, service: string, signal: AbortSignal): AsyncResult<boolean>;
  /** Asks the manager how long the containers of the service with this ID may take to stop. Omitted: Docker's default. */
  stopTimesOf?(ref: DataRef, service: string, signal: AbortSignal): AsyncResult<StopTimes>;
  /** Stops the work and removes its container. Succeeds if there is none. */
  stop(ref: DataRef, machine: MachineId, signal: AbortSignal): AsyncResult;
  /**
   * Lists the snapshots tagged with the cluster name `clusterName`, from a short-lived container on this machine. It takes no
   * lock and changes nothing, so it runs next to other work. It may have to pull the image first.
   */
  list(
    ref: SwarmRef,
    machine: MachineId,
    clusterName: string,
    repository: BackupRepository,
    signal: AbortSignal,
  ): AsyncResult<SnapshotListing>;
  /** What restores and moves have left on this machine. Like `list`, it uses a short-lived container. */
  listReplaced(
    ref: SwarmRef,
    machine: MachineId,
    query: ReplacedQuery,
    signal: AbortSignal,
  ): AsyncResult<readonly ReplacedData[]>;
  /** Permanently deletes the entry with this key. Refuses one that is `interrupted`. Succeeds when there is none. */
  removeReplaced(
    ref: SwarmRef,
    machine: MachineId,
    query: ReplacedQuery,
    key: string,
    signal: AbortSignal,
  ): AsyncResult;
}

interface StopTimes {
  /** The service's `stop_grace_period`. Omitted if it has Docker's default. */
  readonly graceMs?: number;
  /** The service's last update, in ms since the epoch by the manager's clock. Omitted if unknown. */
  readonly updatedAt?: number;
}
