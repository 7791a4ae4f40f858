import { describe, expect, it } from 'vitest';
import { endpointsOf } from '../../../src/controller/status/endpoints.ts';
import { noticesOf } from '../../../src/controller/status/notices.ts';
import type { NodeId } from '../../../src/model/ids.ts';
import type { TrackedFault } from '../../../src/model/network/watch.ts';
import type { PortStatus } from '../../../src/model/network.ts';
import type { ServiceView, TaskView } from '../../../src/model/swarm/swarm-view.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';
import { aFault, YOUNG } from '../../support/network/faults.ts';
import {
  aDesired,
  aMachine,
  aMember,
  anInfrastructure,
  anObserved,
  aService,
  aSwarm,
  START,
} from '../../support/planner/builders.ts';

const LOCAL = { provider: 'local', local: { publish: ['8443:443'] } };
const line = (name: string, ssh: string) => ({ name, ssh, pool: 'managers' });
const HOSTS = {
  provider: 'hosts',
  hosts: { machines: [line('a', 'ops@203.0.113.5:22'), line('b', 'bee'), line('c', 'c.example.org')] },
};

function observed(services: readonly ServiceView[], tasks: readonly Partial<TaskView>[] = []) {
  const members = ['a', 'b', 'c'].map((id) => aMember(id, { hostname: id, address: `10.0.0.${id}` }));
  const closed = [{ port: '81/tcp', why: 'something else uses it', triedAt: START }];
  const value = anInfrastructure([], { ports: { at: '127.0.0.1', open: ['80/tcp'], forwardTo: [], closed } });
  return anObserved({
    infrastructure: { ok: true, value },
    swarm: { ok: true, value: aSwarm({ members, services, tasks: tasks as readonly TaskView[] }) },
  });
}

describe('service endpoints', () => {
  const web = aService('web', { ports: ['80/tcp'] });

  it('are the public addresses on AWS, for a port that the network allows', () => {
    const machines = [aMachine('a', { publicAddress: '203.0.113.9' }), aMachine('b')];
    const seen = { ...observed([web]), infrastructure: { ok: true, value: anInfrastructure(machines) } as const };
    const allowing = (port: number) =>
      endpointsOf({ ...aDesired(), spec: anAwsSpec({ network: { allow: [{ port, from: ['0.0.0.0/0'] }] } }) }, seen);
    expect([allowing(80), allowing(81)]).toEqual([['80 (web) on 203.0.113.9 (not verified)'], []]);
  });

  it('are on localhost for a local cluster, declared ports first', () => {
    const all = endpointsOf(aDesired({ spec: LOCAL }), observed([web]));
    expect(all).toEqual(['0.0.0.0:8443 -> 443', '127.0.0.1:80 -> 80 (web)']);
  });

  it('are on every host, at its SSH address or else its swarm address', () => {
    const here = { ...observed([web]), infrastructure: { ok: true, value: anInfrastructure([]) } } as const;
    const desired = aDesired({ spec: HOSTS });
    expect(endpointsOf(desired, here)).toEqual(['80 (web) on 10.0.0.b, 203.0.113.5, c.example.org (not verified)']);
  });

  it('show which addresses answer, and list a failure only once its cause is confirmed', () => {
    const cause = aFault('IpvsUnavailable', ['b']);
    const status = (server: string, isAnswering: boolean): PortStatus => {
      return {
        port: 80,
        mode: 'ingress',
        service: web,
        server: server as NodeId,
        isAnswering,
        ...(!isAnswering && { cause: cause.key }),
      };
    };
    const endpointsWith = (fault: TrackedFault) => {
      const network = { asked: [], faults: [fault], ports: [status('a', true), status('b', false)] };
      const infrastructure = { ok: true, value: anInfrastructure([], { network }) } as const;
      return endpointsOf(aDesired({ spec: HOSTS }), { ...observed([web]), infrastructure });
    };
    expect(endpointsWith(cause)).toEqual([
      '80 (web) on 203.0.113.5; on c.example.org (not verified); not answering on 10.0.0.b',
    ]);
    expect(endpointsWith({ ...cause, ...YOUNG })).toEqual([
      '80 (web) on 203.0.113.5; on 10.0.0.b, c.example.org (not verified)',
    ]);
  });

  it('are only on nodes that run a task when the port is published in host mode', () => {
    const dns = aService('dns', { ports: ['53/udp'], hostPorts: ['53/udp'] });
    const tasks = [{ serviceId: dns.id, nodeId: 'c', state: 'running' }] as unknown as readonly TaskView[];
    const here = { ...observed([dns], tasks), infrastructure: { ok: true, value: anInfrastructure([]) } } as const;
    expect(endpointsOf(aDesired({ spec: HOSTS }), here)).toEqual(['53/udp (dns) on c.example.org (not verified)']);
  });

  it('omit ports that are in use or cannot be forwarded, and a notice lists both', () => {
    const api = aService('api', { ports: ['81/tcp', '53/udp', '8443/tcp'] });
    const said = noticesOf(observed([api]), aDesired({ spec: LOCAL }), null).filter(
      ({ kind }) => kind === 'PortClosed',
    );
    expect(said.map(({ what }) => what)).toEqual([
      'api cannot be reached on port 81/tcp of 127.0.0.1: something else uses it',
      'api cannot be reached on port 53/udp of 127.0.0.1: only TCP is forwarded',
    ]);
  });
});
