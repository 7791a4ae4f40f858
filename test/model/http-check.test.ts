import { expect, it } from 'vitest';
import { unpassedCheckOf } from '../../src/model/sites/http-check.ts';

it('a check that has failed its release gets no time to warm up', () => {
  const since = '2027-01-01T00:00:00.000Z';
  const check = { stack: 'shop', url: 'https://shop.test/', state: 'Failing', because: '', since } as const;
  const stack = { name: 'shop', state: 'Degraded', since };
  expect(unpassedCheckOf([check], [stack])?.hasFailed).toBe(false);
  expect(unpassedCheckOf([check], [{ ...stack, lateFailure: 'its check fails' }])?.hasFailed).toBe(true);
});

it('a failed check of a service that accepts no connection names the health check that a slow start needs', () => {
  const since = '2027-01-01T00:00:00.000Z';
  const check = { stack: 'shop', url: 'https://shop.test/', state: 'Failing', because: '', since } as const;
  const stacks = [{ name: 'shop', state: 'Degraded', since, lateFailure: 'its check fails' }];
  expect(unpassedCheckOf([{ ...check, upstream: 'shop_web:8000' }], stacks)?.message).toMatch(/shop_web.*start_period/);
  expect(unpassedCheckOf([check], stacks)?.message).not.toContain('start_period');
});
