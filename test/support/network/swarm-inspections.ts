import type { SwarmInspection } from '../../../src/model/hosts/swarm-inspection.ts';
import type { NodeId } from '../../../src/model/ids.ts';
import { aMember, aService, aSwarm, asManager, aTask } from '../planner/builders.ts';
import { askedAll, idOf, someNetworks } from './networks.ts';

/** Three managers and two workers, on which everything is well. `api` runs on both workers. */
export function aSwarmInspection(over: Partial<SwarmInspection> = {}): SwarmInspection {
  const names = ['m1', 'm2', 'm3', 'w1', 'w2'];
  const findings = askedAll(names, undefined, { w1: { resolved: ['api'] }, w2: { resolved: ['api'] } });
  return {
    swarm: aSwarm({
      members: names.map((name, i) => {
        return aMember(name, {
          engineVersion: '29.8.1',
          id: idOf(name),
          ...(name.startsWith('m') && asManager(i === 0)),
        });
      }),
      services: [aService('api', { id: 'api0', replicas: 2 })],
      tasks: ['w1', 'w2'].map((name) => aTask('api', idOf(name), { serviceId: 'api0' })),
    }),
    self: idOf('m1'),
    managedBy: null,
    networks: someNetworks(names, ['w1', 'w2']),
    faults: [],
    servers: names.map((name) => ({
      node: idOf(name),
      ssh: `root@${name}`,
      error: null,
      signs: [],
      network: findings.get(idOf(name) as NodeId) ?? null,
    })),
    ...over,
  };
}
