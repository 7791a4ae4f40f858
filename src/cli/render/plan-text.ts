import { holdPage } from '../../model/hold.ts';
import type { Difference, ForecastHold, ForecastStep, ForecastStop } from '../../model/plan.ts';
import { plannedCostText } from '../../model/planned-cost.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import { describeStepPresent, type Step } from '../../model/step.ts';
import type { Planned } from '../../operations/preview/planned.ts';
import { SIMULATED } from '../../report/cluster-branch.ts';
import type { Paint, Tone } from '../../report/paint.ts';
import { printable } from '../../report/printable.ts';
import { visibleForecast } from '../../report/shown-forecast.ts';
import { dayAndTime } from '../../report/time.ts';
import { columnsOf, wrap, wrapAround } from '../../report/wrap.ts';
import {
  describeBatch,
  describeEstimate,
  describeLength,
  describeRemaining,
  deviationsOf,
  finalMarginOf,
} from './forecast-impact.ts';
import { describeOutcome, describePartialOutcome, isAsDeclared, NO_CHANGES } from './summary.ts';

const SIGN_TONE: Record<Difference['sign'], Tone> = { '+': 'good', '-': 'bad', '~': 'warn', '!': 'bad' };
/** Maximum number of lines for the steps of a batch that differ only in their subject. */
const MAX_SIMILAR_SHOWN = 6;

/**
 * The output of `skep plan`: each cluster's changed fields, diff, forecast, holds and digest, followed by the totals.
 * @param isPartial some files have errors, so the plan may not cover everything that is declared
 */
export function planText(plans: readonly Planned[], width: number, paint: Paint, isPartial = false): readonly string[] {
  const outcome = describeOutcome(plans);
  const noChangesText = isAsDeclared(plans)
    ? 'No changes: everything is as declared.'
    : 'Nothing to do now, but the actual state differs from the spec: see above.';
  const fullSummary = outcome === NO_CHANGES ? noChangesText : `Plan: ${outcome}.`;
  const summary = isPartial
    ? `Plan: ${describePartialOutcome(plans)}. Some files have errors, see above.`
    : fullSummary;
  return [...plans.flatMap((plan) => [...clusterText(plan, width, paint), '']), ...wrap(summary, width)];
}

function clusterText(plan: Planned, width: number, paint: Paint): string[] {
  const forecast = visibleForecast(plan.forecast);
  const fold = (prefix: string, text: string, tone: Tone = 'plain'): string[] =>
    wrapAround(plan.awsCommands ?? [], printable(text), width - columnsOf(prefix)).map((line, i) =>
      i === 0 ? paint(tone, prefix) + line : ' '.repeat(columnsOf(prefix)) + line,
    );
  const providerLabel = isSimulated(plan.provider) ? SIMULATED : plan.provider;
  const lines = fold('', `${plan.name}  ${providerLabel}  ${plan.location ?? 'spec removed'}`);
  if (plan.specChanges.length > 0) lines.push('  Spec changes:', ...differencesText(plan.specChanges, fold), '');
  for (const text of plan.notCompared) lines.push(...fold('  ? ', `not compared: ${text}`, 'warn'));
  for (const error of plan.observationErrors) lines.push(...fold('  ✗ ', `could not observe: ${error}`, 'bad'));
  lines.push(...differencesText(forecast.differences, fold));
  for (const text of plan.changeSets ?? []) lines.push(...fold('  Δ ', text));
  if (plan.cost) lines.push(...fold('  ', plannedCostText(plan.cost)));
  for (const warning of plan.warnings) lines.push(...fold('  ! ', warning, 'warn'));
  if (forecast.batches.length > 0) {
    lines.push('', `  Forecast, ${describeLength(forecast)}:`);
    for (const [i, batch] of forecast.batches.entries()) lines.push(...batchText(batch, i + 1, fold));
    for (const text of describeEstimate(forecast, finalMarginOf(forecast))) lines.push(...fold('  ', text));
  }
  if (forecast.stop) lines.push('', ...stopText(forecast.stop, fold));
  if (forecast.holds.length > 0) lines.push('', '  Held:', ...forecast.holds.flatMap((hold) => holdText(hold, fold)));
  const deviations = truncateLines(deviationsOf(forecast));
  lines.push(...deviations.flatMap((text) => fold('  ! ', text, 'warn')));
  if (isAsDeclared([plan]) && describeOutcome([plan]) === NO_CHANGES) lines.push('  As declared.');
  lines.push('', ...fold('  ', `digest ${forecast.digest}, observed ${dayAndTime(plan.observedAt)}`));
  return lines.filter((line, i) => line !== '' || lines[i - 1] !== '');
}

/** Truncates a long list of lines and adds the number omitted. */
export function truncateLines(lines: readonly string[]): readonly string[] {
  const omitted = lines.length - MAX_SIMILAR_SHOWN;
  return omitted > 1 ? [...lines.slice(0, MAX_SIMILAR_SHOWN), `and ${omitted} more like these`] : lines;
}

type Fold = (prefix: string, text: string, tone?: Tone) => string[];

const differencesText = (differences: readonly Difference[], fold: Fold): string[] =>
  differences.flatMap(({ sign, subject, change }) => fold(`  ${sign} `, `${subject}  ${change}`, SIGN_TONE[sign]));

function stopText(stop: ForecastStop, fold: Fold): string[] {
  const remaining = describeRemaining(stop);
  return [
    '  The forecast stops at a wait, so later steps are unknown:',
    ...truncateLines(stop.waits).flatMap((wait) => fold('  ? ', wait, 'warn')),
    ...(remaining === null ? [] : fold('  ', remaining)),
  ];
}

function batchText(batch: readonly ForecastStep[], number: number, fold: Fold): string[] {
  const label = `${String(number).padStart(3)}. `;
  const steps = foldSteps(batch).flatMap(({ what, why }, i) => fold(i === 0 ? label : '     ', `${what}  (${why})`));
  const summary = describeBatch(batch);
  return summary === '' ? steps : [...steps, ...fold('     → ', summary)];
}

/** Returns one line per step. A long run of similar steps is truncated, with the number omitted. */
export function foldSteps(batch: readonly Step[]): readonly { readonly what: string; readonly why: string }[] {
  const groups = new Map<string, Step[]>();
  for (const step of batch) {
    const key = `${step.kind}\n${step.why}`;
    groups.set(key, [...(groups.get(key) ?? []), step]);
  }
  return [...groups.values()].flatMap((group) => {
    const shown = group.length <= MAX_SIMILAR_SHOWN ? group : group.slice(0, MAX_SIMILAR_SHOWN - 1);
    const lines = shown.map((step) => ({ what: describeStepPresent(step), why: step.why }));
    const [first] = group;
    const omitted = group.length - shown.length;
    return omitted > 0 && first ? [...lines, { what: `and ${omitted} more like these`, why: first.why }] : lines;
  });
}

function holdText(hold: ForecastHold, fold: Fold): string[] {
  return [
    ...fold('  ! ', `${hold.what}  ${hold.reason}`, 'warn'),
    ...fold('      ', `why: ${hold.why}`),
    ...fold('      ', `to resolve: ${hold.release}`),
    ...fold('      ', `see ${holdPage(hold.reason)}`),
  ];
}
