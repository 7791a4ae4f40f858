import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { INVARIANTS } from '../../src/simulation/invariants/all.ts';
import { AWS_INVARIANTS } from './search/aws/violations.ts';
import { COPY_INVARIANTS } from './search/copies/checker.ts';
import { EDIT_INVARIANTS } from './search/edits/oracle.ts';
import { ROLLBACK_INVARIANTS } from './search/rollbacks/invariants.ts';
import { UPGRADE_INVARIANTS } from './search/upgrades/run-schedule.ts';
import { PLANTS } from './support/plants.ts';

const timesIn = (file: string, text: string): number =>
  readFileSync(new URL(`../../src/${file}.ts`, import.meta.url), 'utf8').split(text).length - 1;

describe('planted bugs', () => {
  it('number at least twelve', () => expect(PLANTS.length).toBeGreaterThanOrEqual(12));

  it.each(PLANTS)('$name: its expression occurs exactly once in the source', ({ file, from, to, breaks }) => {
    expect(timesIn(file, from), `${from} in src/${file}.ts: change plants.json with it`).toBe(1);
    expect(to).not.toBe(from);
    const known = {
      ...INVARIANTS,
      ...AWS_INVARIANTS,
      ...COPY_INVARIANTS,
      ...EDIT_INVARIANTS,
      ...ROLLBACK_INVARIANTS,
      ...UPGRADE_INVARIANTS,
    };
    expect(Object.keys(known)).toEqual(expect.arrayContaining([...breaks]));
  });
});
