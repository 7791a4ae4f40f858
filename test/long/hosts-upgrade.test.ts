import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import type { StatusFile } from '../../src/model/status/status.ts';
import { eventually, membersOf } from '../support/engine/docker-oracle.ts';
import { type RealEngine, SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import type { Hosts } from '../support/hosts/hosts.ts';
import { startSystemdHosts } from '../support/hosts/systemd-hosts.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startController,
  startSkep,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';
import { killing } from '../support/real-cluster/killing.ts';

const NAMES = ['alpha', 'bravo', 'charlie', 'delta'];
const RUNC = '/usr/sbin/runc';
/** All that an upgrade in place does; each costs a controller. */
const POINTS = [
  ...['drain', 'remake-machine', 'set-node', 'write-record'].flatMap((kind) => [`${kind}:before`, `${kind}:after`]),
  ...['set-node:during', 'write-record:during'],
];

let engine: RealEngine;
let workspace: Workspace;
let hosts: Hosts;
let controller: ControllerProcess | null = null;

const versions = async () =>
  (await hosts.docker('alpha', 'node', 'ls', '--format', '{{.Hostname}} {{.EngineVersion}}')).split('\n').sort();

beforeAll(async () => {
  workspace = await createWorkspace();
  ({ engine, hosts } = await startSystemdHosts('hosts-up', NAMES));
  await hosts.makeSwarm(3);
  const options = [
    '--detach',
    '--no-resolve-image',
    '--name',
    'api',
    '--network=host',
    '--constraint=node.role==manager',
  ];
  await hosts.docker('alpha', 'service', 'create', ...options, SERVICE_IMAGE, 'sleep', '100000');
  // A database as people write it: nothing says where its volume lies.
  const onDelta = ['--constraint', 'node.hostname==delta', '--mount', 'type=volume,source=rows,target=/rows'];
  const db = ['--no-resolve-image', '--name', 'db', '--network=host', ...onDelta, SERVICE_IMAGE];
  await hosts.docker('alpha', 'service', 'create', ...db, 'sh', '-c', 'date >>/rows/starts; exec sleep 100000');
  const loose = ['--no-resolve-image', '--constraint-rm', 'node.hostname==delta', 'db'];
  await hosts.docker('alpha', 'service', 'update', ...loose);
  // As people start things on one server, beside the swarm.
  await hosts.docker('bravo', 'run', '-d', '--name', 'byhand', '--network=none', SERVICE_IMAGE, 'sleep', '99999');
}, 600_000);
afterAll(async () => {
  await controller?.stop();
  await hosts?.remove();
  await engine?.down();
  await workspace?.remove();
});

/** The most managers whose engines are down at the same time, asked twice a second. */
function watch() {
  const managers = NAMES.slice(0, 3);
  const isDown = async (name: string): Promise<boolean> =>
    (await hosts.on(name, 'sh', '-c', 'systemctl is-active --quiet docker || echo down')) !== '';
  let most = 0;
  let isOver = false;
  const watching = (async () => {
    while (!isOver) {
      const down = await Promise.all(managers.map(isDown));
      most = Math.max(most, down.filter(Boolean).length);
      await sleep(500);
    }
  })();
  return async () => {
    isOver = true;
    await watching;
    return most;
  };
}

/** From when to when each task of the service ran, in the order of their starts. */
async function tasksOfApi(): Promise<readonly { readonly from: string; readonly to: string }[]> {
  const format = '{{.State.StartedAt}} {{if .State.Running}}9{{else}}{{.State.FinishedAt}}{{end}}';
  const on = async (name: string): Promise<string> => {
    const ids = await hosts.docker(name, 'ps', '-aq', '--filter', 'label=com.docker.swarm.service.name=api');
    return ids === '' ? '' : hosts.docker(name, 'inspect', '-f', format, ...ids.split('\n'));
  };
  const lines = (await Promise.all(NAMES.map(on))).flatMap((text) => text.split('\n').filter(Boolean)).sort();
  return lines.map((line) => ({ from: line.split(' ')[0] ?? '', to: line.split(' ')[1] ?? '' }));
}

const isHeldFor =
  (reason: string) =>
  ({ status }: StatusFile): boolean =>
    status.holds.some((hold) => hold.reason === reason);

/** Waits for a hold on delta, and types the service update that it tells. */
async function runAdvice(reason: string, update: RegExp): Promise<void> {
  const { status } = await workspace.until('swarm', reason, isHeldFor(reason), 300_000);
  const [hold] = status.holds;
  expect(hold?.what).toMatch(/^upgrade delta\b/);
  const [typed = ''] = update.exec(hold?.release ?? '') ?? [];
  await hosts.docker('alpha', 'service', 'update', '--detach', ...typed.split(' '), 'db');
}

it('engines are upgraded in place one at a time, despite a controller crash at each step', async () => {
  const adopted = startSkep(workspace, [
    'adopt',
    hosts.addressOf('alpha'),
    '-F',
    hosts.sshConfig,
    '--yes-i-know',
    'swarm',
  ]);
  expect([await adopted.ended, adopted.log()]).toEqual([0, expect.stringContaining('Adopted swarm')]);
  const document = await readFile(join(workspace.specs, 'swarm.yaml'), 'utf8');
  const overrides = '  engine: {version: "28.5.2"}\n  rollout: {settle: 2s}\n';
  await workspace.commit('swarm.yaml', document.replace('  managers:\n', `${overrides}  managers:\n`));
  // Its engine will answer, and start nothing.
  await hosts.on('delta', 'dpkg-divert', '--quiet', '--add', '--rename', '--divert', '/usr/sbin/runc.good', RUNC);
  await hosts.on('delta', 'sh', '-c', `printf '#!/bin/sh\\nexit 1\\n' >${RUNC}; chmod +x ${RUNC}`);
  // As an installation that was cut off leaves it.
  await hosts.on('delta', 'sh', '-c', 'dpkg -s hostname >/var/lib/dpkg/updates/0001');
  const stop = watch();
  onTestFinished(async () => void (await stop()));
  const left = new Set(POINTS);
  await killing(workspace, engine, left, async () => {
    const { status } = await workspace.until('swarm', 'told', (file) => file.status.phase === 'Held', 600_000);
    expect(status.holds).toMatchObject([{ why: expect.stringContaining('dpkg was interrupted') }]);
    expect((await membersOf(engine, 'alpha')).map(({ availability }) => availability)).not.toContain('drain');
    await hosts.on('delta', 'dpkg', '--configure', '-a');
    const held = await workspace.until('swarm', 'held for data', isHeldFor('LocalDataHeld'), 600_000);
    // The replacement of a manager whose engine stays down has the same reason. Failing here prints the controller's log.
    expect(held.status.holds, held.status.because).toMatchObject([{ what: expect.stringMatching(/^upgrade delta\b/) }]);
  });
  expect([...left]).toEqual([]);
  controller = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '5s' });
  const started = () => hosts.docker('delta', 'ps', '-q', '--filter', 'label=com.docker.swarm.service.name=db');
  const first = await started();
  await runAdvice('LocalDataHeld', /--constraint-add \S+(?= db)/);
  await runAdvice('Unplaceable', /--label-add skep.drain=force(?= db)/);
  expect(await started()).toBe(first);
  const { status } = await workspace.until('swarm', 'held for runc', isHeldFor('CanaryFailed'), 300_000);
  expect(status.holds).toMatchObject([
    { why: expect.stringContaining('its engine is running, but cannot start a container') },
  ]);
  const before = await membersOf(engine, 'alpha');
  expect(before.map(({ availability }) => availability).sort()).toEqual(['active', 'active', 'active', 'drain']);
  await hosts.on('delta', 'rm', RUNC);
  await hosts.on('delta', 'dpkg-divert', '--quiet', '--rename', '--remove', RUNC);
  await workspace.until('swarm', 'upgraded', ({ status }) => status.phase === 'Ready', 240_000);
  expect(await stop()).toBe(1);
  const tasks = await tasksOfApi();
  expect(tasks.length).toBeGreaterThan(1);
  expect(tasks.filter(({ to }, i) => to > (tasks[i + 1]?.from ?? '9'))).toEqual([]);
  expect(await versions()).toEqual(NAMES.map((name) => expect.stringMatching(`^${name} 28\\.5\\.2`)));
  const members = await membersOf(engine, 'alpha');
  expect(members.map(({ availability }) => availability)).toEqual(['active', 'active', 'active', 'active']);
  // What apt would do next to them is nobody's surprise.
  expect((await hosts.on('bravo', 'apt-mark', 'showhold')).split('\n')).toEqual([
    'containerd.io',
    'docker-ce',
    'docker-ce-cli',
  ]);
  expect(await hosts.on('bravo', 'docker', 'info', '-f', '{{.Swarm.LocalNodeState}}')).toBe('active');
  expect(await hosts.docker('bravo', 'inspect', '-f', '{{.State.Running}}', 'byhand')).toBe('true');
  // Wherever a task of the database had started, its volume would lie now.
  const rows = await Promise.all(
    NAMES.map((name) => hosts.docker(name, 'volume', 'ls', '-q', '--filter', 'name=rows')),
  );
  expect(rows).toEqual(['', '', '', 'rows']);
  await eventually('the database runs on its data', 30_000, async () => (await started()) !== '');
  const starts = await hosts.docker('delta', 'exec', await started(), 'cat', '/rows/starts');
  expect(starts.split('\n')).toHaveLength(2);
}, 1_200_000);

it('a blocker on one host is reported before any host is changed', async () => {
  const document = await readFile(join(workspace.specs, 'swarm.yaml'), 'utf8');
  await workspace.commit('swarm.yaml', document.replace('28.5.2', '29.9.9'));
  const told = await workspace.until('swarm', 'held', isHeldFor('ReplacementHeld'), 60_000);
  expect(told.status.because).toContain('apt has no docker-ce 29.9.9; available: 5:28.5.2');
  expect((await membersOf(engine, 'alpha')).map(({ availability }) => availability)).not.toContain('drain');
});
