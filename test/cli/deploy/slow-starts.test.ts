import { expect, it } from 'vitest';
import { describeSlowStart } from '../../../src/cli/deploy/slow-starts.ts';
import { aTask } from '../../model/service/support.ts';

const healthyAfter = (ms: number, more = {}) => [aTask(1, { createdAt: 1_000, changedAt: 1_000 + ms, ...more })];

it('the result of a release explains a task that waited for a regular probe', () => {
  expect(describeSlowStart('web', 30_000, healthyAfter(62_000)).join()).toMatch(/web .* after 62s.*start_period: 124s/);
  expect(describeSlowStart('web', 30_000, healthyAfter(35_000))).toEqual([]);
  expect(describeSlowStart('web', 30_000, healthyAfter(62_000, { isCurrentSpec: false }))).toEqual([]);
});
