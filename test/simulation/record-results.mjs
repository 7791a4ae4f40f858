// Writes what the planner decides in the searches to a directory, one line for each story. Message text counts only where a record stores it.
// A change that must not alter behavior is checked by comparing two such directories with `diff -r`.
//
// Usage: node test/simulation/record-results.mjs DIRECTORY [--pair-step 1] [--sequences 5000] [--seeds all] [--only NAME,...]
// `--seeds` limits the fixed seeds of each search, and `--only` the searches. Runs what is built in dist/.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { load } from './search/load.mjs';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    'pair-step': { type: 'string', default: '1' },
    sequences: { type: 'string', default: '5000' },
    seeds: { type: 'string', default: 'all' },
    only: { type: 'string' },
  },
});
const [directory] = positionals;
if (directory === undefined) throw new Error('usage: record-results.mjs DIRECTORY');
mkdirSync(directory, { recursive: true });
const isChosen = (name) => values.only?.split(',').includes(name) ?? true;
const save = (name, lines) => writeFileSync(join(directory, `${name}.txt`), `${lines.join('\n')}\n`);

const { canonicalJson, sha256 } = await load('../../../src/model/hash');
const { changesOf } = await load('../../../src/simulation/trace');
const { describeResult, searchPairs, searchSequences } = await load('edits/gate-search');
const gateSearches = {
  pairs: (record) => searchPairs(Number(values['pair-step']), record),
  sequences: (record) => searchSequences(1, Number(values.sequences), record),
};
for (const [name, search] of Object.entries(gateSearches).filter(([one]) => isChosen(one))) {
  const lines = [];
  const result = search((line) => lines.push(line));
  save(name, lines);
  console.log([...result.losses, ...result.failedAdvice, `${name}: ${describeResult(result)}`].join('\n'));
}

/** The steps for stacks, and each change of a stack's state. */
function decisionsIn({ entries }) {
  const looks = entries.filter(({ kind }) => kind === 'look');
  const statesOf = (look) => look?.plan.stacks?.map(({ name, state }) => `${name}=${state}`).join();
  return looks.flatMap((look, i) => [
    ...(statesOf(look) === statesOf(looks[i - 1]) ? [] : [`${look.at} ${statesOf(look)}`]),
    ...look.plan.batch.flatMap((step) =>
      step.services ? `${look.at} ${step.kind} ${step.services} ${JSON.stringify(step.kept ?? null)}` : [],
    ),
  ]);
}

/** A digest of each stack's record after every write. */
const recordsIn = (trace) =>
  changesOf(trace, 'write-record').flatMap(({ at, after }) =>
    Object.entries(after?.record?.deployments ?? {}).map(
      ([name, record]) => `${at} record ${name} ${sha256(canonicalJson(record)).slice(0, 16)}`,
    ),
  );

const fixed = JSON.parse(readFileSync(new URL('./fixed-seeds.json', import.meta.url), 'utf8'));
for (const name of ['stacks', 'data', 'edits', 'rollbacks'].filter(isChosen)) {
  const { runSchedule } = await load(`${name}/run-schedule`);
  const seeds = [...Array.from({ length: fixed[name].count }, (_, i) => i + 1), ...fixed[name].failed];
  const lines = [];
  for (const seed of values.seeds === 'all' ? seeds : seeds.slice(0, Number(values.seeds))) {
    const { trace, broken } = await runSchedule(seed);
    lines.push(...[...decisionsIn(trace), ...recordsIn(trace)].map((line) => `seed ${seed} ${line}`));
    for (const { invariant, why } of broken) console.log(`${name}, seed ${seed}: ${invariant}: ${why}`);
  }
  save(name, lines);
}
process.exit(0);
