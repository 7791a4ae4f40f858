// run-tests: runs the unit tests, or runs rows of tests.tsv.
//
// Usage: node test/env/run-tests.mjs [ARGS]                  the unit tests. ARGS go to vitest
//        node test/env/run-tests.mjs --pull-request          the linters and the rows that a pull request runs, as far as this machine can
//        node test/env/run-tests.mjs --all                   the linters and the tier ci, as far as this machine can run it
//        node test/env/run-tests.mjs --promises              the linters and the tier promises, with no skips
//        node test/env/run-tests.mjs --suite NAME [ARGS]     a suite, or one test such as long/moves. ARGS go to vitest or the fault search
//
//   --resume    skips the rows that passed in the last run, if that was on the same commit with the same changes
//   --measure   writes the times of the rows that passed to the table
//
// SKEP_TEST_REQUIRE_ALL=1 implies --all, and makes a row that did not run a failure.
// A run of rows ends with a table of promises, the failed tests, and the line `N passed, N failed`.
import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { linters, runCheck } from './lint.mjs';
import { storeTimes } from './measure.mjs';
import { prepareOrdinaryUser } from './ordinary-user.mjs';
import { prepareRows } from './prerequisites.mjs';
import { openResults, promiseTable, revisionOf } from './results.mjs';
import { createRowRunner } from './run-row.mjs';
import { runQueue } from './suite-order.mjs';
import { commandOf, readTable, rowsOfTier } from './test-table.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const TSC = 'node_modules/typescript-7/bin/tsc';
/** A row that has not been measured is taken to be an average long test. */
const UNMEASURED = { seconds: 300, cpuSeconds: 180 };

/** As in .github/workflows/check.yml. */
const PULL_REQUEST = ['unit', 'heavy', 'real/life'];

const FLAGS = ['--all', '--promises', '--suite', '--resume', '--measure', '--pull-request'];
const [isAll, isPromises, isSuite, isResumed, isMeasured, isPullRequest] = FLAGS.map((flag) =>
  process.argv.includes(flag),
);
const args = process.argv.slice(2).filter((arg) => !FLAGS.includes(arg));
const isRequired = isPromises || isSuite || process.env.SKEP_TEST_REQUIRE_ALL === '1';

if (isSuite) await runRows(rowsOfSuite(args[0]), args.slice(1));
else if (isPullRequest)
  await runRows(
    rowsOfTier(readTable(), 'ci').filter(({ test }) => PULL_REQUEST.includes(test)),
    [],
  );
else if (isAll || isRequired || isMeasured || isResumed)
  await runRows(rowsOfTier(readTable(), isPromises ? 'promises' : 'ci'), []);
else {
  const unit = ['node_modules/vitest/vitest.mjs', 'run', '--project', 'unit', ...args];
  const isGood = await node(...unit);
  console.log(
    `${isGood ? 'The unit tests passed' : 'Failed'}. Types and linters: npm run check. Everything else: npm run test:all`,
  );
  process.exitCode = isGood ? 0 : 1;
}

function rowsOfSuite(name) {
  const table = readTable();
  const suite = table.filter((row) => row.suite === name);
  const rows = suite.length > 0 ? suite : table.filter(({ test }) => test === name).slice(0, 1);
  if (rows.length > 0) return rows;
  const names = [...new Set(table.flatMap((row) => row.suite ?? []))].sort();
  return refuse(`Usage: npm run test:long -- NAME, where NAME is a test of test/env/tests.tsv or: ${names.join(', ')}`);
}

