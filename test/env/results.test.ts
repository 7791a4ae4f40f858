import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

const { failuresIn, openResults, promiseTable, revisionOf } = await import(
  new URL('results.mjs', import.meta.url).href
);

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'skep-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

describe('the results of a run', () => {
  function interruptedRun(): string {
    const directory = temporaryDirectory();
    const results = openResults(directory, 'abc', false);
    results.store({ id: 'good' }, { outcome: 'passed' });
    results.store({ id: 'bad' }, { outcome: 'failed' });
    return directory;
  }

  it('are resumed with only the rows that passed', () => {
    const results = openResults(interruptedRun(), 'abc', true);
    expect([results.of({ id: 'good' }), results.of({ id: 'bad' })]).toEqual([{ outcome: 'passed' }, undefined]);
  });

  it('are not resumed on another revision, and survive the attempt', () => {
    const directory = interruptedRun();
    expect(() => openResults(directory, 'def', true)).toThrow('the stored results are of abc');
    expect(openResults(directory, 'abc', true).of({ id: 'good' })).toBeDefined();
  });

  it('are dropped by a new run', () => {
    expect(openResults(interruptedRun(), 'abc', false).of({ id: 'good' })).toBeUndefined();
  });

  it('belong to a revision that changes with each edit and each new file', () => {
    const root = temporaryDirectory();
    const git = (...args: string[]) =>
      execFileSync('git', ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', ...args], { cwd: root });
    const revisionWith = (name: string, text: string): string => {
      writeFileSync(join(root, name), text);
      return revisionOf(root);
    };
    git('init', '--quiet');
    revisionWith('a', '1');
    git('add', 'a');
    git('commit', '--quiet', '--message', 'Add a');
    const revisions = [revisionOf(root), revisionWith('a', '2'), revisionWith('b', '1'), revisionWith('b', '2')];
    expect(new Set(revisions).size).toBe(4);
  });

  it('name each failed test with its line, and a file that failed outside its tests', () => {
    const passed = { status: 'passed', fullName: 'starts', failureMessages: [] };
    const error = 'Error: not Ready\n    at until (/clone/support.ts:3:1)\n    at /clone/a.test.ts:12:5';
    const failed = { status: 'failed', fullName: 'scales', failureMessages: [error] };
    const files = [
      { name: '/clone/a.test.ts', status: 'failed', message: '', assertionResults: [passed, failed] },
      { name: '/clone/b.test.ts', status: 'failed', message: 'no engine', assertionResults: [] },
      { name: '/clone/c.test.ts', status: 'passed', message: '', assertionResults: [passed] },
    ];
    expect(failuresIn(files, '/clone')).toEqual([
      'a.test.ts:12: scales: Error: not Ready',
      'b.test.ts: outside its tests: no engine',
    ]);
  });

  it('show a promise as passed only if all of its rows passed', () => {
    const outcomes: Readonly<Record<string, string>> = { a1: 'passed', b1: 'passed', b2: 'failed', c1: 'passed' };
    const rows = ['a1', 'b1', 'b2', 'b3', 'c1', 'c2'].map((test) => ({ test, promise: test[0] }));
    const resultOf = ({ test }: { test: string }) => outcomes[test] && { outcome: outcomes[test], seconds: 5 };
    expect(promiseTable(rows, resultOf).split('\n')).toEqual([
      'Promise  Result   Passed  Time',
      'a        passed   1 of 1  5 s',
      'b        failed   1 of 3  10 s  failed: b2; not run: b3',
      'c        not run  1 of 2  5 s   not run: c2',
    ]);
  });
});
