import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { balancerNotices } from '../../../src/controller/status/balancer-notices.ts';
import type { Desired } from '../../../src/model/desired.ts';
import type { Observed } from '../../../src/model/observed.ts';
import { aService, aSwarm, aTask } from '../../support/planner/builders.ts';

describe('a load balancer without a healthy target', () => {
  function cureWith(hostPorts: readonly string[], tasks = [aTask('shop_web', 'm1')]) {
    const infrastructure = ok({ ports: { at: 'lb.test', withoutTarget: [8080] } });
    const swarm = ok(aSwarm({ tasks, services: [aService('shop_web', { ports: ['8080/tcp'], hostPorts })] }));
    const desired = { spec: { spec: { aws: { balancer: { pools: [], crossZone: true } } } } };
    return balancerNotices(
      { cluster: 'prod', infrastructure, swarm } as unknown as Observed,
      desired as unknown as Desired,
    )[0]?.cure;
  }

  it('names the pools if the port is in host mode', () => {
    expect(cureWith(['8080/tcp'])).toMatch(/shop_web .*host mode.*spec\.aws\.balancer\.pools/);
    expect(cureWith([])).not.toContain('host mode');
  });

  it('does not blame the pools if the service has no running task', () =>
    expect(cureWith(['8080/tcp'], [])).not.toContain('host mode'));
});
