import { expect, it } from 'vitest';
import type { Forecast, ForecastStep } from '../../../src/model/plan.ts';
import { OBSERVATION_ONLY_REASON, type Step } from '../../../src/model/step.ts';
import { isPending, type Planned } from '../../../src/operations/preview/planned.ts';
import { visibleForecast } from '../../../src/report/shown-forecast.ts';
import { aRecord } from '../../support/planner/builders.ts';

const step = (what: Step, waitMs = 0): ForecastStep => ({
  ...what,
  impact: { marginAfter: 1, blinks: [], waitMs, takesMs: 0 },
});
const noted = (waitMs = 0, why = OBSERVATION_ONLY_REASON): ForecastStep =>
  step({ kind: 'write-record', next: aRecord(), seenRevision: 1, why }, waitMs);
const made = (waitMs = 0): ForecastStep => step({ kind: 'destroy-infrastructure', why: 'a test' }, waitMs);
const forecast = (...batches: ForecastStep[][]): Forecast => ({
  batches,
  isCut: false,
  estimate: { totalMs: 0, withoutToleranceMs: 0, basis: 'defaults' },
  holds: [],
  differences: [],
  meanwhile: [],
  digest: '',
});
const shown = (...batches: ForecastStep[][]) =>
  visibleForecast(forecast(...batches)).batches.map((batch) => batch.map(({ kind, impact }) => [kind, impact.waitMs]));

it('the forecast hides bookkeeping steps, but shows the wait before them', () => {
  expect(shown([noted(3_000)], [noted(2_000), made(2_000)], [made()])).toEqual([
    [['destroy-infrastructure', 5_000]],
    [['destroy-infrastructure', 0]],
  ]);
});

it('the forecast shows other writes to the record', () => {
  expect(shown([noted(0, 'its spec was accepted')])).toEqual([[['write-record', 0]]]);
});

it('nothing is pending when only bookkeeping steps remain', () => {
  const planned = { forecast: forecast([noted()]) } as unknown as Planned;
  expect(isPending(planned)).toBe(false);
  expect(isPending({ ...planned, forecast: forecast([noted()], [made()]) })).toBe(true);
});
