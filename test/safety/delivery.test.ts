import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { ok } from '../../src/base/result.ts';
import { withOneVersion } from '../../src/controller/stacks/one-version.ts';
import type { Declared } from '../../src/model/declared.ts';
import { type FileSet, filesOf } from '../../src/model/installed/file-set.ts';
import type { DeclaredStack, ObservedStack } from '../../src/model/stack.ts';
import { decodeFile, encodeFile, specIn } from '../../src/spec-files/delivery/cluster-files.ts';
import { objectDestination } from '../../src/spec-files/delivery/destination.ts';
import { UnusableCommit } from '../../src/spec-files/delivery/git/failure.ts';
import { fileSetTarget } from '../../src/spec-files/delivery/git/file-set-target.ts';
import { createGitFollower } from '../../src/spec-files/delivery/git/follow.ts';
import { UnseenPush } from '../../src/spec-files/delivery/overwrite-check.ts';
import { withKeptFiles } from '../../src/spec-files/delivery/parts/merge-files.ts';
import { pushFiles } from '../../src/spec-files/delivery/push.ts';
import { assertCommitKeepsReleases } from '../../src/spec-files/delivery/release-check.ts';
import { findClusterSpec } from '../../src/spec-files/find-spec.ts';
import { put, specText, temporaryDirectory } from '../controller/loop/support/specs.ts';
import { createOrigin } from '../spec-files/delivery/support/git-origin.ts';
import { aDesired } from '../support/planner/builders.ts';

const env = { PATH: process.env.PATH, GIT_CONFIG_GLOBAL: '/dev/null' };
const caller = { env, clock: systemClock, signal: new AbortController().signal };

/** The files of the cluster `demo`, as its controller stores them. */
function aController() {
  let set: FileSet = { sequence: 1, git: null, pushed: null };
  async function putSet(next: FileSet): Promise<boolean> {
    set = next;
    return true;
  }
  const destination = objectDestination({ name: 'm1', get: async () => ({ set, etag: '' }), put: putSet }, systemClock);
  async function pushFrom(home: string, by: string) {
    const paths = { specs: join(home, by), status: join(home, `${by}-status`), state: join(home, `${by}-state`) };
    const request = { cluster: 'demo', located: await findClusterSpec('demo', paths), settings: {}, force: false, by };
    return pushFiles(destination, request, paths, caller);
  }
  return { destination, pushFrom, read: (path: string) => decodeFile(filesOf(set)[`project/${path}`]) };
}

describe('a push from a file with two clusters', () => {
  it.each([
    ['first', [specText('demo'), specText('other')]],
    ['second', [specText('other'), specText('demo')]],
  ])('sends the %s cluster only its own spec', async (_, specs) => {
    const home = temporaryDirectory();
    const { pushFrom, read } = aController();
    await put(join(home, 'ana/clusters.yaml'), specs.join('---\n'));
    await pushFrom(home, 'ana');
    expect(read('clusters.yaml')).toContain(specText('demo'));
    expect(read('clusters.yaml')).not.toContain('other');
  });
});

describe('a commit that stops tracking a secret and ignores it', () => {
  it('puts the pushed version into effect, not the one that git had', async () => {
    const home = temporaryDirectory();
    const { destination, read } = aController();
    const origin = await createOrigin(join(home, 'origin'));
    await origin.commit({
      'demo.yaml': `${specText('demo', 0)}  stacks: [{name: shop, compose: [shop.yaml]}]\n`,
      'shop.yaml': 'secrets: {password: {file: password.txt}}',
      'password.txt': 'leaked',
    });
    const source = { url: origin.url, branch: 'main', path: 'clusters', knownHosts: '' };
    const files = { 'git.json': encodeFile(JSON.stringify(source)), 'project/password.txt': encodeFile('rotated') };
    await destination.publish({ layer: 'pushed', files, commit: null, by: 'ana' });
    const directories = { directory: join(home, 'clone'), status: join(home, 'status') };
    const target = fileSetTarget({ cluster: 'demo', destination, key: 'none', env, ...directories });
    const follower = createGitFollower({ target, clock: systemClock, sink: { emit: () => {} } });
    await follower.poll(caller.signal);
    expect(read('password.txt')).toBe('leaked');

    await origin.commit({ 'password.txt': null, '.gitignore': 'password.txt' });
    await follower.poll(caller.signal);
    expect([follower.notices(), read('password.txt')]).toEqual([[], 'rotated']);
  });
});

