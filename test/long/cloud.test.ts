import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ON_CONTROLLER_HOST } from '../../src/model/commands.ts';
import { type CloudEngine, MACHINE_IMAGES, startCloudEngine } from '../support/cloud/cloud-engine.ts';
import { expectNoDebris } from '../support/engine/debris.ts';
import { containersOf, eventually, runningTasks } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { createSwarmApi } from '../support/engine/swarm-api.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startController,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';
import { startLoad } from '../support/real-cluster/request-load.ts';
import { openTerminal } from '../support/real-cluster/terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

const CLUSTER = 'rent';
/** Each machine runs systemd, cloud-init and an engine: on two cores five of them start in a minute. */
const LIMIT_MS = 400_000;

describe('a swarm on machines from a cloud plugin', { timeout: 900_000 }, () => {
  let cloudEngine: CloudEngine;
  let workspace: Workspace;
  let controller: ControllerProcess | null = null;

  beforeAll(async () => {
    workspace = await createWorkspace();
    cloudEngine = await startCloudEngine('cloud', CLUSTER);
  }, 600_000);
  afterAll(async () => {
    await controller?.stop();
    await cloudEngine?.down();
    await workspace?.remove();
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
          ssh: { identityFile: cloudEngine.key },
          machine: { image, options: cloudEngine.options },
        },
      },
    };
    if (web === '2') delete (document.spec.workers[0] as { idleAfter?: string }).idleAfter;
    return workspace.commit('rent.yaml', JSON.stringify(document));
  }
  const nodes = (pool = ''): Promise<readonly string[]> =>
    containersOf(cloudEngine.engine, CLUSTER).then((all) =>
      all.filter((name) => name.startsWith(`${CLUSTER}-${pool}`)),
    );
  const swarm = async (...args: string[]): Promise<string> =>
    cloudEngine.engine.inNode((await nodes('managers'))[0] ?? '', ...args);
  async function untilReady(count: number): Promise<void> {
    const isReady = (f: Awaited<ReturnType<Workspace['until']>>) =>
      f.status.phase === 'Ready' && f.status.nodes.length === count;
    await workspace.until(CLUSTER, `Ready with ${count} nodes`, isReady, LIMIT_MS);
    await eventually('nothing is left over', 60_000, () =>
      expectNoDebris(cloudEngine.engine, CLUSTER, 3).then(() => true),
    );
  }

  it('is created with three managers and two workers in three zones', async () => {
    await declare();
    controller = startController(workspace, cloudEngine.engine.dockerHost, { SKEP_RESYNC: '5s' });
    await untilReady(5);
  });

  it('has a closed port found by the doctor, and opened by its advice', async () => {
    const [worker = ''] = await nodes('web');
    const rule = (how: '-I' | '-D') =>
      cloudEngine.engine.docker('exec', worker, 'iptables', how, 'INPUT', '-p', 'udp', '--dport', '4789', '-j', 'DROP');
    await rule('-I');
    const shell = await openTerminal(workspace, cloudEngine.engine.dockerHost);
    const text = await shell.said(`skep doctor ${CLUSTER}`);
    const [, login = '', open = ''] = /(ssh \S.*) sudo (iptables -I INPUT -s .*)/.exec(text) ?? [];
    // The known hosts of this machine are not those of a test.
    const options = 'ssh -o StrictHostKeyChecking=accept-new -o UserKnownHostsFile=/dev/null';
    await runAdvice(text, ON_CONTROLLER_HOST.asRootBySsh(login, open), (line) => shell(line.replace('ssh', options)));
    expect(await shell(`skep doctor ${CLUSTER}`)).toContain('connectivity verified on 10 paths');
    await rule('-D');
  });

  it('powers a stopped manager on again, with its disk', async () => {
    const before = await nodes();
    const [manager = ''] = await nodes('managers');
    await cloudEngine.engine.docker('kill', manager);
    await workspace.until(CLUSTER, 'not Ready', ({ status }) => status.phase !== 'Ready', LIMIT_MS);
    await untilReady(5);
    expect(await nodes()).toEqual(before);
  });

  it('replaces a manager and a worker that were deleted in the cloud', async () => {
    const [[manager = ''], [worker = '']] = [await nodes('managers'), await nodes('web')];
    await cloudEngine.engine.docker('rm', '-fv', manager, worker);
    await eventually('others in their places', LIMIT_MS, async () => {
      const names = await nodes();
      return names.length === 5 && !names.includes(manager) && !names.includes(worker);
    });
    await untilReady(5);
  });

  it('scales up for a pending task, and down when the task is removed', async () => {
    await declare({ web: 'range' });
    const total = Number(await swarm('info', '-f', '{{.MemTotal}}'));
    const how = ['--replicas', '3', '--reserve-memory', `${Math.floor(total * 0.6)}`];
    const where = ['--constraint', 'node.labels.skep.pool==web', '--detach', '--no-resolve-image'];
    await swarm('service', 'create', '--name', 'large', ...how, ...where, SERVICE_IMAGE, 'sleep', '100000');
    const running = async () => runningTasks(cloudEngine.engine, (await nodes('managers'))[0] ?? '', 'large');
    await eventually('all tasks run', LIMIT_MS, async () => (await running()).length === 3);
    await swarm('service', 'rm', 'large');
    await untilReady(5);
  });

  it('is rolled to another image under load, and no request is lost', async () => {
    const before = await nodes();
    const api = createSwarmApi(cloudEngine.engine, CLUSTER);
    const load = await startLoad({ engine: cloudEngine.engine, name: CLUSTER, swarm }, api, { pool: 'web', nodes: 2 });
    await declare({ image: MACHINE_IMAGES[1] });
    await eventually('all are new', 900_000, async () => (await nodes()).every((name) => !before.includes(name)));
    await untilReady(5);
    const seen = await load.stop();
    api.close();
    expect(seen).toMatchObject({ failed: 0 });
    expect(seen.ok).toBeGreaterThan(100);
  });
});
