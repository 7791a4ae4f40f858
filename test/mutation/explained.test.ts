import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

interface Explanation {
  readonly file: string;
  readonly from: string;
  readonly to: readonly string[];
  readonly why: string;
}
const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');
const TABLE: readonly Explanation[] = JSON.parse(read('./explained.json'));

describe('explained surviving mutants', () => {
  it.each(TABLE)('$file: $from occurs exactly once', ({ file, from, to, why }) => {
    const times = read(`../../src/controller/plan/${file}.ts`).split(from).length - 1;
    expect(times, `${from} in ${file}.ts: change explained.json with it`).toBe(1);
    expect(to.length).toBeGreaterThan(0);
    expect(new Set([from, ...to]).size).toBe(1 + to.length);
    expect(why).toMatch(/\w{3,}.*\.$/);
  });
});
