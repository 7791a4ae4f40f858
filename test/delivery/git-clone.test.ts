import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { decodeFile } from '../../src/delivery/cluster-files.ts';
import { createGitClone } from '../../src/delivery/git/clone.ts';
import type { Files } from '../../src/model/installed/file-set.ts';
import { createCliBench } from '../cli/support/cli-context.ts';
import { specOf } from '../cli/support/fake-managers.ts';
import { put } from '../cli/support/status-builder.ts';

const SPEC = specOf('prod', '  stacks: [{name: shop, compose: [shop.yaml]}]\n');

async function repository() {
  const { dir, context } = await createCliBench();
  const origin = join(dir, 'origin');
  const git = (...args: string[]): string =>
    execFileSync('git', ['-C', origin, '-c', 'user.name=Ada', '-c', 'user.email=ada@example.com', ...args], {
      encoding: 'utf8',
    }).trim();
  const source = { url: `file://${origin}`, branch: 'main', path: 'clusters', knownHosts: '' };
  const clone = createGitClone({ directory: join(dir, 'git'), source, key: 'none', signal: context.signal });
  let files: Files = {};
  async function commit(changes: Readonly<Record<string, string>>): Promise<Readonly<Record<string, string>>> {
    for (const [path, text] of Object.entries(changes)) await put(origin, `clusters/${path}`, text);
    git('-c', 'init.defaultBranch=main', 'init', '--quiet');
    git('add', '.');
    git('commit', '--quiet', '--message', 'change');
    expect(await clone.update()).toEqual({ commit: git('rev-parse', 'HEAD'), author: 'Ada' });
    const layer = { files, digest: '', commit: null, by: '', at: 0 };
    files = await clone.filesOf('prod', { sequence: 1, git: layer, pushed: null });
    return Object.fromEntries(Object.entries(files).map(([path, content]) => [path, decodeFile(content)]));
  }
  const first = await commit({ 'prod.yaml': SPEC, 'shop.yaml': 'services: {}', 'staging.yaml': specOf('staging') });
  return { dir, git, clone, commit, first };
}

describe("the leader's clone", () => {
  it("yields only this cluster's files", async () =>
    expect((await repository()).first).toEqual({ 'project/prod.yaml': SPEC, 'project/shop.yaml': 'services: {}' }));

  it.each([`${SPEC}  unknown: 1\n`, 'apiVersion: [skep'])(
    'keeps the stack files while the spec is invalid',
    async (text) => {
      const { commit } = await repository();
      expect(await commit({ 'prod.yaml': text })).toEqual({
        'project/prod.yaml': text,
        'project/shop.yaml': 'services: {}',
      });
    },
  );

  it('yields nothing from a commit without the spec', async () => {
    const { commit } = await repository();
    await expect(commit({ 'prod.yaml': specOf('other') })).rejects.toThrow('no spec for prod');
  });

  it("publishes the status only if the branch exists, next to other clusters' statuses", async () => {
    const { dir, git, clone } = await repository();
    const publish = async (name: string, text: string) => {
      await put(dir, `${name}.json`, text);
      await clone.publishStatus(join(dir, `${name}.json`));
    };
    await publish('prod', '1');
    expect(git('branch', '--list', 'skep-status')).toBe('');
    git('branch', 'skep-status');
    await publish('staging', '2');
    await publish('prod', '3');
    expect(git('ls-tree', '--name-only', 'skep-status')).toBe('prod.json\nstaging.json');
    expect([git('show', 'skep-status:prod.json'), git('rev-list', '--count', 'skep-status')]).toEqual(['3', '1']);
  });
});
