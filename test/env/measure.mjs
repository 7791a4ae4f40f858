// Stores the times that the rows of a run took.
import { readFileSync, writeFileSync } from 'node:fs';
import { commandOf, readTable, writeTable } from './test-table.mjs';

/** The files of a project that take more than `SLOW_FILE_SECONDS`. vitest.config.ts runs them first. */
const SLOWEST_FILES = new URL('slowest-files.json', import.meta.url);
const SLOW_FILE_SECONDS = 10;

/** The sum of the durations in the output of the shell's `times`, such as `1m2.5s 0m0.3s`. */
export function cpuSecondsOf(text) {
  const durations = [...text.matchAll(/(\d+)m([\d.]+)s/g)];
  return Math.round(durations.reduce((sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds), 0));
}

/** Stores the times of each row that passed. */
export function storeTimes(resultOf) {
  const slowest = JSON.parse(readFileSync(SLOWEST_FILES, 'utf8'));
  const rows = readTable().map((row) => {
    const { outcome, seconds, cpuSeconds, fileSeconds } = resultOf(row) ?? {};
    if (outcome !== 'passed') return row;
    if (row.tier === 'ci' && commandOf(row).file === null)
      Object.assign(slowest, Object.fromEntries(fileSeconds.filter(([, each]) => each > SLOW_FILE_SECONDS)));
    return { ...row, seconds: Math.max(1, seconds), cpuSeconds };
  });
  writeTable(rows);
  writeFileSync(SLOWEST_FILES, `${JSON.stringify(slowest, null, 2)}\n`);
}
