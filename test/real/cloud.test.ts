import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type CloudEngine, MACHINE_IMAGES, startCloudEngine } from '../support/cloud/cloud-engine.ts';
import { containersOf, membersOf } from '../support/engine/docker-oracle.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startController,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';

const CLUSTER = 'small';
const LIMIT_MS = 400_000;

/** The short form of test/long/cloud.test.ts. */
describe('a swarm of two machines from a cloud plugin', () => {
  let cloud: CloudEngine;
  let workspace: Workspace;
  let controller: ControllerProcess | null = null;

  /** Waits for a Ready cluster without the machine `lost`, checks it against Docker, and returns its worker. */
  async function untilReady(lost = ''): Promise<string> {
    await workspace.until(
      CLUSTER,
      'Ready',
      ({ status: { phase, nodes } }) =>
        phase === 'Ready' && nodes.length === 2 && nodes.every(({ name }) => name !== lost),
      LIMIT_MS,
    );
    const [manager = '', worker = '', ...others] = await containersOf(cloud.engine, CLUSTER);
    expect(others).toEqual([]);
    expect(await membersOf(cloud.engine, manager)).toMatchObject([{ status: 'ready' }, { status: 'ready' }]);
    return worker;
  }

  beforeAll(async () => {
    workspace = await createWorkspace();
    cloud = await startCloudEngine('cloud-ci', CLUSTER);
  });
  afterAll(async () => {
    await controller?.stop();
    await cloud?.down();
    await workspace?.remove();
  });

  it('is created from its spec', async () => {
    const spec = {
      provider: 'cloud',
      managers: { count: 1 },
      workers: [{ name: 'web', count: 1 }],
      health: { unhealthyAfter: '5m', startupTimeout: '5m' },
      cloud: {
        program: 'docker',
        ssh: { identityFile: cloud.key },
        machine: { image: MACHINE_IMAGES[0], options: cloud.options },
      },
    };
    const document = { apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: CLUSTER }, spec };
    await workspace.commit('small.yaml', JSON.stringify(document));
    controller = startController(workspace, cloud.engine.dockerHost, { SKEP_RESYNC: '5s' });
    await untilReady();
  });

  it('replaces a worker that was deleted in the cloud', async () => {
    const worker = await untilReady();
    await cloud.engine.docker('rm', '-fv', worker);
    expect(await untilReady(worker)).not.toBe(worker);
  });
});
