import { describe, expect, it } from 'vitest';
import type { SwarmInspection } from '../../../src/model/hosts/swarm-inspection.ts';
import type { ServiceView } from '../../../src/model/swarm/swarm-view.ts';
import { checkSwarm } from '../../../src/operations/doctor/swarm/check-swarm.ts';
import type { ApiService } from '../../../src/providers/swarm/api.ts';
import { viewNetworks } from '../../../src/providers/swarm/networks-view.ts';
import { idOf } from '../../support/network/networks.ts';
import { aSwarmInspection } from '../../support/network/swarm-inspections.ts';
import { aService, aTask, START } from '../../support/planner/builders.ts';

const { swarm, networks } = aSwarmInspection();
const messagesOf = (inspection: Partial<SwarmInspection>, pattern: RegExp): readonly string[] =>
  checkSwarm(aSwarmInspection(inspection), START).flatMap(({ level, saw }) =>
    pattern.test(saw) ? `${level}: ${saw}` : [],
  );

describe('the check for a single proxy', () => {
  const check = (service: Partial<ServiceView>, nodes: readonly string[], members = swarm.members) => {
    const tasks = nodes.map((node) => aTask('proxy', idOf(node)));
    return messagesOf({ swarm: { ...swarm, members, services: [aService('proxy', service)], tasks } }, /served only/);
  };

  it.each([
    ['in the routing mesh', { ports: ['443/tcp'] }, ['w1']],
    ['in host mode', { hostPorts: ['80/tcp'] }, ['w1']],
    ['with both replicas there', { ports: ['80/tcp'], replicas: 2 }, ['w1', 'w1']],
  ])('warns about a proxy on one node %s', (_, service, nodes) => {
    expect(check(service, nodes)).toEqual(['warning: port 80 or 443 is served only by proxy on w1']);
  });

  it('accepts two nodes, other ports, and a swarm of one node', () => {
    expect(check({ ports: ['80/tcp'] }, ['w1', 'w2'])).toEqual([]);
    expect(check({ ports: ['5432/tcp'] }, ['w1'])).toEqual([]);
    expect(check({ ports: ['80/tcp'] }, ['m1'], swarm.members.slice(0, 1))).toEqual([]);
  });
});

describe('the check for the IPVS idle timeout', () => {
  function check(service: Partial<ServiceView>, { keepalive = '', hasVirtualIp = true } = {}) {
    const Sysctls = keepalive ? { 'net.ipv4.tcp_keepalive_time': keepalive } : null;
    const listed = {
      ID: 'service-db',
      Version: { Index: 1 },
      Spec: { Name: 'db', Mode: { Replicated: { Replicas: 1 } }, TaskTemplate: { ContainerSpec: { Sysctls } } },
      Endpoint: { VirtualIPs: hasVirtualIp ? [{ NetworkID: 'shop', Addr: '10.0.1.2/24' }] : [] },
    } as unknown as ApiService;
    const { services } = viewNetworks([], [listed], [], [{ Id: 'shop', Name: 'shop' }]);
    const database = aService('db', { image: 'postgres:17', localData: ['data'], ...service });
    return messagesOf({ swarm: { ...swarm, services: [database] }, networks: { ...networks, services } }, /idle/);
  }
  const WARNING = ['warning: connections to the virtual IP of db are dropped after 15 idle minutes'];

  it('warns about a database that is recognized by its image or its label', () => {
    expect(check({})).toEqual(WARNING);
    expect(check({ labels: { 'skep.backup': 'none' } })).toEqual(WARNING);
    expect(check({ image: 'acme/db', labels: { 'skep.backup': 'mysql' } })).toEqual(WARNING);
  });

  it('accepts a keepalive time only if it is below the timeout', () => {
    expect(check({}, { keepalive: '600' })).toEqual([]);
    expect(check({}, { keepalive: '900' })).toEqual(WARNING);
  });

  it('ignores DNS round robin, database clients and other services', () => {
    expect(check({}, { hasVirtualIp: false })).toEqual([]);
    expect(check({ localData: [] })).toEqual([]);
    expect(check({ image: 'nginx', labels: { 'skep.backup': 'files' } })).toEqual([]);
  });
});
