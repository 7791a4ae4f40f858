import { describe, expect, it } from 'vitest';
import { planMove } from '../../../../src/controller/plan/moves/move.ts';
import type { Move } from '../../../../src/model/data/move.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aService, START } from '../../../support/planner/builders.ts';
import { aSituation, type Situation, withMachine } from '../../../support/planner/worlds.ts';
import {
  BACKUPS,
  COPIED,
  decide,
  VOLUME,
  W1,
  W2,
  withDatabase,
  withMove,
  withRecord,
  withSwarm,
} from './move-world.ts';

/** What changes between the start of an operator's move and its switch. */

const CLUSTER = aSituation({ managers: 1, web: 2 }, { workers: { web: 2 }, spec: BACKUPS });
const STOPPED = { phase: 'last-bring', stoppedAt: START - 5_000, version: 7, finalVersion: 7 } as const;

const moveAfter = (world: Situation, over: Partial<Move> = {}) =>
  decide(withMove(world, over), { data: COPIED }).record.backups?.move;
const stoppedDatabase = (world: Situation) =>
  withSwarm(withDatabase(world, W1, { replicas: 0, version: 7 }), { tasks: [] });
const withJob = (world: Situation, over: Partial<ServiceView>) =>
  withSwarm(world, {
    services: [...world.swarm.services, aService('shop_job', { mode: 'replicated-job', localData: ['rows'], ...over })],
  });

describe('a move', () => {
  it('starts its services with the replicas that they had at the stop', () => {
    const common = { service: 'db', from: W1, to: W2, sources: ['rows'], asked: 0, limitMs: 60_000, failures: 0 };
    const move: Move = { ...common, replicas: 0, others: { web: 2 }, phase: 'bring', since: 0, roundAt: 0, rounds: 1 };
    const services = { service: { version: 2, home: W1, replicas: 1 }, others: { web: { home: W1, replicas: 0 } } };
    const { next } = planMove(move, { ...services, now: 1, tasks: [], result: { problem: null }, obstacle: null });
    expect(next).toMatchObject({ phase: 'stop', replicas: 1, others: { web: 0 } });
  });

  it('does not stop a service that its destination can no longer run', () => {
    const constraints = [`node.hostname==${W1}`, `node.id!=n-${W2}`];
    expect(moveAfter(withDatabase(CLUSTER, W1, { constraints }))).toMatchObject({
      phase: 'tidy',
      why: expect.stringContaining('does not meet the constraints'),
    });
  });

  it('is canceled once a job has created a volume that would stay behind', () => {
    const world = withJob(withDatabase(CLUSTER, W1), { localData: ['rows', 'out'] });
    expect(moveAfter(world)?.phase).toBe('stop');
    expect(moveAfter(withMachine(world, W1, { localData: [VOLUME, { ...VOLUME, name: 'out' }] }))).toMatchObject({
      phase: 'tidy',
      why: expect.stringContaining('shop_job started using out'),
    });
  });

  it.each([
    ['before the stop', -6_000, 'start'],
    ['unseen during the final copy', -1_000, 'return'],
  ])('judges a job that has ended %s', (_, offsetMs, phase) => {
    const run = { madeAt: START + offsetMs, open: 0, ended: 1, endedAt: START + offsetMs };
    const world = withJob(stoppedDatabase(CLUSTER), { deployment: { specHash: '', monitorMs: 0, startedAt: 0, run } });
    expect(moveAfter(world, STOPPED)?.phase).toBe(phase);
  });

  it('stays in the status for a moment after its end, although another one is queued', () => {
    const request = { id: 'next', kind: 'move', by: 'ada', at: START - 5_000, reason: null, until: null } as const;
    const intents = [{ ...request, service: 'shop_db', to: W2, limitMs: 60_000 }];
    const world = withRecord(withDatabase(CLUSTER, W1), { intents });
    const phaseAfter = (ms: number) =>
      moveAfter(world, { phase: 'over', asked: START - 9_000, since: START - ms })?.phase;
    expect([phaseAfter(0), phaseAfter(2_000)]).toEqual(['over', 'copy']);
  });

  it('is not canceled by the removal of spec.backups if it is finishing without its source', () => {
    const world = stoppedDatabase(aSituation({ managers: 1, web: 2 }, { workers: { web: 2 } }));
    expect(moveAfter(world, STOPPED)?.phase).toBe('return');
    expect(moveAfter(withMachine(world, W1, { state: 'stopped' }), STOPPED)?.phase).toBe('start');
  });
});
