import { describe, expect, it } from 'vitest';
import type { Trace } from '../../../src/simulation/trace.ts';
import { isAboutHiddenMachines } from '../search/operator/hidden-machines.ts';

const DOUBT = 'the cloud no longer lists any of its machines';
const LEFT = 'alpha is Deleted with the machines , and the cloud has m1';

describe('the exception for machines that an operator wrongly declared deleted', () => {
  it.each([
    [LEFT, DOUBT, true],
    ['alpha has no cluster record, but still has 1 machines', DOUBT, true],
    [LEFT, 'another hold', false],
    [`${LEFT}, m2`, DOUBT, false],
    ['alpha: a machine is created twice', DOUBT, false],
  ])('applies to "%s" after the report "%s": %s', (why, report, applies) => {
    const world = { cluster: 'alpha', machines: [{ id: 'm1' }] };
    const entries = [
      { kind: 'look', at: 1, cluster: 'alpha', plan: { holds: [{ why: report }] }, worlds: { after: world } },
      { kind: 'followed', at: 2, command: 'skep retry alpha --deleted-machines' },
    ];
    const trace = { entries, end: { worlds: [world] } } as unknown as Trace;
    expect(isAboutHiddenMachines({ invariant: 'L2', at: 3, why }, trace)).toBe(applies);
  });
});
