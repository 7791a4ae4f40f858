import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';

it.each([30, 400])('the clock sleeps for %i days, beyond the limit of a Node.js timer', async (days) => {
  const stop = new AbortController();
  const sleeping = systemClock.sleep(days * 24 * 3_600_000, stop.signal).then(
    () => 'woke',
    () => 'stopped',
  );
  expect(await Promise.race([sleeping, sleep(100, 'sleeps')])).toBe('sleeps');
  stop.abort();
  expect(await sleeping).toBe('stopped');
});
