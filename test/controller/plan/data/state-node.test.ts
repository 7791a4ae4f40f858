import { describe, expect, it, vi } from 'vitest';
import { pinnedNodeFromLabels } from '../../../../src/model/policy/pinned-node.ts';
import type { Stacks } from '../../../../src/providers/stacks.ts';
import { aReleaseCluster } from '../stacks/release-cluster.ts';
import { aDataCluster, shop } from './data-cluster.ts';

const VOLUMES = { volumes: { a: {}, b: {}, c: {} } };
const stateful = (image: string, volume: string, more: object = {}) => ({
  image,
  volumes: [`${volume}:/data`],
  ...more,
});
const SHOP = {
  db: stateful('db:1', 'a'),
  search: stateful('search:1', 'b'),
  web: stateful('web:1', 'c', { depends_on: ['db'] }),
};

/** One manager and two workers. */
async function deployed(services: object, entry: object = { edition: 2 }) {
  const cluster = await aReleaseCluster({ format: 'Compose', ...entry });
  await cluster.deploy(services, 80_000, VOLUMES);
  async function nodes() {
    expect(cluster.stack()?.state).toBe('Healthy');
    const { services: live = [] } = (await cluster.sim.world()).swarm ?? {};
    return Object.fromEntries(
      live.map(({ name, labels }) => [name.slice('shop_'.length), pinnedNodeFromLabels(labels)]),
    );
  }
  return { ...cluster, nodes, nodeCount: async () => new Set(Object.values(await nodes())).size };
}

describe('a new Compose project', () => {
  it('keeps the data of all its waves, and of a later service, on one worker', async () => {
    const { db, web } = SHOP;
    const cluster = await deployed({ db, web });
    await cluster.deploy(SHOP, 60_000, VOLUMES);
    expect([...new Set(Object.values(await cluster.nodes()))]).toEqual([expect.stringContaining('-web-')]);
    expect(cluster.stack()?.notices ?? []).toEqual([]);
  });

  it('also keeps a volume there that a service with a platform reads, as one with a built image does', async () => {
    const nginx = { image: 'nginx:1', platform: 'linux/amd64', volumes: ['c:/files:ro'], depends_on: ['web'] };
    const { db, web } = await (await deployed({ db: SHOP.db, web: SHOP.web, nginx })).nodes();
    expect(web).toBe(db);
  });

  it('is spread by Docker without edition 2', async () => {
    expect(await (await deployed(SHOP, {})).nodeCount()).toBeGreaterThan(1);
  });

  it('goes to the node that has one of its volumes', async () => {
    const deploy = { placement: { constraints: ['node.role==manager'] } };
    const cluster = await deployed({ search: { ...SHOP.search, deploy } });
    await cluster.deploy(SHOP, 80_000, VOLUMES);
    expect([...new Set(Object.values(await cluster.nodes()))]).toEqual([expect.stringContaining('-managers-')]);
  });

  it('leaves out a service with a placement rule', async () => {
    const deploy = { placement: { constraints: ['node.role==manager'] } };
    const { db, search, web } = await (await deployed({ ...SHOP, search: { ...SHOP.search, deploy } })).nodes();
    expect([web, search]).toEqual([db, expect.stringContaining('-managers-')]);
    expect(db).toContain('-web-');
  });

  it.each(['/srv/files:/files', '/etc/app.conf:/app.conf:ro'])(
    'lets Docker find a node that has the bind %s',
    async (bind) => {
      const { sim, commit } = await aDataCluster({});
      const submitted = vi.spyOn(sim.provider.stacks as Stacks, 'deploy').mock.calls;
      const web = { image: 'web:1', volumes: ['c:/data', bind] };
      await commit(shop({ db: SHOP.db, web }, { ...VOLUMES, stack: { format: 'Compose', edition: 2 } }), 3);
      const specs = submitted[0]?.[1].map((service) => JSON.stringify(service));
      expect(specs).toEqual([
        expect.stringContaining('node.hostname=='),
        expect.not.stringContaining('node.hostname=='),
      ]);
    },
  );

  it('leaves out brokers of one image on separate volumes', async () => {
    const brokers = { one: stateful('rabbitmq:4', 'a'), two: stateful('rabbitmq:4', 'b') };
    expect(await (await deployed(brokers)).nodeCount()).toBe(2);
  });

  it('is spread, with a notice, if its reservations fit on no node', async () => {
    const more = { mem_reservation: '3g' };
    const cluster = await deployed({ db: stateful('db:1', 'a', more), web: stateful('web:1', 'b', more) });
    expect(await cluster.nodeCount()).toBe(2);
    expect(cluster.stack()?.notices).toEqual([expect.stringContaining('shop_db, shop_web do not fit on one node')]);
  });
});
