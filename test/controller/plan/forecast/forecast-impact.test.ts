import { describe, expect, it } from 'vitest';
import { FORECAST_WORK, makeForecast } from '../../../../src/controller/plan/forecast/forecast.ts';
import { fromIsoTime } from '../../../../src/model/iso-time.ts';
import type { Forecast } from '../../../../src/model/plan.ts';
import type { ClusterRecord } from '../../../../src/model/record.ts';
import { aDesired, anObserved, aService, aTask } from '../../../support/planner/builders.ts';
import { aSituation, FACTS, seen } from '../../../support/planner/worlds.ts';

const NEWER = { engine: { config: { debug: true } } };
interface Overrides {
  readonly managers: 1 | 3;
  readonly web: number;
  readonly spec?: Readonly<Record<string, unknown>>;
  readonly record?: Partial<ClusterRecord>;
  readonly now?: number;
  readonly work?: number;
}

/** The forecast of an upgrade of every node; on each worker run a task of `shop` and one of `api`, which is moved start-first. */
function upgrade({ managers, web, spec = {}, record = {}, now, work }: Overrides): Forecast {
  const at = aSituation({ managers, web }, { managers, workers: { web } }, record);
  const services = [aService('shop', { replicas: web }), aService('api', { labels: { 'skep.drain': 'surge' } })];
  const workers = at.swarm.members.filter((m) => m.role === 'worker');
  const tasks = workers.flatMap((m) => [aTask('shop', m.id), aTask('api', m.id)]);
  const desired = aDesired({ managers, workers: { web }, spec: { ...NEWER, ...spec } });
  const observed = seen({ ...at, swarm: { ...at.swarm, services, tasks } }, now === undefined ? {} : { now });
  return makeForecast({ kind: 'document', desired }, observed, FACTS, work);
}
const steps = (forecast: Forecast) => forecast.batches.flat();
const waits = (forecast: Forecast) =>
  forecast.batches.map(([first]) => first?.impact.waitMs ?? 0).filter((ms) => ms > 0);

describe('the forecast of an upgrade', () => {
  it('runs to completion, with one settle period per node after the first, during which machines boot', () => {
    const forecast = upgrade({ managers: 3, web: 2 });
    expect(steps(forecast).filter((s) => s.kind === 'remove-machine')).toHaveLength(5);
    expect(forecast.isCut).toBe(false);
    // The canary settles alone.
    expect(waits(forecast)).toEqual([30_000, 28_000, 28_000, 28_000]);
    expect(waits(upgrade({ managers: 3, web: 2, spec: { rollout: { settle: '0s' } } }))).toEqual([]);
  });

  it('reports manager fault tolerance after every step, which never drops to zero with three managers', () => {
    const forecast = upgrade({ managers: 3, web: 1 });
    expect(Math.min(...steps(forecast).map(({ impact }) => impact.marginAfter ?? -1))).toBe(1);
    expect(forecast.estimate.withoutToleranceMs).toBe(0);
  });

  it('reports no period without fault tolerance for a cluster that does not exist yet', () => {
    const desired = aDesired({ managers: 3 });
    const forecast = makeForecast({ kind: 'document', desired }, anObserved(), FACTS);
    expect(steps(forecast).map((s) => s.kind)).toContain('promote');
    expect(steps(forecast)[0]?.impact.marginAfter).toBeNull();
    expect(forecast.estimate.withoutToleranceMs).toBe(0);
  });

  it('reports how long there is no fault tolerance while a single manager is replaced', () => {
    const forecast = upgrade({ managers: 1, web: 1 });
    const changes = steps(forecast).filter((s) => s.kind === 'promote' || s.kind === 'demote');
    expect(changes.map(({ kind, impact }) => [kind, impact.marginAfter])).toEqual([
      ['promote', 0],
      ['demote', 0],
    ]);
    expect(forecast.estimate.withoutToleranceMs).toBe(2_000);
  });

  it('lists a service as interrupted only if a drain takes its last task', () => {
    const interrupted = (web: number) =>
      steps(upgrade({ managers: 1, web })).flatMap((s) => s.impact.blinks.map((name) => [s.kind, name]));
    expect([interrupted(1), interrupted(2)]).toEqual([[['set-node', 'shop']], []]);
  });

  it('is estimated from observed durations, falling back to bootTime and defaults', () => {
    const guess = upgrade({ managers: 1, web: 1, spec: { simulated: { bootTime: '20s' } } }).estimate;
    const durations = { startup: { ms: 3_000, count: 2 }, drain: { ms: 1_500, count: 1 } };
    const known = upgrade({ managers: 1, web: 1, record: { durations } }).estimate;
    const settle = 30_000;
    // Two machines removed, one promotion, one demotion; the last member leaves 12.5 s after its machine.
    const rest = 4 * 1_000 + 12_500;
    expect(guess).toMatchObject({ basis: 'defaults', totalMs: settle + rest + 2 * 20_000 + 5_000 });
    expect(known).toMatchObject({ basis: 'seen', totalMs: settle + rest + 2 * 3_000 + 1_500 });
  });

  it('waits for the maintenance window in which it starts', () => {
    const maintenance = { timeZone: 'UTC', windows: [{ start: '0 2 * * *', duration: '3h' }] };
    const now = fromIsoTime('2026-06-01T00:30:00Z');
    const forecast = upgrade({ managers: 1, web: 1, spec: { maintenance }, now });
    expect(waits(forecast)).toEqual([90 * 60_000, 30_000]);
    expect(forecast.holds.map((h) => h.reason)).toContain('OutsideWindow');
    expect(steps(forecast).filter((s) => s.kind === 'remove-machine')).toHaveLength(2);
  });

  it('is truncated when too long, and reports that', () => {
    const forecast = upgrade({ managers: 3, web: 20, work: FORECAST_WORK.forStatus / 10 });
    expect(forecast.isCut).toBe(true);
    expect(forecast.batches.length).toBeLessThan(30);
  });
});
