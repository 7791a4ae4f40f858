// Runs one row of tests.tsv in a process of its own.
import { execFileSync, spawn } from 'node:child_process';
import { copyFileSync, existsSync, openSync, readFileSync, rmSync } from 'node:fs';
import { relative } from 'node:path';
import { cpuSecondsOf } from './measure.mjs';
import { failuresIn } from './results.mjs';
import { shippedNode } from './shipped-node.mjs';
import { commandOf } from './test-table.mjs';

/**
 * These run on the Node of this machine, as a clone does. All others get the Node and the SQLite of a release: most users have those, and they
 * take a third less CPU time than Node 20. The two long files mount the clone's SQLite module into a container.
 */
const AS_A_CLONE = ['unit', 'package', 'real/start', 'real/life', 'long/file-backups', 'long/file-restores'];

/** The lowest CPU priority. Linux divides CPU time between sessions first, and `nice` applies only within a session. */
const IN_BACKGROUND = ['sh', '-c', '(echo 19 >/proc/self/autogroup) 2>/dev/null; exec nice -n 19 "$@"', 'sh'];

/** Writes the CPU time of the command and its child processes to file descriptor 3. */
const TIMED = ['sh', '-c', '"$@" 3>&-; code=$?; times >&3; exit $code', 'sh'];

/**
 * Returns a function that runs a row and resolves to its result. It never rejects.
 * @param directory receives each row's output
 * @param extraArgs are passed to vitest or to the fault search
 */
export function createRowRunner(root, directory, extraArgs) {
  const shipped = shippedNode(`${directory}/compiled`);

  function programOf(row, report) {
    const { project, file, search, args } = commandOf(row);
    if (search !== null) {
      const program = execFileSync(process.execPath, [`${root}test/env/newest-node.mjs`], { encoding: 'utf8' }).trim();
      return { program, env: {}, args: ['test/simulation/long.mjs', `--${search}`, ...args] };
    }
    const vitest = ['node_modules/vitest/vitest.mjs', 'run', '--project', project, '--reporter=dot', '--reporter=json'];
    return {
      ...(AS_A_CLONE.includes(row.test) ? { program: process.execPath, env: {} } : shipped),
      args: [...vitest, `--outputFile.json=${report}`, ...(file ? [file] : []), ...args],
    };
  }

  /** @param user the result of `prepareOrdinaryUser`; null: the current user */
  return function runRow(row, { isInBackground = false, user = null } = {}) {
    const at = `${directory}/${row.test.replaceAll('/', '-')}`;
    for (const suffix of ['json', 'cpu']) rmSync(`${at}.${suffix}`, { force: true });
    const report = user ? `${user.output}/report.json` : `${at}.json`;
    const node = programOf(row, report);
    const [program, ...args] = [
      ...(isInBackground ? IN_BACKGROUND : []),
      ...TIMED,
      (user ?? node).program,
      ...node.args,
    ];
    const { cwd, env, ...account } = user?.options ?? { cwd: root, env: { ...process.env, ...node.env } };
    const log = openSync(`${at}.log`, 'w');
    const startedAt = performance.now();
    const child = spawn(program, [...args, ...extraArgs], {
      ...account,
      cwd,
      stdio: ['ignore', log, log, openSync(`${at}.cpu`, 'a')],
      detached: isInBackground,
      // With CI set, FORCE_COLOR=0 enables colors.
      env: { ...env, ...commandOf(row).env, NO_COLOR: '1', SKEP_TEST_CPU_LOG: `${at}.cpu` },
    });
    if (isInBackground) endWithThis(child);
    return new Promise((resolve) => {
      child.on('exit', (code) => {
        if (user && existsSync(report)) copyFileSync(report, `${at}.json`);
        const { numPassedTests, numFailedTests, testResults } = reportOf(at);
        const passed = commandOf(row).search !== null && code === 0 ? 1 : numPassedTests;
        resolve({
          outcome: code !== 0 ? 'failed' : passed > 0 ? 'passed' : 'not run',
          seconds: Math.round((performance.now() - startedAt) / 1_000),
          cpuSeconds: cpuSecondsOf(readFileSync(`${at}.cpu`, 'utf8')),
          // A row that failed without a failed test counts as one.
          ...{ passed, failed: code === 0 ? 0 : Math.max(numFailedTests, 1) },
          failures: failuresIn(testResults, cwd),
          log: `${at}.log`,
          fileSeconds: testResults.map(({ name, startTime, endTime }) => [
            relative(cwd, name),
            Math.round((endTime - startTime) / 1_000),
          ]),
        });
      });
    });
  };
}

function reportOf(at) {
  try {
    return JSON.parse(readFileSync(`${at}.json`, 'utf8'));
  } catch {
    return { numPassedTests: 0, numFailedTests: 0, testResults: [] }; // it ended without a report
  }
}

/** Ctrl-C reaches only this session. */
function endWithThis(child) {
  const end = () => {
    try {
      process.kill(-child.pid, 'SIGKILL'); // with its weight, it would take minutes to end by itself
    } catch {} // it is over
  };
  process.once('exit', end);
  child.on('exit', () => process.off('exit', end));
  for (const signal of ['SIGINT', 'SIGTERM']) if (process.listenerCount(signal, exit) === 0) process.once(signal, exit);
}

const exit = () => process.exit(1);
