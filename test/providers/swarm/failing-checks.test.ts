import { describe, expect, it } from 'vitest';
import type { Engine } from '../../../src/docker/engine.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { Machine } from '../../../src/model/observed.ts';
import type { ApiService, ApiTask } from '../../../src/providers/swarm/api.ts';
import { createFailingChecksReader } from '../../../src/providers/swarm/failing-checks.ts';

const TEN_MINUTES = { Interval: 5e9, Retries: 120 };

/** A service with one running task. `streak` is that of its container, or null while its engine does not respond. */
function aDatabase(Healthcheck: object | undefined) {
  const world = { streak: 0 as number | null, now: 0, requests: 0 };
  async function call() {
    world.requests += 1;
    if (world.streak === null) throw new Error('timeout');
    return { State: { Health: { Status: 'healthy', FailingStreak: world.streak } } };
  }
  const clock = { now: () => world.now, monotonic: () => world.now, sleep: async () => {} };
  const reader = createFailingChecksReader({ engineOf: () => ({ call }) as unknown as Engine, clock });
  const read = reader('prod' as ClusterName, [{ id: 'w1', engine: { nodeId: 'n1' } }] as unknown as Machine[]);
  const service = { ID: 'db', Spec: { TaskTemplate: { ContainerSpec: { Healthcheck } } } } as ApiService;
  const Status = { State: 'running', ContainerStatus: { ContainerID: 'c1' } };
  const task = { ID: 't1', ServiceID: 'db', NodeID: 'n1', Status } as ApiTask;
  async function hangsAt(second: number, streak: number | null): Promise<boolean> {
    Object.assign(world, { now: second * 1_000, streak });
    return (await read([service], [task], new AbortController().signal)).has('db');
  }
  return { world, hangsAt };
}

describe('a running task whose health check may fail for ten minutes', () => {
  it('hangs from its third failure in a row until it passes', async () => {
    const { hangsAt } = aDatabase(TEN_MINUTES);
    expect([await hangsAt(0, 2), await hangsAt(10, 3), await hangsAt(20, 0)]).toEqual([false, true, false]);
  });

  it('does not recover because its engine stops responding', async () => {
    const { hangsAt } = aDatabase(TEN_MINUTES);
    expect([await hangsAt(0, null), await hangsAt(10, 3), await hangsAt(20, null)]).toEqual([false, true, true]);
  });

  it('costs one request in ten seconds', async () => {
    const { hangsAt, world } = aDatabase(TEN_MINUTES);
    for (let second = 0; second < 30; second += 1) await hangsAt(second, 0);
    expect(world.requests).toBe(3);
  });
});

it.each([[undefined], [{ Retries: 5 }]])('a task with the health check %j is left to Docker', async (check) => {
  const { hangsAt, world } = aDatabase(check);
  expect([await hangsAt(0, 4), world.requests]).toEqual([false, 0]);
});
