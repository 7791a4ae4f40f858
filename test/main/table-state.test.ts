import { expect, it } from 'vitest';
import { type Clock, systemClock } from '../../src/base/clock.ts';
import { systemRandom } from '../../src/base/random.ts';
import { openTableState } from '../../src/main/table-state.ts';

it('the table state leaves no timer that prevents a command from exiting', async () => {
  const waits: (AbortSignal | undefined)[] = [];
  const clock: Clock = {
    ...systemClock,
    sleep(ms, signal) {
      waits.push(signal);
      return systemClock.sleep(ms, signal);
    },
  };
  await openTableState('skep', 'ops', { clock, random: systemRandom, version: '0.5.0' }).close();
  expect(waits.map((signal) => signal?.aborted)).toEqual([true]);
});
