import { join } from 'node:path';
import process from 'node:process';
import { describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { runProgram } from '../../../src/base/run-program.ts';
import { renderRelease } from '../../../src/compose/render-release.ts';
import { withoutClient } from '../../../src/compose/without-client.ts';
import type { FileSet } from '../../../src/model/installed/file-set.ts';
import type { StackSource } from '../../../src/model/stack-source.ts';
import { decodeFile, encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { type FileDestination, objectDestination } from '../../../src/spec-files/delivery/destination.ts';
import { importReleases, localReleaseStore } from '../../../src/spec-files/delivery/local-release-store.ts';
import { planFiles, publishPlannedFiles } from '../../../src/spec-files/delivery/plan-files.ts';
import { projectFilesToPush, pushFiles } from '../../../src/spec-files/delivery/push.ts';
import { fileSetReleaseStore } from '../../../src/spec-files/delivery/release-store.ts';
import { entryIn } from '../../../src/spec-files/delivery/releases.ts';
import { specDigestOf } from '../../../src/spec-files/delivery/spec-origin.ts';
import { findClusterSpec } from '../../../src/spec-files/find-spec.ts';
import { RUNS_ON, specOf } from '../../cli/support/fake-managers.ts';
import { temporaryDirectory } from '../../controller/loop/support/specs.ts';
import { aRelease, shopEntry, shopFiles } from '../../support/releases.ts';
import { createOrigin } from './support/git-origin.ts';

const specWith = (entry: string): string => specOf('prod', `${RUNS_ON}  stacks: [${entry}]\n`);
const BUILT = 'built: {web: "example.com/web:1"}';

/** A repository with these files in its specs directory, and a controller that has no files yet. */
async function team(files: Record<string, string> = { 'prod.yaml': specWith(shopEntry()) }) {
  const dir = temporaryDirectory();
  const caller = {
    env: { PATH: process.env.PATH, HOME: dir },
    signal: new AbortController().signal,
    clock: systemClock,
  };
  const origin = await createOrigin(join(dir, 'ada'));
  await origin.commit({ ...files, '.gitignore': '.env\ntoken.txt' });
  const controller: { set: FileSet | null } = { set: null };
  async function putSet(set: FileSet): Promise<boolean> {
    controller.set = set;
    return true;
  }
  const get = async () => controller.set && { set: controller.set, etag: '' };
  const destination = objectDestination({ name: 'm1', get, put: putSet }, systemClock);
  const paths = { specs: join(dir, 'ada/clusters'), status: join(dir, 'status'), state: join(dir, 'state') };
  const located = () => findClusterSpec('prod', paths);
  const store = fileSetReleaseStore({ cluster: 'prod', destination, paths }, caller);
  return {
    dir,
    origin,
    controller,
    destination,
    paths,
    caller,
    located,
    store,
    current: async () => (await store.read()).releaseOf('shop'),
    publish: async (source: StackSource) => store.publish(await store.read(), { stack: 'shop', source }),
    async install(git: { url: string; branch: string } | null = null) {
      const pushed = controller.set?.pushed?.files ?? null;
      const planned = await planFiles({ located: await located(), pushed, settings: {}, git }, paths, caller);
      await publishPlannedFiles(destination, { cluster: 'prod', planned, isFirst: !pushed, by: 'ada' }, paths, caller);
    },
    async push(force = false, to: FileDestination = destination, state = paths.state) {
      const request = { cluster: 'prod', located: await located(), settings: {}, force, by: 'ada' };
      return pushFiles(to, request, { ...paths, state }, caller);
    },
  };
}

describe('the store of releases', () => {
  it.each(['installed', 'local'])('refuses the second of two publications from one base (%s)', async (kind) => {
    const { install, paths, ...rest } = await team();
    await install();
    const store = kind === 'local' ? localReleaseStore('prod', paths) : rest.store;
    const base = await store.read();
    expect(await store.publish(base, { stack: 'shop', source: aRelease(1) })).toBe('published');
    expect(await store.publish(base, { stack: 'shop', source: aRelease(2) })).toBe('conflict');
    expect((await store.read()).releaseOf('shop')).toEqual(aRelease(1));
  });

  it('retains the secrets of a copy if the first release arrives before its entry, as it may with git', async () => {
    const { install, publish, store } = await team({ 'prod.yaml': specWith(shopEntry(BUILT)), ...shopFiles(1) });
    await install();
    await publish(aRelease(2, { files: { ...aRelease(2).files, 'stacks/shop/.env': encodeFile('KEY=other\n') } }));
    const { replaced } = JSON.parse((await store.read()).releases.get('shop') ?? '');
    expect(replaced).toMatchObject([{ content: encodeFile('KEY=swordfish\n') }]);
  });

  it('retains the origin of the spec through a release, and lists the earlier specs', async () => {
    const { install, store, publish, origin, located, paths, caller } = await team();
    await install();
    const first = await store.read();
    await publish(aRelease(1));
    const base = await store.read();
    expect(base.specOrigin).toEqual(first.specOrigin);
    const commit = await origin.commit({ 'prod.yaml': specWith(shopEntry('released: true, timeout: 1m')) });
    const project = await projectFilesToPush(await located(), {}, false, paths, caller);
    await store.publish(base, { stack: 'shop', source: aRelease(2), project });
    const earlier = [first.located?.document.spec].flatMap((spec) => (spec ? specDigestOf(spec) : []));
    expect((await store.read()).specOrigin).toMatchObject({ commit, by: 'ci', earlier });
  });

  it('moves to the controller at its installation, and back afterwards', async () => {
    const { install, paths, current, controller } = await team();
    const local = localReleaseStore('prod', paths);
    await local.publish(await local.read(), { stack: 'shop', source: aRelease(1) });
    await install();
    expect([await current(), (await local.read()).releaseOf('shop')]).toEqual([aRelease(1), null]);
    await importReleases(controller.set?.pushed?.files ?? {}, 'prod', paths);
    expect((await local.read()).releaseOf('shop')).toEqual(aRelease(1));
  });

  it('retains a release through a later skep install --git', async () => {
    const { install, publish, origin, store, current } = await team();
    await install();
    await publish(aRelease(1));
    await install({ url: origin.url, branch: 'main' });
    expect([(await store.read()).git?.branch, await current()]).toEqual(['main', aRelease(1)]);
    expect(await publish(aRelease(2))).toBe('published');
  });

  it('does not return to the earlier release of a manager that is uninstalled later', async () => {
    const { install, publish, paths, controller } = await team();
    await install();
    await publish(aRelease(1));
    const local = localReleaseStore('prod', paths);
    await local.publish(await local.read(), { stack: 'shop', source: aRelease(2) });
    await importReleases(controller.set?.pushed?.files ?? {}, 'prod', paths);
    expect((await local.read()).releaseOf('shop')).toEqual(aRelease(2));
  });
});

describe('skep push', () => {
  it('names a removed stack that keeps running', async () => {
    const retaining = (entry: string) => ({ 'prod.yaml': `${specWith(entry)}  deletionPolicy: Retain\n` });
    const { install, origin, push } = await team(retaining(shopEntry()));
    await install();
    await origin.commit(retaining(''));
    expect([(await push()).retained, (await push()).retained]).toEqual([['shop'], []]);
  });

  it('replaces only the layer that is lost with --force, and no release that arrives after it', async () => {
    const { install, publish, origin, push, destination } = await team();
    await install();
    await publish(aRelease(1));
    await origin.commit({ 'prod.yaml': specWith(shopEntry('released: true, timeout: 1m')) });
    const named = ['lost', 'lost', 'later', 'latest'];
    const lagging: FileDestination = {
      ...destination,
      async publish({ base, ...request }) {
        const digest = named.shift() ?? '';
        if (base === undefined || base === digest) return destination.publish(request);
        return { kind: 'conflict', current: { digest, commit: null, by: 'ci', at: 0 } };
      },
    };
    await expect(push(true, lagging)).rejects.toThrow('returns to the last release that m1 has');
  });

  it('loses no release that arrives while it runs, even with --force', async () => {
    const { install, publish, origin, push, destination, current, store } = await team();
    await install();
    await publish(aRelease(1));
    await origin.commit({ 'prod.yaml': specWith(shopEntry('released: true, timeout: 1m')) });
    const late = [aRelease(2)];
    await push(true, {
      ...destination,
      async publish(request) {
        for (const source of late.splice(0)) await publish(source);
        return destination.publish(request);
      },
    });
    expect([await current(), entryIn((await store.read()).located, 'shop')?.timeout]).toEqual([aRelease(2), '1m']);
  });

  it('returns a released stack to its copy only with released: false, and to other secrets only with --force', async () => {
    const { install, origin, push, publish, store } = await team({
      'prod.yaml': specWith(shopEntry(BUILT)),
      ...shopFiles(1),
    });
    await install();
    await origin.commit({ 'prod.yaml': specWith(shopEntry()) });
    await push();
    await publish(aRelease(2, { files: { ...aRelease(2).files, 'stacks/shop/.env': encodeFile('KEY=rotated\n') } }));
    await origin.commit({ 'prod.yaml': specWith(shopEntry(BUILT)) });
    await expect(push()).rejects.toThrow('set released: false');
    await origin.commit({ 'prod.yaml': specWith(shopEntry(`${BUILT}, released: false`)) });
    await expect(push()).rejects.toThrow(/git ignores: stacks\/shop\/\.env\. .*--force/);
    await push(true);
    expect(entryIn((await store.read()).located, 'shop')?.released).toBe(false);
  });

  it('converts an entry that gains the field, from a clone without the secrets', async () => {
    const { install, origin, push, destination, dir, controller, current } = await team({
      'prod.yaml': specWith(shopEntry(BUILT)),
      ...shopFiles(1),
    });
    await install();
    await origin.commit({
      'prod.yaml': specWith(shopEntry()),
      'stacks/shop/.env': null,
      'stacks/shop/token.txt': null,
    });
    await push(false, destination, join(dir, 'bob-state'));
    expect(Object.keys(controller.set?.pushed?.files ?? {})).not.toContain('project/stacks/shop/.env');
    const { entry, files } = aRelease(1);
    expect(await current()).toMatchObject({ entry, files });
  });
});

describe('a release', () => {
  it('gives sops the bytes of an encrypted file, and the executor those of a secret', async () => {
    const entry = entryIn(await (await team()).located(), 'shop');
    const encrypted = 'KEY=ENC[AES256_GCM,data:x]\nsops_version=3\n';
    const source = aRelease(1, { files: { ...aRelease(1).files, 'stacks/shop/.env': encodeFile(encrypted) } });
    const decrypt = async (_: string, __: AbortSignal, bytes?: Buffer) =>
      Buffer.from(bytes?.toString() === encrypted ? 'KEY=plain' : '');
    const access = { directory: '/specs', run: withoutClient(runProgram), decrypt };
    const result = entry && (await renderRelease(entry, JSON.stringify(source), access, new AbortController().signal));
    if (!result?.ok) throw new Error(result?.problem);
    expect(result.value.values.KEY).toBe('plain');
    const token = result.value.released?.get('/specs/stacks/shop/token.txt');
    expect(token?.toString()).toBe(decodeFile(source.files['stacks/shop/token.txt']));
  });
});
