import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { startSkep } from '../support/real-cluster/controller-process.ts';
import { expire, knownAuthority } from '../support/real-cluster/expired.ts';
import { now, type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';
import { removeFolder } from '../support/remove-folder.ts';

describe('a cluster that was down until its certificates expired', { timeout: 1_200_000 }, () => {
  let c: RealCluster;
  let dir = '';

  beforeAll(async () => {
    // The worker takes half a minute to find the recovered manager.
    const spec = { swarm: { dispatcherHeartbeat: '5s' } };
    c = await startRealCluster('off', 8, { managers: 1, workers: { web: 1 }, spec });
    dir = await mkdtemp(join(tmpdir(), 'skep-ca-'));
    await knownAuthority(c.engine, await c.node('managers'), dir);
  });
  afterAll(async () => {
    await c?.down();
    if (dir) await removeFolder(dir);
  });

  it('recovers with its nodes, services and volumes', async () => {
    const [nodes, swarm, worker] = await Promise.all([c.nodes(), c.swarmId(), c.node('web')]);
    const kept = ['--name', 'kept', '--mount', 'source=kept,target=/kept', '--constraint', `node.hostname==${worker}`];
    await c.swarm('service', 'create', '--no-resolve-image', '--quiet', ...kept, SERVICE_IMAGE);
    const volume = () => c.engine.inNode(worker, 'volume', 'inspect', '-f', '{{.CreatedAt}}', 'kept');
    const made = await volume();

    await c.controller.stop();
    await c.engine.docker('stop', '-t', '20', ...nodes);
    for (const id of nodes) await expire(c.engine, id, dir);
    const since = now();
    c.restart();
    const { status } = await c.until('held', (f) => f.status.holds.some((h) => h.reason === 'QuorumLost'), 60_000);
    expect(status.holds).toMatchObject([{ release: 'skep recover off' }]);
    const run = startSkep(c.workspace, ['recover', 'off', '--yes-i-know', 'off'], { DOCKER_HOST: c.engine.dockerHost });
    expect([await run.ended, run.log()]).toEqual([0, expect.stringContaining('the swarm is recovered')]);

    await c.untilReady(2, since);
    expect([await c.nodes(), await c.swarmId()]).toEqual([nodes, swarm]);
    const replicas = () => c.swarm('service', 'ls', '--format', '{{.Name}} {{.Replicas}}');
    await eventually('its service runs', 60_000, async () => (await replicas()) === 'kept 1/1');
    expect(await volume()).toBe(made);
  });
});
