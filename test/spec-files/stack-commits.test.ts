import { execSync } from 'node:child_process';
import { mkdtemp, readFile, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ON_CONTROLLER_HOST } from '../../src/model/commands.ts';
import { rollbackRequestOf } from '../../src/model/stack.ts';
import type { StackStatus } from '../../src/report/releases.ts';
import { commitsToRevert } from '../../src/spec-files/stack-commits.ts';
import { aStatus, put } from '../cli/support/status-builder.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { createWebHarness } from '../web/support/web-harness.ts';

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

  const specs = join(root, 'clusters');
  const stackAt = (since: string): StackStatus => ({
    name: 'shop',
    state: 'Failed',
    because: '',
    hash: 'h',
    commit: worse,
    running: 0,
    declared: 1,
    since: '2020-01-02T00:00:00Z',
    lastHealthy: { at: '2020-01-01T00:00:00Z', commit: since },
  });
  const file = aStatus('demo', {
    source: { path: 'demo.yaml', line: 1, commit: worse },
    stacks: [stackAt(healthy)],
    // One push delivered both commits.
    deployments: [
      { stack: 'shop', hash: 'h', startedAt: '2020-01-02T00:00:00Z', result: 'Failed', summary: '', commit: worse },
    ],
  });
  const commitsSince = (since: string) =>
    commitsToRevert(specs, file, stackAt(since), { env, signal: new AbortController().signal });
  const commits = await commitsSince(healthy);
  expect(commits).toEqual([worse, bad]);

  const web = await createWebHarness({ gitEnv: env });
  await web.show(file);
  const page = () =>
    web.text(`/clusters/demo/do/rollback?change=${encodeURIComponent(rollbackRequestOf(stackAt(healthy)))}`);
  expect(await page(), 'without a work tree').toMatch(/Also revert any other commit.*git revert \w{12}</);
  await symlink(specs, web.needs.paths.specs);
  expect(await page()).toContain(`run: ${ON_CONTROLLER_HOST.revertCommits([worse, bad])}<`);
  expect(await page()).not.toContain('Also revert');

  sh(ON_CONTROLLER_HOST.revertCommits(commits ?? []));
  const texts = await Promise.all(
    stacks.map(({ name }) => readFile(join(root, `clusters/stacks/${name}.yaml`), 'utf8')),
  );
  expect(texts).toEqual(['good\n', 'unrelated\n']);
  expect(await commitsSince('0'.repeat(40)), 'a shallow clone lacks the commit').toBeNull();
});
