import { rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { describe, expect, it, vi } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import type { FileSet } from '../../../src/model/installed/file-set.ts';
import { isoTime } from '../../../src/model/iso-time.ts';
import { evaluateWait } from '../../../src/operations/wait/evaluate-wait.ts';
import { objectDestination } from '../../../src/spec-files/delivery/destination.ts';
import { localVersionOf } from '../../../src/spec-files/delivery/local-version.ts';
import { planFiles } from '../../../src/spec-files/delivery/plan-files.ts';
import { pushFiles } from '../../../src/spec-files/delivery/push.ts';
import { findClusterSpec } from '../../../src/spec-files/find-spec.ts';
import { createCliHarness } from '../../cli/support/cli-context.ts';
import { RUNS_ON, specOf } from '../../cli/support/fake-managers.ts';
import { aStatus, put } from '../../cli/support/status-builder.ts';
import { createOrigin, gitIn } from './support/git-origin.ts';

const SPEC = specOf('prod', `${RUNS_ON}  stacks: [{name: shop, compose: [stacks/shop.yaml]}]\n`);
const compose = (version: string): string => `# ${version}\nsecrets: {key: {file: key.secret}}`;

/** Ada has pushed the first commit and the secret. Bob has a clone without the secret. */
async function team() {
  const { dir } = await createCliHarness();
  const caller = {
    env: { PATH: process.env.PATH, HOME: dir },
    signal: new AbortController().signal,
    clock: systemClock,
  };
  const origin = await createOrigin(join(dir, 'ada'));
  await origin.commit({
    'prod.yaml': SPEC,
    'stacks/shop.yaml': compose('one'),
    'stacks/key.secret': 'one',
    '.gitignore': '*.secret',
  });
  gitIn(dir)('clone', '--quiet', origin.url, 'bob');
  let stored: FileSet = { sequence: 1, git: null, pushed: null };
  const store = async (set: FileSet): Promise<boolean> => {
    stored = set;
    return true;
  };
  const destination = objectDestination(
    { name: 'm1', get: async () => ({ set: stored, etag: '' }), put: store },
    systemClock,
  );

  function person(by: string) {
    const paths = { specs: join(dir, by, 'clusters'), status: join(dir, 'status'), state: join(dir, `${by}-state`) };
    const located = () => findClusterSpec('prod', paths);
    const git = gitIn(join(dir, by));
    return {
      git,
      specs: paths.specs,
      edit: (path: string, text: string) => put(paths.specs, `stacks/${path}`, text),
      commit: () => git('commit', '--quiet', '--all', '--message', 'change'),
      push: async (extra = async () => ({})) =>
        pushFiles(
          destination,
          { cluster: 'prod', located: await located(), settings: {}, force: false, by, extra },
          paths,
          caller,
        ),
      planGit: async () =>
        planFiles(
          { located: await located(), pushed: null, settings: {}, git: { url: origin.url, branch: 'main' } },
          paths,
          caller,
        ),
      /** What `skep wait --for Deployed` makes of a controller that has reconciled this file set. */
      async wait({ pushed } = stored): Promise<string> {
        const version = await localVersionOf(await located(), paths, caller);
        if (!version.ok) return version.problem;
        const file = aStatus('prod');
        const source = { path: 'prod.yaml', line: 1, commit: pushed?.commit ?? null };
        const lastPush = { digest: pushed?.digest ?? '', at: isoTime(pushed?.at ?? 0) };
        const status = { ...file.status, source, lastPush };
        return evaluateWait({ ...file, status }, { for: 'Deployed', specHash: null, ...version.value }).kind;
      },
    };
  }
  const [ada, bob] = [person('ada'), person('bob')];
  await ada.push();
  return { ada, bob, origin, stored: () => stored };
}

describe('a push without --force', () => {
  it('replaces the files of an ancestor, but not those of a commit that the clone lacks', async () => {
    const { ada, bob } = await team();
    await bob.edit('shop.yaml', compose('two'));
    bob.commit();
    expect((await bob.push()).changes).toEqual(['changed stacks/shop.yaml']);
    await expect(ada.push()).rejects.toThrow('changed stacks/shop.yaml\nNothing was sent. Pull or merge');
    ada.git('pull', '--quiet', '../bob', 'main');
    await ada.edit('shop.yaml', compose('three'));
    await ada.edit('key.secret', 'two');
    expect((await ada.push()).changes).toEqual(['changed stacks/key.secret', 'changed stacks/shop.yaml']);
  });

  it('replaces the files of a commit that the clone lacks once it has committed the same ones', async () => {
    const { ada, bob } = await team();
    await bob.edit('shop.yaml', compose('two'));
    bob.commit();
    await bob.push();
    await ada.edit('shop.yaml', compose('two'));
    ada.commit();
    await ada.edit('shop.yaml', compose('three'));
    await ada.push();
  });

  it('does not replace an ignored file that someone else pushed', async () => {
    const { bob } = await team();
    await bob.push();
    await bob.edit('key.secret', 'outdated');
    await expect(bob.push()).rejects.toThrow(
      /changed stacks\/key.secret\nNothing was sent. git ignores .* remove your copy/,
    );
    await rm(join(bob.specs, 'stacks/key.secret'));
    expect((await bob.push()).changes).toEqual([]);
  });

  it('is checked again if another push arrives first', async () => {
    const { ada, bob } = await team();
    const afterPushByAda = () => vi.fn(async () => ({})).mockImplementationOnce(() => ada.push().then(() => ({})));
    await ada.edit('key.secret', 'two');
    await bob.edit('shop.yaml', compose('two'));
    expect((await bob.push(afterPushByAda())).changes).toEqual(['changed stacks/shop.yaml']);

    await ada.edit('shop.yaml', compose('two'));
    await ada.push();
    await ada.edit('shop.yaml', compose('ada'));
    await bob.edit('shop.yaml', compose('bob'));
    await expect(bob.push(afterPushByAda())).rejects.toThrow('did not come from this directory');
  });

  it('replaces an ignored file whose pushed version was once committed', async () => {
    const { ada, bob, origin } = await team();
    await origin.commit({ '.gitignore': null });
    await ada.push();
    await origin.commit({ '.gitignore': '*.secret', 'stacks/key.secret': null });
    bob.git('pull', '--quiet');
    await bob.edit('key.secret', 'rotated');
    expect((await bob.push()).changes).toEqual(['changed stacks/key.secret']);
  });

  it('replaces uncommitted changes only once they are in its history', async () => {
    const { ada, bob } = await team();
    await ada.edit('shop.yaml', compose('two'));
    await ada.push();
    await expect(bob.push()).rejects.toThrow('changed stacks/shop.yaml');
    ada.commit();
    bob.git('pull', '--quiet');
    await bob.edit('shop.yaml', compose('three'));
    expect((await bob.push()).changes).toEqual(['changed stacks/shop.yaml']);
  });

  it('refuses a compose file that is not YAML, and so keeps the secret that it refers to', async () => {
    const { bob, stored } = await team();
    const before = stored();
    await bob.edit('shop.yaml', `${compose('two')}\nservices: {web: [}\n`);
    await expect(bob.push()).rejects.toMatchObject({
      exitCode: 2,
      message: expect.stringMatching(/^stacks\/shop.yaml:3:\d+: invalid YAML/),
    });
    expect(stored()).toBe(before);
  });

  it('refuses invalid YAML in a file that a Compose project includes', async () => {
    const { ada } = await team();
    await put(ada.specs, 'prod.yaml', SPEC.replace('name: shop,', 'name: shop, format: Compose,'));
    await ada.edit('shop.yaml', 'include: [db.yaml]\n');
    await ada.edit('db.yaml', 'services:\n  db: {image: "postgres}\n');
    await expect(ada.push()).rejects.toThrow(/^stacks\/db.yaml:\d+:\d+: invalid YAML/);
  });

  it('refuses the ciphertext in a locked clone', async () => {
    const { ada } = await team();
    await ada.edit('key.secret', '\0GITCRYPT\0abc');
    await expect(ada.push()).rejects.toThrow('git-crypt unlock');
  });
});

describe('a wait for files that cannot be rendered', () => {
  it('ends when the uncommitted changes are deployed, and only then', async () => {
    const { bob, stored } = await team();
    expect(await bob.wait()).toBe('done');
    await bob.edit('shop.yaml', compose('two'));
    expect(await bob.wait()).toContain('stacks/shop.yaml are not committed, or not pushed');
    const before = stored();
    await bob.push();
    expect([await bob.wait(before), await bob.wait()]).toEqual(['waiting', 'done']);
    bob.commit();
    expect(await bob.wait()).toBe('done');
  });

  it('includes a secret that changed without a commit', async () => {
    const { ada, stored } = await team();
    await ada.edit('key.secret', 'two');
    expect(await ada.wait()).toContain('stacks/key.secret');
    const before = stored();
    await ada.push();
    expect([await ada.wait(before), await ada.wait()]).toEqual(['waiting', 'done']);
  });

  it('fails once a later push has replaced the uncommitted changes', async () => {
    const { bob, stored } = await team();
    await bob.edit('shop.yaml', compose('two'));
    await bob.push();
    const { pushed } = stored();
    expect(await bob.wait({ ...stored(), pushed: pushed && { ...pushed, digest: 'other', at: pushed.at + 1 } })).toBe(
      'failed',
    );
  });
});

describe('an installation from git', () => {
  it('refuses a file that only this computer can decode', async () => {
    const { ada, origin } = await team();
    ada.git('config', 'filter.git-crypt.clean', "printf '\\000GITCRYPT\\000'; cat");
    ada.git('config', 'filter.git-crypt.smudge', 'tail -c +11');
    await origin.commit({ '.gitignore': null, '.gitattributes': '*.secret filter=git-crypt' });
    await expect(ada.planGit()).rejects.toThrow('clusters/stacks/key.secret is git-crypt ciphertext');
  });

  it('follows a linked directory', async () => {
    const { ada, origin } = await team();
    await rename(join(ada.specs, 'stacks'), join(ada.specs, 'shared'));
    await symlink('shared', join(ada.specs, 'stacks'));
    await origin.commit({});
    const { project, remote } = await ada.planGit();
    expect([Object.keys(project ?? {}), Object.keys(remote?.files ?? {})]).toEqual([
      ['project/stacks/key.secret'],
      ['project/prod.yaml', 'project/stacks/shop.yaml'],
    ]);
  });
});
