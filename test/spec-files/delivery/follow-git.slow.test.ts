import { execFileSync } from 'node:child_process';
import { readFile, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { gitAncestry } from '../../../src/controller/loop/git-ancestry.ts';
import { type FileSet, filesOf } from '../../../src/model/installed/file-set.ts';
import { decodeFile, encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { objectDestination } from '../../../src/spec-files/delivery/destination.ts';
import { checkoutTarget } from '../../../src/spec-files/delivery/git/checkout-target.ts';
import { fileSetTarget } from '../../../src/spec-files/delivery/git/file-set-target.ts';
import { createGitFollower, type GitTarget } from '../../../src/spec-files/delivery/git/follow.ts';
import { trackRewinds } from '../../../src/spec-files/delivery/git/rewinds.ts';
import { createCliHarness } from '../../cli/support/cli-context.ts';
import { specOf } from '../../cli/support/fake-managers.ts';
import { put } from '../../cli/support/status-builder.ts';
import { createOrigin, gitIn } from './support/git-origin.ts';

const SPEC = specOf('prod', '  stacks: [{name: shop, compose: [shop.yaml]}]\n');
const COMPOSE = 'secrets: {pw: {file: pw.txt}, key: {file: key.secret}}';
const { signal } = new AbortController();
const clock = systemClock;

async function setUp() {
  const { dir } = await createCliHarness();
  const origin = await createOrigin(join(dir, 'origin'));
  const files = { 'prod.yaml': SPEC, 'shop.yaml': COMPOSE, 'pw.txt': 'one', 'staging.yaml': specOf('staging') };
  const first = await origin.commit({ ...files, '.gitignore': '*.secret' });
  return { dir, origin, first, env: { PATH: process.env.PATH, HOME: dir } };
}

async function follow(target: GitTarget) {
  const follower = createGitFollower({ target, clock, sink: { emit: () => {} } });
  async function poll(): Promise<string> {
    await follower.poll(signal);
    return follower
      .notices()
      .map(({ what, cure }) => `${what}; ${cure}`)
      .join();
  }
  expect(await poll()).toBe('');
  return { poll, status: follower.status };
}

async function followIntoFileSet() {
  const { dir, origin, first, env } = await setUp();
  let stored: FileSet | null = null;
  const destination = objectDestination(
    {
      name: 'the bucket',
      get: async () => stored && { set: stored, etag: String(stored.sequence) },
      async put(set) {
        stored = set;
        return true;
      },
    },
    clock,
  );
  const source = { url: origin.url, branch: 'main', path: 'clusters', knownHosts: '' };
  const pushed = { 'git.json': encodeFile(JSON.stringify(source)), 'project/key.secret': encodeFile('ignored') };
  await destination.publish({ layer: 'pushed', files: pushed, commit: null, by: 'ada' });
  const options = {
    cluster: 'prod',
    destination,
    directory: join(dir, 'git'),
    key: 'none',
    status: join(dir, 'status'),
  };
  const read = async (path: string) => decodeFile((stored ? filesOf(stored) : {})[`project/${path}`]);
  const release = () => decodeFile(stored?.pushed?.files['releases/shop.json']);
  async function addRelease(): Promise<void> {
    const files = { ...stored?.pushed?.files, 'releases/shop.json': encodeFile('{}') };
    await destination.publish({ layer: 'pushed', files, commit: null, by: 'ci' });
  }
  return { dir, origin, first, read, release, addRelease, ...(await follow(fileSetTarget({ ...options, env }))) };
}

function openCheckout(dir: string, url: string, env: Record<string, string | undefined>, specs = 'clusters') {
  const checkout = join(dir, 'repository');
  const paths = { specs: join(checkout, specs), status: join(dir, 'status'), state: join(dir, 'state') };
  return checkoutTarget({
    git: { url, branch: undefined, checkout },
    paths,
    isLeading: () => true,
    env,
    clock,
    signal,
  });
}

async function followIntoCheckout() {
  const { dir, origin, first, env } = await setUp();
  await put(dir, 'status/_controller.json', '{}');
  const follower = await follow(await openCheckout(dir, origin.url, env));
  await put(dir, 'repository/clusters/key.secret', 'ignored');
  const read = (path: string) => readFile(join(dir, 'repository/clusters', path), 'utf8').catch(() => '');
  const addRelease = () => put(dir, 'state/releases/prod/shop.json', '{}');
  return { dir, origin, first, read, addRelease, ...follower };
}

describe.each([
  ['a file set', followIntoFileSet],
  ['a checkout', followIntoCheckout],
])('following git into %s', (_, start) => {
  it('follows a force-push, and retains ignored files', async () => {
    const { origin, poll, read, status } = await start();
    const commit = await origin.commit({ 'pw.txt': 'two' }, '--amend');
    expect([await poll(), await read('pw.txt'), await read('key.secret')]).toEqual(['', 'two', 'ignored']);
    expect(status()).toEqual({ branch: 'main', commit, fetchedAt: expect.any(String) });
  });

  it('prefers a tracked file to one that was delivered earlier', async () => {
    const { origin, poll, read } = await start();
    await origin.commit({ '.gitignore': null, 'key.secret': 'rotated' });
    expect([await poll(), await read('key.secret')]).toEqual(['', 'rotated']);
  });

  it('retains a file that a commit stops tracking and ignores', async () => {
    const { origin, poll, read, status } = await start();
    const commit = await origin.commit({ 'pw.txt': null, '.gitignore': '*.secret\npw.txt' });
    for (const _ of ['first poll', 'second poll'])
      expect([await poll(), await read('pw.txt'), status()?.commit]).toEqual(['', 'one', commit]);
    expect(await read('key.secret')).toBe('ignored');
  });

  it('retains such a file in a mounted directory, although no compose file names it', async () => {
    const { origin, poll, read } = await start();
    await origin.commit({
      'prod.yaml': SPEC.replace('compose:', 'format: Compose, compose:'),
      'shop.yaml': 'services: {web: {image: web, volumes: ["./conf:/conf:ro"]}}',
      'conf/site.conf': 'site',
      'conf/key.pem': 'key',
    });
    await poll();
    await origin.commit({ 'conf/key.pem': null, '.gitignore': '*.secret\nkey.pem' });
    expect([await poll(), await read('conf/key.pem')]).toEqual(['', 'key']);
  });

  it('removes a file that a commit deletes', async () => {
    const { origin, poll, read } = await start();
    await origin.commit({ 'pw.txt': null });
    expect([await poll(), await read('pw.txt')]).toEqual(['', '']);
  });

  it('passes a broken spec on to the controller, with the files of the last valid one', async () => {
    const { origin, poll, read } = await start();
    await origin.commit({ 'prod.yaml': 'apiVersion: [skep' });
    expect([await poll(), await read('prod.yaml'), await read('pw.txt')]).toEqual(['', 'apiVersion: [skep', 'one']);
  });

  it('returns a released stack to its copy only with released: false', async () => {
    const { origin, poll, read, addRelease } = await start();
    const specWith = (field: string) => SPEC.replace('compose:', `format: Compose, ${field}compose:`);
    await origin.commit({ 'prod.yaml': specWith('released: true, ') });
    await poll();
    await addRelease();
    await origin.commit({ 'prod.yaml': specWith('') });
    expect(await poll()).toMatch(/shop lacks released: true.*stays in effect.*set released: false/);
    expect(await read('prod.yaml')).toContain('released: true');
    for (const field of ['released: false, ', '']) {
      await origin.commit({ 'prod.yaml': specWith(field) });
      expect([await poll(), await read('prod.yaml')]).toEqual(['', specWith(field)]);
    }
  });

  it('reports a deleted branch, and resumes when it returns', async () => {
    const { origin, poll, read, first, status } = await start();
    const { fetchedAt } = status() ?? {};
    origin.git('branch', '--move', 'other');
    await origin.commit({ 'pw.txt': 'two' });
    expect(await poll()).toMatch(/has no branch main.*stays in effect; push that branch again/);
    expect([await read('pw.txt'), status()]).toEqual(['one', { branch: 'main', commit: first, fetchedAt }]);
    origin.git('branch', '--move', 'main');
    expect([await poll(), await read('pw.txt')]).toEqual(['', 'two']);
  });

  it.each([
    ['git-crypt ciphertext', { 'pw.txt': '\0GITCRYPT\0abc' }, 'clusters/pw.txt is git-crypt ciphertext'],
    ['an LFS pointer', { 'pw.txt': 'version https://git-lfs.github.com/spec/v1\n' }, 'pw.txt is a Git LFS pointer'],
    ['an unknown filter', { 'pw.txt': 'abc', '.gitattributes': 'pw.txt filter=crypt' }, 'needs the git filter crypt'],
  ])('refuses a commit with %s', async (_, changes, message) => {
    const { origin, poll, read, first, status } = await start();
    const commit = await origin.commit(changes);
    expect(await poll()).toContain(message);
    expect(status()?.refused).toEqual({ commit, because: expect.stringContaining(message) });
    expect([await read('pw.txt'), status()?.commit]).toEqual(['one', first]);
    await origin.commit({ 'pw.txt': 'two', '.gitattributes': '', 'unused.txt': '\0GITCRYPT\0abc' });
    expect([await poll(), await read('pw.txt'), status()?.refused]).toEqual(['', 'two', undefined]);
  });

  it('accepts a filtered file after the commands that it advises', async () => {
    const { origin, poll, read } = await start();
    origin.git('config', 'filter.lfs.clean', 'cat >/dev/null; echo version https://git-lfs.github.com/spec/v1');
    await origin.commit({ 'pw.txt': 'two', '.gitattributes': 'pw.txt filter=lfs' });
    expect(await poll()).toContain('remove its filter from .gitattributes, run git add --renormalize FILE, and commit');
    await put(origin.directory, 'clusters/.gitattributes', '');
    origin.git('add', '--renormalize', 'clusters/pw.txt');
    await origin.commit({});
    expect([await poll(), await read('pw.txt')]).toEqual(['', 'two']);
  });

  it('publishes the status as one commit, and only if the branch exists', async () => {
    const { dir, origin, poll } = await start();
    await put(dir, 'status/prod.json', '1');
    expect([await poll(), origin.git('branch', '--list', 'skep-status')]).toEqual(['', '']);
    origin.git('branch', 'skep-status');
    for (const text of ['2', '3']) {
      await put(dir, 'status/prod.json', text);
      expect([await poll(), origin.git('show', 'skep-status:prod.json')]).toEqual(['', text]);
    }
    expect(origin.git('ls-tree', '--name-only', 'skep-status')).toBe('_publishers.json\nprod.json');
    expect(origin.git('rev-list', '--count', 'skep-status')).toBe('1');
  });
});

describe('a file set that follows git', () => {
  it("has no other cluster's files, and retains the last commit with the spec", async () => {
    const { origin, poll, read } = await followIntoFileSet();
    await origin.commit({ 'prod.yaml': specOf('other') });
    expect(await poll()).toMatch(/no spec for prod.*commit the spec there again/);
    expect([await read('prod.yaml'), await read('staging.yaml')]).toEqual([SPEC, '']);
  });

  it("retains other clusters' statuses on the status branch", async () => {
    const { dir, origin, poll } = await followIntoFileSet();
    origin.git('checkout', '--quiet', '-b', 'skep-status');
    await put(origin.directory, 'staging.json', '1');
    await origin.commit({});
    origin.git('checkout', '--quiet', 'main');
    await put(dir, 'status/prod.json', '2');
    expect([await poll(), origin.git('ls-tree', '--name-only', 'skep-status')]).toEqual([
      '',
      '_publishers.json\nprod.json\nstaging.json',
    ]);
  });
});

describe('two controllers that follow their own directories', () => {
  it('share the status branch, and each removes only its own files', async () => {
    const { dir, origin, env } = await setUp();
    await put(origin.directory, 'package.json', '{}');
    await origin.commit({ 'eu/a.yaml': specOf('a'), 'us/b.yaml': specOf('b') });
    origin.git('branch', 'skep-status');
    async function start(region: string, name: string, ...files: readonly string[]) {
      for (const file of files) await put(dir, `${name}/status/${file}`, file);
      return follow(await openCheckout(join(dir, name), origin.url, env, `clusters/${region}`));
    }
    const published = () => origin.git('ls-tree', '--name-only', 'skep-status').split('\n').slice(1);
    const eu = await start('eu', 'eu', 'a.json', 'old.json', 'index.json');
    expect(published()).toEqual(['a.json', 'index.json', 'old.json']);
    const us = await start('us', 'us', 'b.json', 'index.json');
    const commit = origin.git('rev-parse', 'skep-status');
    for (const { poll } of [eu, us]) expect(await poll()).toBe('');
    expect([published(), origin.git('rev-parse', 'skep-status')]).toEqual([['a.json', 'b.json', 'old.json'], commit]);
    await Promise.all([put(dir, 'eu/status/a.json', 'next'), put(dir, 'us/status/b.json', 'next')]);
    expect(await Promise.all([eu.poll(), us.poll()])).toEqual(['', '']);
    for (const file of ['a.json', 'b.json']) expect(origin.git('show', `skep-status:${file}`)).toBe('next');
    await start('eu', 'standby', 'a.json', 'index.json');
    expect(published()).toEqual(['a.json', 'b.json']);
  });

  it("do not replace the other's status with that of a cluster whose spec has moved there", async () => {
    const { dir, origin, env } = await setUp();
    await origin.commit({ 'eu/a.yaml': specOf('a'), 'us/moved.yaml': specOf('moved') });
    origin.git('branch', 'skep-status');
    const statusOf = (phase: string) => JSON.stringify({ status: { phase } });
    async function start(region: string, phase: string) {
      await put(dir, `${region}/status/moved.json`, statusOf(phase));
      return follow(await openCheckout(join(dir, region), origin.url, env, `clusters/${region}`));
    }
    const published = () => origin.git('show', 'skep-status:moved.json');
    const eu = await start('eu', 'Deleted');
    expect(published()).toBe(statusOf('Deleted'));
    await start('us', 'Ready');
    expect([await eu.poll(), published()]).toEqual(['', statusOf('Ready')]);
  });
});

describe('a checkout that follows git', () => {
  it('removes a deleted spec, and undoes an edit on the server', async () => {
    const { dir, origin, poll, read } = await followIntoCheckout();
    await origin.commit({ 'staging.yaml': null });
    expect([await poll(), await read('staging.yaml')]).toEqual(['', '']);
    await put(dir, 'repository/clusters/pw.txt', 'edited');
    expect([await poll(), await read('pw.txt')]).toEqual(['', 'one']);
  });

  it('uses a filter that is set up in the checkout', async () => {
    const { dir, origin, poll, read } = await followIntoCheckout();
    for (const step of ['smudge', 'clean'])
      gitIn(join(dir, 'repository'))('config', `filter.rot13.${step}`, 'tr a-z n-za-m');
    await origin.commit({ 'pw.txt': 'gjb', '.gitattributes': 'pw.txt filter=rot13' });
    expect([await poll(), await read('pw.txt')]).toEqual(['', 'two']);
  });

  it('tells a branch that was rewound from a checkout that lags behind', async () => {
    const { dir, origin, first, env } = await setUp();
    await put(dir, 'status/_controller.json', '{}');
    const second = await origin.commit({ 'pw.txt': 'two' });
    const open = async () => trackRewinds(await openCheckout(dir, origin.url, env), gitAncestry);
    const kindOf = async ({ ancestryOf }: Awaited<ReturnType<typeof open>>) =>
      (await ancestryOf(join(dir, 'repository/.git'), first, second)).kind;
    const witness = await open();
    const { poll } = await follow(witness.target);
    origin.git('reset', '--quiet', '--hard', first);
    await poll();
    const other = await open();
    await follow(other.target);
    expect([await kindOf(witness), await kindOf(other)]).toEqual(['beside', 'older']);
  });

  it('removes the lock of a git that was killed', async () => {
    const { dir, origin, poll, read } = await followIntoCheckout();
    await origin.commit({ 'pw.txt': 'two' });
    await put(dir, 'repository/.git/index.lock', '');
    expect(await poll()).toContain('index.lock');
    await utimes(join(dir, 'repository/.git/index.lock'), 0, 0);
    expect([await poll(), await read('pw.txt')]).toEqual(['', 'two']);
  });

  it("takes over a clone with that clone's branch, but not with uncommitted changes or another URL", async () => {
    const { dir, origin, env } = await setUp();
    origin.git('branch', 'production');
    gitIn(dir)('clone', '--quiet', '--branch=production', origin.url, 'repository');
    await expect(openCheckout(dir, `${origin.url}/.git`, env)).rejects.toThrow('another URL');
    await put(dir, 'repository/clusters/pw.txt', 'mine');
    await expect(openCheckout(dir, origin.url, env)).rejects.toThrow('uncommitted changes');
    await put(dir, 'repository/clusters/pw.txt', 'one');
    await put(dir, 'status/_controller.json', '{}');
    expect((await follow(await openCheckout(dir, origin.url, env))).status()?.branch).toBe('production');
  });

  it('refuses a directory with other files', async () => {
    const { dir, origin, env } = await setUp();
    await put(dir, 'repository/clusters/prod.yaml', 'mine');
    await expect(openCheckout(dir, origin.url, env)).rejects.toThrow('neither empty nor a git clone');
  });
});

describe('the script of skep-sync.timer', () => {
  it('follows a force-push, and retains ignored files', async () => {
    const { dir, origin } = await setUp();
    gitIn(dir)('clone', '--quiet', origin.url, 'repository');
    await put(dir, 'repository/clusters/key.secret', 'ignored');
    const untracked = { 'shop.yaml': null, 'staging.yaml': null, '.gitignore': '*.secret\nshop.yaml' };
    await origin.commit({ 'pw.txt': 'two', ...untracked }, '--amend');
    execFileSync('sh', ['manifests/systemd/sync.sh', join(dir, 'repository'), join(dir, 'status')]);
    const read = (name: string) => readFile(join(dir, 'repository/clusters', name), 'utf8');
    expect([await read('pw.txt'), await read('key.secret')]).toEqual(['two', 'ignored']);
    expect([await read('shop.yaml'), await read('staging.yaml').catch(() => null)]).toEqual([COMPOSE, null]);
  });
});

describe('a commit that adds `released: true` and removes the copy', () => {
  it('gives the stack a release with the files and images that it runs', async () => {
    const { origin, poll, release } = await followIntoFileSet();
    const specWith = (fields: string) => SPEC.replace('compose:', `format: Compose, ${fields}, compose:`);
    const compose = `services: {web: {build: ., secrets: [pw, key]}}\n${COMPOSE}`;
    await origin.commit({ 'prod.yaml': specWith('built: {web: "web:1"}'), 'shop.yaml': compose });
    expect([await poll(), release()]).toEqual(['', '']);
    await origin.commit({ 'prod.yaml': specWith('released: true'), 'shop.yaml': null, 'pw.txt': null });
    expect(await poll()).toBe('');
    expect(JSON.parse(release())).toMatchObject({
      entry: { built: { web: 'web:1' } },
      files: { 'shop.yaml': encodeFile(compose), 'pw.txt': encodeFile('one'), 'key.secret': encodeFile('ignored') },
    });
  });
});
