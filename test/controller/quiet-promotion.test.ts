import { expect, it } from 'vitest';
import { EVENTS } from '../../src/base/events.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

it('a normal promotion announces no replacement, and logs no warning', async () => {
  const sim = createSimulatedController();
  sim.declare({ managers: 1, spec: { engine: { version: '28.5.2' } } });
  await sim.keep();
  sim.events.length = 0;
  sim.declare({ managers: 1, spec: { engine: { version: '29.7.2' } } });
  const messages = (await sim.keep()).map(({ status }) => status.because).join('\n');
  expect(messages).toContain('has not been reached by the other managers yet');
  expect(messages).not.toContain('will be replaced');
  expect(sim.events.filter(({ code }) => EVENTS[code].level === 'warn')).toEqual([]);
});
