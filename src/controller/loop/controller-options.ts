import type { Clock } from '../../base/clock.ts';
import type { EventSink } from '../../base/events.ts';
import type { Random } from '../../base/random.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Lease, LocatedLease } from '../../model/lease.ts';
import type { GitStatus } from '../../model/status/fleet-status.ts';
import type { SpecValidationError } from '../../model/validation-error.ts';
import type { ReconcileContext } from '../reconcile-context.ts';
import type { Inbox } from '../store/inbox.ts';
import type { StatusStore } from '../store/status-files.ts';
import type { LeaderCacheOptions, RecordsView } from './leader-cache.ts';
import type { LeaseTimes } from './lease-times.ts';
import type { SettledCluster } from './settled-tracker.ts';
import type { SpecSource } from './source.ts';
import type { WatchFiles } from './watch-files.ts';
import type { QueueDepth } from './work-queue.ts';
import type { Outcome } from './workers.ts';

/** Everything that `src/main` builds for the loop. */
export interface ControllerOptions {
  readonly owner: string;
  /** This controller's ID, unique per process. */
  readonly id: string;
  readonly pid: number;
  readonly version: string;
  /** The directory as the operator specified it, for `_source.json`. */
  readonly specsDirectory: string;
  /** True if this process created the directory. A spec that is missing from it was then not removed by an operator. */
  readonly isDirectoryNew?: boolean;
  readonly source: SpecSource;
  readonly watch: WatchFiles;
  readonly statuses: StatusStore;
  readonly inbox: Inbox;
  readonly lease: LocatedLease;
  readonly leaseTimes?: LeaseTimes;
  readonly records: (signal: AbortSignal) => Promise<RecordsView>;
  readonly changedStacks?: NonNullable<LeaderCacheOptions['changedStacks']>;
  /** Runs one reconciliation. Must return soon after `stopping` aborts, and throws only on a bug. */
  readonly reconcile: (cluster: ClusterName, context: ReconcileContext) => Promise<Outcome>;
  /** Forwards change hints from all providers until the signal aborts. `delayMs` replaces the default debounce delay. */
  readonly hints: (onHint: (cluster: ClusterName, delayMs?: number) => void, signal: AbortSignal) => void;
  readonly onStandby?: (lease: Lease) => void;
  /** Background task that runs while this controller holds the lease. Must return soon after `signal` aborts. */
  readonly whileLeading?: (depth: () => QueueDepth, signal: AbortSignal) => Promise<void>;
  /** For the heartbeat. Null if the controller does not follow a repository. */
  readonly gitStatus?: () => GitStatus | null;
  /** Maximum number of concurrent reconciliations. */
  readonly workers: number;
  readonly resyncMs: number;
  /** Interval for listing the specs directory when no hint arrives. */
  readonly relistMs: number;
  readonly deletionGraceMs: number;
  /** If true, the controller exits once every cluster is settled. */
  readonly once: boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly sink: EventSink;
}

/** What one term needs. The election is up to the caller. */
export interface TermOptions extends Omit<ControllerOptions, 'lease'> {
  readonly lease: Pick<LocatedLease, 'storeId'>;
}

export type ControllerExit =
  | { readonly kind: 'stopped' }
  /** For `--once`: the final state of each cluster, and the errors in the specs directory. */
  | {
      readonly kind: 'rested';
      readonly clusters: readonly SettledCluster[];
      readonly errors: readonly SpecValidationError[];
      readonly vanished: boolean;
    };
