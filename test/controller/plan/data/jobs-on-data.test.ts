import { describe, expect, it } from 'vitest';
import { pinnedNodeFromConstraints } from '../../../../src/model/policy/pinned-node.ts';
import type { Intent } from '../../../../src/model/record.ts';
import { createDataCluster, HOME, mount } from './data-cluster.ts';

const BACKUPS = { backups: { to: 'rest:http://store/', env: 'backup.env' } };
const user = (labels: object, image = 'app:1') => ({ image, volumes: [mount('uploads')], deploy: { labels } });

/** `web` shares its volume with a migration and with a job that runs every minute. */
async function aGroupWithJobs(labels: object) {
  const cluster = createDataCluster(BACKUPS);
  const commit = (migration: string) =>
    cluster.commit({
      shop: {
        services: {
          web: { ...user({ ...labels, 'skep.backup': 'files' }), depends_on: ['migrate'] },
          migrate: user({ ...labels, 'skep.one-shot': 'true' }, migration),
          cleanup: user({ ...labels, 'skep.schedule': '* * * * *' }),
        },
        stack: { order: 'DependsOn' },
      },
    });
  await commit('app:1');
  const world = await cluster.sim.world();
  const from = cluster.nodeOf('shop_web');
  const to = world.machines.find(({ id, pool }) => pool === 'web' && id !== from)?.id ?? '';
  async function ask(fields: Partial<Intent> & Pick<Intent, 'kind'>): Promise<void> {
    const at = cluster.sim.clock.now();
    cluster.sim.intents.push({ id: `${at}`, by: 'ops', at, reason: null, until: null, service: 'shop_web', ...fields });
    await cluster.reconcile(60);
  }
  const live = async (name: string) => (await cluster.sim.world()).swarm?.services.find((one) => one.name === name);
  const pinOf = async (name: string) => pinnedNodeFromConstraints((await live(name)) ?? { constraints: [] });
  return { cluster, commit, ask, to, live, pinOf };
}

describe.each([[HOME], [{}]])('jobs that share a volume, with the labels %j', (labels) => {
  it.each(['move', 'restore'] as const)('follow a %s to another node, which runs no migration again', async (kind) => {
    const { cluster, commit, ask, to, live, pinOf } = await aGroupWithJobs(labels);
    await ask({ kind: 'save' });
    const { version } = (await live('shop_migrate')) ?? {};
    const { id = '', at = '', bytes = 0 } = cluster.status().backups?.[0]?.snapshot ?? {};
    const snapshot = { id, service: 'shop_web', at: Date.parse(at), bytes, way: 'files', marks: [] } as const;
    await ask(kind === 'move' ? { kind, to, limitMs: 60_000 } : { kind, to, snapshot });
    expect([cluster.nodeOf('shop_web'), await pinOf('shop_cleanup')]).toEqual([to, to]);
    expect((await live('shop_migrate'))?.version).toBe(version);
    expect(cluster.stack()?.state).toBe('Healthy');

    expect(await commit('app:2')).toMatchObject({ state: 'Healthy' });
    expect(await pinOf('shop_migrate')).toBe(to);
    expect(cluster.status().volumes?.filter(({ state }) => state === 'Bound')).toMatchObject([{ node: to }]);
  });
});
