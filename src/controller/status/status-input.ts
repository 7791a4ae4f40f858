import type { Authorship } from '../../model/authorship.ts';
import type { Desired } from '../../model/desired.ts';
import type { Forecast } from '../../model/plan.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { Step } from '../../model/step.ts';
import type { VerdictInput } from './verdict.ts';

/** The inputs for building a status. */
export interface StatusInput extends VerdictInput {
  readonly before: StatusFile | null;
  /** The effective spec, or null if there is none. */
  readonly desired: Desired | null;
  /** `unchanged` reuses the previous forecast, because no step has run since. Null if there is no forecast to show. */
  readonly forecast: Forecast | 'unchanged' | null;
  /** The steps that succeeded in this reconciliation. Omitted if none has finished yet. */
  readonly done?: readonly Step[];
  /** The author of the spec that this reconciliation accepted. */
  readonly author?: Authorship | null | undefined;
  /** By stack: the author of the files that this reconciliation started to deploy, or found committed. */
  readonly stackAuthors?: Readonly<Record<string, Authorship | null>>;
  /** The start of the last period in which no controller ran, in ms since the epoch. */
  readonly lastOutageAt?: number | null;
  /** The next scheduled reconciliation, in ms since the epoch. Null for the next resync. */
  readonly nextReconcileAt: number | null;
  readonly controllerNotices?: StatusFile['status']['notices'];
  readonly lastPush?: StatusFile['status']['lastPush'];
  readonly controllers?: StatusFile['status']['controllers'];
  readonly controller: NonNullable<StatusFile['status']['controller']>;
}
