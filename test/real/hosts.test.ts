import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ON_SERVER, SKEP } from '../../src/model/commands.ts';
import type { StatusFile } from '../../src/model/status/status.ts';
import { eventually, membersOf } from '../support/engine/docker-oracle.ts';
import { IMAGES, NODE_IMAGES, type RealEngine, SERVICE_IMAGE, startEngine } from '../support/engine/real-engine.ts';
import { startRegistry } from '../support/engine/registry.ts';
import { everythingOn, type Hosts, startHosts } from '../support/hosts/hosts.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startController,
  startSkep,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';
import { runAdvice } from '../support/run-advice.ts';

const NAMES = ['alpha', 'bravo', 'charlie', 'delta', 'echo'];

describe("an existing swarm on the user's servers", () => {
  let engine: RealEngine;
  let workspace: Workspace;
  let hosts: Hosts;
  let controller: ControllerProcess | null = null;
  let before: unknown;
  /** What skep told in the test before. */
  let advice = '';

  const skep = async (...args: string[]): Promise<{ code: number | string; text: string }> => {
    const program = startSkep(workspace, args);
    const code = await program.ended;
    return { code, text: program.log() };
  };
  const everything = () => Promise.all(NAMES.map((name) => everythingOn(hosts, name)));
  /** What skep adds is its own: an empty volume on each manager, for as long as it keeps the swarm. */
  const withoutOurs = (all: Awaited<ReturnType<typeof everything>>) =>
    all.map(({ volumes, ...rest }) => ({ ...rest, volumes: volumes.filter(({ Name }) => !Name.startsWith('skep-')) }));
  const services = async () => JSON.parse(await hosts.docker('alpha', 'service', 'inspect', 'api'));
  const document = () => readFile(join(workspace.specs, 'prod.yaml'), 'utf8');
  const labels = async (name: string) =>
    (await membersOf(engine, 'alpha')).find(({ hostname }) => hostname === name)?.labels;

  beforeAll(async () => {
    workspace = await createWorkspace();
    engine = await startEngine('hosts', ['--images', IMAGES]);
    hosts = await startHosts(engine, NAMES, { image: NODE_IMAGES.newest, subnet: 1 });
    await hosts.makeSwarm(3);
    for (const name of ['delta', 'echo'])
      await hosts.docker('alpha', 'node', 'update', '--label-add', 'tier=web', name);
    await hosts.docker('alpha', 'node', 'update', '--label-add', 'disk=ssd', 'echo');
    await engine.docker('save', '-o', '/tmp/skep-hosts-service.tar', SERVICE_IMAGE);
    for (const name of NAMES) {
      await engine.docker('cp', '/tmp/skep-hosts-service.tar', `${name}:/service.tar`);
      await hosts.docker(name, 'load', '-qi', '/service.tar');
    }
    const options = [
      '--detach',
      '--no-resolve-image',
      '--name',
      'api',
      '--replicas',
      '3',
      '--mount',
      'source=data,target=/data',
    ];
    await hosts.docker('alpha', 'service', 'create', ...options, SERVICE_IMAGE, 'sleep', '100000');
    await eventually(
      'the service runs',
      60_000,
      async () => (await hosts.docker('alpha', 'service', 'ls', '--format', '{{.Replicas}}')) === '3/3',
    );
    before = { hosts: await everything(), services: await services() };
  });
  afterAll(async () => {
    await controller?.stop();
    await hosts?.remove();
    await engine?.down();
    await workspace?.remove();
  });

  it('is exported as a spec, and nothing changes', async () => {
    const { code, text } = await skep(
      'adopt',
      hosts.addressOf('alpha'),
      '-F',
      hosts.sshConfig,
      '--name',
      'prod',
      '--show',
    );
    expect(text).toContain('count: 3');
    expect(code).toBe(0);
    expect(await labels('alpha')).toEqual({});
  });

  it('is left alone if its spec is written but it was never adopted', async () => {
    const shown = await skep('adopt', hosts.addressOf('alpha'), '-F', hosts.sshConfig, '--name', 'prod', '--show');
    const [text = ''] = shown.text.slice(shown.text.indexOf('apiVersion:')).split('This computer has never seen');
    await workspace.commit('prod.yaml', text);
    const one = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '1s' });
    const told = await workspace.until('prod', 'refused', ({ status }) => status.because.includes('could not'), 30_000);
    advice = told.status.because;
    expect(advice).toContain('is in a swarm that skep does not manage; to adopt it, run: skep adopt');
    await one.stop();
    await workspace.uncommit('prod.yaml');
    expect({ hosts: await everything(), services: await services() }).toEqual(before);
    expect(await labels('alpha')).toEqual({});
  });

  it('is adopted without disturbing any workload, and the plan is empty', async () => {
    const [, manager = ''] = /skep adopt (\S+)/.exec(advice) ?? [];
    const { code, text } = await runAdvice(advice, SKEP.adopt(manager, 'prod', { config: hosts.sshConfig }), (line) =>
      skep(...line.split(' ').slice(1), '--stacks', '--yes-i-know', 'prod'),
    );
    expect([code, text]).toEqual([0, expect.stringContaining('Adopted prod')]);
    expect(await readFile(join(workspace.specs, 'stacks/api/compose.yaml'), 'utf8')).toContain('replicas: 3');
    expect({ hosts: withoutOurs(await everything()), services: await services() }).toEqual(before);
    expect(await labels('echo')).toMatchObject({ 'skep.pool': expect.any(String), tier: 'web', disk: 'ssd' });
    const plan = await skep('plan', '--detailed-exitcode');
    expect([plan.code, plan.text]).toEqual([0, expect.stringContaining('No changes')]);
  });

  it('is checked by the doctor, host by host', async () => {
    const { code, text } = await skep('doctor', join(workspace.specs, 'prod.yaml'));
    expect([code, text]).toEqual([0, expect.stringMatching(/host \(prod\): alpha: Docker 28\.\S+, a manager/)]);
  });

  it('is managed by a controller, which updates labels to match the spec', async () => {
    controller = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '5s' });
    await workspace.untilPhase('prod', 'Ready');
    await workspace.commit('prod.yaml', (await document()).replace('tier: web', 'tier: front'));
    await eventually('the labels are as declared', 30_000, async () => (await labels('delta'))?.tier === 'front');
    await workspace.untilPhase('prod', 'Ready');
    expect(await hosts.docker('alpha', 'service', 'ls', '--format', '{{.Replicas}}')).toBe('3/3');
  });

  it('has unused service images removed from a full disk, but none that a service or container may need', async () => {
    const [a, b] = engine.subnet(1).split('.');
    const registry = startRegistry(`${a}.${b}.255.1:5444`);
    onTestFinished(() => registry.close());
    const docker = (...args: string[]) => hosts.docker('delta', ...args);
    const config = JSON.stringify({ 'insecure-registries': ['10.0.0.0/8'] });
    for (const name of ['alpha', 'delta']) {
      await hosts.on(name, 'sh', '-c', `mkdir -p /etc/docker; echo '${config}' >/etc/docker/daemon.json; kill -HUP 1`);
      await eventually(`${name} may use the registry`, 20_000, async () =>
        hosts.docker(name, 'login', '-u', 'skep', '-p', 'first', registry.address).then(
          () => true,
          () => false,
        ),
      );
    }
    await docker('create', '--name', 'base', SERVICE_IMAGE);
    const versions: string[] = [];
    for (const version of ['1', '2', '3', '4']) {
      const tag = `${registry.address}/web:${version}`;
      await docker('commit', '--change', `LABEL version=${version}`, 'base', tag);
      await docker('push', '-q', tag);
      versions.push(await docker('image', 'inspect', '-f', '{{index .RepoDigests 0}}', tag));
      await docker('rmi', tag);
    }
    await docker('rm', 'base');
    const [left = '', before = '', now = '', stopped = ''] = versions;
    const where = ['--with-registry-auth', '--constraint', 'node.hostname==delta'];
    const first = `${registry.address}/web:1`;
    await hosts.docker('alpha', 'service', 'create', '-q', ...where, '--name', 'first', first, 'sleep', '100000');
    await hosts.docker('alpha', 'service', 'rm', 'first');
    for (const name of [before, now, stopped]) await docker('pull', '-q', name);
    await docker('create', '--name', 'stopped', stopped);
    const options = ['--detach', '--no-resolve-image'];
    await hosts.docker('alpha', 'service', 'create', ...options, '--name', 'nightly', '--replicas', '0', before);
    await hosts.docker('alpha', 'service', 'update', ...options, '--image', now, 'nightly');
    const images = async () =>
      (await docker('image', 'ls', '--digests', '--format', '{{.Repository}}@{{.Digest}}'))
        .split('\n')
        .filter((name) => name.startsWith(registry.address))
        .sort();
    expect(await images()).toEqual([left, before, now, stopped].sort());

    const text = await document();
    await workspace.commit(
      'prod.yaml',
      text.replace('\nspec:\n', '\nspec:\n  care: {images: {above: 1%, unusedFor: 0s}}\n'),
    );
    // A controller that begins looks at the disks at once, and later every 15 minutes.
    await controller?.stop();
    controller = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '5s' });
    await expect.poll(images).toEqual([before, now, stopped].sort());
    await workspace.until('prod', 'nothing left to remove', ({ status: { notices = [] } }) =>
      notices.some(({ what }) =>
        what.startsWith('delta: its disk is more than 1% full, and skep has no image to remove'),
      ),
    );
    expect(await images()).toEqual([before, now, stopped].sort());
    await workspace.commit('prod.yaml', text);
    await hosts.docker('alpha', 'service', 'rm', 'nightly');
    await docker('rm', 'stopped');
  });

  it('is managed from another directory with the owner that skep suggests, and the previous controller holds it', async () => {
    const moved = await createWorkspace();
    onTestFinished(() => moved.remove());
    const start = (...args: string[]): ControllerProcess => {
      const started = startController(moved, engine.dockerHost, { SKEP_RESYNC: '1s' }, args);
      onTestFinished(() => void started.kill());
      return started;
    };
    const adopt = async (env: Readonly<Record<string, string>>) => {
      const where = [hosts.addressOf('alpha'), '-F', hosts.sshConfig, '--name', 'prod', '--yes-i-know', 'prod'];
      const program = startSkep(moved, ['adopt', ...where], env);
      return [await program.ended, program.log()];
    };
    const refusal = await adopt({});
    expect(refusal).toEqual([1, expect.stringContaining('SKEP_OWNER=')]);
    const [, known = ''] = /SKEP_OWNER=(\w+)/.exec(String(refusal[1])) ?? [];
    expect(await adopt({ SKEP_OWNER: known })).toEqual([0, expect.stringContaining('Adopted prod')]);

    const stranger = start();
    const words = 'skep run --owner ';
    const told = await moved.until('prod', words, ({ status }) => status.because.includes(words), 30_000);
    expect(JSON.stringify(told)).not.toContain('swarm leave');
    await stranger.stop();

    const [, owner = ''] = /skep run --owner (\w+)/.exec(told.status.because) ?? [];
    const next = await runAdvice(told.status.because, SKEP.runAs(owner), async (line) =>
      start(...line.split(' ').slice(2)),
    );
    await moved.untilPhase('prod', 'Ready');
    const isHeld = ({ status }: Awaited<ReturnType<Workspace['until']>>) =>
      status.holds.some(({ why }) => why.includes('another skep controller manages it: process'));
    await workspace.until('prod', 'held by the one before', isHeld, 30_000);
    // Neither outbids the other.
    await new Promise((go) => setTimeout(go, 6_000));
    expect(isHeld((await workspace.statusOf('prod')) as Awaited<ReturnType<Workspace['until']>>)).toBe(true);
    expect((await moved.statusOf('prod'))?.status.phase).toBe('Ready');

    await next.stop();
    await controller?.stop();
    const before = (await workspace.statusOf('prod'))?.status.controller?.term ?? 0;
    controller = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '5s' });
    const isLater = (file: StatusFile) => Number(file.status.controller?.term) > before;
    const { status } = await workspace.until('prod', 'held after a restart', (file) => isLater(file) && isHeld(file));
    const takes = async (line: string) => expect((await skep(...line.split(' ').slice(1))).code).toBe(0);
    await runAdvice(status.holds[0]?.release ?? '', SKEP.resume('prod'), takes);
    await workspace.until('prod', 'kept again', (file) => file.status.phase === 'Ready' && !isHeld(file));
  });

  it('is released in its original state', async () => {
    await workspace.commit('prod.yaml', (await document()).replace('tier: front', 'tier: web'));
    await eventually('the labels are as they were', 30_000, async () => (await labels('delta'))?.tier === 'web');
    const { code, text } = await skep('release', 'prod', '--yes-i-know', 'prod');
    expect([code, text]).toEqual([0, expect.stringContaining('Released prod')]);
    expect({ hosts: await everything(), services: await services() }).toEqual(before);
    expect(await labels('echo')).toEqual({ tier: 'web', disk: 'ssd' });
    expect(await hosts.docker('alpha', 'config', 'ls', '-q')).toBe('');
  });

  it('has packet loss that Docker does not show detected by the doctor, whose advice fixes it', async () => {
    const drop = (verb: string) =>
      hosts.on('echo', 'iptables', verb, 'INPUT', '-p', 'udp', '--dport', '4789', '-j', 'DROP');
    const examine = () => skep('doctor', `root@${hosts.addressOf('alpha')}`, '-F', hosts.sshConfig);
    await drop('-I');
    const { code, text } = await examine();
    const lost = 'overlay network packets between echo and the other servers are dropped: UDP 4789 is blocked';
    expect([code, text.replace(/\s+/g, ' ')]).toEqual([1, expect.stringContaining(lost)]);
    const others = /-s (\S+) -p udp/.exec(text)?.[1]?.split(',') ?? [];
    expect([...others].sort()).toEqual(NAMES.slice(0, -1).map(hosts.addressOf));
    await runAdvice(text, ON_SERVER.openPort(4789, 'udp', others), (line) => hosts.on('echo', 'sh', '-c', line));
    const after = await examine();
    expect([after.code, after.text.replace(/\s+/g, ' ')]).toEqual([
      0,
      expect.stringContaining('connectivity verified on 10 paths between servers'),
    ]);
    await drop('-D');
  });
});
