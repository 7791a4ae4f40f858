import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import type { PluginMachine, PluginRequest } from '../../src/providers/cloud/program/protocol.ts';
import { runProgram } from '../../src/providers/cloud/program/run-program.ts';
import { type CloudEngine, MACHINE_IMAGES, startCloudEngine } from '../support/cloud/cloud-engine.ts';
import { type Host, type StandIn, startHetzner, TOKEN } from '../support/hetzner/stand-in.ts';
import {
  type ControllerProcess,
  createWorkspace,
  launcher,
  startController,
  startProgram,
  startSkep,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';

const CLUSTER = 'prod';
const LIMIT_MS = 400_000;
const DOCKER = fileURLToPath(new URL('../../programs/docker.js', import.meta.url));

/** Has the program `docker` make the servers. */
function hostOn({ engine, options }: CloudEngine): Host {
  const ask = async (request: PluginRequest) => {
    const asker = { owner: 'hetzner', settings: { image: MACHINE_IMAGES[0], options } };
    const env = { PATH: process.env.PATH, DOCKER_HOST: engine.dockerHost };
    const file = { command: process.execPath, args: [DOCKER] };
    const answer = await runProgram(file, asker, request, { env, clock: systemClock }, new AbortController().signal);
    if ('error' in answer) throw new Error(answer.error.message);
    return answer;
  };
  async function find(name: string): Promise<PluginMachine> {
    const answer = await ask({ do: 'list' });
    const found = 'listing' in answer && answer.listing.machines.find((machine) => machine.name === name);
    if (!found) throw new Error(`there is no ${name}`);
    return found;
  }
  return {
    async make({ name, userData }) {
      await ask({ do: 'create', machine: { name, zone: null, userData, tags: { 'skep-owner': 'hetzner' } } });
      return (await find(name)).address ?? '';
    },
    async remove(name) {
      await ask({ do: 'delete', machine: await find(name) });
    },
  };
}

describe('the bundled plugins', { timeout: 900_000 }, () => {
  let cloudEngine: CloudEngine;
  let workspace: Workspace;
  let cloud: StandIn;
  let controller: ControllerProcess | null = null;

  beforeAll(async () => {
    workspace = await createWorkspace();
    cloudEngine = await startCloudEngine('hetzner', CLUSTER);
    cloud = await startHetzner(hostOn(cloudEngine));
  }, 600_000);
  afterAll(async () => {
    await controller?.stop();
    await cloud?.close();
    await cloudEngine?.down();
    await workspace?.remove();
  });

  it('docker passes the plugin test, and its machines accept SSH logins', async () => {
    const settings = join(workspace.state, '..', 'machine.json');
    await writeFile(settings, JSON.stringify({ image: MACHINE_IMAGES[0], options: cloudEngine.options }));
    const args = ['provider', 'test', 'docker', '--settings', settings, '--yes-i-know', 'docker'];
    const tried = startProgram(launcher, workspace, args, { DOCKER_HOST: cloudEngine.engine.dockerHost }, []);
    // This plugin has no credentials to reject.
    const verdict = 'No problem was found, but 1 check could not run.';
    expect([await tried.ended, tried.log()]).toEqual([0, expect.stringContaining(verdict)]);
    expect(tried.log()).toContain('! rejects bad credentials');
    expect(await cloudEngine.engine.docker('ps', '-aq')).toBe('');
  });

  it('hetzner creates a swarm, and leaves no network or firewall after its deletion', async () => {
    const documentWith = (web: number): string =>
      JSON.stringify({
        ...{ apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: CLUSTER } },
        spec: {
          ...{ provider: 'cloud', managers: { count: 1 }, workers: [{ name: 'web', count: web }] },
          health: { unhealthyAfter: '2m', startupTimeout: '5m' },
          cloud: {
            ...{ program: 'hetzner', zones: ['fsn1', 'nbg1'], machine: { type: 'cx33', image: 'debian-13' } },
            ssh: { identityFile: cloudEngine.key },
          },
        },
      });
    await workspace.commit('prod.yaml', documentWith(1));
    const env = { HCLOUD_TOKEN: TOKEN, HCLOUD_ENDPOINT: cloud.endpoint, SKEP_RESYNC: '5s' };
    controller = startController(workspace, cloudEngine.engine.dockerHost, env);
    const ready = await workspace.untilPhase(CLUSTER, 'Ready', LIMIT_MS);
    expect(ready.status.cost).toEqual({ perMonth: expect.closeTo(2 * 6.5 * 1.19, 2), currency: 'EUR' });
    expect([cloud.servers, cloud.networks, cloud.firewalls].map(({ length }) => length)).toEqual([2, 1, 1]);
    const specs = join(workspace.state, '..', 'next');
    await mkdir(specs);
    await writeFile(join(specs, 'prod.yaml'), documentWith(2));
    const planned = startSkep({ ...workspace, specs }, ['plan'], env);
    await planned.ended;
    expect(planned.log()).toMatch(/Costs 23\.2\d EUR a month, 7\.7\d more than now\./);

    await workspace.uncommit('prod.yaml');
    await workspace.untilPhase(CLUSTER, 'Held', LIMIT_MS);
    expect(await startSkep(workspace, ['confirm', CLUSTER]).ended).toBe(0);
    await workspace.untilPhase(CLUSTER, 'Deleted', LIMIT_MS);
    expect([cloud.servers, cloud.networks, cloud.firewalls, cloud.placement_groups]).toEqual([[], [], [], []]);
    expect(await cloudEngine.engine.docker('ps', '-aq')).toBe('');
    expect(controller.log()).not.toContain(TOKEN);
  });
});
