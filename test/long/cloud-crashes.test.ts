import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { BARE_IMAGE, type CloudEngine, MACHINE_IMAGES, startCloudEngine } from '../support/cloud/cloud-engine.ts';
import { followContainers } from '../support/engine/docker-events.ts';
import { containersOf, eventually, membersOf } from '../support/engine/docker-oracle.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startController,
  startSkep,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';
import { killing } from '../support/real-cluster/killing.ts';

const CLUSTER = 'rent';
/** Each machine runs systemd, cloud-init and an engine, and Docker is installed there first. */
const LIMIT_MS = 400_000;

describe('a swarm on machines from a cloud plugin', () => {
  let cloudEngine: CloudEngine;
  let workspace: Workspace;
  let controller: ControllerProcess | null = null;

  beforeAll(async () => {
    workspace = await createWorkspace();
    cloudEngine = await startCloudEngine('cloud-crash', CLUSTER, true);
  });
  afterAll(async () => {
    await controller?.stop();
    await cloudEngine?.down();
    await workspace?.remove();
  });

  const document = () => ({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: CLUSTER },
    spec: {
      provider: 'cloud',
      engine: { version: '28.5.2' },
      managers: { count: 1 },
      workers: [{ name: 'web', count: 1 }],
      cloud: {
        program: 'docker',
        ssh: { identityFile: cloudEngine.key },
        machine: { image: BARE_IMAGE, options: cloudEngine.options },
        pools: { web: { image: MACHINE_IMAGES[0] } },
      },
    },
  });
  const nodes = () => containersOf(cloudEngine.engine, CLUSTER);
  const nodeOf = async (pool: string) => (await nodes()).find((name) => name.startsWith(`${CLUSTER}-${pool}`)) ?? '';
  const untilReady = async (): Promise<void> => {
    await workspace.untilPhase(CLUSTER, 'Ready', LIMIT_MS);
    await eventually('its members are its machines', 60_000, async () => {
      const members = await membersOf(cloudEngine.engine, await nodeOf('managers'));
      expect(members).toMatchObject((await nodes()).map((hostname) => ({ hostname, status: 'ready' })));
      return members.length === 2;
    });
  };

  it('is created from images with no Docker or another version, without duplicates, despite a controller crash', async () => {
    const made = followContainers('cloud-crash', CLUSTER, 'create');
    await workspace.commit('rent.yaml', JSON.stringify(document()));
    const left = new Set(['ensure-infrastructure:during', 'grow-pool:during', 'grow-pool:after']);
    await killing(workspace, cloudEngine.engine, left, untilReady);
    expect([...left]).toEqual([]);
    expect(await made.stop()).toHaveLength(2);
    for (const name of await nodes()) {
      expect(await cloudEngine.engine.inNode(name, 'version', '-f', '{{.Server.Version}}')).toMatch(/^28\.5\.2/);
      const settings = await cloudEngine.engine.docker(
        'exec',
        name,
        'systemctl',
        'show',
        '-p',
        'Environment',
        'docker',
      );
      expect(settings).toContain('GRPC_ENFORCE_ALPN_ENABLED=false');
    }
  });

  it('replaces a machine that was deleted in the cloud', async () => {
    controller = startController(workspace, cloudEngine.engine.dockerHost, { SKEP_RESYNC: '5s' });
    const worker = await nodeOf('web');
    await cloudEngine.engine.docker('rm', '-fv', worker);
    await eventually('another in its place', LIMIT_MS, async () => ![worker, ''].includes(await nodeOf('web')));
    await untilReady();
    await controller.stop();
    controller = null;
  });

  it('is deleted completely after confirmation, despite a controller crash', async () => {
    await workspace.uncommit('rent.yaml');
    const left = new Set(['remove-machine:during', 'destroy-infrastructure:before']);
    await killing(workspace, cloudEngine.engine, left, async () => {
      const told = await workspace.until(CLUSTER, 'held', ({ status }) => status.phase === 'Held', 60_000);
      expect(told.status.holds[0]?.release).toContain(`skep confirm ${CLUSTER}`);
      const confirmed = startSkep(workspace, ['confirm', CLUSTER]);
      expect([await confirmed.ended, confirmed.log()]).toEqual([0, expect.stringContaining('deletion confirmed')]);
      await workspace.untilPhase(CLUSTER, 'Deleted', LIMIT_MS);
    });
    expect([...left]).toEqual([]);
    expect(await cloudEngine.engine.docker('ps', '-aq')).toBe('');
    expect(await cloudEngine.engine.docker('volume', 'ls', '-q')).toBe('');
    expect(await readdir(join(workspace.state, 'orders'))).toEqual([]);
    expect(await readdir(join(workspace.state, 'cloud'))).toEqual([]);
  });
});
