import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { ON_SERVER } from '../../src/model/commands.ts';
import type { StatusFile } from '../../src/model/status/status.ts';
import { RESTIC_IMAGE } from '../support/engine/backup-harness.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { type MovingCluster, movingCluster } from '../support/real-cluster/moving-cluster.ts';

/** Each row is on the disk before it is acknowledged to a server outside the swarm. The shell ignores SIGTERM, so a stop takes 10 s. */
const WRITER = `while :; do id=$(cat /proc/sys/kernel/random/uuid)
echo $id >>/data/rows && busybox sync /data/rows && busybox wget -qO- --post-data 1 http://STORE/keys/$id; busybox sleep 0.2; done`;
const MAX_DOWNTIME_S = 90;

describe('a move whose source is destroyed', () => {
  let c: MovingCluster;
  beforeAll(async () => {
    c = await movingCluster('lostsrc', 13);
  }, 600_000);
  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    const { move, holds } = (await c.workspace.statusOf(c.name))?.status ?? {};
    console.log(c.controller.log().slice(-6_000), JSON.stringify({ move, holds }));
  });
  afterAll(() => c?.down());

  const listStore = async (directory: string): Promise<readonly string[]> =>
    (await c.engine.docker('exec', 'store', 'ls', directory).catch(() => '')).split('\n').filter(Boolean);

  it('finishes if the final copy is uploaded, after failed downloads and past its downtime limit, with every acknowledged write', async () => {
    const [source = '', destination = ''] = await c.nodes('web');
    await c.swarm(
      ...['service', 'create', '-d', '--name', 'db', '--constraint', `node.hostname==${source}`],
      ...['--mount', 'type=volume,source=rows,target=/data', '--entrypoint', '/bin/sh', SERVICE_IMAGE, '-c'],
      WRITER.replace('STORE', `${c.storeAddress}:9000`),
    );
    await eventually('rows are written', 60_000, async () => (await listStore('/told/keys')).length > 5);
    const move = c.move('db', destination, '--max-downtime', `${MAX_DOWNTIME_S}s`);
    await c.until('the service is stopping', ({ status }) => status.move?.state === 'Away', 300_000);
    const stoppedAt = Date.now();
    const earlier = await listStore('/data/snapshots');
    // The final download refuses a volume that a container uses.
    const blocker = ['run', '-d', '--name', 'blocker', '-v', 'rows:/data', RESTIC_IMAGE, 'sleep', '900'];
    await c.engine.inNode(destination, ...blocker);
    await eventually(
      'the final copy is uploaded',
      60_000,
      async () => (await listStore('/data/snapshots')).length > earlier.length,
    );
    await c.until('a download has failed', ({ status }) => status.move?.because.includes('blocker') === true, 60_000);

    await c.engine.docker('rm', '--force', '--volumes', source);
    const acknowledged = await listStore('/told/keys');
    const isLate = () => Date.now() - stoppedAt > (MAX_DOWNTIME_S + 5) * 1_000;
    await eventually('the limit has passed', 120_000, async () => isLate());
    const { status } = await c.until('the wait is a hold', (file) => file.status.holds.length > 0);
    expect([status.move?.state, status.holds[0]?.reason]).toEqual(['Away', 'DataMissing']);

    await c.engine.inNode(destination, 'rm', '--force', 'blocker');
    expect(await move.ended, move.log()).toBe(0);
    expect(await c.nodeOf('db')).toContain(destination);
    const read = ['run', '--rm', '-v', 'rows:/data', RESTIC_IMAGE, 'cat', '/data/rows'];
    const rows = new Set((await c.engine.inNode(destination, ...read)).split('\n'));
    expect(acknowledged.filter((row) => !rows.has(row))).toEqual([]);
    console.log(`${acknowledged.length} acknowledged rows arrived\n${move.log()}`);
  }, 900_000);

  it('is canceled before the final copy, and keeps the snapshot of its last round', async () => {
    const source = (await c.nodeOf('db')).trim();
    const destination = await eventually('the lost node is replaced', 300_000, async () => {
      const other = (await c.nodes('web')).find((id) => id !== source) ?? '';
      const images = await c.engine.inNode(other, 'images', '--format', '{{.Repository}}:{{.Tag}}');
      const { nodes = [] } = (await c.workspace.statusOf(c.name))?.status ?? {};
      const isReady = nodes.some(({ name, state }) => name === other && state === 'ready');
      return isReady && images.includes(RESTIC_IMAGE) && images.includes(SERVICE_IMAGE) && other;
    });
    const acknowledged = await listStore('/told/keys');
    const move = c.move('db', destination, '--max-downtime', '30s');
    const isStopping = ({ status }: StatusFile) => status.move?.from === source && status.move.state === 'Away';
    await c.until('the service is stopping', isStopping, 300_000);
    await c.engine.docker('rm', '--force', '--volumes', source);
    expect(await move.ended, move.log()).toBe(1);
    const { status } = await c.until('the move has ended', (file) => file.status.move?.state === 'NotMoved', 300_000);

    const save = ON_SERVER.saveSnapshot(status.move?.keptRound ?? '').replace('DIRECTORY', '/saved');
    const repository = ['-e', `RESTIC_REPOSITORY=rest:http://${c.storeAddress}:8000/`, '-e', 'RESTIC_PASSWORD=secret'];
    const read = ['run', '--rm', ...repository, RESTIC_IMAGE, 'sh', '-c', `${save} && cat /saved/data/rows/rows`];
    const rows = new Set((await c.engine.inNode(destination, ...read)).split('\n'));
    expect(acknowledged.filter((row) => !rows.has(row))).toEqual([]);
  }, 900_000);
});
