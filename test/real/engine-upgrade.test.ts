import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually, runningTasks } from '../support/engine/docker-oracle.ts';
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

// The short form of test/long/hosts-upgrade.test.ts.
let engine: RealEngine;
let hosts: Hosts;
let workspace: Workspace;
let controller: ControllerProcess | null = null;

const nodes = async (): Promise<readonly string[]> => {
  const format = '{{.Hostname}} {{.ID}} {{.Status}} {{.Availability}} {{.EngineVersion}}';
  return (await hosts.docker('alpha', 'node', 'ls', '--format', format)).split('\n').sort();
};

beforeAll(async () => {
  workspace = await createWorkspace();
  ({ engine, hosts } = await startSystemdHosts('upgrade-ci', ['alpha', 'bravo']));
  await hosts.makeSwarm(1);
  const options = ['--no-resolve-image', '--name', 'api', '--network=host', '--stop-grace-period=1s'];
  await hosts.docker('alpha', 'service', 'create', ...options, SERVICE_IMAGE, 'sleep', '100000');
});
afterAll(async () => {
  await controller?.stop();
  await hosts?.remove();
  await engine?.down();
  await workspace?.remove();
});

it("upgrades Docker in place on the user's servers, which stay the same nodes", async () => {
  const before = await nodes();
  expect(before.join()).not.toContain('28.5.2');
  const adopt = startSkep(workspace, [
    'adopt',
    hosts.addressOf('alpha'),
    '-F',
    hosts.sshConfig,
    '--yes-i-know',
    'swarm',
  ]);
  expect(await adopt.ended, adopt.log()).toBe(0);
  const spec = await readFile(join(workspace.specs, 'swarm.yaml'), 'utf8');
  const upgrade = '  engine: {version: "28.5.2"}\n  rollout: {settle: 1s}\n';
  await workspace.commit('swarm.yaml', spec.replace('  managers:\n', `${upgrade}  managers:\n`));
  controller = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '5s' });

  await workspace.until('swarm', 'Ready', ({ status }) => status.phase === 'Ready', 400_000);
  expect((await nodes()).map((line) => line.replace(/ 28\.5\.2\S*$/, ''))).toEqual(
    before.map((line) => line.replace(/ \S+$/, '')),
  );
  await eventually('the service runs', 60_000, async () => (await runningTasks(engine, 'alpha', 'api')).length === 1);
});
