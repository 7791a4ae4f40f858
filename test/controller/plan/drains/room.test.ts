import { describe, expect, it } from 'vitest';
import { canPlace, capacitiesOf, capacityAfterPlacing } from '../../../../src/controller/plan/drains/placement.ts';
import type { Resources, ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aMember, aService, aSwarm, aTask } from '../../../support/planner/builders.ts';

const GIB = 2 ** 30;
const cpus = (n: number) => ({ reservations: { nanoCpus: n * 1e9, memoryBytes: 0 } });
const memory = (gib: number) => ({ reservations: { nanoCpus: 0, memoryBytes: gib * GIB } });

/** How many more tasks of this service a node takes, five at most, when so many are there already. */
function howMany(
  over: Partial<ServiceView>,
  there = 0,
  resources: Resources = { nanoCpus: 2e9, memoryBytes: 4 * GIB },
) {
  const service = aService('web', over);
  const tasks = Array.from({ length: there }, (_, i) => aTask('web', 'a', { id: `t${i}` }));
  const members = [aMember('a', { resources })];
  let count = 0;
  for (let [room] = capacitiesOf(members, aSwarm({ members, services: [service], tasks })); count < 5; count += 1) {
    if (!room || !canPlace(room, service)) break;
    room = capacityAfterPlacing(room, service);
  }
  return count;
}

describe('a node with 2 CPUs and 4 GiB', () => {
  it.each<[string, Partial<ServiceView>, number]>([
    ['tasks up to exactly its CPU capacity', cpus(0.5), 4],
    ['tasks up to exactly its memory capacity', memory(2), 2],
    ['one task with a host port', { hostPorts: ['80/tcp'] }, 1],
    ['tasks up to max_replicas_per_node', { maxReplicasPerNode: 3 }, 3],
  ])('accepts %s, including existing tasks', (_, service, most) => {
    expect([howMany(service), howMany(service, 1)]).toEqual([most, most - 1]);
  });

  it('accepts any number of tasks without reservations', () => expect(howMany({}, 9)).toBe(5));
});

describe('a resource that an engine does not report', () => {
  it.each<[string, Resources, readonly number[]]>([
    ['is unlimited when the engine reports no resources at all', { nanoCpus: 0, memoryBytes: 0 }, [5, 5]],
    ['is zero when the engine reports only its CPUs', { nanoCpus: 2e9, memoryBytes: 0 }, [2, 0]],
    ['is zero when the engine reports only its memory', { nanoCpus: 0, memoryBytes: 2 * GIB }, [0, 2]],
  ])('%s', (_, resources, expected) => {
    expect([cpus(1), memory(1)].map((service) => howMany(service, 0, resources))).toEqual(expected);
  });
});
