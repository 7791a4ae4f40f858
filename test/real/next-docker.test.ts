import { execFileSync } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { RESTIC_IMAGE } from '../support/engine/backup-harness.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { imitateNextDocker, NEXT_ENGINE } from '../support/engine/next-docker.ts';
import { IMAGES, SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { startSkep } from '../support/real-cluster/controller-process.ts';
import { type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';

/** No registry listens there, so the node uses the image that it has. */
const IMAGE = 'localhost:1/app:1';
const DATA_IMAGE = fileURLToPath(new URL('../env/data-image', import.meta.url));

describe('a node whose Docker is newer than skep', () => {
  const { manner, updates } = imitateNextDocker();
  let cluster: RealCluster;

  async function skep(...args: readonly string[]): Promise<void> {
    const command = startSkep(cluster.workspace, args, { DOCKER_HOST: cluster.engine.dockerHost });
    expect(await command.ended, command.log()).toBe(0);
  }
  const container = () => cluster.swarm('ps', '-qf', 'name=shop_notes');
  const inTask = async (script: string) => cluster.swarm('exec', await container(), 'sh', '-c', script);

  function writeStack(version: string): Promise<void> {
    const deploy = { endpoint_mode: 'dnsrr', update_config: { monitor: '1s' } };
    const service = { image: IMAGE, healthcheck: { disable: true }, stop_signal: 'SIGKILL' };
    const notes = {
      ...{ ...service, entrypoint: ['sleep', '10000'], environment: { VERSION: version }, volumes: ['notes:/data'] },
      deploy: { ...deploy, labels: { 'skep.backup': 'files' } },
    };
    const report = {
      ...service,
      entrypoint: ['true'],
      deploy: { ...deploy, labels: { 'skep.schedule': '* * * * *' } },
    };
    return cluster.workspace.commit(
      'stacks/shop.yaml',
      JSON.stringify({ services: { notes, report }, volumes: { notes: {} } }),
    );
  }

  beforeAll(async () => {
    // A controller that loses the short lease of the tests abandons its work.
    vi.stubEnv('SKEP_TEST_LEASE_TIMES', '8');
    const shape = { managers: 1, workers: {} } as const;
    const settings = { health: { unhealthyAfter: '1h' }, swarm: { dispatcherHeartbeat: '20s' } };
    cluster = await startRealCluster('next', 1, { ...shape, spec: settings }, IMAGES, { manner });
    const { engine, workspace, swarm } = cluster;
    const tar = execFileSync(DATA_IMAGE, ['restic'], { encoding: 'utf8' }).trim();
    await engine.docker('cp', tar, `${await cluster.node('managers')}:/restic.tar`);
    await swarm('import', '--change', 'ENTRYPOINT ["/entry"]', '/restic.tar', RESTIC_IMAGE);
    await swarm('tag', SERVICE_IMAGE, IMAGE);
    await swarm('run', '-d', '--name', 'store', RESTIC_IMAGE, 'rclone', 'serve', 'restic', '--addr', ':8000', '/data');
    const address = await swarm('inspect', '-f', '{{.NetworkSettings.Networks.bridge.IPAddress}}', 'store');
    await workspace.commit('backup.env', 'RESTIC_PASSWORD=secret\n');
    await mkdir(join(workspace.specs, 'stacks'));
    await writeStack('1');
    const backups = { to: `rest:http://${address}:8000/`, env: 'backup.env', image: RESTIC_IMAGE };
    const stacks = [{ name: 'shop', compose: ['stacks/shop.yaml'] }];
    await cluster.commit({ ...shape, spec: { ...settings, backups, stacks } });
    await skep('wait', 'next', '--for', 'Deployed');
    expect(JSON.stringify((await workspace.statusOf('next'))?.status.nodes)).toContain(NEXT_ENGINE);
  });
  afterAll(() => cluster?.down());
  afterEach(() => expect(updates.filter(({ keepsField }) => !keepsField)).toEqual([]));

  it('restarts a service', async () => {
    const before = await container();
    await skep('restart', 'next', 'shop_notes');
    expect(['', before]).not.toContain(await container());
    expect(updates).toContainEqual({ service: 'shop_notes', keepsField: true });
  });

  it('deploys a new version', async () => {
    await writeStack('2');
    await skep('wait', 'next', '--for', 'Deployed');
    expect(await inTask('echo $VERSION')).toBe('2');
  });

  it('restores a backup', async () => {
    await inTask('echo saved >/data/note');
    await skep('backup', 'next', 'shop_notes');
    await inTask('echo damaged >/data/note');
    await skep('restore', 'next', 'shop_notes', '--yes-i-know', 'next', '--timeout', '3m');
    expect(await inTask('cat /data/note')).toBe('saved');
  });

  it('runs a scheduled job', async () => {
    const states = () => cluster.swarm('service', 'ps', '--format', '{{.CurrentState}}', 'shop_report');
    await eventually('the job has run', 120_000, async () => (await states()).includes('Complete'));
    expect(updates).toContainEqual({ service: 'shop_report', keepsField: true });
  });
});
