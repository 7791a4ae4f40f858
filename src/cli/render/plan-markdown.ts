import { SKEP } from '../../model/commands.ts';
import { holdPage } from '../../model/hold.ts';
import type { Difference, Forecast, ForecastStop } from '../../model/plan.ts';
import { plannedCostText } from '../../model/planned-cost.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import type { Planned } from '../../operations/preview/planned.ts';
import { SIMULATED } from '../../report/cluster-branch.ts';
import { printable } from '../../report/printable.ts';
import { visibleForecast } from '../../report/shown-forecast.ts';
import { dayAndTime } from '../../report/time.ts';
import { plural } from '../../report/words.ts';
import {
  describeBatch,
  describeEstimate,
  describeLength,
  describeRemaining,
  deviationsOf,
  finalMarginOf,
} from './forecast-impact.ts';
import { foldSteps, truncateLines } from './plan-text.ts';
import { describeOutcome, describePartialOutcome, isAsDeclared, NO_CHANGES } from './summary.ts';

const MAX_ERRORS_SHOWN = 20;
/** GitHub allows 65,536 characters in a comment. The remainder is reserved for text that a pipeline adds. */
const MAX_COMMENT_CHARS = 60_000;

/**
 * Renders plans as a pull request comment. Untrusted text is formatted as code, so that it cannot inject markup. If the
 * comment is too long, the steps are omitted first, then all details; every cluster is still named.
 * @param errors validation errors in spec files. Without them, a reader of the comment would assume that the plan
 *   is complete
 */
export function planMarkdown(plans: readonly Planned[], errors: readonly string[] = []): readonly string[] {
  const outcome = errors.length > 0 ? `${describePartialOutcome(plans)}. Some files have errors` : headlineOf(plans);
  const title = [`### skep plan: ${outcome}`, ...validationErrorsMarkdown(errors)];
  const truncatedHeader = (omission: string): string[] => [
    ...title,
    '',
    `Too long for a comment: ${omission}. \`${SKEP.plan()}\` shows all.`,
  ];
  const full = [...title, ...plans.flatMap((plan) => clusterMarkdown(plan, true))];
  if (fits(full)) return full;
  const withoutSteps = [
    ...truncatedHeader('the steps are omitted'),
    ...plans.flatMap((plan) => clusterMarkdown(plan, false)),
  ];
  if (fits(withoutSteps)) return withoutSteps;
  const summaries = plans.map((plan) => `* ${clusterHeading(plan)}: ${headlineOf([plan])}`);
  const brief = [...truncatedHeader('each cluster is shown as one line'), '', ...summaries];
  return fits(brief)
    ? brief
    : [...truncatedHeader('only cluster names are listed'), '', plans.map(({ name }) => code(name)).join(', ')];
}

function headlineOf(plans: readonly Planned[]): string {
  const outcome = describeOutcome(plans);
  return outcome === NO_CHANGES && !isAsDeclared(plans)
    ? 'nothing to do now, but the actual state differs from the spec'
    : outcome;
}

function validationErrorsMarkdown(errors: readonly string[]): string[] {
  if (errors.length === 0) return [];
  const omitted = errors.length - MAX_ERRORS_SHOWN;
  return [
    '',
    '**Not in this plan, because it could not be read:**',
    '',
    ...errors.slice(0, MAX_ERRORS_SHOWN).map((line) => `* ${code(line)}`),
    ...(omitted > 0 ? [`* and ${omitted} more`] : []),
  ];
}

const fits = (lines: readonly string[]): boolean => lines.join('\n').length <= MAX_COMMENT_CHARS;

function clusterHeading({ name, provider, location }: Planned): string {
  const badge = isSimulated(provider) ? ` ${SIMULATED}` : '';
  return `${code(name)}${badge} — ${location === null ? 'spec removed' : code(location)}`;
}