async function runRows(rows, extraArgs) {
  const directory = `${root}.test-results`;
  const revision = revisionOf(root);
  let results;
  try {
    results = openResults(directory, revision, isResumed);
  } catch (error) {
    refuse(error.message);
  }
  const obstacles = findObstacles();
  const obstacleOf = (row) => obstacles[commandOf(row).project];
  const todo = rows.filter((row) => !results.of(row) && !obstacleOf(row));
  const prepared = prepareRows(todo);

  const unit = todo.find(({ test, tier }) => test === 'unit' && tier === 'ci');
  const isBuilt = (await node(TSC, '-p', 'tsconfig.build.json')) && (await node('build/bundle.mjs'));
  // The README promises that `npm test` needs no root. The user's copy is prepared during the type check.
  const isRoot = process.platform === 'linux' && process.getuid() === 0;
  const [user, isTyped] = isBuilt
    ? await Promise.all([unit && isRoot ? prepareOrdinaryUser(root) : null, isSuite || node(TSC, '--noEmit')])
    : [];
  if (!isTyped) {
    console.log('0 passed, 1 failed');
    process.exit(1);
  }

  const runRow = createRowRunner(root, directory, extraArgs);
  async function run(row, options) {
    const { log, ...result } = await runRow(row, options);
    results.store(row, result);
    const word = { passed: 'ok    ', failed: 'FAILED', 'not run': 'empty ' }[result.outcome];
    console.log(`${word} ${String(result.seconds).padStart(5)} s  ${row.id}`);
    if (isSuite || result.outcome === 'failed') process.stdout.write(readFileSync(log));
  }

  // Simulations have their own clock, so they can use whatever CPU time the other rows leave.
  const simulations = isSuite ? [] : todo.filter((row) => ['slow', 'search'].includes(commandOf(row).project));
  const background = runQueue(simulations.map(withTimes), availableParallelism(), (row) =>
    run(row, { isInBackground: true }),
  );
  if (unit) await run(unit, { user });
  user?.remove();
  const checks = isSuite ? [] : linters().filter(({ program, needs = program }) => !obstacles[needs]);
  const lints = await Promise.all(checks.map(runCheck));
  const queued = todo.filter((row) => row !== unit && !simulations.includes(row));
  const suites = queued.map((row) => ({ ...withTimes(row), prepared: prepared[todo.indexOf(row)] }));
  await runQueue(suites, availableParallelism(), (row) => run(row));
  await background;
  if (isMeasured) storeTimes(results.of);

  const skipped = new Set(rows.flatMap((row) => obstacleOf(row) || []));
  if (!isSuite && obstacles.shellcheck) skipped.add(obstacles.shellcheck);
  console.log(`\n${revision ? `On ${revision}:\n` : ''}${promiseTable(rows, results.of)}\n`);
  for (const line of rows.flatMap((row) => results.of(row)?.failures ?? [])) console.log(`Failed: ${line}`);
  for (const line of skipped) console.log(`Skipped: ${line}.`);
  const notRun = skipped.size + rows.filter((row) => results.of(row)?.outcome === 'not run').length;
  // With arguments such as -t, the files of a suite that have no selected test are meant to be empty.
  const isComplete = notRun === 0 || !isRequired || (extraArgs.length > 0 && skipped.size === 0);
  if (!isComplete) console.log('This run requires every row, and allows no skip.');
  const sum = (what) => rows.reduce((total, row) => total + (results.of(row)?.[what] ?? 0), 0);
  const failed = sum('failed') + (isComplete ? 0 : notRun) + lints.filter((isOk) => !isOk).length;
  console.log(`${sum('passed')} passed, ${failed} failed`);
  process.exitCode = sum('passed') > 0 && failed === 0 ? 0 : 1;
}

function withTimes(row) {
  const seconds = row.seconds ?? UNMEASURED.seconds;
  return { ...row, seconds, cpuSeconds: row.cpuSeconds ?? (seconds * UNMEASURED.cpuSeconds) / UNMEASURED.seconds };
}

function refuse(message) {
  console.error(message);
  process.exit(2);
}

/** Runs one of the project's programs and shows its output. Returns false if it fails. */
function node(...args) {
  const child = spawn(process.execPath, args, { cwd: root, stdio: 'inherit' });
  return new Promise((resolve) => child.on('exit', (code) => resolve(code === 0)));
}

/** For each project or linter that cannot run on this machine: what is skipped, and why. */
function findObstacles() {
  const because = (what, reason) => reason && `${what}, because ${reason}`;
  const engines = because('the tests on real engines', whyNoEngines());
  return {
    ...{ real: engines, long: engines },
    stores: because('the tests on stand-ins for AWS', lack(['java', 'mvn', 'python3', 'flock'])),
    browser: because('the tests of the web UI', lack(['chromium-headless-shell', 'python3', 'flock'])),
    shellcheck: because('ShellCheck', lack(['shellcheck'])),
  };
}

/** The missing tools, or null if there are none. */
function lack(tools) {
  const folders = `${process.env.PATH}:/usr/sbin:/sbin`.split(':');
  const missing = tools.filter((tool) => !folders.some((folder) => existsSync(`${folder}/${tool}`)));
  return missing.length > 0 ? `missing: ${missing.join(', ')} (test/env/setup installs them)` : null;
}

/** Why real engines cannot run on this machine, or null if they can. */
function whyNoEngines() {
  if (process.platform !== 'linux') return 'they need Linux';
  if (process.getuid?.() !== 0) return 'they need root';
  const tools = ['docker', 'iptables', 'ip', 'unshare', 'busybox', 'python3', 'dpkg-deb', 'apt-get'];
  return lack([...tools, 'mmdebstrap', 'gpg', 'openssl']);
}
