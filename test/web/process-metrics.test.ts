import { setTimeout as sleep } from 'node:timers/promises';
import { Registry } from 'prom-client';
import { describe, expect, it } from 'vitest';
import { registerProcessMetrics } from '../../src/web/process-metrics.ts';

describe('the lag of the event loop', () => {
  it('does not include the interval between its samples', async () => {
    const registry = new Registry();
    registerProcessMetrics(registry);
    const read = async (kind: string) =>
      Number(new RegExp(`^nodejs_eventloop_lag_${kind}_seconds (.+)`, 'm').exec(await registry.metrics())?.[1]);
    expect([await read('min'), await read('mean')]).toEqual([0, 0]);
    await expect.poll(() => sleep(800).then(() => read('min'))).toBeLessThan(0.2);
  });
});
