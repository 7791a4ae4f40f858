import type { CrashSide } from '../../../../src/simulation/process.ts';

/** The events for several controllers that share one lease, drawn from a seed: plain data. */
export interface ReplicaScenario {
  readonly seed: number;
  /**
   * With a file, a process sees at once that it was removed or replaced. With an item in a table, it sees this only at
   * the next renewal.
   */
  readonly store: 'file' | 'table';
  /** For each replica, how far its wall clock is ahead, ms. */
  readonly aheadMs: readonly number[];
  readonly events: readonly ReplicaHappening[];
  /** When faults stop, ms after the beginning. */
  readonly quietAt: number;
}

export interface ReplicaHappening {
  /** ms after the beginning. */
  readonly at: number;
  /** The number of the affected replica; `leader`: the one that took the highest term. */
  readonly replica: number | 'leader';
  readonly what: ReplicaFault;
}

export type ReplicaFault =
  /** The process dies at its `calls`-th call from now, before or after the call took effect. */
  | { readonly kind: 'die'; readonly calls: number; readonly side: CrashSide; readonly downMs: number }
  /** The process is asked to end. A new one starts after this time. */
  | { readonly kind: 'exit'; readonly downMs: number }
  | { readonly kind: 'suspend'; readonly ms: number }
  /** The wall clock is set forward by `ms`; below 0: back. */
  | { readonly kind: 'jump'; readonly ms: number }
  | { readonly kind: 'cut'; readonly how: 'refused' | 'silent'; readonly ms: number }
  /** Request and answer each take up to this long. A late request arrives even when its sender no longer waits. */
  | { readonly kind: 'slow'; readonly upToMs: number; readonly ms: number }
  /** The calls take effect, but their answers are lost. */
  | { readonly kind: 'lose'; readonly calls: number }
  | { readonly kind: 'lease-gone' };
