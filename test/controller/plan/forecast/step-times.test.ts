import { describe, expect, it } from 'vitest';
import { estimateOf, stepMs } from '../../../../src/controller/plan/forecast/forecast.ts';
import type { MachineId, NodeId } from '../../../../src/model/ids.ts';
import type { ForecastStep } from '../../../../src/model/plan.ts';
import type { Durations } from '../../../../src/model/policy/durations.ts';
import type { Step } from '../../../../src/model/step.ts';
import { DEFAULT_SWARM_SECURITY } from '../../../../src/model/swarm/swarm-security.ts';
import { anObserved, aRecord, aService, aSpec, aTask, type SpecOptions } from '../../../support/planner/builders.ts';
import { aSituation, seen } from '../../../support/planner/worlds.ts';

/** How long steps take, and a forecast of them. */

const W1 = 'n-demo-web-0001' as NodeId;
const W2 = 'n-demo-web-0002' as NodeId;
const machine = 'demo-web-0001' as MachineId;
const node = { node: W1, version: 10, hostname: machine, why: 'test' };
const start: Step = { kind: 'start-machine', machine, why: 'test' };
const grow: Step = { kind: 'grow-pool', pool: 'web', count: 1, machines: [], why: 'test' };
const drain: Step = { ...node, kind: 'set-node', availability: 'drain', labels: {} };
const promote: Step = { ...node, kind: 'promote' };
const demote: Step = { ...node, kind: 'demote' };
const remove: Step = { kind: 'remove-machine', machine, why: 'test' };
const forget: Step = { ...node, kind: 'remove-member', force: false };

/** One task runs on W1, one ended on W2. */
const at = aSituation({ managers: 1, web: 2 }, { workers: { web: 2 } });
const tasks = [aTask('shop', W1), aTask('shop', W2, { state: 'complete' })];
const working = seen({ ...at, swarm: { ...at.swarm, services: [aService('shop')], tasks } });
const SECONDS = { ms: 9_000, count: 1 };
const SEEN: Durations = { startup: { ms: 31_000, count: 2 }, drain: SECONDS };

describe('the estimated duration of a step', () => {
  it('comes from observed startups, then the spec, then the measured default when it starts a machine', () => {
    const booting = (spec: SpecOptions['spec'] & object) =>
      anObserved({ record: { ok: true, value: aRecord({ spec: aSpec({ spec }) }) } });
    const simulated = booting({ simulated: { bootTime: '20s' } });
    for (const step of [start, grow]) {
      expect(stepMs(step, simulated, SEEN)).toBe(31_000);
      expect(stepMs(step, simulated, {})).toBe(20_000);
      expect(stepMs(step, booting({ provider: 'local' }), {})).toBe(2_000);
      expect(stepMs(step, anObserved(), {})).toBe(2_000);
    }
  });

  it('comes from observed drains, then the measured default when it drains, and is zero without tasks', () => {
    expect(stepMs(drain, working, SEEN)).toBe(9_000);
    expect(stepMs(drain, working, {})).toBe(5_000);
    expect(stepMs({ ...drain, node: W2 }, working, SEEN)).toBe(0);
    expect(stepMs({ ...drain, availability: 'pause' }, working, SEEN)).toBe(0);
  });

  it.each<[number, Step]>([
    [1_000, promote],
    [1_000, demote],
    [1_000, remove],
    [1_000, { kind: 'ensure-infrastructure', forwardTo: [], why: 'test' }],
    [1_000, { kind: 'force-new-cluster', machine, security: DEFAULT_SWARM_SECURITY, why: 'test' }],
    [1_000, { kind: 'destroy-infrastructure', why: 'test' }],
    [0, forget],
  ])('is the measured %i ms for $kind', (ms, step) => {
    expect(stepMs(step, working, SEEN)).toBe(ms);
  });
});

describe('a forecast', () => {
  /** Steps that are begun together, each with how long it takes. */
  const batch = (marginAfter: number | null, waitMs: number, ...steps: readonly [Step, number][]): ForecastStep[] =>
    steps.map(([step, takesMs]) => ({ ...step, impact: { marginAfter, waitMs, takesMs, blinks: [] } }));

  it('lasts the sum of its batches, each with its wait and its longest step', () => {
    const forecast = [batch(1, 0, [start, 20], [grow, 30], [drain, 0]), batch(1, 500, [drain, 4])];
    expect(estimateOf(forecast, {}, 1)).toEqual({ totalMs: 534, withoutToleranceMs: 0, basis: 'defaults' });
    expect(estimateOf([], {}, 1).totalMs).toBe(0);
  });

  it('completes when the last member is removed, 12.5 s after its machine, unless other steps take longer', () => {
    const removal = batch(1, 0, [remove, 1_000], [drain, 0]);
    const leaving = batch(1, 0, [forget, 0], [drain, 0]);
    const others = (ms: number) => batch(1, 0, [drain, ms]);
    const total = (...forecast: ForecastStep[][]) => estimateOf(forecast, {}, 1).totalMs;
    expect(total(others(300), removal, others(200), leaving)).toBe(13_800);
    expect(total(removal, others(20_000), leaving)).toBe(21_000);
    // With its last machine the swarm is gone, and nobody's list is waited for.
    expect(total(others(300), removal)).toBe(1_300);
  });

  it('reports no fault tolerance from the first to the last manager change when no manager may fail', () => {
    const forecast = (...margins: readonly [number, number, number, number, number]) => {
      const steps = [drain, promote, drain, demote, drain];
      return steps.map((step, i) => batch(margins[i] ?? null, 0, [step, 10 ** i], [start, 0]));
    };
    const without = (margin: number | null, ...margins: Parameters<typeof forecast>) =>
      estimateOf(forecast(...margins), {}, margin).withoutToleranceMs;
    expect(without(0, 0, 0, 0, 0, 0)).toBe(1_110);
    expect(without(1, 1, 1, 1, 1, 1)).toBe(0);
    expect(without(1, 1, 0, 1, 1, 1)).toBe(110);
    expect(without(1, 1, 1, 1, 0, 0)).toBe(1_000);
    expect(without(null, 0, 0, 0, 0, 0)).toBe(0);
    const promotion = [batch(1, 0, [promote, 1_000])];
    expect([0, 1].map((margin) => estimateOf(promotion, {}, margin).withoutToleranceMs)).toEqual([1_000, 0]);
  });

  it('is estimated from observed durations when there are any', () => {
    const basis = (durations: Durations) => estimateOf([], durations, 1).basis;
    expect([basis({}), basis({ startup: SECONDS }), basis({ drain: SECONDS })]).toEqual(['defaults', 'seen', 'seen']);
  });
});
