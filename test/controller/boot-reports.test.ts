import { expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import type { InfrastructureView } from '../../src/model/observed.ts';
import type { Faults } from '../../src/providers/simulated/faults.ts';
import { createFakeClock } from '../support/fake-clock.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

const MINUTE = 60_000;
const SAID = 'its boot failed at "agent": FAILED';

it.each([1, 9])(
  'a boot that fails after %i minutes is reported within seconds, regardless of the resync period',
  async (minutes) => {
    const clock = createFakeClock();
    const failsAt = clock.now() + minutes * MINUTE + 1;
    /** No machine ever gets beyond its boot, and from that time on each says why. */
    const booting = (view: InfrastructureView): InfrastructureView => ({
      ...view,
      machines: view.machines.map((machine) => ({
        ...machine,
        state: 'booting',
        engine: null,
        detail: clock.now() < failsAt ? null : SAID,
      })),
    });
    const faults: Faults = {
      before: ({ port, method }) =>
        port === 'infrastructure' && method === 'observe'
          ? { kind: 'edit', edit: (seen) => (seen.ok ? ok(booting(seen.value as InfrastructureView)) : seen) }
          : null,
    };
    const sim = createSimulatedController(1, { clock, faults });
    sim.declare({ managers: 1, workers: {} });
    for (;;) {
      const { nextMs } = await sim.pass();
      if (sim.status().status.because.includes(SAID)) break;
      expect(clock.now()).toBeLessThan(failsAt + MINUTE);
      await clock.step(nextMs ?? MINUTE);
    }
    expect(sim.status().status.nodes[0]?.message).toBe(SAID);
    expect(clock.now() - failsAt).toBeLessThan(5_000);
  },
);
