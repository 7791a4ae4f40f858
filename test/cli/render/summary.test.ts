import { expect, it } from 'vitest';
import { summarize } from '../../../src/cli/render/summary.ts';
import type { Forecast } from '../../../src/model/plan.ts';

it('a plan counts the services of stacks, and not the stacks', () => {
  const differences = ['api', 'web', 'jobs'].map((name) => ({
    sign: name === 'jobs' ? '~' : '+',
    subject: `service shop_${name}`,
    change: '',
  }));
  const batches = [
    [{ kind: 'deploy', stack: 'shop', services: ['shop_api', 'shop_web', 'shop_jobs'] }],
    [{ kind: 'clean-deployment', stack: 'shop', services: ['shop_old'] }],
  ];
  const forecast = { batches, differences } as unknown as Forecast;
  expect(summarize(forecast)).toEqual({ make: 2, change: 1, takeAway: 1 });
});

it('a plan counts each service and route of a removed stack', () => {
  const subjects = ['service shop_web', 'service shop_db', 'route shop.example', 'service skep-edge'];
  const differences = subjects.map((subject) => ({ sign: '-', subject, change: '' }));
  const batches = [['shop', 'empty'].map((stack) => ({ kind: 'remove-deployment', stack }))];
  expect(summarize({ batches, differences } as unknown as Forecast)).toEqual({ make: 0, change: 0, takeAway: 5 });
});
