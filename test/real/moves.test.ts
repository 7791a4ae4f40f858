import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { StatusFile } from '../../src/model/status/status.ts';
import { RESTIC_IMAGE } from '../support/engine/backup-harness.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { startSkep } from '../support/real-cluster/controller-process.ts';
import { type MovingCluster, movingCluster } from '../support/real-cluster/moving-cluster.ts';

/**
 * Two services write to one volume. Each row is on the disk before its number is told to a store of its own, which so has all that
 * somebody counts on.
 */
const WRITER = `while :; do id=$(cat /proc/sys/kernel/random/uuid)
echo $id >>/data/rows && busybox sync /data/rows && busybox wget -qO- --post-data 1 http://TOLD/keys/$id; busybox sleep PAUSE; done`;

describe('services that move with their data', () => {
  let c: MovingCluster;

  beforeAll(async () => {
    c = await movingCluster('moves', 12);
    const [w1 = ''] = await c.nodes('web');
    const writer = WRITER.replace('TOLD', `${c.storeAddress}:9000`);
    const where = ['--constraint', `node.hostname==${w1}`, '--mount', 'type=volume,source=rows,target=/data'];
    for (const [name, loop] of [
      ['db', writer.replace('PAUSE', '0.05')],
      ['cron', writer.replace('PAUSE', '1')],
    ] as const)
      await c.swarm(
        ...['service', 'create', '-d', '--name', name, ...where, '--entrypoint', '/bin/sh', SERVICE_IMAGE, '-c', loop],
      );
  });
  afterAll(() => c?.down());

  const told = async (): Promise<readonly string[]> =>
    (await c.engine.docker('exec', 'store', 'ls', '/told/keys').catch(() => '')).split('\n').filter(Boolean);

  it('keep every committed row, although their controller is killed at each step', async () => {
    const [w1 = '', w2 = ''] = await c.nodes('web');
    await eventually('rows are written', 60_000, async () => (await told()).length > 5);
    const move = c.move('db', w2);
    await c.until('its data is copied', ({ status }) => status.move !== undefined);
    await c.controller.kill();
    const mortal = { SKEP_TEST_FAILPOINTS: 'write-record:after@2,place-service:after' };
    c.restart(mortal);
    let deaths = 0;
    const isOver = ({ status }: StatusFile): boolean =>
      status.move?.state === 'Moved' && status.move.awaySeconds !== undefined;
    await eventually('it has moved', 120_000, async () => {
      const end = await Promise.race([c.controller.ended, new Promise((go) => setTimeout(go, 250, null))]);
      const file = await c.workspace.statusOf('moves');
      if (file && isOver(file)) return true;
      if (end === null) return false;
      deaths += 1;
      c.restart(mortal);
      return false;
    });
    expect(await move.ended, move.log()).toBe(0);
    expect(deaths).toBeGreaterThan(4);
    expect([await c.nodeOf('db'), await c.nodeOf('cron')]).toEqual([w2, w2]);
    const rows = await told();
    const there = await c.engine.inNode(w2, 'run', '--rm', '-v', 'rows:/data', RESTIC_IMAGE, 'cat', '/data/rows');
    const has = new Set(there.split('\n'));
    expect(rows.filter((row) => !has.has(row))).toEqual([]);
    expect(has.size, 'none is there twice').toBe(there.split('\n').length);
    // Nobody works with the old rows unnoticed.
    await eventually('the old rows are put aside', 60_000, async () => {
      const left = await c.engine.inNode(w1, 'run', '--rm', '-v', 'rows:/data', RESTIC_IMAGE, 'ls', '-A', '/data');
      return left === '';
    });
    expect(await c.engine.inNode(w1, 'volume', 'ls', '-q', '-f', 'label=skep.kind=replaced')).toMatch(
      /^skep-replaced-db_moved_/,
    );
  });

  it.each(['db', 'cron'])('stay pinned to their data after docker service rollback %s', async (name) => {
    const format = '{{.Spec.Mode.Replicated.Replicas}} {{.Spec.TaskTemplate.Placement.Constraints}}';
    const [, w2] = await c.nodes('web');
    await c.swarm('service', 'rollback', '-d', name);
    expect(await c.swarm('service', 'inspect', '-f', format, name)).toBe(`0 [node.hostname==${w2}]`);
  });

  it('do not run twice on their volume if the move is canceled while they shut down', async () => {
    const [w1 = '', w2 = ''] = await c.nodes('web');
    await c.controller.kill();
    c.restart();
    // The shell ignores SIGTERM, so each container runs for the whole grace period.
    const script = 'while :; do hostname >>/data/writers; sleep 0.2; done';
    await c.swarm(
      ...['service', 'create', '-d', '--name', 'slow', '--constraint', `node.hostname==${w1}`],
      ...['--stop-grace-period', '25s', '--mount', 'type=volume,source=slow,target=/data'],
      ...['--entrypoint', '/bin/sh', SERVICE_IMAGE, '-c', script],
    );
    const read = ['run', '--rm', '-v', 'slow:/data', SERVICE_IMAGE, 'busybox', 'uniq', '/data/writers'];
    const writers = async () => (await c.engine.inNode(w1, ...read)).split('\n');
    await c.until('it runs', ({ status }) => status.nodes.some(({ services }) => services?.slow));
    const move = c.move('slow', w2);
    await c.until('it is stopped', ({ status }) => status.move?.service === 'slow' && status.move.state === 'Away');
    await expect.poll(() => c.swarm('service', 'ps', '-qf', 'desired-state=running', 'slow')).toBe('');
    expect(await startSkep(c.workspace, ['pause', 'moves']).ended).toBe(0);
    await expect.poll(async () => (await writers()).length, { interval: 2_000 }).toBeGreaterThan(1);
    expect(await startSkep(c.workspace, ['resume', 'moves']).ended).toBe(0);
    expect(await move.ended, move.log()).toBe(1);
    expect(await writers()).toHaveLength(2);
  });
});
