import { describe, expect, it } from 'vitest';
import type { ApiService, ApiTask } from '../../../src/providers/swarm/api.ts';
import { runFactsOf } from '../../../src/providers/swarm/run-facts.ts';
import { parseService } from '../../../src/providers/swarm/service-view.ts';

const at = (second: number): string => `2026-12-24T03:00:${String(second).padStart(2, '0')}.000Z`;
const aJob = (Mode: object = { Replicated: { Replicas: 1 } }, Labels = { 'skep.schedule': '0 3 * * *' }) =>
  ({
    ID: 's',
    Version: { Index: 1 },
    Spec: { Name: 'shop_job', Labels, Mode, TaskTemplate: { ForceUpdate: 7 } },
  }) as ApiService;
const aTask = (made: number, state: string, over: object = {}) =>
  ({
    ID: String(made),
    ServiceID: 's',
    Slot: 1,
    NodeID: 'n1',
    CreatedAt: at(made),
    Spec: { ForceUpdate: 7 },
    DesiredState: state === 'running' || state === 'ready' ? 'running' : 'shutdown',
    Status: { State: state, Timestamp: at(made + 2) },
    ...over,
  }) as ApiTask;

describe('the last run of a job', () => {
  it('is running while one of its tasks is, and ignores earlier runs', () => {
    const before = aTask(0, 'failed', { Spec: { ForceUpdate: 6 } });
    expect(runFactsOf(aJob(), [before])).toBeNull();
    expect(runFactsOf(aJob(), [before, aTask(5, 'running')])).toEqual({
      madeAt: Date.parse(at(5)),
      open: 1,
      ended: 0,
      endedAt: null,
    });
  });

  it('has failed if its last task failed, but not if Docker restarted the task', () => {
    const Status = { State: 'failed', Timestamp: at(3), Err: 'task: non-zero exit (3)' };
    const failed = aTask(1, 'failed', { Status });
    expect(runFactsOf(aJob(), [failed])).toMatchObject({ open: 0, ended: 1, why: 'task: non-zero exit (3)' });
    // The first replica of a job has no number, and may begin again on another node.
    const job = aJob({ ReplicatedJob: { TotalCompletions: 1 } });
    const again = aTask(4, 'complete', { Slot: undefined, NodeID: 'n2', DesiredState: 'complete' });
    const run = runFactsOf(job, [again, { ...failed, Slot: undefined } as unknown as ApiTask]);
    expect(run).toEqual({ madeAt: Date.parse(at(1)), open: 0, ended: 1, endedAt: Date.parse(at(6)) });
  });

  it('covers each node for a global job', () => {
    const tasks = ['n1', 'n2'].map((NodeID, i) =>
      aTask(i, i === 0 ? 'complete' : 'running', { Slot: undefined, NodeID }),
    );
    expect(runFactsOf(aJob({ Global: {} }), tasks)).toMatchObject({ open: 1, ended: 1 });
  });

  it('is absent for a long-running service', () => {
    expect(runFactsOf(aJob(undefined, {} as never), [aTask(1, 'running')])).toBeNull();
  });
});

describe('a scheduled service', () => {
  it.each([
    [{ Replicated: { Replicas: 1 } }, 'replicated-job'],
    [{ Global: {} }, 'global-job'],
  ])('counts as a job, so that a drain does not interrupt it: %j', (mode, seen) => {
    expect(parseService(aJob(mode)).mode).toBe(seen);
  });
});
