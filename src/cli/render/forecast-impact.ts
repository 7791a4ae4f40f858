import { describeDuration } from '../../model/cluster-spec/duration.ts';
import type { Forecast, ForecastStep, ForecastStop } from '../../model/plan.ts';
import { nameList, plural } from '../../report/words.ts';

/** Maximum number of disrupted services to name per batch. */
const MAX_SERVICES_NAMED = 4;
/** Maximum number of remaining nodes to name. */
const MAX_NODES_NAMED = 10;
/** Shorter durations are not printed. */
const MIN_SHOWN_MS = 2_000;

/**
 * Summarizes a batch in one line: the delay before it, its duration, the manager fault tolerance if that may change,
 * and the services with a brief outage.
 */
export function describeBatch(batch: readonly ForecastStep[]): string {
  const [first] = batch;
  if (!first) return '';
  const { waitMs, marginAfter } = first.impact;
  const durationMs = Math.max(...batch.map(({ impact }) => impact.takesMs));
  const interrupted = [...new Set(batch.flatMap(({ impact }) => impact.blinks))];
  const isMembership = batch.some(({ kind }) => kind === 'promote' || kind === 'demote');
  const parts = [
    ...(waitMs > 0 ? [`after ${formatEstimate(waitMs)}`] : []),
    ...(durationMs >= MIN_SHOWN_MS ? [`takes about ${formatEstimate(durationMs)}`] : []),
    ...(isMembership && marginAfter !== null ? [`manager fault tolerance ${marginAfter} afterwards`] : []),
    ...(interrupted.length > 0 ? [`${nameList(interrupted, MAX_SERVICES_NAMED)} interrupted`] : []),
  ];
  return parts.join(', ');
}

/**
 * The total duration of a forecast, and how much of it has no manager fault tolerance. Empty if the total is below
 * `MIN_SHOWN_MS`.
 * @param finalMargin the manager fault tolerance after the last step
 */
export function describeEstimate(
  { estimate, isCut }: Pick<Forecast, 'estimate' | 'isCut'>,
  finalMargin: number | null | undefined,
): readonly string[] {
  const { totalMs, withoutToleranceMs, basis } = estimate;
  if (totalMs < MIN_SHOWN_MS) return [];
  const basisText =
    basis === 'seen'
      ? 'estimated from earlier steps in this cluster'
      : 'estimated from defaults: no earlier steps are known';
  const total = `${isCut ? 'more than' : 'about'} ${formatEstimate(totalMs)} in total, ${basisText}`;
  if (withoutToleranceMs === 0) return [total];
  if (finalMargin === 0 && !isCut)
    return [total, 'the cluster ends without fault tolerance: if a manager fails, quorum is lost'];
  return [
    total,
    `${formatEstimate(withoutToleranceMs)} of that without fault tolerance: if a manager fails then, quorum is lost`,
  ];
}

export const finalMarginOf = ({ batches }: Pick<Forecast, 'batches'>) => batches.at(-1)?.[0]?.impact.marginAfter;

/** The nodes that a forecast leaves outdated when it stops at a wait. Null if there are none. */
export const describeRemaining = ({ remainingNodes }: ForecastStop): string | null =>
  remainingNodes.length === 0
    ? null
    : `${plural(remainingNodes.length, 'node')} still to replace or upgrade: ${nameList(remainingNodes, MAX_NODES_NAMED)}`;

/** The current waits and other deviations from the spec, without the waits at which the forecast stops. */
export const deviationsOf = ({ meanwhile, stop }: Forecast): readonly string[] =>
  meanwhile.filter((text) => !stop?.waits.some((wait) => text.endsWith(wait)));

/** The length of a forecast: `8 batches`, `12 batches and more`. */
export const describeLength = ({ batches, isCut }: Pick<Forecast, 'batches' | 'isCut'>): string =>
  `${plural(batches.length, 'batch', 'batches')}${isCut ? ' and more' : ''}`;

/** Formats an estimate with only its two largest units, since it is not more precise than that. */
function formatEstimate(ms: number): string {
  const text = describeDuration(ms < 1_000 ? ms : Math.round(ms / 1_000) * 1_000);
  return (text.match(/\d+[a-z]+/g) ?? []).slice(0, 2).join('');
}
