import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { explainText } from '../../../src/cli/render/explain.ts';
import { planMarkdown } from '../../../src/cli/render/plan-markdown.ts';
import { planText } from '../../../src/cli/render/plan-text.ts';
import { clearedBy } from '../../../src/model/diagnosis.ts';
import type { NodeId } from '../../../src/model/ids.ts';
import type { Forecast, ForecastEstimate, ForecastStep, StepImpact } from '../../../src/model/plan.ts';
import { OBSERVATION_ONLY_REASON } from '../../../src/model/step.ts';
import type { Planned } from '../../../src/operations/preview/planned.ts';
import { noPaint } from '../../../src/report/paint.ts';
import { dayAndTime, timeOfDay } from '../../../src/report/time.ts';
import { aStatus } from '../support/status-builder.ts';

const NOTE: StepImpact = { marginAfter: 1, blinks: [], waitMs: 0, takesMs: 0 };
const member = { node: 'n1' as NodeId, version: 1, hostname: 'demo-web-x1y2' };
const drain = (impact: Partial<StepImpact>): ForecastStep => ({
  ...member,
  kind: 'set-node',
  availability: 'drain',
  labels: {},
  why: 'web: 2 declared, 3 present',
  impact: { ...NOTE, ...impact },
});
const promote: ForecastStep = {
  ...member,
  kind: 'promote',
  why: 'managers: 3 declared, 3 present',
  impact: { ...NOTE, takesMs: 1_000 },
};
const ESTIMATE: ForecastEstimate = { totalMs: 161_400, withoutToleranceMs: 0, basis: 'seen' };

function planned(batches: Forecast['batches'], estimate: Partial<ForecastEstimate> = {}, isCut = false): Planned {
  const forecast: Forecast = {
    batches,
    isCut,
    estimate: { ...ESTIMATE, ...estimate },
    holds: [],
    differences: [],
    meanwhile: [],
    digest: 'd',
  };
  return {
    name: 'demo',
    provider: 'local',
    location: 'demo.yaml:1',
    specChanges: [],
    notCompared: [],
    warnings: [],
    forecast,
    observedAt: 0,
    observationErrors: [],
  };
}
const text = (plan: Planned, width = 80): string[] => [...planText([plan], width, noPaint)];
const SERVICES = ['shop', 'api', 'search', 'mail', 'cart', 'pay'];

it('the totals of a plan count its holds', () => {
  const plan = planned([[promote]]);
  const hold = {
    reason: 'ReplacementHeld',
    what: 'upgrade s1',
    why: 'no such version',
    ...clearedBy('edit it'),
  } as const;
  const held = { ...plan, forecast: { ...plan.forecast, holds: [hold] } };
  expect(text(held).at(-1)).toBe('Plan: 0 to create, 1 to change, 0 to remove, 1 held.');
  expect(planMarkdown([{ ...held, notCompared: ['engines'] }])[0]).toBe(
    '### skep plan: at least 1 to change, 1 held (not everything could be compared)',
  );
});

it('a forecast lists only the first few of many waits', () => {
  const meanwhile = Array.from({ length: 17 }, (_, i) => `waits: node ${i}`);
  const many = { ...planned([]), forecast: { ...planned([]).forecast, meanwhile } };
  for (const lines of [planText([many], 80, noPaint), planMarkdown([many])]) {
    expect(lines.filter((line) => line.includes('waits: node'))).toHaveLength(6);
    expect(lines.join('\n')).toContain('and 11 more like these');
  }
});

it('a plan without steps does not report that everything is as declared during a wait or after a manual change', () => {
  const plan = planned([]);
  const drained = {
    ...plan,
    forecast: { ...plan.forecast, meanwhile: ['node demo-web-x1y2: availability is drain by hand'] },
  };
  expect(text(plan)).toContain('No changes: everything is as declared.');
  expect(text(drained).join('\n')).not.toMatch(/as declared\.|As declared/);
  expect(text(drained)).toContain('  ! node demo-web-x1y2: availability is drain by hand');
  expect(planMarkdown([drained])).toContain('* `node demo-web-x1y2: availability is drain by hand`');
});

