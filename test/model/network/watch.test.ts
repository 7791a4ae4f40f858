import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../src/model/ids.ts';
import {
  isFaultConfirmed,
  nextProbeDelay,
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

  it('is a hundred times the CPU time of the probe', () => {
    expect(nextProbeDelay([young], 2_000, 0)).toBe(200_000);
  });
});
