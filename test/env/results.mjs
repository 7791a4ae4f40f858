// Stores the result of each row as it ends, so that an interrupted run can resume, and summarizes the results by promise.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { relative } from 'node:path';

/** The commit, and a digest of any uncommitted changes. Null outside a git repository. */
export function revisionOf(root) {
  const git = (...args) => execFileSync('git', args, { cwd: root, maxBuffer: 2 ** 30, stdio: 'pipe' }).toString();
  try {
    const commit = git('rev-parse', '--short=12', 'HEAD').trim();
    const untracked = git('ls-files', '-z', '--others', '--exclude-standard').split('\0').slice(0, -1);
    const changes = git('diff', '--binary', 'HEAD') + (untracked.length > 0 ? git('hash-object', ...untracked) : '');
    return changes === '' ? commit : `${commit}+${createHash('sha256').update(changes).digest('hex').slice(0, 8)}`;
  } catch {
    return null;
  }
}

/**
 * A result has `outcome` (`passed`, `failed` or `not run`), `seconds`, and the numbers of `passed` and `failed` tests.
 * @param isResumed keeps the earlier results of rows that passed. Throws if they are of another revision
 */
export function openResults(directory, revision, isResumed) {
  const path = `${directory}/results.json`;
  let results = {};
  if (isResumed) {
    const stored = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : null;
    if (revision === null || stored?.revision !== revision)
      throw new Error(
        `Cannot resume on ${revision ?? 'files outside git'}: ${stored ? `the stored results are of ${stored.revision}` : 'no results are stored'}.`,
      );
    results = Object.fromEntries(Object.entries(stored.results).filter(([, { outcome }]) => outcome === 'passed'));
  } else rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  return {
    of: ({ id }) => results[id],
    store({ id }, result) {
      results[id] = result;
      writeFileSync(`${path}.new`, JSON.stringify({ revision, results }, null, 2));
      renameSync(`${path}.new`, path);
    },
  };
}

/**
 * Names each failure in the files of a vitest report, with the first line of its error and its place in the file. A run repeats these at its
 * end, because CI services shorten long logs.
 */
export function failuresIn(files, root) {
  return files.flatMap(({ name, status, message, assertionResults }) => {
    const tests = assertionResults.filter((test) => test.status === 'failed');
    const outsideTests = status === 'failed' ? [{ fullName: 'outside its tests', failureMessages: [message] }] : [];
    return (tests.length > 0 ? tests : outsideTests).map(({ fullName, failureMessages: [error = ''] }) => {
      const line = error.split(name)[1]?.match(/^:\d+/)?.[0] ?? '';
      return `${relative(root, name)}${line}: ${fullName}: ${error.split('\n')[0].slice(0, 300)}`;
    });
  });
}

/** A table with one line for each promise. A promise has passed only if all of its rows have. */
export function promiseTable(rows, resultOf) {
  const lines = [...new Set(rows.map(({ promise }) => promise))].sort().map((promise) => {
    const own = rows.filter((row) => row.promise === promise);
    const testsThat = (outcome) => own.filter((row) => (resultOf(row)?.outcome ?? 'not run') === outcome);
    const outcome = ['failed', 'not run'].find((each) => testsThat(each).length > 0) ?? 'passed';
    const seconds = own.reduce((sum, row) => sum + (resultOf(row)?.seconds ?? 0), 0);
    const remarks = ['failed', 'not run'].flatMap((each) => {
      const tests = testsThat(each).map(({ test }) => test);
      return tests.length > 0 ? `${each}: ${tests.join(', ')}` : [];
    });
    return [promise, outcome, `${testsThat('passed').length} of ${own.length}`, `${seconds} s`, remarks.join('; ')];
  });
  const table = [['Promise', 'Result', 'Passed', 'Time', ''], ...lines];
  const widthOf = (column) => Math.max(...table.map((cells) => cells[column].length));
  const padded = table.map((cells) => cells.map((cell, column) => cell.padEnd(widthOf(column))));
  return padded.map((cells) => cells.join('  ').trimEnd()).join('\n');
}
