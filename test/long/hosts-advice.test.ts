import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import {
  DISABLE_LIVE_RESTORE,
  ON_CONTROLLER_HOST,
  ON_SERVER,
  REMEDIATION_COMMANDS,
  SKEP,
} from '../../src/model/commands.ts';
import type { StatusFile } from '../../src/model/status/status.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { type RealEngine, SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import type { Hosts } from '../support/hosts/hosts.ts';
import { makeKey } from '../support/hosts/sshd.ts';
import { startSystemdHosts } from '../support/hosts/systemd-hosts.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startController,
  startSkep,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';
import { openTerminal } from '../support/real-cluster/terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

/** What skep tells people to type on a server is typed there, and helps. The tests follow each other. */

const NAMES = ['alpha', 'bravo', 'charlie', 'delta', 'echo'];
/** Measured more than 120 s on a busy machine. */
const LIMIT_MS = 240_000;

let engine: RealEngine;
let workspace: Workspace;
let hosts: Hosts;
let controller: ControllerProcess | null = null;

const skep = async (...args: string[]): Promise<{ code: number | string; said: string }> => {
  const command = startSkep(workspace, args);
  return { code: await command.ended, said: command.log() };
};
/** Types a line as root on a server. */
const on =
  (name: string) =>
  (line: string): Promise<string> =>
    hosts.on(name, 'bash', '-c', line);
const adopting = (...more: string[]) =>
  skep('adopt', hosts.addressOf('alpha'), '-F', hosts.sshConfig, '--name', 'prod', ...more);
/** Why skep does not adopt the swarm. */
async function refusal(): Promise<string> {
  const { code, said } = await adopting('--show');
  expect([code, said]).toEqual([1, expect.any(String)]);
  return said;
}
async function joinSwarm(name: string, role: 'manager' | 'worker', through = 'alpha'): Promise<void> {
  const token = await hosts.docker(through, 'swarm', 'join-token', '-q', role);
  await hosts.docker(name, 'swarm', 'join', '--token', token, `${hosts.addressOf(through)}:2377`);
}

/** Waits until skep tells this command of the cluster, and types it. */
async function runAdviceFromStatus(command: string, type: (line: string) => Promise<string>): Promise<string> {
  const words = ({ status }: StatusFile): string =>
    [status.because, ...status.holds.flatMap(({ why, release }) => [why, release])].join('\n');
  const file = await workspace.until('prod', command, (now) => words(now).includes(command), LIMIT_MS);
  return runAdvice(words(file), command, type);
}

/** The document, with one more pool on these servers. */
async function withWorkers(...names: readonly string[]): Promise<string> {
  const document = parse(await readFile(join(workspace.specs, 'prod.yaml'), 'utf8'));
  document.spec.workers = [{ name: 'web', count: names.length }];
  document.spec.hosts.machines.push(...names.map((name) => ({ name, ssh: hosts.addressOf(name), pool: 'web' })));
  return stringify(document);
}

beforeAll(async () => {
  workspace = await createWorkspace();
  ({ engine, hosts } = await startSystemdHosts('hosts-adv', NAMES, ['delta']));
  const tools =
    'apt-get -qq update && apt-get -qq -y install procps dbus && systemctl unmask dbus dbus.socket && systemctl start dbus && umount /etc/hostname';
  await Promise.all(['charlie', 'delta', 'echo'].map((name) => on(name)(tools)));
}, 600_000);
afterAll(async () => {
  await controller?.stop();
  await hosts?.remove();
  await engine?.down();
  await workspace?.remove();
});

