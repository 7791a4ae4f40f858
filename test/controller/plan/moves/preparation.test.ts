import { describe, expect, it } from 'vitest';
import { fail } from '../../../../src/base/result.ts';
import { reasonCannotStop } from '../../../../src/controller/plan/backups/method.ts';
import { mayMove } from '../../../../src/controller/plan/moves/may-move.ts';
import { isUneven } from '../../../../src/controller/plan/services/rebalance.ts';
import type { ObservedImageCheck } from '../../../../src/model/data/image-check.ts';
import { withReportedDirectories } from '../../../../src/model/data/volatile-data.ts';
import { aService, aTask, START } from '../../../support/planner/builders.ts';
import { aSituation } from '../../../support/planner/worlds.ts';
import { BACKUPS, COPIED, decide, W1, W2, withDatabase, withMove, withSwarm } from './move-world.ts';

const CLUSTER = aSituation({ managers: 1, web: 2 }, { workers: { web: 2 }, spec: BACKUPS });

describe('a database on an anonymous volume', () => {
  const volatile = { volatileDirectory: '/var/lib/postgresql/data' };
  const why = expect.stringContaining('/var/lib/postgresql/data is on no named volume');

  it('S29: is not moved, whether its mounts or its last backup show that', () => {
    for (const world of [withDatabase(CLUSTER, W1, volatile), withDatabase(CLUSTER, W1, {}, volatile)]) {
      expect(mayMove('shop_db', W2, withReportedDirectories(world.swarm, world.record.backups))).toEqual(fail(why));
      expect(decide(withMove(world), { data: COPIED }).record.backups?.move).toMatchObject({ phase: 'tidy', why });
    }
  });

  it('is neither stopped for a backup nor rebalanced', () => {
    expect(reasonCannotStop(aService('db', { ...volatile, localData: ['rows'] }), CLUSTER.swarm)).toEqual(why);
    const swarm = { ...CLUSTER.swarm, tasks: ['a', 'b'].map((id) => aTask('db', `n-${W1}`, { id })) };
    expect([{}, volatile].map((over) => isUneven(aService('db', { replicas: 2, ...over }), swarm))).toEqual([
      true,
      false,
    ]);
  });
});

describe('the image check of a requested move', () => {
  const deployment = {
    specHash: '',
    monitorMs: 0,
    startedAt: 0,
    spec: { fields: {}, digest: 'sha256:abc', networks: '' },
  };
  const world = withMove(withDatabase(CLUSTER, W1, { deployment, readOnlyData: ['/srv/conf'] }));
  const first = decide(world, { data: { ...COPIED, imageCheck: null } });
  const step = first.steps.find((one) => one.kind === 'pull-images');
  const phaseWith = (failures: ObservedImageCheck['failures'], id = step?.check.id ?? '') =>
    decide(world, { data: { ...COPIED, imageCheck: { id, failures } } }).record.backups?.move?.phase;
  const failure = { service: 'shop_db', hostname: W2, problem: 'manifest unknown' };

  it('pulls the live digest on the destination before the service stops', () => {
    expect(step).toMatchObject({
      machine: W2,
      check: { source: W1, pulls: [{ image: 'db:1@sha256:abc', binds: ['/srv/conf'] }] },
    });
    expect([phaseWith(null), phaseWith([], 'of another move'), phaseWith([])]).toEqual(['bring', 'bring', 'stop']);
  });

  it('cancels the move only for a certain failure', () => {
    expect(phaseWith([failure])).toBe('tidy');
    expect(phaseWith([{ ...failure, isUnknown: true }])).toBe('stop');
    expect(phaseWith([{ ...failure, problem: 'pull access denied' }])).toBe('stop');
  });
});

it('S29: all replicas of a pinned service stop before the final copy, and all return', () => {
  const moveWith = (phase: 'stop' | 'aside', tasks: number) => {
    const node = phase === 'stop' ? W1 : W2;
    const world = withSwarm(withDatabase(CLUSTER, node, { replicas: phase === 'stop' ? 0 : 3 }), {
      tasks: Array.from({ length: tasks }, (_, i) => aTask('shop_db', `n-${node}`, { id: `${i}` })),
    });
    const move = { phase, replicas: 3, stoppedAt: START, ...(phase === 'aside' && ({ isWhole: true } as const)) };
    return decide(withMove(world, move), { data: COPIED }).record.backups?.move?.phase;
  };
  expect([moveWith('stop', 1), moveWith('stop', 0)]).toEqual(['stop', 'last-copy']);
  expect([moveWith('aside', 2), moveWith('aside', 3)]).toEqual(['aside', 'over']);
});