describe('the impact of a step', () => {
  it('is shown on one line under its batch', () => {
    const forecast = [[drain({ waitMs: 30_000, takesMs: 12_300, blinks: ['shop'] })], [promote], [drain({})]];
    expect(text(planned(forecast)).slice(2, -5)).toEqual([
      '  Forecast, 3 batches:',
      '  1. drains demo-web-x1y2  (web: 2 declared, 3 present)',
      '     → after 30s, takes about 12s, shop interrupted',
      '  2. promotes demo-web-x1y2  (managers: 3 declared, 3 present)',
      '     → manager fault tolerance 1 afterwards',
      '  3. drains demo-web-x1y2  (web: 2 declared, 3 present)',
    ]);
  });

  it('is totaled at the end, with the time spent without fault tolerance', () => {
    const lines = text(planned([[promote]], { withoutToleranceMs: 64_000 }));
    expect(lines).toContain('  about 2m41s in total, estimated from earlier steps in this cluster');
    expect(lines).toContain('  1m4s of that without fault tolerance: if a manager fails then, quorum is lost');
  });

  it('says that the cluster ends without fault tolerance, instead of a time', () => {
    const demote: ForecastStep = { ...promote, kind: 'demote', impact: { ...NOTE, marginAfter: 0 } };
    const lines = text(planned([[demote]], { withoutToleranceMs: 1_000 })).join('\n');
    expect(lines).toContain('the cluster ends without fault tolerance');
    expect(lines).not.toContain('1s of that');
  });

  it('is marked as a lower bound when the forecast is truncated, and as an estimate without history', () => {
    const lines = text(planned([[promote]], { basis: 'defaults' }, true));
    expect(lines).toContain('  Forecast, 1 batch and more:');
    expect(lines).toContain('  more than 2m41s in total, estimated from defaults: no earlier steps are known');
  });

  it.each([40, 80, 200])('fits in %i columns, however many services have brief outages', (width) => {
    const lines = text(planned([[drain({ waitMs: 5_400_000, takesMs: 12_000, blinks: SERVICES })]]), width);
    expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(width);
    const all = lines.map((line) => line.trim()).join(' ');
    expect(all).toContain('→ after 1h30m, takes about 12s, shop, api, search, mail and 2 more interrupted');
  });

  it('is summarized by skep explain from the status file', () => {
    const step = { kind: 'promote', what: 'promote demo-managers-x1y2', why: 'managers: 1 declared, 1 present' };
    const estimate = { ...ESTIMATE, withoutToleranceMs: 2_000, isCut: false };
    const impact = { kind: 'write-record', what: 'update the cluster record', why: OBSERVATION_ONLY_REASON };
    const forecast = [impact, step, impact, step];
    const file = aStatus('demo', { plan: { digest: 'd', nextBatch: [impact, step], road: forecast, estimate } });
    const lines = explainText(file, { now: 0, alive: true }, 80, noPaint);
    expect(lines).toContain('  * about 2m41s in total, estimated from earlier steps in this cluster');
    expect(lines).toContain('  * then 1 more (skep plan shows all)');
    expect(lines.join()).not.toContain('update the cluster record');
    expect(lines).toContain('  * 2s of that without fault tolerance: if a manager fails then, quorum is lost');
  });

  it('is formatted as code in Markdown, so that a service name is not parsed as markup', () => {
    const plan = planned([[drain({ blinks: ['<b>`'] })]], { withoutToleranceMs: 2_000 });
    const lines = planMarkdown([plan]);
    expect(lines).toContain('   → `` <b>` interrupted ``  ');
    expect(lines).toContain('* about 2m41s in total, estimated from earlier steps in this cluster');
  });

  it('prints equal changes once, and names the unchanged clusters in one line', () => {
    const specChanges = [{ sign: '~', subject: 'engine.version', change: '28.5 → 29.8' }] as const;
    const changed = ['a', 'b', 'c'].map((name, i) => ({
      ...planned([[drain({})]], { totalMs: 60_000 * (i + 1) }),
      name,
      specChanges,
    }));
    const plans = [
      ...['x', 'y'].map((name) => ({ ...planned([]), name })),
      ...changed.map((plan) => (plan.name === 'c' ? { ...plan, warnings: ['only here'] } : plan)),
    ];
    const lines = planMarkdown(plans).filter((line) => /^(####|~|\*\*|As)/.test(line));
    expect(lines).toEqual([
      '#### 3 clusters: `a`, `b`, `c`',
      '~ engine.version  28.5 → 29.8',
      '**For `a`, `b`:**',
      '**For `c`:**',
      '**Warning:** `only here`',
      expect.stringMatching(/^As declared: `x`, `y` \(observed /),
    ]);
  });

  it.each([
    [30, 18, '### skep plan', '`web-29`', '<details>'],
    [60, 80, 'the steps are omitted', '`web-59`', 'Forecast: 80 batches'],
    [2_000, 1, 'only the totals', '* `web-0`, `web-1`', '`web-1999`: 0 to create, 1 to change'],
  ])('fits in a pull request comment: %s clusters with %s batches, %s', (clusters, batches, ...said) => {
    const forecast = Array.from({ length: batches }, (_, i) => [drain({ blinks: [`service-${i}`] })]);
    const plans = Array.from({ length: clusters }, (_, i) => ({
      ...planned(forecast),
      name: `web-${i}`,
      warnings: [`${i}`],
    }));
    const text = planMarkdown(plans).join('\n');
    expect(text.length).toBeLessThan(65_536);
    for (const words of said) expect(text).toContain(words);
    for (const { name } of plans) expect(text).toContain(`\`${name}\``);
  });
});

describe('a time', () => {
  const at = Date.UTC(2026, 10, 21, 23, 2, 11);
  it.each([
    [0, '2026-11-21 23:02:11 UTC', '23:02:11Z'],
    [60, '2026-11-22 00:02:11 UTC+01:00', '00:02:11+01:00'],
    [-210, '2026-11-21 19:32:11 UTC-03:30', '19:32:11-03:30'],
  ])('includes its time zone at a UTC offset of %s minutes', (minutesEast, text, short) => {
    expect(dayAndTime(at, minutesEast)).toBe(text);
    expect(timeOfDay(at, minutesEast)).toBe(short);
  });

  it('is replaced by a truncated list of errors in Markdown when files are invalid', () => {
    const errors = Array.from({ length: 30 }, (_, i) => `a.yaml:${i}:1: bad`);
    const text = planMarkdown([{ ...planned([]) }], errors).join('\n');
    expect(text).toContain('* `a.yaml:0:1: bad`');
    expect(text).toContain('* and 10 more');
  });

  it('is in UTC in Markdown, wherever the pipeline runs', () => {
    vi.stubEnv('TZ', 'Asia/Tokyo');
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(dayAndTime(at)).toBe('2026-11-22 08:02:11 UTC+09:00');
    expect(planMarkdown([{ ...planned([]), observedAt: at }]).at(-1)).toContain('observed 2026-11-21 23:02:11 UTC');
  });
});
