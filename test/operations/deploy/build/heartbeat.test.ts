import { expect, it } from 'vitest';
import { withHeartbeat } from '../../../../src/operations/deploy/build/heartbeat.ts';
import { createFakeClock } from '../../../support/fake-clock.ts';

it.each([
  [true, ['Exporting (3 s)', 'Exporting (8 s)', 'Exporting (11 s)']],
  [false, []],
])('a step of 12 s that prints once, on a terminal: %s, is reported as %j', async (isTerminal, expected) => {
  const clock = createFakeClock();
  const lines: string[] = [];
  const warn = (text: string | readonly string[]) => void lines.push(...[text].flat());
  const step = withHeartbeat(
    { clock, warn, isTerminal },
    () => ['Exporting'],
    async (onOutput) => {
      await clock.sleep(5_000);
      onOutput();
      await clock.sleep(7_000);
      return 'done';
    },
  );
  await clock.step(60_000);
  expect([await step, lines]).toEqual(['done', expected]);
});
