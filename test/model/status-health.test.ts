import { expect, it } from 'vitest';
import { describeHealth, healthProblemsOf } from '../../src/model/status/health.ts';

type Workloads = Parameters<typeof healthProblemsOf>[0];
const summaryOf = (status: object): string =>
  describeHealth(healthProblemsOf({ servicesBelowStrength: [], drift: [], ...status } as Workloads));

const down = (name: string) => ({ name, running: 0, declared: 1 });
const stacks = [{ name: 'shop', state: 'Failed', because: 'it timed out' }];

it('the summary does not count a stack and its failing services twice', () => {
  expect(summaryOf({ stacks, servicesBelowStrength: [down('shop_web')] })).toBe('stack shop failed: it timed out');
  for (const names of [['shop_web', 'shop_db'], ['blog_web']])
    expect(summaryOf({ stacks, servicesBelowStrength: names.map(down) })).toMatch(/\(and 1 more problem\)$/);
});

it('the summary reports a crash loop while all tasks are running', () => {
  const service = { name: 'web', running: 1, declared: 1, cause: { message: 'its process exits with code 3' } };
  expect(summaryOf({ services: [service] })).toBe('service web is failing: its process exits with code 3');
  expect(summaryOf({ services: [{ ...service, job: true }] })).toBe('job web failed: its process exits with code 3');
});
