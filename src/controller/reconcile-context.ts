import type { Clock } from '../base/clock.ts';
import type { EventSink } from '../base/events.ts';
import type { Failpoint } from '../base/failpoint.ts';
import type { Authorship } from '../model/authorship.ts';
import type { Declared } from '../model/declared.ts';
import type { ClusterName, ProviderKind } from '../model/ids.ts';
import type { Succession } from '../model/installed/succession.ts';
import type { ClusterRecord, ManagingController } from '../model/record.ts';
import type { Route } from '../model/sites/route.ts';
import type { StatusFile } from '../model/status/status.ts';
import type { Provider } from '../providers/provider.ts';
import type { BackupListings } from './backup-listings.ts';
import type { BackupStores } from './backup-stores.ts';
import type { DeletionLedger } from './deletion-ledger.ts';
import type { Priority } from './loop/work-queue.ts';
import type { HttpChecks } from './sites/http-checks.ts';
import type { Probe, probeUrl } from './sites/probe.ts';
import type { Routes } from './sites/routes.ts';
import type { StackDeployer } from './stacks/stacks.ts';
import type { PendingIntent } from './store/inbox.ts';

/** Dependencies shared by all reconciliations of one controller. */
export interface ReconcileDeps {
  /** An installed copy has only the provider of its own cluster. */
  readonly providers: Readonly<Partial<Record<ProviderKind, Provider>>>;
  readonly statuses: {
    read(cluster: ClusterName): Promise<StatusFile | null>;
    /** `previous` is the status as this reconciliation read it. */
    write(cluster: ClusterName, file: StatusFile, previous: StatusFile | null): Promise<unknown>;
    lastOutageAt?(): number | null;
  };
  /** If omitted, Compose stacks are neither observed nor deployed. */
  readonly stacks?: StackDeployer;
  /** If omitted, no HTTP check sends a request. */
  readonly httpChecks?: HttpChecks;
  /** If omitted, there is no proxy, and no certificate is ordered. */
  readonly routes?: Routes;
  /** Answers the HTTP checks in place of the network. */
  readonly simulatedProbe?: typeof probeUrl;
  /** Stands in for the proxy of a simulated cluster. Null if the route has no check, as without a DNS record. */
  readonly simulatedRouteProbe?: (cluster: ClusterName, route: Route) => Probe | null;
  /** If omitted, no service is backed up. */
  readonly stores?: BackupStores;
  readonly listings?: BackupListings;
  readonly maxDeletions: number;
  readonly owner: string;
  /** This controller's ID. */
  readonly id: string;
  /** Minor version of this skep. */
  readonly writer: string;
  readonly clock: Clock;
  readonly failpoint: Failpoint;
}

/** Everything that one reconciliation of one cluster uses, apart from the planner. */
export interface Reconciliation extends ReconcileDeps {
  /** Unique ID of this reconciliation. */
  readonly pass: string;
  /** This controller's lease term. */
  readonly term: number;
  /** When this controller became leader, in ms since the epoch. Undefined if unknown. */
  readonly leadsSince?: number;
  /** The controller identity to write on records. If omitted, none is written. */
  readonly keeper?: ManagingController;
  /** See `PlanFacts`. */
  readonly takesOver?: boolean;
  /** The most urgent reason for which the cluster was queued. */
  readonly priority: Priority;
  /** Backoff in ms before the next reconciliation, if this one fails. */
  readonly retryMs: number;
  /** On abort, the reconciliation starts no more side effects, cancels its waits, writes the status and returns. */
  readonly stopping: AbortSignal;
  /** Aborts a few seconds after `stopping`, and also cancels in-flight calls. */
  readonly signal: AbortSignal;
  /** Whether this controller still holds the lease. Checked immediately before each side effect. */
  readonly mayStart: () => boolean;
  /** Returns what the specs directory declares for this cluster, given its current record (null if it has none). */
  readonly declared: (record: ClusterRecord | null) => Promise<Declared>;
  /** Whether the specs directory still has the listed version of this spec. If omitted, it cannot change. */
  readonly isListingCurrent?: ((specPath: string) => Promise<boolean>) | undefined;
  /** Wall time of the listing behind `declared`, ms since the epoch. */
  readonly listedAt: number;
  /** Grace period between announcing an unconfirmed deletion and starting it. */
  readonly deletionGraceMs: number;
  /** Recent deletions. Rebuilt for each term, because another leader may have deleted clusters in between. */
  readonly ledger: DeletionLedger;
  /** Intents that are not on the record yet, oldest first. */
  readonly intents: readonly PendingIntent[];
  /** See `Inbox.claim`. If omitted, intents cannot be withdrawn. */
  readonly claimIntent?: (id: string) => boolean;
  /** Problems of the controller itself, for the status. */
  readonly notices?: StatusFile['status']['notices'];
  /** The push whose files the specs directory has, for the status. */
  readonly lastPush?: StatusFile['status']['lastPush'];
  /** The roles of the installed copies, for the status. */
  readonly controllers?: StatusFile['status']['controllers'];
  /** Set by the leader among the installed copies, for the planner. */
  readonly succession?: Succession;
  /** Called when the intent is on the record, or when its cluster does not exist. */
  readonly intentDone: (id: string) => Promise<void>;
  /** Passes the record to the loop as it was read, before any write. Omitted if the loop does not need it. */
  readonly onRecordRead?: (record: ClusterRecord | null) => void;
  /** Passes the resulting record (null if there is none) to the loop, which saves the loop a read. */
  readonly onRecordResult: (record: ClusterRecord | null) => void;
  /** Returns the author of the spec at this path, or null if git cannot tell. Omitted if authorship is not needed. */
  readonly authorOf?: (path: string, related?: readonly string[]) => Promise<Authorship | null>;
  /** Adds the cluster, the reconciliation ID and the term to every event. */
  readonly sink: EventSink;
}

/** The part of a reconciliation's context that the loop supplies. */
export type ReconcileContext = Omit<Reconciliation, keyof ReconcileDeps>;
