import { execFile } from 'node:child_process';
import { mkdtemp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  IMAGES,
  NODE_FLAGS,
  NODE_IMAGES,
  type RealEngine,
  SERVICE_IMAGE,
  startEngine,
} from '../support/engine/real-engine.ts';
import { type Hosts, startHosts } from '../support/hosts/hosts.ts';
import { removeFolder } from '../support/remove-folder.ts';

/**
 * The README's commands for an existing swarm of five servers, typed on a laptop without Node. Prints their durations.
 */
const run = promisify(execFile);
const path = (relative: string): string => fileURLToPath(new URL(`../../${relative}`, import.meta.url));

let engine: RealEngine;
let hosts: Hosts;
let workspace: string;
let lines: readonly string[];

async function typed(line: string, extra = ''): Promise<string> {
  const began = performance.now();
  const command = `${line.replace('203.0.113.11', hosts.addressOf('m1'))}${extra}`;
  // 1: skep found trouble.
  const said = await engine.docker('exec', '--workdir', '/root', 'laptop', 'bash', '-c', `${command} || [ $? = 1 ]`);
  console.log(`${((performance.now() - began) / 1_000).toFixed(1)} s  ${command}\n${said}`);
  return said;
}

beforeAll(async () => {
  const readme = await readFile(path('README.md'), 'utf8');
  const [, block = ''] = /```sh\n(skep doctor [\s\S]*?)```/.exec(readme) ?? [];
  lines = block
    .trim()
    .split('\n')
    .map((line) => line.replace(/ *#.*/, ''));
  workspace = await mkdtemp(join(tmpdir(), 'skep-first-'));
  engine = await startEngine('first', ['--images', IMAGES]);
  const [image] = await Promise.all([
    run(path('test/env/server-image')),
    run(process.execPath, [path('build/release.mjs'), join(workspace, 'release'), 'linux-x64']),
  ]);
  await engine.docker('import', '--change', 'CMD ["sleep", "infinity"]', image.stdout.trim(), 'laptop');
  const names = ['m1', 'm2', 'm3', 'w1', 'w2'];
  hosts = await startHosts(engine, names, { image: NODE_IMAGES.newest, subnet: 1, asRoot: true });
  await hosts.makeSwarm(3);
  await engine.docker('save', '-o', '/tmp/skep-first-service.tar', SERVICE_IMAGE);
  for (const name of names) {
    await engine.docker('cp', '/tmp/skep-first-service.tar', `${name}:/service.tar`);
    await hosts.docker(name, 'load', '-qi', '/service.tar');
  }
  const replicas = ['--no-resolve-image', '--name', 'web', '--replicas', '3'];
  await hosts.docker('m1', 'service', 'create', '-q', ...replicas, SERVICE_IMAGE, 'sleep', '100000');
  const volumes = [`--volume=${workspace}:/srv/place:ro`, `--volume=${hosts.key}:/srv/key:ro`];
  const flags = [...NODE_FLAGS.securityOpt.map((option) => `--security-opt=${option}`), ...volumes];
  await engine.docker('run', '-d', '--init', '--name', 'laptop', '--network=hosts-1', ...flags, 'laptop');
  const setUp = [
    'install -d -m 700 .ssh && install -m 600 /srv/key .ssh/id_ed25519',
    "printf 'StrictHostKeyChecking accept-new\\n' >/etc/ssh/ssh_config.d/yes.conf",
  ].join(' && ');
  await engine.docker('exec', '--workdir', '/root', 'laptop', 'bash', '-euc', setUp);
}, 1_800_000);
afterAll(async () => {
  await hosts?.remove();
  await engine?.down();
  await removeFolder(workspace);
});

it('the first steps lead from nothing to a managed swarm and back, without restarting a task', async () => {
  const tasks = () => hosts.docker('m1', 'service', 'ps', 'web', '-q', '--no-trunc');
  const before = await tasks();
  await typed('sh /srv/place/release/install.sh');
  // These servers have no systemd, so the controller runs on the laptop. installed-readme.test.ts types the third line.
  const [doctor = '', adopt = ''] = lines;
  expect(await typed(doctor)).toContain('5 servers, 3 managers');
  await typed(adopt, ' --yes-i-know prod');
  await typed(`(skep run >log 2>&1 &) ; skep wait prod --for Ready --timeout 120s`);
  expect(await typed('skep status')).toContain('5 of 5 nodes ready');
  expect(await typed('skep unmanage prod', ' --yes-i-know prod')).toContain('prod');
  expect(await tasks()).toBe(before);
});