function clusterMarkdown(plan: Planned, withForecast: boolean): string[] {
  const forecast = visibleForecast(plan.forecast);
  const lines = ['', `#### ${clusterHeading(plan)}`];
  if (plan.specChanges.length > 0) lines.push('', 'Spec changes:', '', ...diffMarkdown(plan.specChanges));
  for (const text of plan.notCompared) lines.push('', `**Not compared:** ${code(text)}`);
  for (const error of plan.observationErrors) lines.push('', `**Could not observe:** ${code(error)}`);
  for (const warning of plan.warnings) lines.push('', `**Warning:** ${code(warning)}`);
  if (forecast.differences.length > 0) lines.push('', ...diffMarkdown(forecast.differences));
  if (plan.cost) lines.push('', plannedCostText(plan.cost));
  const changes = plan.changeSets ?? [];
  if (changes.length > 0) lines.push('', 'Change sets:', '', ...fenced('', changes));
  if (forecast.batches.length > 0) {
    const steps = forecast.batches.flat().length;
    const size = `${describeLength(forecast)}, ${plural(steps, 'step')}`;
    if (withForecast)
      lines.push(
        '',
        `<details><summary>Forecast: ${size}</summary>`,
        '',
        ...forecastMarkdown(forecast),
        '',
        '</details>',
      );
    else lines.push('', `Forecast: ${size}`);
    for (const text of describeEstimate(forecast, finalMarginOf(forecast))) lines.push('', `* ${text}`);
  }
  if (forecast.stop) lines.push('', ...stopMarkdown(forecast.stop));
  for (const hold of forecast.holds) {
    lines.push(
      '',
      `**Held:** ${code(hold.what)} (${hold.reason})`,
      '',
      `* why: ${code(hold.why)}`,
      `* to resolve: ${code(hold.release)}`,
      `* see ${code(holdPage(hold.reason))}`,
    );
  }
  const deviations = truncateLines(deviationsOf(forecast));
  if (deviations.length > 0) lines.push('', ...deviations.map((text) => `* ${code(text)}`));
  else if (isAsDeclared([plan]) && describeOutcome([plan]) === NO_CHANGES) lines.push('', 'As declared.');
  return [...lines, '', `Digest ${code(forecast.digest)}, observed ${dayAndTime(plan.observedAt, 0)}.`];
}

const diffMarkdown = (differences: readonly Difference[]): string[] =>
  fenced(
    'diff',
    differences.map(({ sign, subject, change }) => `${sign} ${subject}  ${change}`),
  );

function stopMarkdown(stop: ForecastStop): string[] {
  const remaining = describeRemaining(stop);
  const items = [...truncateLines(stop.waits), ...(remaining === null ? [] : [remaining])];
  return [
    '**The forecast stops at a wait, so later steps are unknown:**',
    '',
    ...items.map((text) => `* ${code(text)}`),
  ];
}

function forecastMarkdown(forecast: Forecast): string[] {
  return forecast.batches.flatMap((batch, i) => {
    const steps = foldSteps(batch).map(({ what, why }) => `${code(what)}: ${code(why)}`);
    const summary = describeBatch(batch);
    const lines = summary === '' ? steps : [...steps, `→ ${code(summary)}`];
    return lines.map((line, j) => `${j === 0 ? `${i + 1}.` : '  '} ${line}${'  '}`);
  });
}

/** Wraps text in a code span that the text cannot break out of. */
function code(raw: string): string {
  const text = printable(raw);
  const longest = Math.max(0, ...[...text.matchAll(/`+/g)].map(([run]) => run.length));
  const ticks = '`'.repeat(longest + 1);
  return longest === 0 ? `${ticks}${text}${ticks}` : `${ticks} ${text} ${ticks}`;
}

function fenced(language: string, raw: readonly string[]): string[] {
  const lines = raw.map(printable);
  const longest = Math.max(2, ...lines.flatMap((line) => [...line.matchAll(/`+/g)].map(([run]) => run.length)));
  const fence = '`'.repeat(longest + 1);
  return [`${fence}${language}`, ...lines, fence];
}