it('the advice for a server leads to a swarm that skep can adopt', async () => {
  await on('alpha')('systemctl stop docker.socket docker');
  const off = await refusal();
  expect(await runAdvice(off, ON_SERVER.showEngineLog(), on('alpha'))).toContain('Stopped docker.service');
  await runAdvice(off, ON_SERVER.startEngine(), on('alpha'));
  await runAdvice(await refusal(), ON_SERVER.initSwarm(), on('alpha'));

  await joinSwarm('bravo', 'manager');
  await runAdvice(await refusal(), ON_SERVER.demote('bravo'), on('alpha'));
  await eventually('one manager is a number', LIMIT_MS, async () => (await adopting('--show')).code === 0);

  // As somebody does who wants to begin again with a server.
  const id = await hosts.docker('bravo', 'info', '-f', '{{.Swarm.NodeID}}');
  await hosts.docker('bravo', 'swarm', 'leave');
  await joinSwarm('bravo', 'manager');
  const isListed = async () => (await refusal()).includes(ON_SERVER.removeNode(id));
  await eventually('the old one is down', LIMIT_MS, isListed);
  await runAdvice(await refusal(), ON_SERVER.removeNode(id), on('alpha'));

  await on('charlie')('hostname bravo');
  await joinSwarm('charlie', 'worker');
  await runAdvice(await refusal(), ON_SERVER.rename('bravo-2'), on('charlie'));
  await eventually('the swarm knows its name', LIMIT_MS, async () => !(await refusal()).includes('are called'));
  await runAdvice(await refusal(), ON_SERVER.promote('bravo-2'), on('alpha'));
  const { code, said } = await adopting('--yes-i-know', 'prod');
  expect([code, said]).toEqual([0, expect.stringContaining('Adopted prod')]);
}, 600_000);

it('the doctor reports engine problems, and passes once its advice is followed', async () => {
  const path = join(workspace.state, 'spec.yaml');
  const document = parse(await withWorkers('echo'));
  const examine = async () => (await skep('doctor', path)).said;
  const settings = (json: string) => on('echo')(`mkdir -p /etc/docker && echo '${json}' >/etc/docker/daemon.json`);
  await writeFile(path, stringify(document));
  await settings('{"live-restore": true}');
  await on('echo')('systemctl restart docker');
  const said = await examine();
  expect(said.replace(/\s+/g, ' ')).toContain(DISABLE_LIVE_RESTORE);
  await settings('{"live-restore": false}');
  await runAdvice(said, ON_SERVER.reloadEngine(), on('echo'));
  expect(await examine()).not.toContain('live-restore');

  // Docker 28 has no such driver any more.
  await settings('{"storage-driver": "overlay"}');
  await on('echo')('systemctl restart docker');
  document.spec.engine = { version: '28.5.2' };
  await writeFile(path, stringify(document));
  let old = '';
  // apt may be fetching packages for as long as the first look lasts.
  await eventually('the driver is told', LIMIT_MS, async () => {
    old = await examine();
    return old.replace(/\s+/g, ' ').includes('write "storage-driver": "overlay2" into /etc/docker/daemon.json');
  });
  await settings('{"storage-driver": "overlay2"}');
  await runAdvice(old, ON_SERVER.restartEngine(), on('echo'));
  expect(await examine()).not.toContain('overlay');
}, 600_000);

it('the advice for an unusable server makes it usable', async () => {
  // Another swarm, and everything else that may be in the way.
  await hosts.docker('echo', 'swarm', 'init');
  await joinSwarm('delta', 'worker', 'echo');
  await on('delta')('docker volume create --label skep.owner=0ther --label skep.cluster=old skep-host');
  await workspace.commit('prod.yaml', await withWorkers('delta', 'echo'));
  controller = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '2s' });

  const isTold = ({ status }: StatusFile) => status.because.includes('delta, echo: it is in another swarm');
  const { status } = await workspace.until('prod', 'both are in a swarm that lives', isTold, LIMIT_MS);
  expect(JSON.stringify(status)).not.toContain('swarm leave');
  await hosts.docker('echo', 'swarm', 'leave', '--force');
  await on('delta')('hostname spare && systemctl restart docker');
  await runAdviceFromStatus(ON_SERVER.forceLeaveSwarm(), on('delta'));
  await runAdviceFromStatus(ON_SERVER.removeVolume('skep-host'), on('delta'));
  await hosts.docker('delta', 'run', '-d', '--network=none', '--name=mine', SERVICE_IMAGE, 'sleep', '99999');
  const joining = await runAdviceFromStatus(
    REMEDIATION_COMMANDS.showJoinCommand('prod'),
    await openTerminal(workspace, engine.dockerHost),
  );
  await runAdvice(joining, /docker swarm join --token .*/.exec(joining)?.[0] ?? '', on('delta'));
  await runAdviceFromStatus(ON_SERVER.rename('delta'), on('delta'));
  await workspace.untilPhase('prod', 'Ready', LIMIT_MS);
  expect(await hosts.docker('delta', 'inspect', '-f', '{{.State.Running}}', 'mine')).toBe('true');
}, 900_000);

