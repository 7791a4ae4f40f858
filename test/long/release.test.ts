import { execFile } from 'node:child_process';
import { chmod, mkdir, mkdtemp, open, readFile, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { typedIn } from '../support/docs/typed-in.ts';
import { IMAGES, NODE_IMAGES, type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { type Hosts, startHosts } from '../support/hosts/hosts.ts';
import { removeFolder } from '../support/remove-folder.ts';

/** Everything that `npm run release` makes of the newest commit, in use. Nothing here can run the archive for Macs. */
const run = promisify(execFile);
/** Only what hangs takes so long, also on a busy machine. */
const LIMIT_MS = 1_800_000;
const path = (relative: string): string => fileURLToPath(new URL(`../../${relative}`, import.meta.url));

let workspace: string;
let release: string;
/** Somebody may commit while the tests run. */
let commit: string;
beforeAll(async () => {
  workspace = await mkdtemp(join(tmpdir(), 'skep-release-test-'));
  release = join(workspace, 'release');
  commit = (await run('git', ['rev-parse', 'HEAD'], { cwd: path('.') })).stdout.trim();
  await run(process.execPath, [path('build/release.mjs'), release]);
}, LIMIT_MS);
afterAll(() => removeFolder(workspace));

it('a release is installed on an arm64 server, manages a cluster there, and is uninstalled', async () => {
  const arm64 = async (...args: readonly string[]) => (await run(path('test/env/arm64'), args)).stdout;
  const script = 'sh release/install.sh && skep create one --provider simulated && skep validate clusters';
  expect(await arm64(workspace, 'sh', '-c', script)).toContain('1 cluster spec in 1 file: valid.');
  const skep = join(workspace, '.local/share/skep');
  await arm64('--only', workspace, join(skep, 'node'), join(skep, 'bin/skep.js'), 'run', '--once', '--web', 'off');
  expect(await readFile(join(workspace, 'status/one.json'), 'utf8')).toContain('"phase": "Ready"');
  expect(await arm64(workspace, 'sh', '.local/share/skep/manifests/install.sh', '--remove')).toContain(
    'skep is uninstalled',
  );
});

it('a release has binaries for Apple silicon', async () => {
  const at = join(workspace, 'mac');
  await mkdir(at);
  await run('sh', ['-c', `tar -xzf ${release}/skep-*-darwin-arm64.tgz -C ${at}`]);
  for (const file of ['node', 'node_modules/better-sqlite3/prebuilds/darwin-arm64.node']) {
    const opened = await open(join(at, 'skep', file));
    const { buffer } = await opened.read(Buffer.alloc(8), 0, 8, 0);
    await opened.close();
    // MH_MAGIC_64 and CPU_TYPE_ARM64, in <mach-o/loader.h> and <mach/machine.h>.
    expect([buffer.readUInt32LE(0), buffer.readUInt32LE(4)]).toEqual([0xfeedfacf, 0x0100000c]);
  }
});

it("a release is published by the pipeline's script, and is reproducible byte for byte from that clone", async () => {
  const { version } = JSON.parse(await readFile(path('package.json'), 'utf8'));
  const clone = join(workspace, 'clone');
  await run('git', ['clone', '--quiet', path('.'), clone]);
  await run('git', ['checkout', '--quiet', commit], { cwd: clone });
  await run('npm', ['ci', '--ignore-scripts'], { cwd: clone });
  const bin = join(workspace, 'bin');
  await mkdir(bin);
  await writeFile(join(bin, 'said'), '');
  for (const name of ['gh', 'docker']) {
    await writeFile(join(bin, name), `#!/bin/sh\necho ${name} "$@" >>${bin}/said\n[ "$2" != view ]\n`);
    await chmod(join(bin, name), 0o755);
  }
  const changelog = join(clone, 'CHANGELOG.md');
  await writeFile(changelog, (await readFile(changelog, 'utf8')).replace('## [Unreleased]', `## [${version}]`));
  const publish = (tag: string) =>
    run('build/publish.sh', [tag, 'ghcr.io/Ada/skep'], {
      cwd: clone,
      env: { ...process.env, PATH: `${bin}:${process.env.PATH}` },
    });
  await expect(publish('v0.0.1')).rejects.toThrow('the tag is v0.0.1');
  await publish(`v${version}`);
  expect(await readFile(join(clone, 'release/SHA256SUMS'), 'utf8')).toBe(
    await readFile(join(release, 'SHA256SUMS'), 'utf8'),
  );
  const said = await readFile(join(bin, 'said'), 'utf8');
  expect(said).toContain(`--tag ghcr.io/ada/skep:${version}`);
  expect(said).toMatch(/gh release create .*--draft/);
  expect(said).toContain(`release/skep-${version}-linux-arm64.tgz`);
  expect(said.trim().split('\n').at(-1)).toBe(`gh release edit v${version} --draft=false`);
});

it('skep can be installed from a git repository that contains no build output', async () => {
  const project = await mkdtemp(join(tmpdir(), 'skep-repository-'));
  onTestFinished(() => removeFolder(project));
  // People get better-sqlite3 prebuilt from its releases; here it comes from what was compiled for the project.
  await run('node', ['test/env/prebuilt.mjs', project], { cwd: path('.') });
  await writeFile(join(project, 'package.json'), '{"private": true, "allowScripts": {"better-sqlite3": true}}\n');
  const env = { ...process.env, npm_config_better_sqlite3_local_prebuilds: project };
  await run('npm', ['install', '--no-audit', '--no-fund', `git+file://${path('.')}`], { cwd: project, env });
  const skep = (...args: string[]) => run(join(project, 'node_modules/.bin/skep'), args, { cwd: project });
  await skep('create', 'one', '--provider', 'simulated');
  expect((await skep('validate', 'clusters')).stdout).toContain('1 cluster spec in 1 file: valid.');
});

describe('the image', () => {
  let engine: RealEngine;
  let hosts: Hosts;
  beforeAll(async () => {
    engine = await startEngine('release', ['--images', IMAGES]);
    const { stdout: base } = await run(path('test/env/image-base'));
    await engine.docker('import', base.trim(), 'debian:trixie-slim');
    hosts = await startHosts(engine, ['m1', 'w1'], { image: NODE_IMAGES.newest, subnet: 1 });
    await hosts.makeSwarm(1);
  });
  afterAll(async () => {
    await hosts?.remove();
    await engine?.down();
  });

  it('manages a swarm on servers with the commands in the docs', async () => {
    const typed = typedIn(await readFile(path('docs/guides/server.md'), 'utf8'));
    const plugins = join(workspace, 'docker/cli-plugins');
    await mkdir(plugins, { recursive: true });
    await symlink((await run(path('test/env/compose'))).stdout.trim(), join(plugins, 'docker-compose'));
    // The servers are on a network of this test's engine.
    const network = 'networks: {default: {name: hosts-1, external: true}}\n';
    await writeFile(join(workspace, 'network.yaml'), network);
    const env = {
      ...process.env,
      DOCKER_HOST: engine.dockerHost,
      DOCKER_CONFIG: join(workspace, 'docker'),
      COMPOSE_FILE: 'compose.yaml:network.yaml',
    };
    const type = async (script: string) =>
      (await run('bash', ['-euc', script], { cwd: workspace, env, maxBuffer: 1e8 })).stdout.trim();
    // The port of the page may be taken on this machine.
    const copied = 'cp release/image/hosts.compose.yaml compose.yaml';
    const portless = "sed '/ports:/d' release/image/hosts.compose.yaml >compose.yaml";
    const key = (await type(typed('Run in a container', 0, { [copied]: portless }))).split('\n').at(-1) ?? '';
    expect(key).toMatch(/^ssh-ed25519 /);
    for (const name of hosts.names) await hosts.on(name, 'sh', '-c', `echo '${key}' >>/host/authorized`);
    await type(
      typed('Run in a container', 1, {
        'deploy@203.0.113.11 --name prod': `deploy@${hosts.addressOf('m1')} --name prod --yes-i-know prod`,
      }),
    );
    const skep = (line: string) => type(`docker compose exec -T controller skep ${line}`);
    await expect
      .poll(() => skep('status prod -o json').catch(String), { timeout: 120_000 })
      .toContain('"phase": "Ready"');
    expect(await skep('docker prod -- node ls')).toContain('Leader');
    expect(await type('docker compose exec -T controller git --version')).toContain('git version');
    await type('docker compose down --volumes');
  });
});
