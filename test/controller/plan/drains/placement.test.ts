import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  canPlace,
  capacitiesOf,
  capacityAfterPlacing,
  type DisplacedTask,
  type NodeCapacity,
  nodesFor,
  placeDisplacedTasks,
} from '../../../../src/controller/plan/drains/placement.ts';
import { unplaceable } from '../../../../src/controller/plan/drains/unplaceable.ts';
import type { Member, ServiceView, SwarmView } from '../../../../src/model/swarm/swarm-view.ts';
import { aMember, aService, aSwarm, aTask } from '../../../support/planner/builders.ts';

const MIB = 2 ** 20;
const GIB = 2 ** 30;

/** Node a with one task of `service`, and these other nodes. */
function aSwarmOf(service: Partial<ServiceView>, others: readonly Member[], tasks: SwarmView['tasks'] = []): SwarmView {
  const members = [aMember('a'), ...others];
  const services = [aService('web', service), aService('other', { reservations: { nanoCpus: 1e9, memoryBytes: GIB } })];
  return aSwarm({ members, services, tasks: [aTask('web', 'a'), ...tasks] });
}

const whyOf = (swarm: SwarmView): readonly string[] =>
  unplaceable(swarm.members[0] as Member, swarm).map(({ service, why }) => `${service.name}: ${why}`);

