import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../src/model/ids.ts';
import {
  isFaultConfirmed,
  nextProbeDelay,
  nextQuickProbeDelay,
  type TrackedFault,
  updateTrackedFaults,
} from '../../../src/model/network/watch.ts';
import type { NetworkFault } from '../../../src/model/network.ts';

const [w1, w2] = ['w1', 'w2'] as NodeId[] as [NodeId, NodeId];
const fault = (key: string, ...servers: NodeId[]): NetworkFault => ({
  kind: 'NameLost',
  key,
  servers,
  saw: `${key} is lost`,
  effect: '',
});

/** Each look, 10 s after the one before. `null`: nobody answers. */
function afterLooks(...looks: readonly (readonly NetworkFault[] | null)[]): {
  seen: readonly TrackedFault[];
  now: number;
} {
  const now = (looks.length - 1) * 10_000;
  const seen = looks.reduce<readonly TrackedFault[]>(
    (before, found, i) => updateTrackedFaults(before, found ?? [], new Set(found ? [w1, w2] : []), i * 10_000),
    [],
  );
  return { seen, now };
}

describe('a network fault', () => {
  const api = [fault('api', w1)];

  it('is confirmed after three probes and 30 seconds', () => {
    const counts = (n: number): boolean => {
      const { seen, now } = afterLooks(...Array.from({ length: n }, () => api));
      return seen.some((one) => isFaultConfirmed(one, now));
    };
    expect([1, 2, 3, 4].map(counts)).toEqual([false, false, false, true]);
    const [two] = afterLooks(api, api).seen;
    expect(two && isFaultConfirmed(two, 3_600_000)).toBe(false);
  });

  it('is not confirmed by time that has passed since the last probe', () => {
    const [three] = afterLooks(api, api, api).seen;
    expect(three && isFaultConfirmed(three, 30_000)).toBe(false);
  });

  it('is reset when a probe does not show it', () => {
    expect(afterLooks(api, api, [], api).seen).toEqual([{ ...api[0], since: 30_000, looks: 1 }]);
  });

  it('is dropped if it is unconfirmed and cannot be probed for five minutes', () => {
    const faultsAt = (ms: number) => updateTrackedFaults(afterLooks(api).seen, [], new Set([w1]), ms, () => false);
    expect([faultsAt(299_000).length, faultsAt(300_000).length]).toEqual([1, 0]);
  });

  it('neither ages nor clears while its servers are unreachable', () => {
    expect(afterLooks(api, null, null).seen).toEqual([{ ...api[0], since: 0, looks: 1, isUnheard: true }]);
    expect(afterLooks(api, null, api).seen).toEqual([{ ...api[0], since: 0, looks: 2 }]);
  });
});

describe('the interval between probes', () => {
  const young = { ...fault('api', w1), since: 0, looks: 1 };

  it('is nearly a minute, or 10 seconds while a fault is new or a server was not probed', () => {
    expect([nextProbeDelay([], 0, 0), nextProbeDelay([young], 0, 0), nextProbeDelay([], 0, 0, true)]).toEqual([
      45_000, 10_000, 10_000,
    ]);
    expect(nextProbeDelay([{ ...young, looks: 3 }], 0, 30_000)).toBe(45_000);
  });

  it('grows with the CPU time of the probe, up to a limit', () => {
    expect([400, 5_000].map((cpuMs) => nextProbeDelay([], cpuMs, 0))).toEqual([80_000, 120_000]);
    expect([10, 100, 5_000].map(nextQuickProbeDelay)).toEqual([15_000, 20_000, 30_000]);
  });

  it('does not delay the confirmation of a fault on a slow server', () => {
    expect(nextProbeDelay([young], 5_000, 0)).toBe(10_000);
  });
});
