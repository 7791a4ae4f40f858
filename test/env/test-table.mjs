// Reads and writes tests.tsv, the table of everything that the runner can run. docs/contributing/testing.md explains its columns.
import { readFileSync, writeFileSync } from 'node:fs';

const TABLE = new URL('tests.tsv', import.meta.url);
const COLUMNS = ['test', 'promise', 'tier', 'suite', 'seconds', 'cpuSeconds', 'options'];
const EMPTY = '-';

/** Each tier includes the earlier ones. */
export const TIERS = ['ci', 'promises', 'weekly'];

/** The rows. An empty cell is null, and `id` tells the forms of one test apart. */
export function readTable(text = readFileSync(TABLE, 'utf8')) {
  const [, ...lines] = text.trimEnd().split('\n');
  return lines.map((line, index) => {
    const cells = line.split('\t');
    if (cells.length !== COLUMNS.length)
      throw new Error(`tests.tsv:${index + 2}: expected ${COLUMNS.length} cells, separated by tabs`);
    const row = Object.fromEntries(COLUMNS.map((column, at) => [column, cells[at] === EMPTY ? null : cells[at]]));
    if (!TIERS.includes(row.tier)) throw new Error(`tests.tsv:${index + 2}: the tier must be ${TIERS.join(', ')}`);
    const [seconds, cpuSeconds] = [row.seconds, row.cpuSeconds].map((cell) => (cell === null ? null : Number(cell)));
    return { ...row, seconds, cpuSeconds, id: row.options === null ? row.test : `${row.test} ${row.options}` };
  });
}

export function writeTable(rows) {
  const lines = [COLUMNS, ...rows.map((row) => COLUMNS.map((column) => row[column] ?? EMPTY))];
  writeFileSync(TABLE, lines.map((cells) => `${cells.join('\t')}\n`).join(''));
}

/** The rows of a tier and of those below it. A longer form of a test includes its shorter form, and so replaces it. */
export function rowsOfTier(rows, tier) {
  const rankOf = (row) => TIERS.indexOf(row.tier);
  const included = rows.filter((row) => rankOf(row) <= TIERS.indexOf(tier));
  return included.filter((row) => !included.some((other) => other.test === row.test && rankOf(other) > rankOf(row)));
}

/** What a row runs: a kind of fault search, a vitest project, or one file of it. Options with `=` are variables. */
export function commandOf({ test, options }) {
  const words = options?.split(' ') ?? [];
  const [first, ...rest] = test.split('/');
  return {
    project: /\.(slow|property)$/.test(test) ? 'slow' : first,
    file: rest.length === 0 || first === 'search' ? null : `test/${test}.test.ts`,
    search: first === 'search' ? rest[0] : null,
    env: Object.fromEntries(words.filter((word) => word.includes('=')).map((word) => word.split('='))),
    args: words.filter((word) => !word.includes('=')),
  };
}
