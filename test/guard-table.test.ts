import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { INVARIANTS } from '../src/simulation/invariants/all.ts';
import { GUARDS } from './support/planner/guard-table.ts';

const HEAVY = readFileSync(new URL('env/heavy-files.txt', import.meta.url), 'utf8').split('\n');
const OTHER_PROJECTS = /^(process|package|browser|stores|real|long)\/|\.(slow|property)\.test\.ts$/;
const isUnitTest = (file: string): boolean => !HEAVY.includes(`test/${file}`) && !OTHER_PROJECTS.test(file);
const RULES = [...new Set([...Object.keys(INVARIANTS), ...GUARDS.map(({ rule }) => rule)])];

describe('the guard table', () => {
  it.each(RULES)('has a test of %s that npm test runs', (rule) => {
    expect(GUARDS.some((row) => row.rule === rule && isUnitTest(row.file))).toBe(true);
  });

  it.each(GUARDS)('$rule, $guard: its test exists', ({ file, test }) => {
    const titles = readFileSync(new URL(file, import.meta.url), 'utf8')
      .split('\n')
      .filter((line) => /^\s*(it|\]\)\(|guard:|it\.each.*\)\()|^\s*['`]|\{ guard: /.test(line));
    expect(titles.filter((line) => line.includes(test))).not.toEqual([]);
  });
});
