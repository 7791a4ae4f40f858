import { execFileSync } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ON_CONTROLLER_HOST } from '../../src/model/commands.ts';
import { runAdvice } from '../support/run-advice.ts';
import { put } from './loop/support/specs.ts';
import { createRunningLoop, MINUTE } from './support/running-loop.ts';

const NAMES = { GIT_AUTHOR_NAME: 'ops', GIT_COMMITTER_NAME: 'ops' };
const ADDRESSES = { GIT_AUTHOR_EMAIL: 'ops@example.org', GIT_COMMITTER_EMAIL: 'ops@example.org' };
const AS_OPS = { ...process.env, ...NAMES, ...ADDRESSES };

/** A repository in the specs directory: `first` has a with 1 worker; `second` has a with 3, and b. Second is Ready. */
async function keptFromGit() {
  const loop = createRunningLoop();
  const git = (...args: string[]) =>
    execFileSync('git', ['-C', loop.specs, '-c', 'user.name=ops', '-c', 'user.email=ops@example.org', ...args], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim();
  const commit = (): string => {
    git('add', '.');
    git('commit', '-q', '-m', 'as it is now');
    return git('rev-parse', 'HEAD');
  };
  await loop.write('a.yaml', 'a', 1);
  git('init', '-q', '-b', 'main');
  const first = commit();
  await loop.write('a.yaml', 'a', 3);
  await loop.write('b.yaml', 'b', 1);
  const second = commit();
  const controller = loop.start();
  await loop.untilReady('a', 'b');
  return Object.assign(loop, { git, commit, first, second, controller, before: ['a', 'b'].map(loop.standing) });
}

/** Three times the grace after which a missing document may count. */
const LONG = 1.5 * MINUTE;

/** With its 3 managers. */
const machines = (loop: ReturnType<typeof createRunningLoop>, name: string) =>
  loop.worlds.read(name as never)?.machines.length;

describe('a checkout of an older commit', () => {
  it('changes and deletes nothing, even across a failover, and clears once the checkout is current', async () => {
    const loop = await keptFromGit();
    loop.git('checkout', '-q', loop.first);
    expect(await loop.after(LONG, 'a', 'b')).toEqual(loop.before);
    await loop.controller.end();
    const next = loop.start('two');
    expect(await loop.after(LONG, 'a', 'b')).toEqual(loop.before);
    const older = `the checkout is at commit ${loop.first.slice(0, 10)}, which is older than the accepted commit ${loop.second.slice(0, 10)}`;
    expect(await loop.holds('a')).toEqual([`SourceBehind: ${older}`]);
    expect(await loop.holds('b')).toEqual([`DeletionHeld: ${older}`]);
    loop.git('checkout', '-q', 'main');
    await loop.untilReady('a', 'b');
    expect(['a', 'b'].map(loop.standing)).toEqual(loop.before);
    await next.end();
  });

  it('can be resolved as skep advises: by updating to the newest commit, or by reverting deliberately', async () => {
    const loop = await keptFromGit();
    const type = async (line: string) =>
      execFileSync('sh', ['-c', line], { cwd: loop.specs, env: AS_OPS, stdio: 'ignore' });
    const told = async () => (await loop.statusOf('a'))?.holds.map(({ release }) => release).join() ?? '';
    const goBack = async () => {
      loop.git('checkout', '-q', loop.first);
      await loop.clock.step(LONG);
    };
    await goBack();
    await runAdvice(await told(), ON_CONTROLLER_HOST.checkOut(loop.second), type);
    await loop.untilReady('a', 'b');
    expect(['a', 'b'].map(loop.standing)).toEqual(loop.before);

    // A clone that another one went on from.
    loop.git('clone', '-q', '--bare', '.', '../origin');
    loop.git('remote', 'add', 'origin', '../origin');
    loop.git('fetch', '-q', 'origin');
    loop.git('checkout', '-q', '-B', 'main', loop.first);
    loop.git('branch', '-u', 'origin/main');
    await loop.clock.step(LONG);
    await runAdvice(await told(), ON_CONTROLLER_HOST.pullCommits(), type);
    await loop.untilReady('a', 'b');
    expect(['a', 'b'].map(loop.standing)).toEqual(loop.before);

    await goBack();
    await runAdvice(await told(), ON_CONTROLLER_HOST.commitRevert(loop.second), type);
    await loop.clock.step(LONG);
    expect([machines(loop, 'a'), loop.standing('b')]).toEqual([4, []]);
    await loop.controller.end();
  });

  it('still counts as older when its file is edited locally', async () => {
    const loop = await keptFromGit();
    loop.git('checkout', '-q', loop.first);
    await loop.write('a.yaml', 'a', 2);
    expect(await loop.after(LONG, 'a', 'b')).toEqual(loop.before);
    await loop.controller.end();
  });

  it('does not block a deletion that an operator confirmed', async () => {
    const loop = await keptFromGit();
    loop.git('checkout', '-q', loop.first);
    await loop.clock.step(MINUTE);
    await loop.confirm('b');
    expect(await loop.after(MINUTE, 'a', 'b')).toEqual([loop.before[0], []]);
    await loop.controller.end();
  });
});

describe('a checkout of a diverged branch', () => {
  it.each<[string, (loop: Awaited<ReturnType<typeof keptFromGit>>) => void]>([
    ['a branch that forked earlier', ({ git, first }) => git('checkout', '-q', '-b', 'side', first)],
    ['a branch on which the spec was removed', ({ git }) => git('checkout', '-q', 'lean')],
    ['a detached tag of that branch', ({ git }) => git('checkout', '-q', '--detach', 'lean')],
    ['a rebase that stopped there', ({ git }) => git('reset', '-q', '--hard', 'lean')],
    ['an unrelated history', ({ git }) => git('reset', '-q', '--hard', 'strange')],
  ])('deletes nothing, even across a failover: %s', async (_, move) => {
    const loop = await keptFromGit();
    const { git, before } = loop;
    git('checkout', '-q', '-b', 'lean', loop.first);
    git('commit', '-q', '--allow-empty', '-m', 'without b');
    git('checkout', '-q', '--orphan', 'strange');
    git('commit', '-q', '-m', 'from nowhere');
    git('checkout', '-q', 'main');
    await loop.clock.step(15_000);
    move(loop);
    expect(await loop.after(LONG, 'b')).toEqual([before[1]]);
    await loop.controller.end();
    const next = loop.start('two');
    expect(await loop.after(LONG, 'b')).toEqual([before[1]]);
    expect(await loop.holds('b')).toEqual([expect.stringMatching(/^DeletionHeld: the checkout is at commit/)]);
    await next.end();
  });
});

describe('a spec removed in Git', () => {
  it('counts as removed if the history was rewritten before the removal', async () => {
    const loop = await keptFromGit();
    loop.git('commit', '-q', '--amend', '-m', 'in other words');
    await loop.clock.step(15_000);
    loop.git('rm', '-q', 'b.yaml');
    loop.commit();
    expect(await loop.after(LONG, 'b')).toEqual([[]]);
    await loop.controller.end();
  });

  it('together with its whole directory is deleted on an intent', async () => {
    const loop = createRunningLoop();
    const git = (...args: string[]) =>
      execFileSync('git', [
        '-C',
        join(loop.specs, '..'),
        '-c',
        'user.name=ops',
        '-c',
        'user.email=o@example.org',
        ...args,
      ]);
    await loop.write('a.yaml', 'a');
    git('init', '-q');
    git('add', 'clusters');
    git('commit', '-q', '-m', 'one');
    const controller = loop.start();
    await loop.untilReady('a');
    git('rm', '-q', 'clusters/a.yaml');
    git('commit', '-q', '-m', 'none');
    await loop.clock.step(LONG);
    expect(await loop.holds('a')).toEqual(['DeletionHeld: the specs directory itself is missing']);
    await loop.confirm('a');
    expect(await loop.after(MINUTE, 'a')).toEqual([[]]);
    await controller.end();
  });
});

describe('a commit that is not older', () => {
  it('is applied when it restores the content of an older commit (git revert)', async () => {
    const loop = await keptFromGit();
    loop.git('revert', '--no-edit', loop.second);
    await loop.clock.step(LONG);
    expect([machines(loop, 'a'), loop.standing('b')]).toEqual([4, []]);
    await loop.controller.end();
  });

  it('is applied after the grace period if an older commit lacked the same spec', async () => {
    const loop = await keptFromGit();
    loop.git('checkout', '-q', loop.first);
    await loop.clock.step(LONG);
    loop.git('checkout', '-q', 'main');
    loop.git('rm', '-q', 'b.yaml');
    loop.commit();
    await loop.clock.step(15_000);
    expect(loop.standing('b')).toEqual(loop.before[1]);
    await loop.clock.step(30_000);
    expect(loop.standing('b')).toEqual([]);
    await loop.controller.end();
  });

  it('is applied from a branch that forked earlier', async () => {
    const loop = await keptFromGit();
    loop.git('checkout', '-q', '-b', 'side', loop.first);
    await loop.write('a.yaml', 'a', 2);
    await loop.write('b.yaml', 'b', 2);
    loop.commit();
    await loop.clock.step(LONG);
    expect([machines(loop, 'a'), machines(loop, 'b')]).toEqual([5, 5]);
    await loop.controller.end();
  });

  it.each([
    ['a rewritten history', ['init', '-q', '-b', 'main']],
    ['no history at all', null],
  ])('is assumed for: %s', async (_, init) => {
    const loop = await keptFromGit();
    await rm(join(loop.specs, '.git'), { recursive: true });
    await loop.write('a.yaml', 'a', 1);
    if (init) {
      loop.git(...init);
      loop.commit();
    }
    await loop.clock.step(LONG);
    expect(machines(loop, 'a')).toBe(4);
    expect(loop.sink.codes().includes('SKP111')).toBe(init !== null);
    await loop.controller.end();
  });
});

describe('while the Git index is locked', () => {
  it('no file is trusted, because its commit is unknown', async () => {
    const loop = await keptFromGit();
    await put(join(loop.specs, '.git/index.lock'), '');
    await loop.write('a.yaml', 'a', 1);
    await loop.remove('b.yaml');
    expect(await loop.after(LONG, 'a', 'b')).toEqual(loop.before);
    expect(await loop.holds('a')).toEqual([expect.stringContaining('git has its index locked')]);
    await rm(join(loop.specs, '.git/index.lock'));
    await loop.clock.step(LONG);
    expect([machines(loop, 'a'), loop.standing('b')]).toEqual([4, []]);
    await loop.controller.end();
  });
});
