import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const SUITES: Readonly<Record<string, readonly string[]>> = JSON.parse(
  readFileSync(new URL('long-tests.json', import.meta.url), 'utf8'),
);
const FILES = readdirSync(new URL('../long', import.meta.url))
  .filter((name) => name.endsWith('.test.ts'))
  .map((name) => `test/long/${name}`);
/** vitest runs each file whose path contains one of its arguments. */
const FILTERS = Object.values(SUITES).flatMap((commands) => commands.join(' ').match(/test\/long\/\S+/g) ?? []);

it('the suites of long-tests.json run each file of test/long exactly once', () => {
  expect(FILES.filter((file) => FILTERS.filter((filter) => file.includes(filter)).length !== 1)).toEqual([]);
  expect(FILTERS.filter((filter) => !FILES.some((file) => file.includes(filter)))).toEqual([]);
});
