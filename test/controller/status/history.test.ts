import { describe, expect, it } from 'vitest';
import { historyOf } from '../../../src/controller/status/history.ts';
import type { StatusInput } from '../../../src/controller/status/status-input.ts';
import type { ClusterVerdict } from '../../../src/controller/status/verdict.ts';

const HOUR = 3_600_000;
const READY = { ready: true, phase: 'Ready', reason: 'AsDeclared' } as ClusterVerdict;
const first = { at: '1970-01-01T01:00:00.000Z', durationMs: 0, result: 'AsDeclared' };

const toldAtFirst = (founder: string | null, before: object | null = null) =>
  historyOf(READY, { before, observed: { now: 2 * HOUR }, record: { founder, firstReadyAt: HOUR } } as StatusInput);

describe('the history of a cluster that a controller sees for the first time', () => {
  it('starts when skep adopted the swarm', () => {
    expect(toldAtFirst(null)).toEqual([{ ...first, change: 'adopted' }]);
  });

  it('starts at adoption even after a failed observation', () => {
    const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime: '1970-01-01T01:59:00.000Z' }];
    expect(toldAtFirst(null, { status: { history: [], conditions } })).toEqual([{ ...first, change: 'adopted' }]);
  });

  it('starts when another controller created the cluster', () => {
    expect(toldAtFirst('m1')).toEqual([{ ...first, change: 'created' }]);
  });
});
