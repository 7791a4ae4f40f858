import { describe, expect, it } from 'vitest';
import type { ApiService, ApiTask, ApiTaskSpec } from '../../../src/providers/swarm/api.ts';
import { isCurrent, parseTask, viewTasks } from '../../../src/providers/swarm/task-views.ts';

describe('isCurrent', () => {
  it.each([
    ['running', 'running', true],
    ['running', 'pending', true],
    ['ready', 'ready', true],
    ['running', 'rejected', true],
    ['shutdown', 'running', true],
    ['shutdown', 'starting', true],
    ['shutdown', 'shutdown', false],
    ['shutdown', 'failed', false],
    ['shutdown', 'orphaned', false],
    ['remove', 'running', true],
    ['complete', 'running', true],
    ['complete', 'complete', false],
  ])('desired %s, %s: %s', (DesiredState, State, expected) => {
    expect(
      isCurrent(
        parseTask({
          ID: 't',
          ServiceID: 's',
          NodeID: 'n',
          DesiredState,
          Status: { State, Timestamp: '' },
          CreatedAt: '',
        }),
      ),
    ).toBe(expected);
  });
});

describe('parseTask', () => {
  it("returns Docker's reason on one line, preferring the error to the message", () => {
    const Status = { State: 'rejected', Timestamp: '', Message: 'preparing', Err: 'No such image:\n nope:1' };
    expect(parseTask({ ID: 't', ServiceID: 's', DesiredState: 'running', CreatedAt: '', Status })).toMatchObject({
      nodeId: null,
      detail: 'No such image: nope:1',
    });
  });
});

const at = (minute: number): string => new Date(minute * 60_000).toISOString();

/** A task that was made in this minute of this spec, and has run since. */
const task = (ID: string, minute: number, Spec: ApiTaskSpec, over: Partial<ApiTask> = {}): ApiTask => ({
  ID,
  ServiceID: 's',
  NodeID: 'n',
  Slot: 1,
  CreatedAt: at(minute),
  Spec,
  DesiredState: 'running',
  Status: { State: 'running', Timestamp: at(minute) },
  ...over,
});

describe('viewTasks, for a service with limited restart attempts', () => {
  const THREE: ApiTaskSpec = { RestartPolicy: { MaxAttempts: 3 } };
  const ended = (ID: string, minute: number, Spec: ApiTaskSpec, State: string): ApiTask =>
    task(ID, minute, Spec, { DesiredState: 'shutdown', Status: { State, Timestamp: at(minute + 1) } });
  const restarts = (now: ApiTask, ...before: readonly ApiTask[]) =>
    viewTasks([now], before, []).map((view) => view.restarts);

  it('counts every restart of the replica, however the previous task exited', () => {
    const before = ['failed', 'complete', 'shutdown', 'orphaned'].map((state, i) => ended(state, i, THREE, state));
    expect(restarts(task('x', 9, THREE), ...before)).toEqual([4]);
    expect(restarts(task('x', 9, THREE, { Slot: 2 }), ...before)).toEqual([0]);
  });

  it('does not count tasks created before the last update', () => {
    const former = { ...THREE, ForceUpdate: 1 };
    const before = [
      ended('a', 1, former, 'failed'),
      ended('b', 2, former, 'shutdown'),
      ended('c', 3, THREE, 'shutdown'),
    ];
    expect(restarts(task('x', 9, THREE), ...before)).toEqual([1]);
  });

  it('counts only within the restart window, if any, from when the task started', () => {
    const windowed = { RestartPolicy: { MaxAttempts: 3, Window: 5 * 60e9 } };
    const before = [1, 2, 6, 7].map((minute) => ended(`t${minute}`, minute, windowed, 'shutdown'));
    expect(restarts(task('x', 9, windowed), ...before)).toEqual([3]);
  });

  it('reports nothing for a service without a limit', () => {
    expect(restarts(task('x', 9, {}), ended('a', 1, {}, 'failed'))).toEqual([0]);
  });
});

describe('viewTasks, for a service whose update failed', () => {
  const spec = (ForceUpdate: number, constraint = 'a'): ApiTaskSpec => ({
    ForceUpdate,
    Placement: { Constraints: [constraint] },
  });
  const service = (State: string): ApiService => ({
    ID: 's',
    Version: { Index: 1 },
    Spec: { Name: 'web', Mode: {}, TaskTemplate: spec(2) },
    UpdateStatus: { State },
  });

  it.each([
    ['paused', [true, undefined]],
    ['rollback_paused', [true, undefined]],
    ['updating', [undefined, undefined]],
    ['completed', [undefined, undefined]],
  ])('%s: reports which tasks were not updated', (state, spared) => {
    const tasks = [task('old', 1, spec(1)), task('new', 2, spec(2, 'b'))];
    expect(viewTasks(tasks, [], [service(state)]).map((view) => view.spared)).toEqual(spared);
  });
});

describe('a pending task', () => {
  it.each([
    ['is older than an update of its service is dropped', 2, true],
    ['is newer than the update is still scheduled', 0, undefined],
  ])('that %s', (_, updated, isDropped) => {
    const pending = task('t', 1, {}, { NodeID: '', Status: { State: 'pending', Timestamp: at(1) } });
    const service = { ID: 's', Version: { Index: 1 }, UpdatedAt: at(updated), Spec: { Name: 's', Mode: {} } };
    expect(viewTasks([pending], [], [service])[0]?.isDropped).toBe(isDropped);
  });
});
