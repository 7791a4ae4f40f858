import type { Forecast, ForecastStep } from '../model/plan.ts';
import { LEGACY_OBSERVATION_ONLY_REASON } from '../model/status/legacy-text.ts';
import { OBSERVATION_ONLY_REASON } from '../model/step.ts';

/** Whether a step only persists observed state. Such steps appear in `-o json`, but not in human-readable output. */
export const isBookkeepingStep = ({ kind, why }: { readonly kind: string; readonly why: string }): boolean =>
  kind === 'write-record' && (why === OBSERVATION_ONLY_REASON || why === LEGACY_OBSERVATION_ONLY_REASON);

/**
 * The forecast without bookkeeping steps. A batch that becomes empty is dropped, and its wait is added to the next
 * batch.
 */
export function visibleForecast(forecast: Forecast): Forecast {
  const batches: (readonly ForecastStep[])[] = [];
  let waitMs = 0;
  for (const batch of forecast.batches) {
    waitMs += batch[0]?.impact.waitMs ?? 0;
    const steps = batch.filter((step) => !isBookkeepingStep(step));
    if (steps.length === 0) continue;
    const batchWaitMs = waitMs;
    batches.push(steps.map((step) => ({ ...step, impact: { ...step.impact, waitMs: batchWaitMs } })));
    waitMs = 0;
  }
  return { ...forecast, batches };
}
