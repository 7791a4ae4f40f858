import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, readdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { NEWEST_NODE } from '../support/newest-node.ts';
import { releaseJobSteps } from '../support/release-job.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { runAdvice } from '../support/run-advice.ts';

const run = promisify(execFile);
const root = fileURLToPath(new URL('../..', import.meta.url));
/** Of the newest Node, on Linux. */
const HEADERS = dirname(dirname(NEWEST_NODE));
/** `npm run test:long -- release` also compiles SQLite for that Node, which takes two minutes on a bare machine. */
const LONG = process.env.SKEP_TEST_LONG === '1';

/** People get better-sqlite3 prebuilt from its releases; here it comes from what was compiled for the project. */
describe('skep, installed from its package outside the checkout', { timeout: 1_800_000 }, () => {
  let place: string;
  beforeAll(async () => {
    place = await mkdtemp(join(tmpdir(), 'skep-pack-'));
    await run('node', ['test/env/prebuilt.mjs', place], { cwd: root });
    await run('npm', ['pack', '--ignore-scripts', '--pack-destination', place], { cwd: root });
    const archive = (await readdir(place)).find((name) => name.endsWith('.tgz')) ?? '';
    await writeFile(join(place, 'package.json'), '{"private": true, "allowScripts": {"better-sqlite3": true}}\n');
    await run('npm', ['install', '--no-audit', '--no-fund', join(place, archive)], {
      cwd: place,
      env: { ...process.env, npm_config_better_sqlite3_local_prebuilds: place },
    });
  }, 1_800_000);
  afterAll(() => removeFolder(place));

  /** Types a line where this folder comes first in the path, if one is named. */
  const typing = (...first: readonly string[]) => {
    const PATH = [...first, join(place, 'node_modules/.bin'), process.env.PATH].join(delimiter);
    const env = { ...process.env, PATH, DOCKER_HOST: 'unix:///nonexistent.sock' };
    return (line: string, more: NodeJS.ProcessEnv = {}) =>
      run('sh', ['-c', line], { cwd: place, env: { ...env, ...more } });
  };

  it('runs a controller that creates a declared cluster', async () => {
    expect(await readdir(join(place, 'node_modules/skep/programs'))).toContain('docker.js');
    const type = typing();
    await type('skep create one --provider simulated --set spec.simulated.bootTime=100ms');
    await type('skep run --once --log-level error');
    expect((await type('skep status one -o json')).stdout).toContain('"phase": "Ready"');
  });

  /** Installs as the supplied pipelines do, into a prefix of its own, and reconciles a cluster with that skep. */
  async function installGloballyAndRun(name: string, source: string): Promise<string> {
    const prefix = join(place, name);
    await run('npm', ['install', '--global', '--prefix', prefix, '--no-audit', '--no-fund', source], {
      cwd: place,
      // No compiler: the addons of ssh2 must stay optional.
      env: { ...process.env, npm_config_better_sqlite3_local_prebuilds: place, CC: 'false', CXX: 'false' },
    });
    const skep = (args: string) => typing()(`cd ${prefix} && bin/skep ${args}`);
    await skep('create one --provider simulated --set spec.simulated.bootTime=100ms');
    await skep('run --once --log-level error');
    return JSON.parse((await skep('status one -o json')).stdout).status.phase;
  }

  it.runIf(LONG)('runs after npm install --global from a tarball', async () => {
    const archive = (await readdir(place)).find((name) => name.endsWith('.tgz')) ?? '';
    expect(await installGloballyAndRun('from-tarball', join(place, archive))).toBe('Ready');
  });

  it.runIf(LONG)('runs after npm install --global from a git URL', async () => {
    await run('git', ['clone', '--quiet', root, join(place, 'repository')]);
    expect(await installGloballyAndRun('from-git', `git+file://${place}/repository`)).toBe('Ready');
  });

  it.runIf(LONG)('runs after the release job has built it from a git URL', async () => {
    const [build, , release] = releaseJobSteps();
    const env = { RUNNER_TEMP: join(place, 'runner'), SKEP_REPOSITORY: `file://${root}` };
    await typing()(`set -e; ${build}`, env);
    expect((await typing()(`${release} --help`, env)).stdout).toContain('--replace');
  });

  it.runIf(LONG && existsSync(join(HEADERS, 'include')))(
    'prints how to build the missing native module on the latest Node.js, and then works',
    async () => {
      const type = typing(dirname(NEWEST_NODE));
      await type('skep create two --provider simulated --set spec.simulated.bootTime=100ms');
      const refused = await type('skep run --once').catch(({ stderr }: { stderr: string }) => stderr);
      const [command = ''] = /npm run install --prefix .*/.exec(String(refused)) ?? [];
      // Compiled once on a machine, where it keeps such files.
      const kept = process.env.npm_config_better_sqlite3_local_prebuilds ?? place;
      await runAdvice(String(refused), command, (line) =>
        type(line, { npm_config_better_sqlite3_local_prebuilds: kept, npm_config_nodedir: HEADERS, JOBS: 'max' }),
      );
      await run(NEWEST_NODE, ['test/env/prebuilt.mjs', kept, join(place, 'node_modules')], { cwd: root });
      await type('skep run --once --log-level error');
      expect((await type('skep status two -o json')).stdout).toContain('"phase": "Ready"');
    },
  );
});
