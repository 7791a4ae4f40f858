import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { SKEP } from '../../src/model/commands.ts';
import type { StatusFile } from '../../src/model/status/status.ts';
import { eventually, membersOf } from '../support/engine/docker-oracle.ts';
import { type RealEngine, SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { createSwarmApi, type SwarmApi } from '../support/engine/swarm-api.ts';
import type { Hosts } from '../support/hosts/hosts.ts';
import { startSystemdHosts } from '../support/hosts/systemd-hosts.ts';
import {
  createWorkspace,
  startController,
  startSkep,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';
import { killing } from '../support/real-cluster/killing.ts';
import { startLoad } from '../support/real-cluster/request-load.ts';
import { openTerminal } from '../support/real-cluster/terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

const rebootNotice = ({ status }: StatusFile) => status.notices?.find(({ kind }) => kind === 'RebootNeeded');

/** Servers with systemd that need a restart. A restart ends their container, and the test starts it again, as a board would. */

const NAMES = ['alpha', 'bravo', 'charlie', 'delta', 'echo'];
/** All that a restart does; each costs a controller. */
const POINTS = ['drain', 'restart-machine', 'set-node', 'write-record'].flatMap((kind) => [
  `${kind}:before`,
  `${kind}:after`,
]);

let engine: RealEngine;
let workspace: Workspace;
let hosts: Hosts;
let api: SwarmApi;
let board: ReturnType<typeof createBoard>;

/** Starts servers again that restarted, and notes which did, and how many were off at once. */
function createBoard() {
  const restarted: string[] = [];
  const dead = new Set<string>();
  let most = 0;
  let isOver = false;
  const watching = (async () => {
    while (!isOver) {
      const off = (await engine.docker('ps', '-a', '--filter', 'status=exited', '--format', '{{.Names}}')).split('\n');
      const servers = off.filter((name) => NAMES.includes(name));
      most = Math.max(most, servers.length);
      for (const name of servers.filter((server) => !dead.has(server))) {
        restarted.push(name);
        await engine.docker('start', name);
      }
      await sleep(1_000);
    }
  })();
  return {
    restarted,
    /** These do not come back. */
    dead,
    most: () => most,
    async stop() {
      isOver = true;
      await watching;
    },
  };
}

const needRestart = (...names: readonly string[]) =>
  Promise.all(
    names.map((name) =>
      hosts.on(name, 'sh', '-c', 'echo linux-image-6.1.0-31 >/run/reboot-required.pkgs; touch /run/reboot-required'),
    ),
  );
const isWell = ({ status, metadata }: StatusFile): boolean =>
  status.phase === 'Ready' && status.observedGeneration === metadata.generation;

beforeAll(async () => {
  workspace = await createWorkspace();
  ({ engine, hosts } = await startSystemdHosts('hosts-re', NAMES));
  await hosts.makeSwarm(3);
  await hosts.docker('delta', 'run', '-d', '--name', 'byhand', '--network=none', SERVICE_IMAGE, 'sleep', '99999');
  api = createSwarmApi(engine, 'swarm', { name: NAMES.slice(0, 3) });
  board = createBoard();
}, 600_000);
afterAll(async () => {
  await board?.stop();
  api?.close();
  await hosts?.remove();
  await engine?.down();
  await workspace?.remove();
});

it('two managers and a worker that all need a reboot are rebooted one at a time, and no request is lost', async () => {
  const adopted = startSkep(workspace, [
    'adopt',
    hosts.addressOf('alpha'),
    '-F',
    hosts.sshConfig,
    '--yes-i-know',
    'swarm',
  ]);
  expect([await adopted.ended, adopted.log()]).toEqual([0, expect.stringContaining('Adopted swarm')]);
  await needRestart('bravo', 'charlie', 'delta');
  const file = join(workspace.specs, 'swarm.yaml');
  const document = await readFile(file, 'utf8');
  const [, pool = ''] = /workers:\s+- \{?name: ([\w-]+)/.exec(document) ?? [];
  const swarm = (...args: string[]) => hosts.docker('alpha', ...args);
  const load = await startLoad({ engine, name: 'swarm', swarm }, api, {
    ...{ pool, nodes: 2, network: 'hosts-1', isOnHosts: true },
  });
  await workspace.commit('swarm.yaml', document.replace('  managers:\n', '  rollout: {settle: 2s}\n  managers:\n'));
  const terminal = await openTerminal(workspace, engine.dockerHost);
  const left = new Set(POINTS);
  await killing(workspace, engine, left, async () => {
    // The checks of the servers finish one by one.
    const namesAll = (file: StatusFile) =>
      ['bravo', 'charlie', 'delta'].every((name) => rebootNotice(file)?.what.includes(name));
    const told = await workspace.until('swarm', 'the notice names all three', namesAll, 120_000);
    expect(board.restarted).toEqual([]);
    const cure = rebootNotice(told)?.cure ?? '';
    await runAdvice(cure, SKEP.update('swarm', 'spec.care.reboot', 'WhenNeeded'), terminal);
    await eventually('all three restarted', 600_000, async () => board.restarted.length >= 3);
    await workspace.until('swarm', 'well', isWell, 240_000);
  });
  const asked = await load.stop();
  console.log(`requests ${JSON.stringify(asked)}, restarted ${board.restarted.join(', ')}`);
  expect([...left]).toEqual([]);
  const [worker, ...managers] = board.restarted;
  expect([worker, managers.sort()]).toEqual(['delta', ['bravo', 'charlie']]);
  expect(board.most()).toBe(1);
  expect(asked.failed).toBe(0);
  expect(asked.ok).toBeGreaterThan(300);
  const members = await membersOf(engine, 'alpha');
  expect(members.map(({ availability }) => availability)).toEqual(NAMES.map(() => 'active'));
  expect(await hosts.docker('delta', 'inspect', '-f', '{{.State.Running}}', 'byhand')).toBe('true');
}, 1_500_000);

it('a server that does not return blocks further reboots, and the advised command reboots servers', async () => {
  board.restarted.length = 0;
  const document = await readFile(join(workspace.specs, 'swarm.yaml'), 'utf8');
  await workspace.commit('swarm.yaml', document.replace('WhenNeeded', 'Report'));
  await needRestart('echo');
  const controller = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '5s' });
  try {
    await workspace.until('swarm', 'well', isWell, 120_000);
    board.dead.add('echo');
    const terminal = await openTerminal(workspace, engine.dockerHost);
    const told = await workspace.until('swarm', 'told', (file) => rebootNotice(file) !== undefined, 120_000);
    await runAdvice(rebootNotice(told)?.cure ?? '', SKEP.reboot('swarm'), (line) => terminal(line, 'yes'));
    const isOff = async () => (await engine.docker('inspect', '-f', '{{.State.Status}}', 'echo')) === 'exited';
    await eventually('echo is off', 240_000, isOff);
    await terminal(SKEP.reboot('swarm', 'delta'), 'yes');
    await sleep(30_000);
    expect(board.restarted).toEqual([]);
    board.dead.delete('echo');
    await eventually('both restarted', 300_000, async () => board.restarted.join() === 'echo,delta');
    await workspace.until('swarm', 'well', isWell, 240_000);
  } finally {
    await controller.stop();
  }
}, 1_200_000);