describe('unplaceable', () => {
  const B = aMember('b');

  it.each<[string, Partial<ServiceView>, readonly Member[], SwarmView['tasks'], readonly RegExp[]]>([
    ['checks a task when another node is free', {}, [B], [], []],
    ['checks a task on the only node', {}, [], [], [/no other node is schedulable/]],
    [
      'checks a task when the other node is paused',
      {},
      [aMember('b', { availability: 'pause' })],
      [],
      [/no other node is schedulable/],
    ],
    [
      'checks a task when the other node is drained',
      {},
      [aMember('b', { availability: 'drain' })],
      [],
      [/no other node is schedulable/],
    ],
    [
      'checks a task when the other node is down',
      {},
      [aMember('b', { state: 'down' })],
      [],
      [/no other node is schedulable/],
    ],
    [
      'checks a task when the other node is unknown after a leader change',
      {},
      [aMember('b', { state: 'unknown' })],
      [],
      [],
    ],
    [
      'checks placement constraints',
      { constraints: ['node.labels.tier==db'] },
      [B],
      [],
      [/satisfies node\.labels\.tier==db/],
    ],
    [
      'checks memory reservations',
      { reservations: { nanoCpus: 0, memoryBytes: 5 * GIB } },
      [B],
      [],
      [/has 5120 MiB available/],
    ],
    [
      'checks CPU reservations, including those of other tasks',
      { reservations: { nanoCpus: 1.5e9, memoryBytes: 0 } },
      [B],
      [aTask('other', 'b')],
      [/has 1\.5 CPUs available/],
    ],
    [
      'ignores reservations that other tasks have released',
      { reservations: { nanoCpus: 1.5e9, memoryBytes: 0 } },
      [B],
      [aTask('other', 'b', { state: 'shutdown', desired: 'shutdown' })],
      [],
    ],
    ['checks host ports', { hostPorts: ['80/tcp'] }, [B], [aTask('web', 'b')], [/host port 80\/tcp is in use/]],
    [
      'checks a limit of one replica per node',
      { maxReplicasPerNode: 1 },
      [B],
      [aTask('web', 'b')],
      [/max_replicas_per_node/],
    ],
    ['checks a task that never restarts', { restart: 'none' }, [B], [], [/restart condition is none/]],
    ['checks a task that restarts on failure', { restart: 'on-failure' }, [B], [], []],
    ['checks a global service', { mode: 'global', replicas: null }, [], [], []],
    ['checks a job', { mode: 'replicated-job' }, [], [], []],
    ['checks a service that opts out', { labels: { 'skep.drain': 'skip' } }, [], [], []],
    [
      'checks a node whose engine reports no resources',
      { reservations: { nanoCpus: 9e9, memoryBytes: 0 } },
      [silent('b')],
      [],
      [],
    ],
  ])('%s', (_, service, others, tasks, expected) => {
    const found = whyOf(aSwarmOf(service, others, tasks));
    expect(found).toHaveLength(expected.length);
    expected.forEach((why, i) => {
      expect(found[i]).toMatch(why);
    });
  });

  it.each([
    [2, []],
    [3, [expect.stringContaining('3 restart attempts are exhausted')]],
  ])('counts restart attempts: %d of 3', (restarts, expected) => {
    const swarm = aSwarmOf({ restart: 'any', restartMaxAttempts: 3 }, [B]);
    expect(whyOf({ ...swarm, tasks: [aTask('web', 'a', { restarts })] })).toEqual(expected);
  });

  it.each([[[0, 3]], [[3, 0]]])(
    'reports problems that more capacity would not fix, regardless of task order: %j',
    (restarts) => {
      const swarm = aSwarmOf({ restart: 'any', restartMaxAttempts: 3 }, []);
      const tasks = restarts.map((each, i) => aTask('web', 'a', { id: `t${i}`, restarts: each }));
      expect(whyOf({ ...swarm, tasks })).toEqual([expect.stringContaining('3 restart attempts are exhausted')]);
    },
  );

  it('reports a task that a failed update did not reach, with the remediation', () => {
    const swarm = { ...aSwarmOf({}, [B]), tasks: [aTask('web', 'a', { spared: true })] };
    const found = unplaceable(swarm.members[0] as Member, swarm);
    expect(found.map(({ why, remedy }) => ({ why, release: remedy('demo').text }))).toEqual([
      {
        why: 'its update is paused, and a rescheduled task would get the spec that failed',
        release: 'skep docker demo -- service rollback web, or update the service to a working spec',
      },
    ]);
  });

  it.each([
    ['surge', ['its update is paused, and moving the service start-first would restart that update']],
    ['wait', []],
  ])(
    'reports a service with a paused update before updating it, even if this task has the new spec: %s',
    (manner, expected) => {
      const swarm = aSwarmOf({ labels: { 'skep.drain': manner } }, [B]);
      const tasks = [aTask('web', 'a'), aTask('web', 'b', { spared: true })];
      expect(unplaceable(aMember('a'), { ...swarm, tasks }).map(({ why }) => why)).toEqual(expected);
    },
  );

  it('counts the tasks of all nodes that leave together, and excludes those nodes as targets', () => {
    const reservations = { nanoCpus: 0, memoryBytes: 3 * GIB };
    const swarm = aSwarmOf({ reservations }, [B, aMember('c')], [aTask('web', 'b')]);
    const [a, b] = swarm.members as [Member, Member];
    expect(unplaceable(a, swarm, [a])).toEqual([]);
    expect(unplaceable(b, swarm, [b])).toEqual([]);
    const both = [a, b].flatMap((m) => unplaceable(m, swarm, [a, b]));
    expect(both.map(({ why }) => why)).toEqual(['the other nodes lack capacity for all tasks that move together']);
  });

  it('places the task with the fewest eligible nodes first', () => {
    const reservations = { nanoCpus: 0, memoryBytes: 3 * GIB };
    const picky = aService('z', { reservations, constraints: ['node.hostname==b'] });
    const members = [aMember('a'), aMember('b'), aMember('c')];
    const tasks = [aTask('web', 'a'), aTask('z', 'a')];
    const swarm = aSwarm({ members, services: [aService('web', { reservations }), picky], tasks });
    expect(whyOf(swarm)).toEqual([]);
  });

  it('ignores a task that is already stopping', () => {
    const swarm = aSwarmOf({}, []);
    expect(whyOf({ ...swarm, tasks: [aTask('web', 'a', { desired: 'shutdown' })] })).toEqual([]);
  });

  it('ignores a node that is down', () => {
    const swarm = aSwarmOf({}, []);
    expect(unplaceable(aMember('a', { state: 'down' }), swarm)).toEqual([]);
  });
});

