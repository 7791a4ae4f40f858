import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runProgram } from '../../../src/base/run-program.ts';
import { createStacks, type StackDeployer } from '../../../src/controller/stacks/stacks.ts';
import { openFileSets } from '../../../src/controller/store/file-sets.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { layerDigest } from '../../../src/model/installed/file-set.ts';
import { encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';
import { aRelease, shopEntry, shopFiles } from '../../support/releases.ts';
import { createLoopWorld, RESTS } from '../loop/support/loop-world.ts';
import { filesWith, put, sourceOf, specText, temporaryDirectory } from '../loop/support/specs.ts';

const DEMO = 'demo' as ClusterName;
const specWith = (entry: string): string =>
  `${specText('demo', 0).replace('count: 3', 'count: 1')}  stacks: [${entry}]\n`;
const inProject = (files: Record<string, string>) =>
  Object.fromEntries(Object.entries(files).map(([path, text]) => [`project/${path}`, text]));

/** Each version changes both the spec and the stack's files. */
const KINDS = {
  built: (n: number) =>
    inProject({ 'demo.yaml': specWith(shopEntry(`built: {web: "example.com/web:${n}"}`)), ...shopFiles(n) }),
  released: (n: number) => ({
    ...inProject({ 'demo.yaml': specWith(shopEntry(`released: true, built: {cache: "memcached:${n}"}`)) }),
    'releases/shop.json': JSON.stringify(aRelease(n)),
  }),
  plain: (n: number) =>
    inProject({
      'demo.yaml': specWith(`{name: shop, compose: [stacks/shop.yaml], env: ${n}.env}`),
      'stacks/shop.yaml': `services: {web: {image: "web:$TAG", environment: {VERSION: "${n}"}}}`,
      '1.env': 'TAG=1',
      '2.env': 'TAG=2',
    }),
};

/** A controller that reads a file set, and has deployed version 1. `onAwait` runs wherever a reconciliation yields. */
async function installed(versionOf: (n: number) => Record<string, string>) {
  const home = temporaryDirectory();
  const specs = join(home, 'files/current/project');
  const store = await openFileSets(join(home, 'files'));
  const hooks = { onAwait: async (): Promise<void> => {}, isChecked: true };
  const yieldNow = () => hooks.onAwait();
  const source = sourceOf(specs, { files: filesWith({ stat: yieldNow, realpath: yieldNow }) });
  const real = createStacks({ specs, state: join(home, 'state'), env: {}, run: runProgram });
  const observe: StackDeployer['observe'] = async (...args) => {
    await yieldNow();
    const observed = await real.observe(...args);
    await yieldNow();
    return observed;
  };
  const sim = createSimulatedController();
  Object.assign(sim.ports, { writer: '0.10', stacks: { ...real, observe } });
  let sequence = 0;
  async function activate(texts: Record<string, string>): Promise<void> {
    const files = Object.fromEntries(Object.entries(texts).map(([path, text]) => [path, encodeFile(text)]));
    const pushed = { files, digest: layerDigest(files), commit: null, by: 'ada', at: 0 };
    await store.activate({ sequence: ++sequence, git: null, pushed });
  }
  async function list(): Promise<void> {
    const { documents, brokenNames, version } = await source.list();
    const desired = documents.get(DEMO);
    sim.say(desired ? { kind: 'document', desired } : { kind: 'broken', errors: brokenNames.get(DEMO) ?? [] });
    const isListingCurrent = (path: string) => version && source.isListed?.(version, path);
    Object.assign(sim.ports, { isListingCurrent: hooks.isChecked ? isListingCurrent : undefined });
  }
  const stack = () => sim.status().status.stacks?.[0];
  async function settle(): Promise<string | null | undefined> {
    await list();
    for (let passes = 0; passes === 0 || stack()?.state !== 'Healthy'; passes++) {
      if (passes > 200) throw new Error(stack()?.because);
      await sim.pass();
      await sim.clock.step(2_000);
    }
    return stack()?.hash;
  }
  await activate(versionOf(1));
  return { home, sim, hooks, activate, list, settle, stack, first: await settle() };
}

describe('a reconciliation', () => {
  it.each(Object.entries(KINDS))('never mixes two versions of a %s stack', async (_, versionOf) => {
    const { sim, hooks, activate, list, settle, stack, first } = await installed(versionOf);
    await activate(versionOf(2));
    const second = await settle();
    await activate(versionOf(1));
    await settle();

    /** Returns the hash that the planner got, or undefined if the reconciliation yields less often. */
    async function switchAt(position: number) {
      await activate(versionOf(1));
      await list();
      let count = 0;
      hooks.onAwait = async () => (count++ === position ? activate(versionOf(2)) : undefined);
      await sim.pass();
      hooks.onAwait = async () => {};
      return count > position ? stack()?.hash : undefined;
    }
    const hashes = [];
    for (let hash = await switchAt(0); hash !== undefined; hash = await switchAt(hashes.length)) hashes.push(hash);
    expect(hashes.length).toBeGreaterThan(1);
    for (const hash of hashes) expect([first, null]).toContain(hash);
    expect(await settle()).toBe(first);

    // Without the check, the same switch yields a version that never existed.
    hooks.isChecked = false;
    expect([first, second, null, undefined]).not.toContain(await switchAt(0));
  });

  it('waits while git holds its lock, and leaves an unchanged stack healthy', async () => {
    const { home, sim, list, stack } = await installed(KINDS.plain);
    await mkdir(join(home, '.git'));
    await list();
    await put(join(home, '.git/index.lock'), '');
    await sim.pass();
    expect(stack()?.state).toBe('Healthy');
    await put(join(home, 'files/current/project/1.env'), 'TAG=3');
    await sim.pass();
    expect(stack()).toMatchObject({ state: 'Waiting', hash: null });
    await rm(join(home, '.git/index.lock'));
    await sim.pass();
    expect(stack()?.state).toBe('Deploying');
  });

  it.each(Object.entries(KINDS))(
    'does not run new files of a %s stack with the last valid spec',
    async (_, versionOf) => {
      const { sim, activate, list, settle, stack, first } = await installed(versionOf);
      const withInvalidSpec = (files: Record<string, string>) => ({
        ...files,
        'project/demo.yaml': `${files['project/demo.yaml']}  unknown: 1\n`,
      });
      await activate(withInvalidSpec(versionOf(1)));
      expect(await settle()).toBe(first);
      await activate(withInvalidSpec(versionOf(2)));
      await list();
      for (const _pass of [1, 2]) {
        await sim.pass();
        expect(stack()).toMatchObject({ state: 'Waiting', because: expect.stringContaining('not in effect') });
      }
      await activate(versionOf(2));
      expect(await settle()).not.toBe(first);
    },
  );

  it('is repeated at once after it found its listing outdated', async () => {
    const world = createLoopWorld();
    const specs = temporaryDirectory();
    await put(join(specs, 'demo.yaml'), specText('demo'));
    const view = await sourceOf(specs).list();
    const answers = [false, true];
    const source = {
      list: async () => ({ ...view, ...(view.version && { version: { ...view.version } }) }),
      isListed: async () => answers.shift() ?? true,
      watchPaths: async () => [],
      ancestryOf: async () => ({ kind: 'newer' }) as const,
      authorOf: async () => null,
    };
    const seen: (boolean | undefined)[] = [];
    const { finish } = world.start(
      async (_, { isListingCurrent }) => {
        seen.push(await isListingCurrent?.('demo.yaml'));
        return RESTS;
      },
      { source },
    );
    await world.clock.step(1_000);
    expect(seen).toEqual([false, true]);
    await finish();
  });
});
