import { describe, expect, it } from 'vitest';
import { withCommandTargets } from '../../../src/operations/doctor/swarm/command-targets.ts';
import { idOf } from '../../support/network/networks.ts';
import { aSwarmInspection } from '../../support/network/swarm-inspections.ts';

const finding = {
  check: 'network',
  level: 'trouble',
  saw: 'packets get lost',
  remediations: [
    { description: 'let them in', command: 'iptables -I INPUT', on: idOf('w1') },
    { description: '', command: 'iptables -A INPUT', on: idOf('w1') },
    { description: 'restart its tasks', command: 'skep docker NAME -- service update --force api' },
  ],
} as const;
const { swarm } = aSwarmInspection();
const [, , restart] = finding.remediations;

describe('a command for one server', () => {
  it('names the server when the user manages it', () => {
    expect(withCommandTargets(finding, swarm, () => null).remediations).toEqual([
      { description: 'let them in, on w1', command: 'iptables -I INPUT' },
      { description: '', command: 'iptables -A INPUT' },
      restart,
    ]);
  });

  it('runs on the controller host for machines that skep created', () => {
    expect(
      withCommandTargets(finding, swarm, (machine, command) => `docker exec ${machine} ${command}`).remediations,
    ).toEqual([
      { description: 'let them in', command: 'docker exec w1 iptables -I INPUT' },
      { description: '', command: 'docker exec w1 iptables -A INPUT' },
      restart,
    ]);
  });
});
