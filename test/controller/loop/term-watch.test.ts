import { describe, expect, it } from 'vitest';
import { createTermWatch, type ManagedClusterLeases } from '../../../src/controller/loop/term-watch.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { ClusterRecord, Intent } from '../../../src/model/record.ts';
import { aRecord } from '../../support/planner/builders.ts';

const demo = 'demo' as ClusterName;
const HERE = { place: 'here', controller: 'here-1' };
const THERE = { place: 'there', controller: 'there-1' };
const RESUME = { id: 'r', kind: 'resume', by: 'ops', at: 1, reason: null, until: null } satisfies Intent;

const watchIn = (term: number, isFirst = false, kept: ManagedClusterLeases = new Map()) =>
  createTermWatch({ term, isFirst }, HERE, kept);
/** What each look at these records answers, one after the other. */
const looks = (watch: ReturnType<typeof watchIn>, records: readonly (ClusterRecord | null)[], asked: Intent[] = []) =>
  records.map((record) => watch.toExceed(demo, record, asked));
const of = (term: number, keeper?: ClusterRecord['keeper']) => aRecord({ term, ...(keeper && { keeper }) });

describe('a record with a term that is not lower than that of the lease', () => {
  it('is what a former holder left, when it is found so: a lease of a higher term goes on', () => {
    expect(looks(watchIn(5), [of(9)])).toEqual([9]);
    // The records could not be read when this one took its lease.
    expect(looks(watchIn(5), [of(5, HERE)])).toEqual([5]);
    expect(looks(watchIn(5), [of(4)])).toEqual([null]);
  });

  it('is its own on a cluster that it kept or made before', () => {
    expect(looks(watchIn(5), [of(4), of(5), of(6)])).toEqual([null, null, null]);
    expect(looks(watchIn(5), [null, of(5)])).toEqual([null, null]);
  });

  it('is the work of one that may live, when its lease is in another place: nobody outbids it', () => {
    expect(looks(watchIn(5), [of(6, THERE), of(9, THERE)])).toEqual([null, null]);
    expect(watchIn(5).takesOver(demo)).toBe(false);
  });

  it('is exceeded by a controller in a new place, until it has kept the cluster once', () => {
    const kept: ManagedClusterLeases = new Map();
    const watch = watchIn(1, true, kept);
    expect([watch.takesOver(demo), ...looks(watch, [of(6, THERE)])]).toEqual([true, 6]);
    const next = watchIn(7, true, kept);
    expect([next.takesOver(demo), ...looks(next, [of(6, THERE)])]).toEqual([true, null]);
    next.noteLeft(demo, of(7, HERE));
    expect([next.takesOver(demo), ...looks(next, [of(8, THERE)])]).toEqual([false, null]);
    expect(watchIn(9, true, kept).takesOver(demo)).toBe(false);
  });

  it('is exceeded when somebody says so, and the end of a pause is no such word', () => {
    expect(looks(watchIn(5), [of(6, THERE)], [RESUME])).toEqual([6]);
    expect(looks(watchIn(5), [of(4), of(5, HERE)], [RESUME])).toEqual([null, null]);
  });
});
