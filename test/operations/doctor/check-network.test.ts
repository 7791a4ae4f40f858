import { describe, expect, it } from 'vitest';
import { diagnoseNetwork } from '../../../src/model/network/diagnose.ts';
import { checkSwarmNetwork } from '../../../src/operations/doctor/swarm/check-network.ts';
import { aSwarmInspection } from '../../support/network/swarm-inspections.ts';
import { readRecording, replay } from '../../support/vm-lab/recordings.ts';

function findingsFor(recording: string, edit?: (output: string) => string): readonly string[] {
  const round = replay(readRecording(recording), edit);
  const inspection = aSwarmInspection({ networks: round.swarm, servers: [], ...diagnoseNetwork(round) });
  return checkSwarmNetwork(inspection).map(({ level, saw }) => `${level}: ${saw}`);
}

describe("the doctor's check of published ports", () => {
  it('lists the ports that answered', () => {
    expect(findingsFor('healthy')).toEqual([
      'ok: published ports 8080 (web) and 8081 (edge) answer on vm1, vm2 and vm3',
    ]);
  });

  it('warns of ports without a result', () => {
    expect(findingsFor('healthy', (output) => output.replaceAll(/reply 10.77.0.12 .*/g, ''))).toEqual([
      expect.stringMatching(/^warning: TCP 7946 on vm2 does not answer/),
      'ok: published ports 8080 (web) and 8081 (edge) answer on vm1 and vm3',
      expect.stringMatching(/^warning: not verified on vm2 .*8080 \(web\) and 8081 \(edge\)/),
    ]);
  });

  it("reports a fault as a problem, and an operator's firewall rule as a warning", () => {
    expect([...findingsFor('forwarding')].sort()).toEqual([
      'ok: published port 8081 (edge) answers on vm1 and vm3',
      expect.stringMatching(/^trouble: the load balancer of the network ingress on vm3 /),
      expect.stringMatching(/^trouble: vm2 does not forward packets to the published ports 8080 and 8081/),
      expect.stringMatching(/^warning: port 8080 \(web\) on vm1 .* DOCKER-USER/),
    ]);
  });
});
