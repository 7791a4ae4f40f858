import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../src/base/result.ts';
import { mayMove } from '../../src/controller/plan/moves/may-move.ts';
import { type MoveObservation, planMove } from '../../src/controller/plan/moves/move.ts';
import type { Move } from '../../src/model/data/move.ts';
import { NOWHERE } from '../../src/model/policy/pinned-node.ts';
import { aMember, aService, aSwarm, aTask } from '../support/planner/builders.ts';

const NOW = 1_000;
const MOVE: Move = {
  service: 'db',
  from: 'w1',
  to: 'w2',
  sources: ['rows'],
  replicas: 1,
  asked: 0,
  limitMs: 60_000,
  phase: 'copy',
  since: 0,
  rounds: 0,
  roundAt: 0,
  failures: 0,
};
/** The service was stopped at version 7. */
const STOPPED = { stoppedAt: 0, version: 7 };
const SERVICE = { home: 'w1', replicas: 0, version: 7 };
const EXITING = { tasks: [{ service: 'db', isRunning: false }] };

const planWith = (move: Partial<Move>, observed: Partial<MoveObservation>) =>
  planMove(
    { ...MOVE, ...move },
    { now: NOW, service: SERVICE, others: {}, tasks: [], result: null, obstacle: null, ...observed },
  );

describe('a move', () => {
  it("sets the source's files aside only once the destination has all the data, even if the service is pinned there", () => {
    const service = { home: 'w2', replicas: 1, version: 8 };
    expect(planWith({}, { service }).next).toMatchObject({ phase: 'over', why: expect.stringContaining('pinned') });
    expect(planWith({ ...STOPPED, phase: 'start', isWhole: true }, { service }).next.phase).toBe('aside');
  });

  it('starts the final copy only once the last task has exited', () => {
    const stopping = { phase: 'stop', stoppedAt: 0 } as const;
    expect(planWith(stopping, EXITING).next.phase).toBe('stop');
    expect(planWith(stopping, {}).next.phase).toBe('last-copy');
  });

  it('starts the final copy only once no service that shares the volume can start a task', () => {
    const stopping = { phase: 'stop', stoppedAt: 0, others: { cron: 1 } } as const;
    const stopped = { cron: { home: NOWHERE, replicas: 0 } };
    const { next, others } = planWith(stopping, { others: { cron: { home: 'w1', replicas: 1 } } });
    expect([next.phase, others]).toEqual(['stop', stopped]);
    expect(planWith(stopping, { others: stopped }).next.phase).toBe('last-copy');
  });

  it('restarts a service that shares the volume on the destination only if that has all the data', () => {
    const stopped = { ...STOPPED, others: { cron: 2 } };
    const pinnedToDestination = {
      service: { home: 'w2', replicas: 1, version: 8 },
      others: { cron: { home: NOWHERE, replicas: 0 } },
    };
    const placementAfter = (move: Partial<Move>) => planWith({ ...stopped, ...move }, pinnedToDestination).others.cron;
    expect(placementAfter({ phase: 'last-bring' })).toEqual({ home: 'w1', replicas: 2 });
    expect(placementAfter({ phase: 'start', isWhole: true })).toEqual({ home: 'w2', replicas: 2 });
  });

  it('repeats the final copy if the service may have been started since', () => {
    const copied = { ...STOPPED, phase: 'start', isWhole: true } as const;
    expect(planWith(copied, {}).placement).toEqual({ home: 'w2', replicas: 1 });
    const { next, placement } = planWith(copied, { service: { ...SERVICE, version: 9 } });
    expect([next.phase, next.isWhole, placement]).toEqual(['stop', undefined, null]);
  });

  it('returns to the source at the downtime limit', () => {
    const copying = { ...STOPPED, phase: 'last-copy' } as const;
    expect(planWith(copying, { now: MOVE.limitMs }).next.phase).toBe('last-copy');
    expect(planWith(copying, { now: MOVE.limitMs + 1 }).next.phase).toBe('return');
  });

  it('does not replace the data that a service has left behind on the destination', () => {
    const displaced = { volumes: ['rows'], from: ['w2'], to: ['w1'] };
    const swarm = aSwarm({
      members: [aMember('w1'), aMember('w2'), aMember('w3')],
      services: [aService('db', { localData: ['rows'], displaced })],
      tasks: [aTask('db', 'w1')],
    });
    expect(mayMove('db', 'w2', swarm)).toEqual(fail(expect.stringContaining('would replace that data')));
    expect(mayMove('db', 'w3', swarm)).toMatchObject(ok({ from: 'w1', to: 'w3' }));
  });
});
