import { spawn } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import { shippedNode } from './shipped-node.mjs';

/** The duration of each suite when it runs alone, and of its slowest files. `npm run test:all -- --measure` writes it. */
const MEASURED = new URL('suites.json', import.meta.url);
/** Slower files get their own entry, so that vitest.config.ts can run them first. */
const LONG_FILE_MS = 10_000;
/** The estimate for a suite that has not been measured. */
const UNMEASURED = { seconds: 60, cpuSeconds: 60 };

/**
 * These run on the Node of this machine, as a clone does. All others get the Node and the SQLite of a release: most users have those, and they
 * take a third less CPU time than Node 20.
 */
const AS_A_CLONE = ['unit', 'package', 'real/start', 'real/life'];

/** The lowest CPU priority. Linux divides CPU time between sessions first, and `nice` applies only within a session. */
const IN_BACKGROUND = ['sh', '-c', '(echo 19 >/proc/self/autogroup) 2>/dev/null; exec nice -n 19 "$@"', 'sh'];

/**
 * A suite is a vitest project or one of its files, such as `stores` or `real/life`. Its output goes to .test-results, and is shown if it fails.
 */
export function createSuites(root, isMeasured) {
  const results = `${root}.test-results`;
  rmSync(results, { recursive: true, force: true });
  mkdirSync(results);
  const measured = JSON.parse(readFileSync(MEASURED, 'utf8'));
  const ended = [];
  const shipped = shippedNode(`${results}/compiled`);

  /** @param user the result of `prepareOrdinaryUser`; null: the current user */
  function run({ name }, before = [], user = null) {
    const [project, file] = name.split('/');
    const at = `${results}/${name.replace('/', '-')}`;
    const args = ['node_modules/vitest/vitest.mjs', 'run', '--project', project, '--reporter=dot', '--reporter=json'];
    const only = file ? [`test/${name}.test.ts`] : [];
    const node = AS_A_CLONE.includes(name) ? { program: process.execPath, env: {} } : shipped;
    const report = user ? `${user.output}/report.json` : `${at}.json`;
    const [program, ...rest] = [...before, (user ?? node).program, ...args, `--outputFile.json=${report}`, ...only];
    const { cwd, env, ...account } = user?.options ?? { cwd: root, env: { ...process.env, ...node.env } };
    const log = openSync(`${at}.log`, 'w');
    const began = { ms: performance.now(), cpu: isMeasured ? busySeconds() : 0 };
    const child = spawn(program, rest, {
      ...account,
      cwd,
      stdio: ['ignore', log, log],
      detached: before.length > 0,
      env: { ...env, NO_COLOR: '1' }, // with CI set, FORCE_COLOR=0 enables colors
    });
    if (before.length > 0) endWithThis(child);
    return new Promise((resolve) => {
      child.on('exit', (code) => {
        const seconds = Math.round((performance.now() - began.ms) / 1_000);
        if (user && existsSync(report)) copyFileSync(report, `${at}.json`);
        if (isMeasured) {
          measured[name] = { seconds, cpuSeconds: Math.round(busySeconds() - began.cpu) };
          for (const { name: path, startTime, endTime } of file ? [] : reportOf(at).testResults)
            if (endTime - startTime > LONG_FILE_MS)
              measured[relative(cwd, path)] = { seconds: Math.round((endTime - startTime) / 1_000) };
        }
        ended.push({ at, isGood: code === 0 });
        console.log(`${code === 0 ? 'ok    ' : 'FAILED'} ${String(seconds).padStart(5)} s  ${name}`);
        if (code !== 0) process.stdout.write(readFileSync(`${at}.log`));
        resolve();
      });
    });
  }

  return {
    of: (name) => ({ name, ...(measured[name] ?? UNMEASURED) }),
    run: (suite) => run(suite),
    runAs: (user, suite) => run(suite, [], user),
    runInBackground: (suite) => run(suite, IN_BACKGROUND),
    keepMeasured: () => writeFileSync(MEASURED, `${JSON.stringify(measured, null, 2)}\n`),
    /** A suite that failed without a failed test counts as one. */
    count() {
      const counts = ended.map(({ at, isGood }) => {
        const { numPassedTests: passed, numFailedTests: failed } = reportOf(at);
        return { passed, failed: isGood ? 0 : Math.max(failed, 1) };
      });
      const sum = (what) => counts.reduce((total, each) => total + each[what], 0);
      return { passed: sum('passed'), failed: sum('failed') };
    },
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
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
}

/** The CPU time that this machine has used since it booted. */
function busySeconds() {
  const [, user, nice, system, , , irq, softIrq] = readFileSync('/proc/stat', 'utf8').split(/\s+/).map(Number);
  return (user + nice + system + irq + softIrq) / 100;
}
