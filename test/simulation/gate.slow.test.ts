import { describe, expect, it } from 'vitest';
import { describeResult, PAIR_COUNT, searchPairs, searchSequences } from './search/edits/gate-search.ts';

/** 1 enumerates all pairs. A prime number reaches every edit. */
const PAIR_STEP = Number(process.env.SKEP_TEST_GATE_PAIR_STEP ?? 23);
const SEQUENCES = Number(process.env.SKEP_TEST_GATE_SEQUENCES ?? 600);
const FROM = Number(process.env.SKEP_TEST_GATE_FROM ?? 1);
const LIMIT_MS = 30 * 60_000 + SEQUENCES * 1_000;

describe('the search of the data gate alone', () => {
  it.each([
    [`${Math.ceil(PAIR_COUNT / PAIR_STEP)} of ${PAIR_COUNT} pairs of edits`, () => searchPairs(PAIR_STEP)],
    [`${SEQUENCES} sequences of edits`, () => searchSequences(FROM, SEQUENCES)],
  ])('finds no silent loss, and holds under 1% of the harmless commits in %s', { timeout: LIMIT_MS }, (_, search) => {
    const result = search();
    const failures = [...result.losses, ...result.failedAdvice];
    const seeds = new Set(failures.map((story) => /seed (\d+)/.exec(story)?.[1]));
    process.stdout.write(`${[...failures, describeResult(result)].join('\n')}\n`);
    expect([...seeds], 'the seeds with a silent loss, or with advice that does not work').toEqual([]);
    expect(result.needlessHolds.length, result.needlessHolds[0]).toBeLessThan(result.harmless / 100);
  });

  it.each([
    [2002, 'another major version would open a given-up directory under a new volume name'],
    [22033, "a renamed stack's built service would start next to the retained one"],
    [14035, 'Redis shares a host directory with a reader'],
    [8039, 'a service returns with edits that were never deployed'],
    [26028, 'a dismissed service returns with a new name and a new volume'],
    [28012, 'a partial rollback would start a constrained database on an outdated copy'],
    [31004, 'two servers of one volume are constrained to different nodes'],
  ])('finds no silent loss in seed %i, where %s', (seed) => {
    const { losses, failedAdvice } = searchSequences(seed, 1);
    expect([...losses, ...failedAdvice]).toEqual([]);
  });
});
