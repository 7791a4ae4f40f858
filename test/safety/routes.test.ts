import { describe, expect, it } from 'vitest';
import { nextOrderTime } from '../../src/controller/sites/order-schedule.ts';
import { aSwarm, DAY, HOUR, MINUTE } from '../controller/sites/fake-swarm.ts';

describe('a renewed certificate that needs a restart of the proxy', () => {
  it('waits for the maintenance window only until a sixth of the lifetime remains', async () => {
    const { run, world, events, restarts } = aSwarm('shop.test');
    await run(5 * MINUTE, MINUTE, { mayAddLoader: false });
    events.length = 0;
    async function restartsAfter(days: number): Promise<number> {
      world.now += days * DAY;
      await run(3 * MINUTE, MINUTE, { isWindowOpen: false });
      return restarts().length;
    }
    // The certificate lasts for 90 days.
    expect([await restartsAfter(74), world.orders.length]).toEqual([0, 2]);
    expect(await restartsAfter(2)).toBe(1);
  });
});

describe('the next order of a certificate', () => {
  const now = 20 * DAY;
  const ordersOf = (...minutesAgo: number[]) => minutesAgo.map((minutes) => ({ at: now - minutes * MINUTE }));

  it('waits for longer after each order, counted from the latest', () => {
    expect(nextOrderTime(ordersOf(0), now)).toBe(now + MINUTE);
    expect(nextOrderTime(ordersOf(120, 0), now)).toBe(now + 10 * MINUTE);
    expect(nextOrderTime(ordersOf(120, 0, 60), now)).toBe(now + HOUR);
  });

  it('stays within four orders an hour after skep retry', () => {
    expect(nextOrderTime(ordersOf(30, 20, 10, 5), now, now)).toBe(now + 30 * MINUTE);
  });
});