it('the advice for an unreachable server diagnoses it, and a changed host key can be trusted', async () => {
  const terminal = await openTerminal(workspace, engine.dockerHost);
  await on('echo')('systemctl stop ssh');
  const said = (await skep('doctor', join(workspace.specs, 'prod.yaml'))).said;
  const ssh = `ssh -F ${hosts.sshConfig} ${hosts.addressOf('echo')}`;
  await expect(runAdvice(said, ON_CONTROLLER_HOST.checkEngine(ssh), terminal)).rejects.toThrow();
  await on('echo')('systemctl start ssh');
  // systemctl returns before sshd listens.
  const check = () => runAdvice(said, ON_CONTROLLER_HOST.checkEngine(ssh), terminal);
  expect(await eventually('sshd accepts the login', LIMIT_MS, check)).toContain('Server');

  const key = join(workspace.state, 'new-key');
  makeKey(key);
  await engine.docker('cp', key, 'echo:/host/key');
  await on('echo')('chmod 600 /host/key; systemctl restart ssh');
  await runAdviceFromStatus(SKEP.trust('prod', 'echo'), (line) => terminal(line, 'yes'));
  await workspace.untilPhase('prod', 'Ready', LIMIT_MS);
}, 600_000);

it('a swarm that no engine runs but whose state is still on disk can be reinitialized', async () => {
  const managers = ['alpha', 'bravo', 'charlie'];
  const forget =
    'systemctl stop docker.socket docker; mv /var/lib/docker/swarm/docker-state.json /root; systemctl start docker';
  await Promise.all(managers.map((name) => on(name)(forget)));
  await workspace.until('prod', 'held', ({ status }) => status.phase === 'Held', LIMIT_MS);
  const begin = () => skep('recover', 'prod', '--start-over', '--yes-i-know', 'prod');
  for (const name of managers) {
    const { code, said } = await begin();
    expect([code, said]).toEqual([1, expect.stringContaining(`run on ${name === 'charlie' ? 'bravo-2' : name}: `)]);
    await runAdvice(said, ON_SERVER.setSwarmAside(), on(name));
  }
  const { code, said } = await begin();
  expect([code, said]).toEqual([0, expect.stringContaining('skep is creating a new one')]);
  // Containers run on delta, so it is not taken again.
  await workspace.until('prod', 'led', ({ status }) => status.managers?.reachable === 3, LIMIT_MS);
}, 600_000);

it('a released swarm keeps nothing of skep', async () => {
  const terminal = await openTerminal(workspace, engine.dockerHost);
  await workspace.uncommit('prod.yaml');
  const isTold = ({ status }: StatusFile) => JSON.stringify(status).includes('skep unmanage prod');
  await workspace.until('prod', 'told how it is given back', isTold, LIMIT_MS);
  await on('bravo')('systemctl stop ssh');
  const released = await runAdvice(await terminal('skep explain prod'), SKEP.release('prod'), (line) =>
    terminal(line, 'yes'),
  );
  await runAdvice(released, ON_SERVER.removeSkepVolumes(), on('bravo'));
  for (const name of NAMES) expect(await hosts.docker(name, 'volume', 'ls', '-qf', 'label=skep.owner')).toBe('');
}, 600_000);
