import { describe, expect, it } from 'vitest';
import type { StackDeployer } from '../../../../../src/controller/stacks/stacks.ts';
import { aReleaseCluster, migration } from '../release-cluster.ts';

const V1 = { web: { image: 'web:1' }, api: { image: 'api:1' } };
const reserving = (memory: string) => ({ image: 'web:1', deploy: { resources: { reservations: { memory } } } });

describe('the check before a deployment', () => {
  it.each([
    [
      'a missing image',
      { image: 'web:no-image' },
      'of shop_web: manifest for web:no-image not found: check the tag, or push the image; no service was changed',
    ],
    ['a reservation that fits no node', reserving('512G'), 'shop_web would fit on no node: no eligible node has'],
    [
      'a constraint that no node meets',
      { image: 'web:1', deploy: { placement: { constraints: ['node.labels.teir==web'] } } },
      'no schedulable node satisfies node.labels.teir==web',
    ],
  ])('leaves every service untouched for %s, until an operator confirms', async (_, web, message) => {
    const cluster = await aReleaseCluster();
    await cluster.deploy(V1);
    const before = await cluster.versions();
    await cluster.deploy({ web, api: { image: 'api:2' } }, 6_000);
    for (let i = 0; i < 10; i++) {
      expect(cluster.stack()).toMatchObject({ state: 'Failed', because: expect.stringContaining(message) });
      if (i === 5) cluster.restartController();
      await cluster.reconcileFor(2_000);
    }
    expect(await cluster.versions()).toEqual(before);
    expect(cluster.status().deployments?.map(({ result }) => result)).toEqual(['Failed', 'Succeeded']);
    cluster.ask('confirm-change', { change: cluster.stack()?.change ?? '' });
    await cluster.reconcileFor(6_000);
    expect(await cluster.images()).toContain('api:2');
  });

  it('does not keep a refusal once the stack has a registry login', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy(V1);
    await cluster.deploy({ ...V1, web: { image: 'web:no-image' } }, 20_000);
    expect(cluster.stack()?.state).toBe('Failed');
    cluster.sim.declare({
      spec: { stacks: [{ name: 'shop', compose: ['shop.yaml'], timeout: '2m', registryAuth: true }] },
    });
    const states = [];
    for (let i = 0; i < 20; i++) {
      await cluster.reconcileFor(500);
      states.push(cluster.stack()?.state);
    }
    expect([states.includes('Deploying'), states.at(-1)]).toEqual([true, 'Failed']);
  });

  it('still refuses an image after a node has joined', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy(V1);
    const before = await cluster.versions();
    await cluster.deploy({ ...V1, web: { image: 'web:no-image' } }, 20_000);
    const stacks = [{ name: 'shop', compose: ['shop.yaml'], timeout: '2m' }];
    cluster.sim.declare({ workers: { web: 3 }, spec: { stacks } });
    await cluster.reconcileFor(30_000);
    expect([cluster.status().nodes.length, await cluster.versions()]).toEqual([4, before]);
  });

  describe('with nodes that do not respond', () => {
    /** Reports the nodes for which `isDown` holds as unreachable in every check. */
    function disconnect(
      { sim: { ports } }: Awaited<ReturnType<typeof aReleaseCluster>>,
      isDown: (index: number) => boolean,
    ) {
      const { stacks } = ports as typeof ports & { readonly stacks: StackDeployer };
      const { observe } = stacks;
      const unknown = { problem: 'no route', isUnknown: true } as const;
      stacks.observe = async (...args) =>
        (await observe(...args)).map(({ pulled, ...stack }) => {
          const failures = pulled?.failures.map((failure, i) => (isDown(i) ? { ...failure, ...unknown } : failure));
          return { ...stack, ...(pulled && failures && { pulled: { ...pulled, failures } }) };
        });
    }

    it('refuses an image that all other nodes fail to pull', async () => {
      const cluster = await aReleaseCluster();
      await cluster.deploy(V1);
      const before = await cluster.versions();
      disconnect(cluster, (index) => index === 0);
      await cluster.deploy({ ...V1, web: { image: 'web:no-image' } });
      expect([cluster.stack()?.state, await cluster.versions()]).toEqual(['Failed', before]);
    });

    it('retains a refusal if no node responds to a later check', async () => {
      const cluster = await aReleaseCluster();
      await cluster.deploy(V1);
      const before = await cluster.versions();
      await cluster.deploy({ ...V1, web: { image: 'web:no-image' } }, 6_000);
      disconnect(cluster, () => true);
      await cluster.reconcileFor(30_000);
      expect([cluster.stack()?.state, await cluster.versions()]).toEqual(['Failed', before]);
    });
  });

  it('is forgotten when the files are reverted', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy(V1);
    const before = await cluster.versions();
    await cluster.deploy({ ...V1, web: { image: 'web:no-image' } }, 6_000);
    await cluster.deploy(V1, 2_000);
    expect(cluster.stack()?.state).toBe('Healthy');
    expect(await cluster.versions()).toEqual(before);
  });

  it('counts the resources that the old tasks free', async () => {
    const cluster = await aReleaseCluster();
    const onManager = (memory: string) => ({
      web: {
        image: 'web:1',
        deploy: { ...reserving(memory).deploy, placement: { constraints: ['node.role==manager'] } },
      },
    });
    await cluster.deploy(onManager('3G'));
    await cluster.deploy(onManager('3500M'));
    expect(cluster.stack()?.state).toBe('Healthy');
  });
});

describe('the plan of a deployment', () => {
  const forecastOf = async (cluster: Awaited<ReturnType<typeof aReleaseCluster>>, services: object) => {
    await cluster.deploy(services, 1);
    const { differences = [], batches = [] } = cluster.sim.lastForecast() ?? {};
    const changes = differences.map(({ sign, subject, change }) => `${sign} ${subject}: ${change}`);
    return { changes, deployments: batches.flat().filter(({ kind }) => kind === 'deploy') };
  };

  it.each([
    ['a running stack, which is not deployed', V1, 0],
    ['a new stack, which is deployed anyway', {}, 1],
  ])('names a service that fits on no node in %s', async (_, before, deployments) => {
    const cluster = await aReleaseCluster();
    await cluster.deploy(before);
    const forecast = await forecastOf(cluster, { ...V1, web: reserving('512G') });
    expect(forecast.changes).toContainEqual(expect.stringMatching(/^! stack shop: shop_web would fit on no node/));
    expect(forecast.deployments).toHaveLength(deployments);
  });

  it('names a job that runs again, and the order of all services', async () => {
    const cluster = await aReleaseCluster({ order: 'DependsOn' });
    const shop = (tag: string) => ({ api: { image: `api:${tag}`, depends_on: ['migrate'] }, migrate: migration(tag) });
    await cluster.deploy(shop('1'));
    const { changes, deployments } = await forecastOf(cluster, shop('2'));
    expect(changes).toContain('~ service shop_migrate: image migrate:1 → migrate:2; the job runs again');
    expect(deployments).toMatchObject([
      { services: ['shop_api', 'shop_migrate'], why: expect.stringMatching(/in the order shop_migrate, shop_api$/) },
    ]);
  });
});
