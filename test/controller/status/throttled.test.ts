import { describe, expect, it } from 'vitest';
import { delayOf } from '../../../src/controller/loop/workers.ts';
import type { Problem } from '../../../src/model/problem.ts';
import type { Call } from '../../../src/providers/simulated/faults.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';

const THROTTLED: Problem = { kind: 'throttled', retryAfterMs: 5_000 };

/** A cluster that is Ready, and calls that are told to wait from then on. */
async function aReadyCluster(problem = THROTTLED) {
  let isPutOff = (_: Call): boolean => false;
  const faults = {
    before: (call: Call) => (isPutOff(call) ? ({ kind: 'refuse', problem } as const) : null),
  };
  const sim = createSimulatedController(1, { faults });
  sim.declare({ workers: { web: 1 } });
  await sim.keep();
  await sim.pass();
  const putOff = (which: typeof isPutOff) => {
    isPutOff = which;
  };
  return { sim, putOff };
}

describe('a rate-limited observation', () => {
  it.each(['infrastructure', 'swarm', 'records'] as const)('leaves a Ready cluster unchanged: %s', async (port) => {
    const { sim, putOff } = await aReadyCluster();
    const { phase, conditions } = sim.status().status;
    expect(phase).toBe('Ready');
    putOff((call) => call.port === port);
    for (const waited of [0, 299_000]) {
      await sim.clock.step(waited);
      expect(await sim.pass()).toMatchObject({ failed: true, nextMs: 5_000, rest: null });
      const { status } = sim.status();
      expect([status.phase, status.conditions]).toEqual([
        phase,
        [...conditions.slice(0, -1), expect.objectContaining({ type: 'Healthy', status: 'Unknown' })],
      ]);
      expect(status.because).toMatch(
        /^everything is as declared, as last observed; waiting because skep is being rate limited; next check at /,
      );
    }
    await sim.clock.step(1_000);
    await sim.pass();
    expect(sim.status().status.phase).toBe('Degraded');
    putOff(() => false);
    await sim.pass();
    expect(sim.status().status).toMatchObject({ phase: 'Ready', because: 'everything is as declared.' });
  });

  it.each([
    ['a cloud that gives a retry time', { what: 'plover is busy: too many requests' }, 15_000, 15_000],
    ['a cloud that gives no retry time', { what: 'plover is busy: too many requests' }, 0, 50_000],
    ['an unnamed source', {}, 15_000, 50_000],
  ])(
    'names the source of the limit, and retries when it expires, however often: %s',
    async (_, who, retryAfterMs, delayMs) => {
      const { sim, putOff } = await aReadyCluster({ kind: 'throttled', retryAfterMs, ...who });
      putOff((call) => call.port === 'infrastructure');
      expect(delayOf(await sim.pass(), 50_000)).toBe(delayMs);
      expect(sim.status().status.because).toContain(
        `waiting because ${'what' in who ? who.what : 'skep is being rate limited'}`,
      );
    },
  );

  it('leaves a held cluster held, with the same holds', async () => {
    const { sim, putOff } = await aReadyCluster();
    sim.declare({ workers: { web: 1 }, spec: { paused: true } });
    for (let i = 0; i < 3; i++) await sim.pass();
    const { holds, conditions } = sim.status().status;
    expect(holds).toHaveLength(1);
    putOff((call) => call.port === 'infrastructure');
    await sim.pass();
    expect(sim.status().status).toMatchObject({ phase: 'Paused', holds, conditions });
  });

  it('does not hide a pending spec change', async () => {
    const { sim, putOff } = await aReadyCluster();
    putOff((call) => call.port === 'infrastructure');
    sim.declare({ workers: { web: 2 } });
    await sim.pass();
    expect(sim.status().status.phase).toBe('Updating');
  });
});

it('a rate-limited record write is reported, and leaves the cluster Ready', async () => {
  const { sim, putOff } = await aReadyCluster();
  sim.declare({ workers: { web: 1 }, spec: { rollout: { settle: '31s' } } });
  putOff((call) => call.port === 'records' && call.method !== 'read');
  await sim.pass();
  const { phase, because } = sim.status().status;
  expect(phase).toBe('Ready');
  expect(because).toMatch(/; waiting to .* rate limited and must wait 5 s\.$/);
});
