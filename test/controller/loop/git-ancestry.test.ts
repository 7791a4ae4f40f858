import { execFileSync } from 'node:child_process';
import { chmod } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { gitAncestry } from '../../../src/controller/loop/git-ancestry.ts';
import { put, temporaryDirectory } from './support/specs.ts';

function repository(directory = temporaryDirectory()) {
  const git = (...args: string[]) =>
    execFileSync('git', ['-C', directory, '-c', 'user.name=ops', '-c', 'user.email=ops@example.org', ...args], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim();
  let made = 0;
  const commit = (): string => {
    made += 1;
    git('commit', '-q', '--allow-empty', '-m', `number ${made}`);
    return git('rev-parse', 'HEAD');
  };
  return { directory, gitDir: join(directory, '.git'), git, commit };
}

/** One branch of three commits. */
function three() {
  const repo = repository();
  repo.git('init', '-q', '-b', 'main');
  return { ...repo, commits: [repo.commit(), repo.commit(), repo.commit()] as const };
}

/** The program is looked for here only. */
const onlyIn = (directory: string): void => void vi.stubEnv('PATH', directory);

describe('the ancestry of a commit', () => {
  afterEach(() => vi.unstubAllEnvs());

  it('is determined along a branch and between branches, including in linked work trees', async () => {
    const { gitDir, git, commit, commits, directory } = three();
    const [first, , third] = commits;
    expect(await gitAncestry(gitDir, first, third)).toEqual({ kind: 'older' });
    expect(await gitAncestry(gitDir, third, first)).toEqual({ kind: 'newer' });
    git('checkout', '-q', '-b', 'side', first);
    const side = commit();
    expect(await gitAncestry(gitDir, side, third)).toEqual({ kind: 'beside', hasFullHistory: true });
    expect(await gitAncestry(gitDir, third, side)).toEqual({ kind: 'beside', hasFullHistory: true });
    git('worktree', 'add', '-q', join(directory, 'linked'), 'main');
    expect(await gitAncestry(join(gitDir, 'worktrees/linked'), first, third)).toEqual({ kind: 'older' });
  });

  it('is unknown if a commit is not in the repository: a shallow clone, or unrelated history', async () => {
    const { directory, commits } = three();
    const [first, second, third] = commits;
    const clone = temporaryDirectory();
    repository(clone).git('clone', '-q', '--depth', '1', `file://${directory}`, 'shallow');
    const shallow = join(clone, 'shallow/.git');
    expect(await gitAncestry(shallow, third, second)).toMatchObject({ kind: 'unknown', hasFullHistory: false });
    expect(await gitAncestry(shallow, first, third)).toMatchObject({ kind: 'unknown', hasFullHistory: false });
    expect(await gitAncestry(join(clone, 'none'), first, third)).toMatchObject({
      kind: 'unknown',
      hasFullHistory: false,
    });
    const { gitDir, commits: strange } = three();
    expect(await gitAncestry(gitDir, strange[0], 'f'.repeat(40))).toMatchObject({
      kind: 'unknown',
      hasFullHistory: true,
    });
  });

  it('reports incomplete history for a shallow clone that has fetched again', async () => {
    const { directory, commit, commits } = three();
    const clone = temporaryDirectory();
    const { git } = repository(clone);
    git('clone', '-q', '--depth', '1', `file://${directory}`, 'shallow');
    const next = commit();
    git('-C', 'shallow', 'fetch', '-q', '--depth', '1');
    const shallow = join(clone, 'shallow/.git');
    expect(await gitAncestry(shallow, next, commits[2])).toEqual({ kind: 'beside', hasFullHistory: false });
  });

  it('does not fetch missing objects in a partial clone', async () => {
    const { directory, git, commit, commits } = three();
    git('config', 'uploadpack.allowAnySHA1InWant', 'true');
    git('config', 'uploadpack.allowFilter', 'true');
    const clone = temporaryDirectory();
    repository(clone).git('clone', '-q', '--filter=blob:none', `file://${directory}`, 'partial');
    const later = commit();
    expect(await gitAncestry(join(clone, 'partial/.git'), commits[2], later)).toMatchObject({ kind: 'unknown' });
  });

  it('is not queried for an invalid hash, or in a repository named by the environment', async () => {
    const { gitDir, commits } = three();
    const [first, , third] = commits;
    expect(await gitAncestry(gitDir, first, 'main')).toMatchObject({ kind: 'unknown' });
    vi.stubEnv('GIT_OBJECT_DIRECTORY', temporaryDirectory());
    expect(await gitAncestry(gitDir, first, third)).toEqual({ kind: 'older' });
  });

  it('is unknown if git is not installed or is killed', async () => {
    const { gitDir, commits } = three();
    const bin = temporaryDirectory();
    onlyIn(bin);
    expect(await gitAncestry(gitDir, commits[0], commits[2])).toEqual({
      kind: 'unknown',
      hasFullHistory: false,
      because: 'git is not installed',
    });
    await put(join(bin, 'git'), '#!/bin/sh\nkill -9 $$\n');
    await chmod(join(bin, 'git'), 0o755);
    expect(await gitAncestry(gitDir, commits[0], commits[2])).toMatchObject({ kind: 'silent' });
  });

  it('times out after 2 s', async () => {
    const { gitDir, commits } = three();
    const bin = temporaryDirectory();
    await put(join(bin, 'git'), '#!/bin/sh\nexec /bin/sleep 60\n');
    await chmod(join(bin, 'git'), 0o755);
    onlyIn(bin);
    expect(await gitAncestry(gitDir, commits[0], commits[2])).toMatchObject({
      kind: 'silent',
      because: 'git timed out after 2 s',
    });
  });
});
