import { execSync } from 'node:child_process';
import { mkdtemp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ON_CONTROLLER_HOST } from '../../src/model/commands.ts';
import { type LocatedSpec, readSpecDirectory, specsNamed } from '../../src/spec-files/spec-files.ts';
import { commitsOfStack } from '../../src/spec-files/stack-commits.ts';
import { put } from '../cli/support/status-builder.ts';
import { removeFolder } from '../support/remove-folder.ts';

it("reverting a stack's commits restores its files, and leaves the stack in the same directory alone", async () => {
  const root = await mkdtemp(join(tmpdir(), 'skep-commits-'));
  onTestFinished(() => removeFolder(root));
  const env = { PATH: process.env.PATH, HOME: root };
  const sh = (line: string): string => execSync(line, { cwd: root, env, encoding: 'utf8' }).trim();
  const stacks = ['shop', 'mail'].map((name) => ({ name, compose: [`stacks/${name}.yaml`] }));
  const spec = { provider: 'simulated', managers: { count: 1 }, workers: [], stacks };
  await put(root, 'clusters/demo.yaml', {
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'demo' },
    spec,
  });
  sh('git init -q && git config user.name dev && git config user.email dev@example.com && mkdir clusters/stacks');
  const commit = (file: string, text: string) =>
    sh(`echo ${text} > clusters/stacks/${file} && git add -A && git commit -qm ${text} && git rev-parse HEAD`);
  const healthy = commit('shop.yaml', 'good');
  const [bad, , worse] = [commit('shop.yaml', 'bad'), commit('mail.yaml', 'unrelated'), commit('shop.yaml', 'worse')];

  const [located] = specsNamed(await readSpecDirectory(join(root, 'clusters')), 'demo');
  const commitsSince = (since: string) =>
    commitsOfStack(located as LocatedSpec, 'shop', since, { env, signal: new AbortController().signal });
  const commits = await commitsSince(healthy);
  expect(commits).toEqual([worse, bad]);
  sh(ON_CONTROLLER_HOST.revertCommits(commits ?? []));
  const texts = await Promise.all(
    stacks.map(({ name }) => readFile(join(root, `clusters/stacks/${name}.yaml`), 'utf8')),
  );
  expect(texts).toEqual(['good\n', 'unrelated\n']);
  expect(await commitsSince('0'.repeat(40)), 'a shallow clone lacks the commit').toBeNull();
});
