import { describe, expect, it } from 'vitest';
import { findIdleNodes } from '../../../../src/controller/plan/drains/idle.ts';
import { type LiveSituation, situationOf } from '../../../../src/controller/plan/situation.ts';
import { expand } from '../../../../src/model/desired.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aService, aTask, START } from '../../../support/planner/builders.ts';
import { aSituation, FACTS, type Situation, seen, withMachine } from '../../../support/planner/worlds.ts';
import { BACKUPS, decide, W1, withRecord, withSwarm } from '../moves/move-world.ts';

const DIRECTORY = '/var/lib/postgresql/data';
const VOLATILE = { volatileDirectory: DIRECTORY };

/** The first worker runs a database that has no volume. `reported` is what its last backup found. */
function aCluster(workers: number, pool: object, service: Partial<ServiceView>, reported: object): Situation {
  const world = aSituation(
    { managers: 1, web: workers },
    { spec: { ...BACKUPS, workers: [{ name: 'web', count: 1, ...pool }] } },
  );
  return withRecord(
    withSwarm(world, {
      services: [aService('db', { image: 'postgres:17', ...service })],
      tasks: [aTask('db', `n-${W1}`)],
    }),
    {
      backups: { services: { db: { since: START, ...reported } } },
    },
  );
}

function onDrainedManager(world: Situation): Situation {
  const spec = { ...BACKUPS, managers: { count: 1, availability: 'Drain' } };
  const { declared } = aSituation({ managers: 1, web: 1 }, { workers: { web: 1 }, spec });
  return withSwarm({ ...world, declared }, { tasks: [aTask('db', 'n-demo-managers-0001')] });
}

describe.each<[string, (service: Partial<ServiceView>, reported: object) => Situation]>([
  ['a replacement', (...database) => withMachine(aCluster(2, {}, ...database), W1, { hash: 'v1:old' })],
  ['a lower count', (...database) => aCluster(1, { count: 0 }, ...database)],
  ['a declared drain', (...database) => onDrainedManager(aCluster(1, {}, ...database))],
])('a database on an anonymous volume, under %s', (_, world) => {
  function outcome(service: Partial<ServiceView>, reported = {}) {
    const { steps, holds } = decide(decide(world(service, reported)).next);
    const isDrained = steps.some((step) => step.kind === 'set-node' && step.availability === 'drain');
    return isDrained ? 'drained' : holds[0]?.reason;
  }

  it('holds its node, whether its mounts or its last backup show that', () =>
    expect([outcome(VOLATILE), outcome({}, VOLATILE)]).toEqual(['LocalDataHeld', 'LocalDataHeld']));

  it('does not if it is disposable or global, or has mounted the directory since that backup', () =>
    expect([
      outcome({ ...VOLATILE, labels: { 'skep.data': 'discard' } }),
      outcome({ ...VOLATILE, mode: 'global' }),
      outcome({ database: { image: 'postgres:17', targets: { nfs: DIRECTORY } } }, VOLATILE),
    ]).toEqual(['drained', 'drained', 'drained']));
});

describe('a database on an anonymous volume', () => {
  it('holds nothing while its node stays', () => expect(decide(aCluster(1, {}, VOLATILE, VOLATILE)).holds).toEqual([]));

  it('keeps its node from the autoscaler', () => {
    function idleCount(service: Partial<ServiceView>) {
      const world = aCluster(1, { count: { min: 0, max: 2 } }, { ...service, labels: { 'skep.drain': 'force' } }, {});
      const observed = seen(world);
      if (!observed.infrastructure.ok) throw new Error('the machines were not observed');
      const desired = expand(world.record.spec, world.record.source);
      const situation = situationOf(
        desired,
        world.record,
        observed.infrastructure.value,
        observed,
        FACTS,
        true,
      ) as LiveSituation;
      const poolNodes = situation.nodes.filter(({ machine }) => machine.id === W1);
      const pools = desired.pools.slice(1).map((pool) => ({ pool, poolNodes, maxRemovals: 1 }));
      return [...findIdleNodes(pools, situation).values()][0]?.nodes.length;
    }
    expect([idleCount({}), idleCount(VOLATILE)]).toEqual([1, 0]);
  });
});
