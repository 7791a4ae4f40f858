import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, readdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { removeFolder } from '../support/remove-folder.ts';

/** The newest commit, released for this machine and installed by somebody without rights. */
const run = promisify(execFile);
const root = fileURLToPath(new URL('../..', import.meta.url));
const TARGET = 'linux-x64';

let workspace: string;
beforeAll(async () => {
  workspace = await mkdtemp(join(tmpdir(), 'skep-release-test-'));
});
afterAll(() => removeFolder(workspace));

it.runIf(`${process.platform}-${process.arch}` === TARGET)('an installed release manages a cluster', async () => {
  const release = join(workspace, 'release');
  await run(process.execPath, ['build/release.mjs', release, TARGET], {
    cwd: root,
  });
  expect((await readdir(release)).sort()).toEqual([
    'SHA256SUMS',
    'image',
    'install.sh',
    expect.stringMatching(/^skep-[\d.]+-linux-x64\.tgz$/),
  ]);
  // A link would name the folder of this clone.
  expect((await run('sh', ['-c', `tar -tvzf ${release}/*.tgz | grep '^l' || true`], { maxBuffer: 1e8 })).stdout).toBe(
    '',
  );

  const [home, bin] = [join(workspace, 'home'), join(workspace, 'bin')];
  await Promise.all([mkdir(home), mkdir(bin)]);
  await writeFile(join(bin, 'id'), '#!/bin/sh\necho 1000\n', { mode: 0o755 });
  const env = { HOME: home, PATH: `${bin}:${home}/.local/bin:/usr/bin:/bin`, DOCKER_HOST: 'unix:///nonexistent.sock' };
  const type = (line: string) => run('sh', ['-c', line], { cwd: home, env });
  await type(`sh ${release}/install.sh`);
  await type(
    'skep create one --provider simulated --set spec.simulated.bootTime=100ms && skep run --once --log-level error',
  );
  expect((await type('skep status one -o json')).stdout).toContain('"phase": "Ready"');
});
