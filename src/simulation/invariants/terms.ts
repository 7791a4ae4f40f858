import { changesOf, type Invariant, type TracedCall, type Violation } from '../trace.ts';

/**
 * S10: a write from an older term takes effect after one from a newer term, where the receiver supports fencing. No
 * process may even start such a write.
 */
export const S10: Invariant = (trace) => [
  ...changesOf(trace, 'write-record').flatMap(({ at, cluster, before, after }): readonly Violation[] => {
    const previous = before?.record?.term ?? 0;
    const next = after?.record?.term ?? Number.POSITIVE_INFINITY;
    return next < previous
      ? [{ invariant: 'S10', at, why: `${cluster}: term ${next} overwrites term ${previous}` }]
      : [];
  }),
  ...writesFromStaleTerms(trace.entries.filter((e): e is TracedCall => e.kind === 'call' && e.term > 0)),
];

/** A lease holder must not start a write after its successor has started one. */
function writesFromStaleTerms(calls: readonly TracedCall[]): readonly Violation[] {
  const late: Violation[] = [];
  let highest = 0;
  for (const { at, by, term, method } of calls.filter((call) => !READS.test(call.method))) {
    if (term < highest)
      late.push({ invariant: 'S10', at, why: `${by} begins ${method} under term ${term} after term ${highest}` });
    highest = Math.max(highest, term);
  }
  return late;
}

const READS = /\.(observe|list|read)$/;
