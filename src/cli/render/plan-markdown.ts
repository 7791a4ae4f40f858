import { groupedBy } from '../../base/grouped-by.ts';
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
  const full = [...title, ...fleetMarkdown(plans, true)];
  if (fits(full)) return full;
  const withoutSteps = [...truncatedHeader('the steps are omitted'), ...fleetMarkdown(plans, false)];
  if (fits(withoutSteps)) return withoutSteps;
  const outcomes = [...groupedBy(plans, (plan) => headlineOf([plan]))];
  const summaries = outcomes.map(([text, group]) => `* ${namesOf(group)}: ${text}`);
  return [...truncatedHeader('only the totals of each cluster are shown'), '', ...summaries];
}

/** Prints equal changes once, and then names the unchanged clusters in one line. */
function fleetMarkdown(plans: readonly Planned[], withSteps: boolean): string[] {
  const unchanged = plans.filter(
    (plan) => isAsDeclared([plan]) && describeOutcome([plan]) === NO_CHANGES && changesMarkdown(plan).length === 0,
  );
  const changed = plans.filter((plan) => !unchanged.includes(plan));
  const groups = groupedBy(changed, (plan) => JSON.stringify([plan.location === null, changesMarkdown(plan)]));
  const notes = [...groupedBy(unchanged, (plan) => effectsMarkdown(plan, false).join('\n'))].flatMap(([text, group]) =>
    text === '' ? [] : ['', `**For ${namesOf(group)}:**`, ...text.split('\n')],
  );
  return [
    ...[...groups.values()].flatMap((group) => groupMarkdown(group, withSteps)),
    ...(unchanged.length > 0 ? ['', `As declared: ${namesOf(unchanged)} (${describeObservation(unchanged)}).`] : []),
    ...notes,
  ];
}

/** Clusters with the same changes. Their steps name their own machines, so only those of the first are shown. */
function groupMarkdown(plans: readonly Planned[], withSteps: boolean): string[] {
  const [first, ...others] = plans;
  if (!first) return [];
  const removal = first.location === null ? ' — specs removed' : '';
  const heading =
    others.length === 0 ? clusterHeading(first) : `${plural(plans.length, 'cluster')}: ${namesOf(plans)}${removal}`;
  // Each cluster estimates its duration from its own history.
  const keyOf = (plan: Planned) => effectsMarkdown(withoutDurations(plan), false).join('\n');
  const variants = [...groupedBy(plans, keyOf).values()];
  const effects = variants.flatMap((variant) => {
    const [example = first] = variant;
    const lines = effectsMarkdown(example, withSteps, variant.length > 1);
    return variants.length > 1 && lines.length > 0 ? ['', `**For ${namesOf(variant)}:**`, ...lines] : lines;
  });
  const digests = plans.map(({ forecast }) => code(visibleForecast(forecast).digest)).join(', ');
  const footer = `${others.length === 0 ? 'Digest' : 'Digests'} ${digests}, ${describeObservation(plans)}.`;
  return ['', `#### ${heading}`, ...changesMarkdown(first), ...effects, '', footer];
}

function withoutDurations({ forecast, ...plan }: Planned): Planned {
  const { estimate } = forecast;
  const rounded = estimate && { ...estimate, totalMs: 0, withoutToleranceMs: Math.sign(estimate.withoutToleranceMs) };
  return { ...plan, forecast: { ...forecast, ...(rounded && { estimate: rounded }) } };
}

const nameOf = ({ name, provider }: Planned): string => `${code(name)}${isSimulated(provider) ? ` ${SIMULATED}` : ''}`;
const namesOf = (plans: readonly Planned[]): string => plans.map(nameOf).join(', ');

/** The oldest observation counts. */
const describeObservation = (plans: readonly Planned[]): string =>
  `observed ${dayAndTime(Math.min(...plans.map(({ observedAt }) => observedAt)), 0)}`;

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

const clusterHeading = (plan: Planned): string =>
  `${nameOf(plan)} — ${plan.location === null ? 'spec removed' : code(plan.location)}`;

/** The edit of the spec, or else the differences. One edit makes other differences in clusters of other sizes. */
function changesMarkdown(plan: Planned): string[] {
  const { specChanges } = plan;
  return specChanges.length > 0 ? ['', 'Spec changes:', '', ...diffMarkdown(specChanges)] : differencesMarkdown(plan);
}

function differencesMarkdown({ forecast }: Planned): string[] {
  const { differences } = visibleForecast(forecast);
  return differences.length > 0 ? ['', ...diffMarkdown(differences)] : [];
}

/** @param isExample the lines stand for other clusters too */
function effectsMarkdown(plan: Planned, withForecast: boolean, isExample = false): string[] {
  const forecast = visibleForecast(plan.forecast);
  const lines = plan.specChanges.length > 0 ? differencesMarkdown(plan) : [];
  for (const text of plan.notCompared) lines.push('', `**Not compared:** ${code(text)}`);
  for (const error of plan.observationErrors) lines.push('', `**Could not observe:** ${code(error)}`);
  for (const warning of plan.warnings) lines.push('', `**Warning:** ${code(warning)}`);
  if (plan.cost) lines.push('', plannedCostText(plan.cost));
  const changes = plan.changeSets ?? [];
  if (changes.length > 0) lines.push('', 'Change sets:', '', ...fenced('', changes));
  if (forecast.batches.length > 0) {
    const steps = forecast.batches.flat().length;
    const size = `${describeLength(forecast)}, ${plural(steps, 'step')}`;
    if (withForecast)
      lines.push(
        '',
        `<details><summary>Forecast${isExample ? ` for each, such as ${plan.name}` : ''}: ${size}</summary>`,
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
  return lines;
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
