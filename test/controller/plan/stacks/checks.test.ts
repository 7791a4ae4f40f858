import { describe, expect, it } from 'vitest';
import { aReleaseCluster } from './release-cluster.ts';

const V1 = { web: { image: 'web:1' }, api: { image: 'api:1' } };
const reserving = (memory: string) => ({ image: 'web:1', deploy: { resources: { reservations: { memory } } } });

describe('the check before a deployment', () => {
  it.each([
    ['a missing image', { image: 'web:no-image' }, 'no node can run the image of shop_web: manifest for web:no-image'],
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
