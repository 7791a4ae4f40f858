import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { SKEP } from '../../src/model/commands.ts';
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
import { openTerminal } from '../support/real-cluster/terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

const rebootNotice = ({ status }: StatusFile) => status.notices?.find(({ kind }) => kind === 'RebootNeeded');

/** Three servers of one's own, all managers. skep cannot replace them, so it brings them up to date where they stand. */

const NAMES = ['alpha', 'bravo', 'charlie'];

let engine: RealEngine;
let workspace: Workspace;
let hosts: Hosts;
let controller: ControllerProcess | null = null;

const isWell = ({ status, metadata }: StatusFile): boolean =>
  status.phase === 'Ready' && status.observedGeneration === metadata.generation;
const isByHandThere = async () =>
  (await hosts.docker('bravo', 'inspect', '-f', '{{.State.Running}}', 'byhand')) === 'true';
const availabilities = async () => (await membersOf(engine, 'alpha')).map(({ availability }) => availability);

beforeAll(async () => {
  workspace = await createWorkspace();
  ({ engine, hosts } = await startSystemdHosts('hosts-up', NAMES));
  await hosts.makeSwarm(3);
  const api = ['--detach', '--no-resolve-image', '--name', 'api', '--replicas', '2', '--network=host'];
  await hosts.docker('alpha', 'service', 'create', ...api, SERVICE_IMAGE, 'sleep', '100000');
  // As people start proxies and agents on one server. Docker starts nothing on such a network while the node is drained.
  await hosts.docker('alpha', 'network', 'create', '--driver=overlay', '--attachable', 'mesh');
  const byHand = ['--name=byhand', '--restart=always', '--network=mesh', SERVICE_IMAGE, 'sleep', '99999'];
  await hosts.docker('bravo', 'run', '-d', ...byHand);
});
afterAll(async () => {
  await controller?.stop();
  await hosts?.remove();
  await engine?.down();
  await workspace?.remove();
});

it('manager engines are upgraded one at a time despite controller crashes, and standalone containers are restarted', async () => {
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
  const overrides = '  engine: {version: "28.5.2"}\n  rollout: {settle: 1s}\n';
  await workspace.commit('swarm.yaml', document.replace('  managers:\n', `${overrides}  managers:\n`));
  const left = new Set(['drain:after', 'remake-machine:after']);
  const versions = () => hosts.docker('alpha', 'node', 'ls', '--format', '{{.EngineVersion}}');
  await killing(workspace, engine, left, async () => {
    await eventually('all are upgraded', 400_000, async () => /^(28\.5\.2\S*\s*){3}$/.test(await versions()));
    await workspace.until('swarm', 'well', isWell, 240_000);
  });
  expect([...left]).toEqual([]);
  expect(await availabilities()).toEqual(['active', 'active', 'active']);
  await eventually('what people started there runs', 120_000, isByHandThere);
  // What apt would do next to them is nobody's surprise.
  expect((await hosts.on('bravo', 'apt-mark', 'showhold')).split('\n')).toContain('docker-ce');
});

it('a manager that needs a reboot is drained and rebooted once an operator runs the advised command', async () => {
  const reason = 'echo linux-image-6.1.0-31 >/run/reboot-required.pkgs; touch /run/reboot-required';
  await hosts.on('bravo', 'sh', '-c', reason);
  controller = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '5s' });
  const told = await workspace.until('swarm', 'told', (file) => rebootNotice(file) !== undefined, 120_000);
  expect(rebootNotice(told)?.what).toContain('bravo');
  const terminal = await openTerminal(workspace, engine.dockerHost);
  await runAdvice(rebootNotice(told)?.cure ?? '', SKEP.update('swarm', 'spec.care.reboot', 'WhenNeeded'), terminal);
  // A restart ends the container. The test starts it again, as a board would.
  const state = () => engine.docker('inspect', '-f', '{{.State.Status}}', 'bravo');
  await eventually('bravo is off', 240_000, async () => (await state()) === 'exited');
  await eventually('it was drained', 60_000, async () => (await availabilities())[1] === 'drain');
  await engine.docker('start', 'bravo');
  await eventually('it serves again', 240_000, async () => (await availabilities())[1] === 'active');
  await workspace.until('swarm', 'well', isWell, 240_000);
  await eventually('what people started there runs', 120_000, isByHandThere);
});
