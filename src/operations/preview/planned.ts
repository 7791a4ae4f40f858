import type { ProviderKind } from '../../model/ids.ts';
import { OTHER_REGION } from '../../model/other-region.ts';
import type { Difference, Forecast } from '../../model/plan.ts';
import type { PlannedCost } from '../../model/planned-cost.ts';
import { visibleForecast } from '../../report/shown-forecast.ts';

/** One cluster's plan, with the context needed to display it. */
export interface Planned {
  readonly name: string;
  readonly provider: ProviderKind;
  /** The location of the spec as `path:line`, or null if the spec was removed. */
  readonly location: string | null;
  /** The fields that differ from the spec that the controller last accepted. Empty for a new cluster. */
  readonly specChanges: readonly Difference[];
  /** What the plan could not compare with the spec, mostly because it uses a saved status. */
  readonly notCompared: readonly string[];
  /** The files of a stack are not available here. The forecast's differences name the stack. */
  readonly hasUnreadStack?: true;
  /** The commands that the forecast's drift and holds advise. */
  readonly awsCommands?: readonly string[];
  readonly warnings: readonly string[];
  readonly forecast: Forecast;
  /** The provider's own preview of its changes. Undefined if not requested. */
  readonly changeSets?: readonly string[];
  /** The cost of the machines after the plan. Undefined if unchanged or unknown. */
  readonly cost?: PlannedCost;
  /** When the cluster was observed, in ms since the epoch. */
  readonly observedAt: number;
  /** What could not be observed. If not empty, the plan may be wrong. */
  readonly observationErrors: readonly string[];
}

/** Whether skep would run any step, or there is a difference that it cannot resolve now. */
export const isPending = ({ forecast }: Planned): boolean =>
  visibleForecast(forecast).batches.length > 0 || forecast.differences.length > 0;

/** Why the controller would refuse the spec. Null if it would not. */
export const refusalOf = ({ forecast }: Planned): string | null =>
  // The region of this computer need not be the controller's.
  forecast.holds.find(({ reason, what }) => reason === 'SpecInvalid' && what !== OTHER_REGION)?.why ?? null;
