import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { startSkep } from '../support/real-cluster/controller-process.ts';
import { type MovingCluster, movingCluster } from '../support/real-cluster/moving-cluster.ts';
import { removeFolder } from '../support/remove-folder.ts';

const NAME = 'shared';

describe('a volume that is one directory for two nodes', () => {
  const share = mkdtempSync(join(tmpdir(), 'skep-share-'));
  const page = join(share, 'app/page');
  let cluster: MovingCluster;
  let w1: string;
  let w2: string;

  const skep = async (...args: string[]) => {
    const program = startSkep(cluster.workspace, args, { DOCKER_HOST: cluster.engine.dockerHost });
    return { code: await program.ended, output: program.log() };
  };
  const taskOf = (service: string) => cluster.swarm('service', 'ps', '-q', '-f', 'desired-state=running', service);
  async function deploy(service: string, ...flags: string[]): Promise<void> {
    const command = ['--stop-grace-period=1s', '--entrypoint=/bin/sh', SERVICE_IMAGE, '-c', 'exec busybox sleep 9999'];
    await cluster.swarm(
      'service',
      'create',
      '-d',
      '--name',
      service,
      '--mount=src=site,dst=/data',
      ...flags,
      ...command,
    );
    await eventually(`${service} runs`, 120_000, async () =>
      (await cluster.swarm('service', 'ps', '--format', '{{.CurrentState}}', service)).startsWith('Running'),
    );
  }

  beforeAll(async () => {
    mkdirSync(join(share, 'app'));
    writeFileSync(page, 'first');
    cluster = await movingCluster(NAME, 13, {}, [`${share}:/mnt/share`]);
    [w1 = '', w2 = ''] = await cluster.nodes('web');
    // As with `external: true`, only the engines know the options.
    const options = ['-o', 'type=none', '-o', 'o=bind', '-o', 'device=/mnt/share/app'];
    for (const node of [w1, w2]) await cluster.engine.inNode(node, 'volume', 'create', ...options, 'site');
    await deploy('web', '--constraint=node.role==worker', '--label=skep.backup=files');
    if ((await cluster.nodeOf('web')) !== w1) [w1, w2] = [w2, w1];
    await cluster.until(
      'it knows web',
      ({ status }) => status.backups?.some(({ service }) => service === 'web') === true,
    );
  });
  afterAll(async () => {
    await cluster?.down();
    await removeFolder(share);
  });

  it('is not moved, and its service keeps running as it was', async () => {
    const task = await taskOf('web');
    const move = cluster.move('web', w2);
    expect(await move.ended, move.log()).toBe(1);
    expect(move.log()).toContain(`on ${w1}, the volume site mounts /mnt/share/app`);
    expect([readdirSync(join(share, 'app')), await taskOf('web')]).toEqual([['page'], task]);
    await expect
      .poll(() => cluster.swarm('service', 'inspect', '-f', '{{.Spec.TaskTemplate.Placement.Constraints}}', 'web'))
      .toBe('[node.role==worker]');
  });

  it('is restored only after its user on the other node has stopped', async () => {
    await deploy('reader', `--constraint=node.hostname==${w2}`);
    const task = await taskOf('reader');
    expect((await skep('backup', NAME, 'web')).code).toBe(0);
    writeFileSync(page, 'second');
    const { code, output } = await skep('restore', NAME, 'web', '--yes-i-know', NAME);
    expect(code, output).toBe(0);
    expect(output).toContain('This replaces the contents of site');
    expect([readdirSync(join(share, 'app')), readFileSync(page, 'utf8')]).toEqual([['page'], 'first']);
    expect(await taskOf('reader')).not.toBe(task);
    expect(await cluster.nodeOf('reader')).toBe(w2);
  });
});
