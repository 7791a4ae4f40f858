import type { Result } from '../base/result.ts';
import type { ClusterName } from '../model/ids.ts';
import type { AsyncResult, Problem } from '../model/problem.ts';
import type { ClusterRecord } from '../model/record.ts';

/**
 * An existing record. `unreadable` means that skep cannot parse it. Any other problem means that the machines that may
 * have it are unreachable.
 */
export interface FoundRecord {
  readonly cluster: ClusterName;
  readonly record: Result<ClusterRecord, Problem>;
}

/** The persistent state that the provider stores with each cluster. */
export interface Records {
  /** The name of the DynamoDB table, if the records are in one. */
  readonly table?: string;
  /** All of this owner's records, including those of clusters whose spec is gone. */
  list(signal: AbortSignal): AsyncResult<readonly FoundRecord[]>;
  /** Null if the cluster has no record. */
  read(cluster: ClusterName, signal: AbortSignal): AsyncResult<ClusterRecord | null>;
  /**
   * Writes `next` only if the stored record still has revision `expectedRevision` (null: no record exists); otherwise `conflict`.
   * `next.revision` must be `expectedRevision` plus one, or 1. A null `next` removes the record.
   */
  swap(
    cluster: ClusterName,
    expectedRevision: number | null,
    next: ClusterRecord | null,
    signal: AbortSignal,
  ): AsyncResult;
}
