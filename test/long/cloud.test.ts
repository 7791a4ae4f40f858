import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ON_CONTROLLER_HOST } from '../../src/model/commands.ts';
import { MACHINE_IMAGES, type Rented, rentFrom } from '../support/cloud/rented.ts';
import { expectNoDebris } from '../support/engine/debris.ts';
import { containersOf, eventually, runningTasks } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { createSwarmApi } from '../support/engine/swarm-api.ts';
import {
  type ControllerProcess,
  createPlace,
  type Place,
  startController,
} from '../support/kept-cluster/controller-process.ts';
import { startLoad } from '../support/kept-cluster/request-load.ts';
import { openTerminal } from '../support/kept-cluster/terminal.ts';
import { obey } from '../support/obey.ts';

const CLUSTER = 'rent';
/** Each machine runs systemd, cloud-init and an engine: on two cores five of them start in a minute. */
const LIMIT_MS = 400_000;

describe('a swarm on machines from a cloud plugin', { timeout: 900_000 }, () => {
  let rented: Rented;
  let place: Place;
  let controller: ControllerProcess | null = null;

  beforeAll(async () => {
    place = await createPlace();
    rented = await rentFrom('cloud', CLUSTER);
  }, 600_000);
  afterAll(async () => {
    await controller?.stop();
    await rented?.down();
    await place?.remove();
  });

  function declare({ image = MACHINE_IMAGES[0] as string, web = '2' } = {}): Promise<void> {
    const document = {
      apiVersion: 'skep/v1alpha1',
      kind: 'ClusterSpec',
      metadata: { name: CLUSTER },
      spec: {
        provider: 'cloud',
        managers: { count: 3 },
        workers: [{ name: 'web', count: web === '2' ? 2 : { min: 2, max: 3 }, idleAfter: '3s' }],
        // A machine that is switched on again needs its time.
        health: { unhealthyAfter: '5m', startupTimeout: '5m', maxUnhealthy: '50%' },
        rollout: { settle: '1s' },
        cloud: {
          program: 'docker',
          zones: ['a', 'b', 'c'],
          ssh: { identityFile: rented.key },
          machine: { image, options: rented.options },
        },
      },
    };
    if (web === '2') delete (document.spec.workers[0] as { idleAfter?: string }).idleAfter;
    return place.commit('rent.yaml', JSON.stringify(document));
  }
  const nodes = (pool = ''): Promise<readonly string[]> =>
    containersOf(rented.engine, CLUSTER).then((all) => all.filter((name) => name.startsWith(`${CLUSTER}-${pool}`)));
  const swarm = async (...args: string[]): Promise<string> =>
    rented.engine.inNode((await nodes('managers'))[0] ?? '', ...args);
  async function whole(count: number): Promise<void> {
    const isReady = (f: Awaited<ReturnType<Place['until']>>) =>
      f.status.phase === 'Ready' && f.status.nodes.length === count;
    await place.until(CLUSTER, `Ready with ${count} nodes`, isReady, LIMIT_MS);
    await eventually('nothing is left over', 60_000, () => expectNoDebris(rented.engine, CLUSTER, 3).then(() => true));
  }

  it('is created with three managers and two workers in three zones', async () => {
    await declare();
    controller = startController(place, rented.engine.dockerHost, { SKEP_RESYNC: '5s' });
    await whole(5);
  });

  it('has a closed port found by the doctor, and opened by its advice', async () => {
    const [worker = ''] = await nodes('web');
    const rule = (how: '-I' | '-D') =>
      rented.engine.docker('exec', worker, 'iptables', how, 'INPUT', '-p', 'udp', '--dport', '4789', '-j', 'DROP');
    await rule('-I');
    const shell = await openTerminal(place, rented.engine.dockerHost);
    const text = await shell.said(`skep doctor ${CLUSTER}`);
    const [, login = '', open = ''] = /(ssh \S.*) sudo (iptables -I INPUT -s .*)/.exec(text) ?? [];
    // The known hosts of this machine are not those of a test.
    const options = 'ssh -o StrictHostKeyChecking=accept-new -o UserKnownHostsFile=/dev/null';
    await obey(text, ON_CONTROLLER_HOST.asRootBySsh(login, open), (line) => shell(line.replace('ssh', options)));
    expect(await shell(`skep doctor ${CLUSTER}`)).toContain('connectivity verified on 10 paths');
    await rule('-D');
  });

  it('powers a stopped manager on again, with its disk', async () => {
    const before = await nodes();
    const [manager = ''] = await nodes('managers');
    await rented.engine.docker('kill', manager);
    await place.until(CLUSTER, 'not Ready', ({ status }) => status.phase !== 'Ready', LIMIT_MS);
    await whole(5);
    expect(await nodes()).toEqual(before);
  });

  it('replaces a manager and a worker that were deleted in the cloud', async () => {
    const [[manager = ''], [worker = '']] = [await nodes('managers'), await nodes('web')];
    await rented.engine.docker('rm', '-fv', manager, worker);
    await eventually('others in their places', LIMIT_MS, async () => {
      const names = await nodes();
      return names.length === 5 && !names.includes(manager) && !names.includes(worker);
    });
    await whole(5);
  });

  it('scales up for a pending task, and down when the task is removed', async () => {
    await declare({ web: 'range' });
    const total = Number(await swarm('info', '-f', '{{.MemTotal}}'));
    const how = ['--replicas', '3', '--reserve-memory', `${Math.floor(total * 0.6)}`];
    const where = ['--constraint', 'node.labels.skep.pool==web', '--detach', '--no-resolve-image'];
    await swarm('service', 'create', '--name', 'large', ...how, ...where, SERVICE_IMAGE, 'sleep', '100000');
    const running = async () => runningTasks(rented.engine, (await nodes('managers'))[0] ?? '', 'large');
    await eventually('all tasks run', LIMIT_MS, async () => (await running()).length === 3);
    await swarm('service', 'rm', 'large');
    await whole(5);
  });

  it('is rolled to another image under load, and no request is lost', async () => {
    const before = await nodes();
    const api = createSwarmApi(rented.engine, CLUSTER);
    const load = await startLoad({ engine: rented.engine, name: CLUSTER, swarm }, api, { pool: 'web', nodes: 2 });
    await declare({ image: MACHINE_IMAGES[1] });
    await eventually('all are new', 900_000, async () => (await nodes()).every((name) => !before.includes(name)));
    await whole(5);
    const seen = await load.stop();
    api.close();
    expect(seen).toMatchObject({ failed: 0 });
    expect(seen.ok).toBeGreaterThan(100);
  });
});
