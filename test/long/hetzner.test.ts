import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import type { ListedMachine, Request } from '../../src/providers/cloud/program/protocol.ts';
import { runProgram } from '../../src/providers/cloud/program/run-program.ts';
import { MACHINE_IMAGES, type Rented, rentFrom } from '../support/cloud/rented.ts';
import { type Host, type StandIn, startHetzner, TOKEN } from '../support/hetzner/stand-in.ts';
import {
  type ControllerProcess,
  createPlace,
  launcher,
  type Place,
  startController,
  startProgram,
  startSkep,
} from '../support/kept-cluster/controller-process.ts';

const CLUSTER = 'prod';
const LIMIT_MS = 400_000;
const DOCKER = fileURLToPath(new URL('../../programs/docker.js', import.meta.url));

/** Has the program `docker` make the servers. */
function hostOn({ engine, options }: Rented): Host {
  const ask = async (request: Request) => {
    const asker = { owner: 'hetzner', settings: { image: MACHINE_IMAGES[0], options } };
    const env = { PATH: process.env.PATH, DOCKER_HOST: engine.dockerHost };
    const file = { command: process.execPath, args: [DOCKER] };
    const answer = await runProgram(file, asker, request, { env, clock: systemClock }, new AbortController().signal);
    if ('error' in answer) throw new Error(answer.error.message);
    return answer;
  };
  async function find(name: string): Promise<ListedMachine> {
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
  let rented: Rented;
  let place: Place;
  let cloud: StandIn;
  let controller: ControllerProcess | null = null;

  beforeAll(async () => {
    place = await createPlace();
    rented = await rentFrom('hetzner', CLUSTER);
    cloud = await startHetzner(hostOn(rented));
  }, 600_000);
  afterAll(async () => {
    await controller?.stop();
    await cloud?.close();
    await rented?.down();
    await place?.remove();
  });

  it('docker passes the plugin test, and its machines accept SSH logins', async () => {
    const settings = join(place.state, '..', 'machine.json');
    await writeFile(settings, JSON.stringify({ image: MACHINE_IMAGES[0], options: rented.options }));
    const args = ['provider', 'test', 'docker', '--settings', settings, '--yes-i-know', 'docker'];
    const tried = startProgram(launcher, place, args, { DOCKER_HOST: rented.engine.dockerHost }, []);
    expect([await tried.ended, tried.log()]).toEqual([0, expect.stringContaining('The plugin passed all checks.')]);
    expect(await rented.engine.docker('ps', '-aq')).toBe('');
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
            ssh: { identityFile: rented.key },
          },
        },
      });
    await place.commit('prod.yaml', documentWith(1));
    const env = { HCLOUD_TOKEN: TOKEN, HCLOUD_ENDPOINT: cloud.endpoint, SKEP_RESYNC: '5s' };
    controller = startController(place, rented.engine.dockerHost, env);
    const ready = await place.untilPhase(CLUSTER, 'Ready', LIMIT_MS);
    expect(ready.status.cost).toEqual({ perMonth: expect.closeTo(2 * 6.5 * 1.19, 2), currency: 'EUR' });
    expect([cloud.servers, cloud.networks, cloud.firewalls].map(({ length }) => length)).toEqual([2, 1, 1]);
    const specs = join(place.state, '..', 'next');
    await mkdir(specs);
    await writeFile(join(specs, 'prod.yaml'), documentWith(2));
    const planned = startSkep({ ...place, specs }, ['plan'], env);
    await planned.ended;
    expect(planned.log()).toMatch(/Costs 23\.2\d EUR a month, 7\.7\d more than now\./);

    await place.uncommit('prod.yaml');
    await place.untilPhase(CLUSTER, 'Held', LIMIT_MS);
    expect(await startSkep(place, ['confirm', CLUSTER]).ended).toBe(0);
    await place.untilPhase(CLUSTER, 'Deleted', LIMIT_MS);
    expect([cloud.servers, cloud.networks, cloud.firewalls, cloud.placement_groups]).toEqual([[], [], [], []]);
    expect(await rented.engine.docker('ps', '-aq')).toBe('');
    expect(controller.log()).not.toContain(TOKEN);
  });
});
