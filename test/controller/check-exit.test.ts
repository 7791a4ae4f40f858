import { describe, expect, it } from 'vitest';
import { checkExit } from '../../src/controller/check-exit.ts';
import type { Engine, EngineCall } from '../../src/docker/engine.ts';
import type { MachineId } from '../../src/model/ids.ts';
import type { Provider } from '../../src/providers/provider.ts';
import type { DataRef } from '../../src/providers/service-data.ts';
import { createServiceData } from '../../src/providers/swarm/data/service-data.ts';
import { createFakeClock } from '../support/fake-clock.ts';

const STOPPED_AT = Date.UTC(2026, 10, 21);

/** Whether the service may start, this long after its stop. Its grace period is a minute. A null `updatedAfterMs`: the manager is silent too. */
async function mayStart(afterMs: number, updatedAfterMs: number | null): Promise<boolean> {
  const call = async ({ path }: EngineCall) => {
    if (!path.includes('/services/') || updatedAfterMs === null)
      throw Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
    return {
      UpdatedAt: new Date(STOPPED_AT + updatedAfterMs).toISOString(),
      Spec: { TaskTemplate: { ContainerSpec: { StopGracePeriod: 60e9 } } },
    };
  };
  const { signal } = new AbortController();
  const data = createServiceData({ engineOf: () => ({ call }) as unknown as Engine, closed: signal });
  const step = { kind: 'place-service', service: 'id', name: 'db', version: 1, to: { replicas: 1 }, why: '' } as const;
  const result = await checkExit(
    { ...step, afterExitOn: 'w1' as MachineId, stoppedAt: STOPPED_AT },
    { data } as unknown as Provider,
    { cluster: 'demo', manager: 'm1' } as DataRef,
    createFakeClock(STOPPED_AT + afterMs),
    signal,
  );
  return result.ok;
}

describe('a stopped service on an engine that does not respond', () => {
  it.each([
    ['waits for its grace period and 30 s', 89_000, 0, false],
    ['starts after that', 90_000, 0, true],
    ['counts from a stop that took effect late', 100_000, 20_000, false],
    ["counts from the recorded stop if the manager's clock is behind", 89_000, -3_600_000, false],
    ["is not kept down by a manager's clock that is ahead", 90_000, 3_600_000, true],
    ['waits while its grace period is unknown', 90_000, null, false],
  ])('%s', async (_, afterMs, updatedAfterMs, expected) => {
    expect(await mayStart(afterMs, updatedAfterMs)).toBe(expected);
  });
});
