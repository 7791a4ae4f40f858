import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { StatusFile } from '../../src/model/status/status.ts';
import { eventually, runningTasks } from '../support/engine/docker-oracle.ts';
import { NODE_IMAGES, SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import type { LocalSpecOptions } from '../support/real-cluster/local-spec.ts';
import { now, type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';

/** What real engines keep on a node's disk when its tasks are elsewhere, and what becomes of the node. */
describe('local data', () => {
  let c: RealCluster;
  /** Where the service's volume was made first. */
  let left = '';
  /** Where its task is now. */
  let home = '';
  /** Has a container that the swarm did not make. */
  let own = '';

  const overrides = (web: number): LocalSpecOptions => ({
    managers: 1,
    workers: { web },
    spec: { rollout: { drainTimeout: '20s' } },
  });
  const heldFor = (node: string, what: string): Promise<StatusFile> =>
    c.until(`${node} held for ${what}`, ({ status }) =>
      status.holds.some(({ reason, why, ...hold }) => {
        return reason === 'LocalDataHeld' && hold.what === `remove ${node}` && why.includes(what);
      }),
    );
  const runsOn = (node: string): Promise<true> =>
    eventually(`db on ${node}`, 60_000, async () => {
      const tasks = await runningTasks(c.engine, await c.node('managers'), 'db');
      return tasks.length === 1 && tasks[0] === node;
    });

  beforeAll(async () => {
    c = await startRealCluster('data', 7, overrides(3));
    await c.untilReady(4);
    [left = '', home = '', own = ''] = await c.nodes('web');
    const on = (node: string) => `node.hostname==${node}`;
    const mounts = ['--mount', 'type=volume,source=rows,target=/rows', '--mount', 'type=volume,target=/scratch'];
    const service = ['--detach', '--no-resolve-image', '--name', 'db', '--constraint', on(left), ...mounts];
    await c.swarm('service', 'create', ...service, SERVICE_IMAGE, 'sleep', '100000');
    await runsOn(left);
    const moves = ['--constraint-rm', on(left), '--constraint-add', on(home)];
    await c.swarm('service', 'update', '--detach', '--no-resolve-image', ...moves, 'db');
    await runsOn(home);
    await c.engine.inNode(own, 'run', '--detach', '--name', 'mydb', SERVICE_IMAGE, 'sleep', '100000');
  });
  afterAll(() => c?.down());

  it('blocks the removal of its node: a volume whose task has moved, and a standalone container', async () => {
    await c.commit(overrides(0));
    await heldFor(home, 'volume rows of service db');
    await heldFor(own, 'container mydb');
    const { status } = await heldFor(left, 'volume rows of service db');
    // A volume that nobody named goes with its task: it keeps no node.
    const [why] = status.holds.flatMap((hold) => (hold.what === `remove ${left}` ? [hold.why] : []));
    expect(why).toBe('its disk has data that no other node has: volume rows of service db');
    expect(await c.nodes('web')).toEqual([left, home, own]);
  });

  it('stops blocking once the volume is removed', async () => {
    // The swarm keeps the ended task's container for a while, and Docker removes no volume of a container that is there.
    await expect(c.engine.inNode(left, 'volume', 'rm', 'rows')).rejects.toThrow('volume is in use');
    // As docs/guides/drains.md says.
    const removal = 'docker rm $(docker ps -aq --filter volume=rows); docker volume rm rows';
    await c.engine.docker('exec', left, 'sh', '-c', removal);
    await eventually(`${left} is gone`, 60_000, async () => !(await c.nodes('web')).includes(left));
    expect(await c.nodes('web')).toEqual([home, own]);
  });

  it('stops blocking once the container is removed', async () => {
    await c.engine.inNode(own, 'rm', '--force', 'mydb');
    await eventually(`${own} is gone`, 60_000, async () => !(await c.nodes('web')).includes(own));
    await c.commit(overrides(1));
    await c.untilReady(2);
    expect(await c.nodes('web')).toEqual([home]);
  });

  it('stays on the host when its node is removed manually, and the status reports it', async () => {
    await c.swarm('service', 'rm', 'db');
    await c.engine.docker('rm', '-f', home);
    const { status } = await c.until(
      'the disk is named',
      (file) => file.status.notices?.[0]?.kind === 'LeftDisk',
      180_000,
    );
    const [notice] = status.notices ?? [];
    expect(notice).toMatchObject({ kind: 'LeftDisk', what: expect.stringContaining(`${home} was removed manually`) });
    expect(notice?.what).toContain('volume rows');
    const disk = notice?.cure.split(' ').at(-1) ?? '';
    expect(
      await c.engine.docker('run', '--rm', '-v', `${disk}:/disk`, NODE_IMAGES.newest, 'ls', '/disk/volumes'),
    ).toContain('rows');
    await c.engine.docker('volume', 'rm', disk);
    await c.untilReady(2);
  });

  it('is not reported for a node that had none, which leaves nothing behind when it is removed manually', async () => {
    const before = now();
    const node = await c.node('web');
    // Docker takes a second to remove so many files, and skep looks meanwhile.
    await c.engine.docker('exec', node, 'sh', '-c', 'mkdir /many && cd /many && seq 30000 | xargs touch');
    await c.engine.docker('rm', '-f', node);
    await c.untilReady(2, before);
  });
});
