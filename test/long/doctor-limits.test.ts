import { rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ON_SERVER } from '../../src/model/commands.ts';
import { SETTLED_MS } from '../../src/model/network/server-state.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { IMAGES, NODE_IMAGES, type RealEngine, SERVICE_IMAGE, startEngine } from '../support/engine/real-engine.ts';
import { type Hosts, startHosts } from '../support/hosts/hosts.ts';
import {
  createWorkspace,
  startController,
  startSkep,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';
import { runAdvice } from '../support/run-advice.ts';

/** A swarm with a separate data path network, on servers that have busybox and no bash. */
const NAMES = ['alpha', 'bravo'];

let engine: RealEngine;
let hosts: Hosts;
let workspace: Workspace;

const on = (name: string) => (line: string) => hosts.on(name, 'sh', '-c', line);
const dataAddressOf = (name: string): string => engine.subnet(2).replace(/0\/24$/, `${10 + NAMES.indexOf(name)}`);

async function doctor(user = 'root', names = ['alpha']): Promise<{ code: number | string; said: string }> {
  const servers = names.map((name) => `${user}@${hosts.addressOf(name)}`);
  const command = startSkep(workspace, ['doctor', ...servers, '-F', hosts.sshConfig], { COLUMNS: '4000' });
  const code = await command.ended;
  return { code, said: command.log().replace(/\s+/g, ' ') };
}

/** Removes programs from alpha until the test is over. */
async function uninstall(...programs: string[]): Promise<void> {
  const each = (command: string) => on('alpha')(`for p in ${programs.join(' ')}; do ${command}; done`);
  await each('mv /usr/bin/$p /usr/bin/$p.off');
  onTestFinished(async () => void (await each('mv /usr/bin/$p.off /usr/bin/$p')));
}

beforeAll(async () => {
  workspace = await createWorkspace();
  engine = await startEngine('limits', ['--images', IMAGES]);
  hosts = await startHosts(engine, NAMES, { image: NODE_IMAGES.newest, subnet: 1, asRoot: true });
  await engine.docker('network', 'create', '--subnet', engine.subnet(2), 'data');
  for (const name of NAMES) await engine.docker('network', 'connect', '--ip', dataAddressOf(name), 'data', name);
});

afterAll(async () => {
  await workspace?.remove();
  await hosts?.remove();
  await engine?.down();
});

it('does not report closed ports between free servers when one has no nc', async () => {
  expect(await doctor('root', NAMES)).toEqual({
    code: 0,
    said: expect.stringContaining('are open between all servers'),
  });
  await uninstall('nc');
  expect(await doctor('root', NAMES)).toEqual({
    code: 0,
    said: expect.stringContaining('were not checked from alpha'),
  });
});

describe('in a swarm with --data-path-addr', () => {
  beforeAll(async () => {
    const addresses = (name: string) => [
      '--advertise-addr',
      hosts.addressOf(name),
      '--data-path-addr',
      dataAddressOf(name),
    ];
    await hosts.docker('alpha', 'swarm', 'init', ...addresses('alpha'));
    const token = await hosts.docker('alpha', 'swarm', 'join-token', '-q', 'worker');
    await hosts.docker('bravo', 'swarm', 'join', '--token', token, ...addresses('bravo'), hosts.addressOf('alpha'));
    const archive = '/tmp/skep-limits-service.tar';
    await engine.docker('save', '-o', archive, SERVICE_IMAGE);
    for (const name of NAMES) {
      await engine.docker('cp', archive, `${name}:/service.tar`);
      await hosts.docker(name, 'load', '-qi', '/service.tar');
    }
    rmSync(archive);
    await hosts.docker('alpha', 'network', 'create', '--driver=overlay', 'shop');
    const api = ['--detach', '--no-resolve-image', '--name=api', '--mode=global', '--network=shop'];
    await hosts.docker('alpha', 'service', 'create', ...api, SERVICE_IMAGE, 'sleep', '100000');
    const replicas = () => hosts.docker('alpha', 'service', 'ls', '--format', '{{.Replicas}}');
    await eventually('api runs', 60_000, async () => (await replicas()) === '2/2');
    await sleep(SETTLED_MS);
  });

  it('reports missing tools, and no network fault', async () => {
    const before = await doctor();
    expect(before).toEqual({ code: 0, said: expect.stringContaining('✓ 1 service resolved by DNS') });
    expect(before.said).not.toMatch(/service DNS|overlay|VXLAN/);
    await uninstall('nc', 'nslookup', 'bridge', 'df');
    const { code, said } = await doctor();
    for (const tool of ['bash or nc', 'bash or nslookup', 'bridge', 'df'])
      expect(said).toContain(`! not checked on alpha (no working ${tool} was found)`);
    expect(said).not.toContain('✓ disks');
    expect(code).toBe(0);
  });

  it('does not pass checks that need root for a non-root user', async () => {
    const { code, said } = await doctor('deploy');
    expect(said).toContain("(the ssh user is not root): the node's certificate, the kernel log");
    expect(said).toContain('(the ssh user is not root): overlay connectivity');
    expect(said).not.toMatch(/certificates|connectivity verified|resolved by DNS/);
    expect(code).toBe(0);
  });

  it('prints a firewall rule that lets VXLAN packets pass', async () => {
    await on('bravo')('iptables -I INPUT -p udp --dport 4789 -j DROP');
    onTestFinished(async () => void (await on('bravo')('iptables -D INPUT -p udp --dport 4789 -j DROP')));
    const { said } = await doctor();
    await runAdvice(said, ON_SERVER.openPort(4789, 'udp', [dataAddressOf('alpha')]), on('bravo'));
    expect(await doctor()).toEqual({ code: 0, said: expect.stringContaining('connectivity verified on 1 path') });
  });

  it('repairs a lost forwarding entry with the data path address, and reports skipped checks', async () => {
    const id = await hosts.docker('alpha', 'network', 'inspect', '-f', '{{.Id}}', 'shop');
    const fdb = (words: string) =>
      on('alpha')(`nsenter --net=$(ls -d /var/run/docker/netns/*-${id.slice(0, 9)}*) bridge fdb ${words}`);
    const entries = async () =>
      (await fdb('show'))
        .split('\n')
        .filter((line) => line.includes(' dst '))
        .sort();
    const before = await entries();
    for (const line of before) await fdb(`del ${line.split(' ')[0]} dev vxlan0 dst ${dataAddressOf('bravo')}`);
    expect((await doctor()).said).toContain(`dev vxlan0 dst ${dataAddressOf('bravo')} self permanent`);
    const adopt = ['adopt', hosts.addressOf('alpha'), '-F', hosts.sshConfig, '--name', 'prod', '--yes-i-know', 'prod'];
    expect(await startSkep(workspace, adopt).ended).toBe(0);
    const spec = await readFile(join(workspace.specs, 'prod.yaml'), 'utf8');
    await workspace.commit('prod.yaml', spec.replace('\nspec:\n', '\nspec:\n  care: {network: Mend}\n'));
    const controller = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '5s' });
    onTestFinished(async () => void (await controller.stop()));
    await expect.poll(entries, { interval: 2_000 }).not.toEqual([]);
    expect(before).toEqual(expect.arrayContaining(await entries()));
    const notices = (await workspace.statusOf('prod'))?.status.notices;
    expect(notices).toContainEqual(
      expect.objectContaining({ kind: 'CheckSkipped', cure: expect.stringContaining('install journalctl') }),
    );
  });

  it('clears an MTU mismatch when the networks are recreated as advised', async () => {
    // Like a router on the path, this drops large packets without fragmenting them.
    for (const name of NAMES)
      await on(name)('iptables -I INPUT -p udp --dport 4789 -m length --length 1401:65535 -j DROP');
    const { said } = await doctor();
    const option = 'com.docker.network.driver.mtu=1400';
    expect(said).toContain(`recreate ingress and shop with --opt ${option}`);
    await hosts.docker('alpha', 'service', 'rm', 'api');
    await on('alpha')('echo y | docker network rm ingress');
    await eventually('ingress is recreated', 60_000, () =>
      hosts.docker('alpha', 'network', 'create', '--driver=overlay', '--ingress', '--opt', option, 'ingress'),
    );
    await expect.poll(doctor).toEqual({ code: 0, said: expect.stringContaining('connectivity verified on 1 path') });
  });
});