describe('nodesFor', () => {
  it('returns the nodes that could run one more task', () => {
    const swarm = aSwarmOf({ maxReplicasPerNode: 1 }, [aMember('b'), aMember('c', { availability: 'pause' })]);
    expect(nodesFor(swarm.services[0] as ServiceView, swarm).map(({ id }) => id)).toEqual(['b']);
  });
});

describe('whereTo, compared with an exhaustive search', () => {
  it('never picks a node that cannot run the task, and places all tasks when capacity is ample', () => {
    fc.assert(
      fc.property(cases(), ({ displaced, rooms, isScarce }) => {
        const places = placeDisplacedTasks(displaced, rooms);
        let left: readonly NodeCapacity[] = rooms;
        for (const { task, service } of displaced) {
          const node = places.get(task.id);
          if (!node) continue;
          const room = left.find(({ member }) => member.id === node) as NodeCapacity;
          expect(canPlace(room, service)).toBe(true);
          left = left.map((other) => (other === room ? capacityAfterPlacing(other, service) : other));
        }
        const isPlaced = displaced.every(({ task }) => places.get(task.id) !== null);
        const canBe = bruteForce(displaced, rooms);
        if (isPlaced) expect(canBe).toBe(true);
        if (!canBe) expect(isPlaced).toBe(false);
        if (!isScarce) expect(isPlaced).toBe(canBe);
      }),
      { numRuns: 500 },
    );
  });
});

/** Tries every node for every task. */
function bruteForce(displaced: readonly DisplacedTask[], rooms: readonly NodeCapacity[]): boolean {
  const [first, ...rest] = displaced;
  if (!first) return true;
  return rooms.some(
    (room) =>
      canPlace(room, first.service) &&
      bruteForce(
        rest,
        rooms.map((other) => (other === room ? capacityAfterPlacing(other, first.service) : other)),
      ),
  );
}

/** `isScarce`: services reserve different amounts, so that the order in which they are placed can matter. */
function cases(): fc.Arbitrary<{
  readonly displaced: readonly DisplacedTask[];
  readonly rooms: readonly NodeCapacity[];
  readonly isScarce: boolean;
}> {
  const service = fc.record({
    memory: fc.constantFrom(0, 256, 512),
    tier: fc.constantFrom(null, null, 'a', 'b'),
    port: fc.boolean(),
    most: fc.constantFrom(0, 0, 1, 2),
    tasks: fc.integer({ min: 1, max: 3 }),
  });
  const node = fc.record({ memory: fc.constantFrom(256, 512, 1024), tier: fc.constantFrom('a', 'b') });
  return fc
    .record({
      services: fc.array(service, { minLength: 1, maxLength: 3 }),
      nodes: fc.array(node, { minLength: 1, maxLength: 4 }),
      isScarce: fc.boolean(),
    })
    .map(({ services, nodes, isScarce }) => {
      const members = nodes.map(({ memory, tier }, i) =>
        aMember(`n${i}`, { labels: { tier }, resources: { nanoCpus: 1e9, memoryBytes: memory * MIB } }),
      );
      const all = isScarce ? services : services.slice(0, 1);
      const displaced = all.flatMap(({ memory, tier, port, most, tasks }, i) => {
        const view = aService(`s${i}`, {
          reservations: { nanoCpus: 0, memoryBytes: memory * MIB },
          constraints: tier === null ? [] : [`node.labels.tier==${tier}`],
          hostPorts: port ? [`${i}/tcp`] : [],
          maxReplicasPerNode: most,
        });
        return Array.from({ length: tasks }, (_, k) => ({
          task: aTask(`s${i}`, 'x', { id: `s${i}.${k}` }),
          service: view,
        }));
      });
      return { displaced, rooms: capacitiesOf(members, aSwarm({ members })), isScarce };
    });
}

function silent(id: string): Member {
  return aMember(id, { resources: { nanoCpus: 0, memoryBytes: 0 } });
}
