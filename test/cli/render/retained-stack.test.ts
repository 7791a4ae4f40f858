import { expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { LABEL } from '../../../src/model/swarm/labels.ts';
import { workloadBranches } from '../../../src/report/workload-branches.ts';
import { aService, aSwarm } from '../../support/planner/builders.ts';
import { aStatus } from '../support/status-builder.ts';

it('the status lists a stack that skep deployed and that has lost its entry, but no stack of another tool', () => {
  const live = [aService('staging_web', { labels: { [LABEL.deployed]: 'h' } }), aService('portainer_web')];
  const services = ['staging', 'portainer'].map((stack) => ({ name: `${stack}_web`, stack, running: 1, declared: 1 }));
  const file = aStatus('demo', { services, observation: { swarm: ok(aSwarm({ services: live })) } });
  const branches = workloadBranches(file, String, false);
  expect(branches.map((one) => JSON.stringify(one))).toEqual([
    expect.stringMatching(/stack staging.*still has 1 service/),
  ]);
});