describe('a push from a stale clone', () => {
  const composeOf = (tag: number): string => `services: {web: {image: "web:${tag}"}}\n`;

  it('refuses to replace a file that a colleague has pushed, until it has pulled that', async () => {
    const home = temporaryDirectory();
    const git = (directory: string, ...args: string[]) =>
      execFileSync('git', ['-c', 'user.name=Ada', '-c', 'user.email=ada@shop.test', ...args], {
        cwd: join(home, directory),
        env,
        stdio: 'pipe',
      });
    const { pushFrom, read } = aController();
    const push = (by: string) => pushFrom(home, by);
    const deployed = () => read('stacks/shop.yaml');

    await put(
      join(home, 'ana/demo.yaml'),
      `${specText('demo', 0)}  stacks: [{name: shop, compose: [stacks/shop.yaml]}]\n`,
    );
    await put(join(home, 'ana/stacks/shop.yaml'), composeOf(1));
    git('ana', 'init', '--quiet', '--initial-branch=main');
    git('ana', 'add', '.');
    git('ana', 'commit', '--message=first');
    git('.', 'clone', 'ana', 'ben');
    await put(join(home, 'ana/stacks/shop.yaml'), composeOf(2));
    git('ana', 'commit', '--all', '--message=second');
    await push('ana');

    await expect(push('ben')).rejects.toThrow(UnseenPush);
    expect(deployed()).toBe(composeOf(2));

    git('ben', 'pull');
    await put(join(home, 'ben/stacks/shop.yaml'), composeOf(3));
    await push('ben');
    expect(deployed()).toBe(composeOf(3));

    // Having sent an earlier version of the file is not enough.
    await expect(push('ana')).rejects.toThrow(UnseenPush);
    expect(deployed()).toBe(composeOf(3));
  });
});

const specFileWith = (stacks: string) => ({
  'project/demo.yaml': encodeFile(`${specText('demo', 0)}  stacks: [${stacks}]\n`),
});

describe('a merged spec', () => {
  it("is sent with the local files, and with the controller's version of only the other files that it needs", () => {
    const shop = '{name: shop, compose: [shop.yaml]}';
    const blog = '{name: blog, compose: [blog.yaml]}';
    const [older, newer] = [
      encodeFile('services: {web: {image: "web:1"}}'),
      encodeFile('services: {web: {image: "web:2"}}'),
    ];
    const before = {
      ...specFileWith(blog),
      'project/shop.yaml': older,
      'project/blog.yaml': older,
      'project/unused.yaml': older,
    };
    const local = { ...specFileWith(`${shop}, ${blog}`), 'project/shop.yaml': newer };
    expect(withKeptFiles(local, before, 'demo')).toEqual({ ...local, 'project/blog.yaml': older });
  });
});

describe('a commit whose entry lacks released: true', () => {
  const specWith = (fields: string) =>
    specIn(specFileWith(`{name: shop, format: Compose, compose: [shop.yaml], ${fields}}`), 'demo', '/specs');
  const checkAgainst = (deployed: string) => () =>
    assertCommitKeepsReleases(specWith(''), specWith(deployed), () => true);

  it("is refused if the stack is released, or if the controller's spec has errors and so cannot tell", () => {
    expect(checkAgainst('released: true')).toThrow(UnusableCommit);
    expect(checkAgainst('unknownField: 1')).toThrow(UnusableCommit);
  });

  it('is accepted once the stack has returned to its copy', () => {
    expect(checkAgainst('released: false')).not.toThrow();
  });
});

describe('a deployment', () => {
  const desired = aDesired();
  const rendered = { hash: 'new', services: [] } as unknown as DeclaredStack;
  const stack = { name: 'shop', desired: ok(rendered) } as ObservedStack;

  async function renderingWith(declared: Declared, isCurrent: boolean) {
    const versions = { declared, desired, record: null, previousStatus: null, isListingCurrent: async () => isCurrent };
    return (await withOneVersion([stack], versions))[0]?.desired;
  }

  it('uses a new rendering that belongs to the listed spec', async () => {
    expect(await renderingWith({ kind: 'document', desired }, true)).toEqual(ok(rendered));
  });

  it('withholds a new rendering while the files are being replaced', async () => {
    expect(await renderingWith({ kind: 'document', desired }, false)).toMatchObject({ ok: false, isWithheld: true });
  });

  it('withholds the files of a spec that is invalid', async () => {
    expect(await renderingWith({ kind: 'broken', errors: [] }, true)).toMatchObject({ ok: false, isWithheld: true });
  });
});
