import type { Clock } from '../base/clock.ts';
import type { EventSink } from '../base/events.ts';
import type { Failpoint } from '../base/failpoint.ts';
import type { Authorship } from '../model/authorship.ts';
import type { Declared } from '../model/declared.ts';
import type { ClusterName, ProviderKind } from '../model/ids.ts';
import type { ClusterRecord, Keeper } from '../model/record.ts';
import type { StatusFile } from '../model/status/status.ts';
import type { Provider } from '../providers/provider.ts';
import type { BackupListings } from './backup-listings.ts';
import type { BackupStores } from './backup-stores.ts';
import type { DeletionLedger } from './deletion-ledger.ts';
import type { Priority } from './loop/work-queue.ts';
import type { Stacks } from './stacks/stacks.ts';
import type { PendingIntent } from './store/inbox.ts';

/** What all passes of one controller have in common. */
export interface PassNeeds {
  readonly providers: Readonly<Record<ProviderKind, Provider>>;
  readonly statuses: {
    read(cluster: ClusterName): Promise<StatusFile | null>;
    /** `before`: the status as this pass read it. */
    write(cluster: ClusterName, file: StatusFile, before: StatusFile | null): Promise<unknown>;
  };
  /** Left out: compose stacks are neither looked at nor deployed. */
  readonly stacks?: Stacks;
  /** Left out: no service is backed up. */
  readonly stores?: BackupStores;
  readonly listings?: BackupListings;
  readonly maxDeletions: number;
  readonly owner: string;
  /** This controller's own id. */
  readonly id: string;
  /** Minor version of this skep. */
  readonly writer: string;
  readonly clock: Clock;
  readonly failpoint: Failpoint;
}

/** Everything outside the planner that one pass over one cluster uses. */
export interface Pass extends PassNeeds {
  /** An id, new for each pass. */
  readonly pass: string;
  /** The term under which this controller leads. */
  readonly term: number;
  /** Since when it leads, ms since the epoch. Left out: it is not known. */
  readonly leadsSince?: number;
  /** This controller, as it stands on records. Left out: it does not say so there. */
  readonly keeper?: Keeper;
  /** See `PlanFacts`. */
  readonly takesOver?: boolean;
  /** The most urgent reason for which the cluster was queued. */
  readonly priority: Priority;
  /** How many ms after a failed pass the next one begins. */
  readonly retryMs: number;
  /** When it aborts, the pass begins no further effect, ends every wait, writes the status and returns. */
  readonly stopping: AbortSignal;
  /** It aborts some seconds after `stopping`. Then the pass also gives up calls in flight. */
  readonly signal: AbortSignal;
  /** Asked right before each effect: whether this controller still holds the lease. */
  readonly mayBegin: () => boolean;
  /** What the specs directory says about this cluster, given its record as it is now. Null: there is no record. */
  readonly declared: (record: ClusterRecord | null) => Promise<Declared>;
  /** Wall time of the listing behind `declared`, ms since the epoch. */
  readonly listedAt: number;
  /** How long a deletion without a confirmation is announced before it begins. */
  readonly deletionGraceMs: number;
  /**
   * The deletions as this term knows them. It is made anew for each term, since another holder may have deleted
   * clusters in between.
   */
  readonly ledger: DeletionLedger;
  /** Intents that are not on the record yet, oldest first. */
  readonly intents: readonly PendingIntent[];
  /** Called when the intent is on the record, or when its cluster does not exist. */
  readonly intentDone: (id: string) => Promise<void>;
  /** Tells the loop the record as this pass found it, before it writes anything. Left out: the loop does not need it. */
  readonly noteFound?: (record: ClusterRecord | null) => void;
  /** Tells the loop the record as it is after this pass, so that the loop need not read it. Null: there is none. */
  readonly noteRecord: (record: ClusterRecord | null) => void;
  /** Who wrote the document at this path. Null: git does not say. Left out: nobody asks. */
  readonly authorOf?: (path: string) => Promise<Authorship | null>;
  /** Adds the cluster, the pass and the term to every event. */
  readonly sink: EventSink;
}

/** What the loop gives to a pass. */
export type PassContext = Omit<Pass, keyof PassNeeds>;
