import { execFile } from 'node:child_process';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { removeFolder } from '../support/remove-folder.ts';

const run = promisify(execFile);
const root = fileURLToPath(new URL('../..', import.meta.url));

it('skep can be installed from a git repository that contains no build output', async () => {
  const workspace = await mkdtemp(join(tmpdir(), 'skep-repository-'));
  onTestFinished(() => removeFolder(workspace));
  // People get better-sqlite3 prebuilt from its releases; here it comes from what was compiled for the project.
  await run('node', ['test/env/prebuilt.mjs', workspace], { cwd: root });
  await writeFile(join(workspace, 'package.json'), '{"private": true, "allowScripts": {"better-sqlite3": true}}\n');
  const env = { ...process.env, npm_config_better_sqlite3_local_prebuilds: workspace };
  await run('npm', ['install', '--no-audit', '--no-fund', `git+file://${root}`], { cwd: workspace, env });
  const skep = (...args: string[]) => run(join(workspace, 'node_modules/.bin/skep'), args, { cwd: workspace });
  await skep('create', 'one', '--provider', 'simulated');
  expect((await skep('validate', 'clusters')).stdout).toContain('1 cluster spec in 1 file: valid.');
});
