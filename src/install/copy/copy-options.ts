import type { Clock } from '../../base/clock.ts';
import type { EventSink } from '../../base/events.ts';
import type { Random } from '../../base/random.ts';
import type { Leadership } from '../../controller/loop/lease.ts';
import type { FileSetStore } from '../../controller/store/file-sets.ts';
import type { Inbox } from '../../controller/store/inbox.ts';
import type { StateReplica } from '../../controller/store/state-replica.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { CopyReport } from '../../model/installed/copy-report.ts';
import type { FileSetHead, PublishRequest, PublishResult } from '../../model/installed/file-set.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { LocalSwarm, OtherManagers } from '../../providers/installed.ts';
import type { Peer } from './peer-watch.ts';
import type { DurableFlag } from './swarm-lease.ts';

/** A period in which a copy runs the controller, as the leader or as an observer. */
export interface ControllerRun {
  /** An observer holds no lease, and has the term of the last leader. */
  readonly leadership: Leadership;
  readonly inbox: Inbox;
  /**
   * - `manage`: everything.
   * - `recover`: only the steps of an approved recovery.
   * - `observe`: no steps.
   */
  mode(): 'manage' | 'recover' | 'observe';
  /** Why this copy cannot lead. Null if it can. */
  problem(): string | null;
  /** Why this copy cannot write its state. Null if it can. */
  diskProblem(): string | null;
  /** The `writer` for the cluster record. */
  writer(): string;
  record(): ClusterRecord | null;
  peers(): readonly Peer[];
  /** The managers whose copies have registered. A demoted manager is dropped. */
  copies(): readonly string[];
  /** The files that the swarm names as current. Null if it names none. */
  currentFiles(): FileSetHead | null;
  /** Gives the lease up, and leaves it to the other copies for a while. */
  handOver(): void;
  /** Passes on a record that the controller read or wrote. */
  rememberRecord(record: ClusterRecord): void;
  /** Call when the swarm responds and no recovery is in progress. */
  markRecovered(): void;
  publish(request: PublishRequest): Promise<PublishResult>;
}

export interface CopyOptions {
  readonly cluster: ClusterName;
  readonly machine: string;
  /** See `copyId`. */
  readonly id: string;
  readonly version: string;
  readonly swarm: LocalSwarm;
  readonly others: OtherManagers;
  readonly files: FileSetStore;
  readonly replica: StateReplica;
  readonly isSole: DurableFlag;
  /** Resolves to why this copy cannot write its state, or to null. */
  readonly checkDisk: () => Promise<string | null>;
  /** Runs the controller until the run's signal aborts. */
  readonly work: (run: ControllerRun) => Promise<void>;
  /** Called every second. */
  readonly onReport?: (report: CopyReport) => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly sink: EventSink;
}
