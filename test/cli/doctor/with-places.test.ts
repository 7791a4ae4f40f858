import { describe, expect, it } from 'vitest';
import { withCommandTargets } from '../../../src/cli/doctor/swarm/command-targets.ts';
import { aCheckUp } from '../../support/network/check-ups.ts';
import { idOf } from '../../support/network/networks.ts';

const finding = {
  check: 'network',
  level: 'trouble',
  saw: 'packets get lost',
  cures: [
    { to: 'let them in', type: 'iptables -I INPUT', on: idOf('w1') },
    { to: '', type: 'iptables -A INPUT', on: idOf('w1') },
    { to: 'restart its tasks', type: 'skep docker NAME -- service update --force api' },
  ],
} as const;
const { swarm } = aCheckUp();
const [, , restart] = finding.cures;

describe('a command for one server', () => {
  it('names the server when the user manages it', () => {
    expect(withCommandTargets(finding, swarm, () => null).cures).toEqual([
      { to: 'let them in, on w1', type: 'iptables -I INPUT' },
      { to: '', type: 'iptables -A INPUT' },
      restart,
    ]);
  });

  it('runs on the controller host for machines that skep created', () => {
    expect(withCommandTargets(finding, swarm, (machine, command) => `docker exec ${machine} ${command}`).cures).toEqual(
      [
        { to: 'let them in', type: 'docker exec w1 iptables -I INPUT' },
        { to: '', type: 'docker exec w1 iptables -A INPUT' },
        restart,
      ],
    );
  });
});
