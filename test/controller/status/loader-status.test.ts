import { expect, it } from 'vitest';
import { proxyNotices, withoutLoaderFaults } from '../../../src/controller/status/proxy-notices.ts';
import { problemsOf } from '../../../src/model/problems/collect.ts';
import { aStatus } from '../../cli/support/status-builder.ts';
import { anObserved } from '../../support/planner/builders.ts';

it.each([
  ['skep-edge-config', []],
  ['skep-edge', ['ServiceDown']],
])('a failing %s is reported as %j', (name, reasons) => {
  const cause = { reason: 'HealthCheckFailed', message: 'its health check fails', nextStep: 'read its log' } as const;
  const { status } = aStatus('prod', {
    services: [{ name, running: 0, declared: null, cause }],
    servicesBelowStrength: [{ name, running: 0, declared: 1 }],
  });
  const problems = problemsOf(withoutLoaderFaults(status)).filter(({ source }) => source === 'service');
  expect(problems.map(({ reason }) => reason)).toEqual(reasons);
});

it('a node with outdated routes has one notice, however many routes there are', () => {
  const route = { stack: 'shop', service: 'shop_web', state: 'Configured', because: '' } as const;
  const routes = ['a.test', 'b.test'].map((host) => ({ ...route, host, outdatedNodes: ['w1'] }));
  expect(proxyNotices(anObserved({ routes }), null)).toMatchObject([
    { kind: 'RoutesOutdated', subject: { kind: 'Node', name: 'w1' } },
  ]);
});
