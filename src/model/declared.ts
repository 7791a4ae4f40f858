import type { Desired } from './desired.ts';
import type { Source } from './record.ts';
import type { SpecValidationError } from './validation-error.ts';

/** The current state of one cluster in the specs directory. */
export type Declared =
  | {
      readonly kind: 'document';
      readonly desired: Desired;
      /** Why the checkout is considered older than the accepted commit (safety.md 8). Omitted if it is not. */
      readonly behind?: string;
    }
  /** The file exists but is invalid. The last valid spec stays in effect. */
  | { readonly kind: 'broken'; readonly errors: readonly SpecValidationError[] }
  /** Several specs use the name. None is applied. */
  | { readonly kind: 'conflict'; readonly places: readonly Source[] }
  /** No spec uses the name. safety.md 9 defines when that means deletion. */
  | { readonly kind: 'absent'; readonly absence: Absence };

export interface Absence {
  /** Wall time of the first listing that showed the spec missing as it is now. Null if there is none yet. */
  readonly firstMissedAt: number | null;
  /** True if the spec was missing from every listing for at least the deletion grace period. */
  readonly settled: boolean;
  /** Earliest time at which the absence can be settled, in ms since the epoch. Null if unknown. */
  readonly settlesAt: number | null;
  /**
   * Why the spec may not have been removed on purpose. The deletion is then held until an operator confirms it. Null if
   * it was removed.
   */
  readonly suspicion: Suspicion | null;
  /** The commit that removed the spec. Omitted if there is none or it is unknown. */
  readonly commit?: string;
}

export interface Suspicion {
  /** A one-sentence explanation. */
  readonly why: string;
  /** How to restore the spec. */
  readonly cure: string;
  /** True if skep cannot read the spec's location, so the removal cannot be confirmed. */
  readonly isBlind?: true;
}
