import { expect, it } from 'vitest';
import { describeEstimate } from '../../../src/install/aws/estimate.ts';

const estimate = (type: string, count = 1): string => describeEstimate([{ type, count, diskGiB: 100 }]);

// A disk of 100 GiB and a public address cost $11.65 a month.
it.each([
  ['t3.micro', 0.0104, 2],
  ['m7g.medium', 0.0408, 1],
  ['m6i.xlarge', 0.192, 4],
  ['c5.4xlarge', 0.68, 16],
])('estimates %s from its hourly price', (type, hourly, vcpus) => {
  expect(estimate(type, 3)).toContain(`About $${Math.round(3 * (hourly * 730 + 11.65))} a month`);
  expect(estimate(type, 3)).toContain(`quota of ${4 * vcpus} vCPUs`);
});

it('names the instances whose price or size it does not know', () => {
  expect(estimate('g5.xlarge')).toMatch(/About \$12 .*Not included: 1 × g5.xlarge.*quota of 8 vCPUs/);
  expect(estimate('m6i.metal')).toMatch(/Not included: 1 × m6i.metal.*quota of more than/);
});
