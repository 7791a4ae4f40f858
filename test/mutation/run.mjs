// run: changes what decides, one expression at a time, and prints the changes that no test notices and nobody explained.
//
// Usage: npm run test:mutation -- [--quick] [--at-once N] FILE…    source files or globs
// In two rounds: all mutants against tests by example, which take milliseconds; then those that lived against properties and
// whole lives of clusters too. --quick: the first round alone. --at-once: how many mutants, default as there are cores.
// Exit 1 when one is left. Those that no test has to notice stand in explained.json. Reports: .test-results/mutation-*.json.
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { Stryker } from '@stryker-mutator/core';
import { EXPLAINED, explains } from './explained.mjs';

const { values, positionals } = parseArgs({
  options: { quick: { type: 'boolean' }, 'at-once': { type: 'string' } },
  allowPositionals: true,
});
if (positionals.length === 0) {
  console.error('Usage: npm run test:mutation -- [--quick] [--at-once N] FILE…');
  process.exit(2);
}

async function round(name, mutate) {
  process.env.SKEP_TEST_MUTATION_ROUND = name;
  const stryker = new Stryker({
    mutate,
    testRunner: 'in-process',
    plugins: [new URL('./in-process-runner.mjs', import.meta.url).href],
    // What people read is held by other tests, word by word.
    mutator: { excludedMutations: ['StringLiteral', 'ObjectLiteral'] },
    ignorePatterns: ['/dist', '/.test-results', '/bench', '/docs', '/biome.json'],
    coverageAnalysis: 'perTest',
    // What is evaluated once, when a file is loaded, would take a run of everything each.
    ignoreStatic: true,
    dryRunTimeoutMinutes: 60,
    timeoutMS: name === 'examples' ? 5_000 : 20_000,
    reporters: ['progress-append-only', 'json'],
    jsonReporter: { fileName: `.test-results/mutation-${name}.json` },
    tempDirName: '.stryker-tmp',
    ...(values['at-once'] && { concurrency: Number(values['at-once']) }),
  });
  return (await stryker.runMutationTest()).filter(
    ({ status, replacement }) => status !== 'Ignored' && isCode(replacement),
  );
}

/** A list of something else with a text of Stryker's in it is no TypeScript. */
const isCode = (replacement) => !replacement.includes('Stryker was here');
const lived = ({ status }) => status === 'Survived' || status === 'NoCoverage';
const pathOf = ({ fileName }) => relative(process.cwd(), fileName);
const spotOf = ({ line, column }) => `${line}:${column - 1}`;
/** As Stryker takes it: columns from 0, other than in its reports. */
const rangeOf = (m) => `${pathOf(m)}:${spotOf(m.location.start)}-${spotOf(m.location.end)}`;
const idOf = (m) => `${rangeOf(m)} ${m.replacement}`;

/** The file's text with and without the mutant, and the lines that it changes. */
function changeOf(m) {
  const text = readFileSync(m.fileName, 'utf8');
  const lines = text.split('\n');
  const { start, end } = m.location;
  const before = lines[start.line - 1].slice(0, start.column - 1);
  const after = lines[end.line - 1].slice(end.column - 1);
  const changed = before + m.replacement + after;
  const mutated = [...lines.slice(0, start.line - 1), changed, ...lines.slice(end.line)].join('\n');
  return { text, mutated, was: lines.slice(start.line - 1, end.line).join('\n'), is: changed };
}
const explanationOf = (m) => {
  const change = changeOf(m);
  return EXPLAINED.find((e) => e.path === pathOf(m) && explains(e, change));
};

const tried = await round('examples', positionals);
const alive = tried.filter(lived);
const used = new Set(alive.map(explanationOf));
const open = alive.filter((m) => !explanationOf(m));
// A range holds smaller ones too, which were killed.
const known = new Set(open.map(idOf));
const ranges = [...new Set(open.map(rangeOf))];
const left =
  values.quick || ranges.length === 0
    ? open
    : (await round('lives', ranges)).filter((m) => lived(m) && known.has(idOf(m)));
for (const m of left) {
  const { was, is } = changeOf(m);
  console.log(`${pathOf(m)}:${m.location.start.line} ${m.mutatorName}\n- ${was}\n+ ${is}`);
}
const files = new Set(tried.map(pathOf));
for (const e of EXPLAINED.filter((e) => files.has(e.path) && !used.has(e)))
  console.log(`explained, and yet noticed or not tried: ${e.path}: ${e.from} → ${e.to}`);
const explained = alive.length - open.length;
console.log(
  `${tried.length} mutants in ${files.size} files: examples noticed ${tried.length - alive.length}, ${explained} are explained, ${left.length} are left`,
);
process.exitCode = left.length > 0 ? 1 : 0;
