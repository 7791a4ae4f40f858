import { afterAll, beforeAll, expect, it } from 'vitest';
import { slowService, startRoutedCluster } from '../support/real-cluster/routed-cluster.ts';

/** From `skep deploy --route` to a site that a client trusts, with real Caddy and Pebble on one node. */

let site: Awaited<ReturnType<typeof startRoutedCluster>>;

/** The service has only an internal network, and no health check, so its task stops before the next one starts. */
async function deploy(version: string, ...flags: string[]) {
  const web = { ...slowService(version), networks: ['backend'] };
  const directory = await site.project({ services: { web }, networks: { backend: { internal: true } } });
  return site.skep('deploy', 'https', directory, '--yes', '--timeout', '5m', ...flags);
}

beforeAll(async () => {
  site = await startRoutedCluster('https', 16, 0);
  await Promise.all([site.lab.startPebble(90 * 24 * 3_600), site.lab.addRecord('shop.test'), site.setHttps()]);
});
afterAll(() => site?.down());

it('serves a service on an internal network with an ordered certificate', async () => {
  expect(await deploy('v1', '--route', 'shop.test=web:8080')).toMatchObject({ code: 0 });
  expect(await site.request('shop.test')).toMatchObject({ status: 200, body: 'v1\n' });
  expect([site.events('certificate ordered').length, site.events('certificate issued').length]).toEqual([1, 1]);
});

it('holds a POST request while the service has no task, and then adds a redirect without a restart of the proxy', async () => {
  await site.lab.addRecord('www.test');
  const proxyTasks = await site.proxyTasks();
  const restarts = site.events('proxy restarts');
  const tasks = () => site.cluster.swarm('ps', '--quiet', '--filter', 'name=shop_web');
  const old = await tasks();
  expect(old).not.toBe('');
  const deployed = deploy('v2', '--route', 'www.test=shop.test');
  await expect.poll(tasks, { interval: 100 }).not.toContain(old);

  expect(await site.request('shop.test', undefined, 'an order')).toMatchObject({ status: 200, body: 'an order' });
  expect(await deployed).toMatchObject({ code: 0 });
  expect([(await site.request('shop.test')).body, site.events('proxy restarts')]).toEqual(['v2\n', restarts]);
  expect([(await site.request('www.test')).status, await site.proxyTasks()]).toEqual([308, proxyTasks]);
  expect(site.receiver.messages.flatMap(({ problems }) => problems)).toEqual([]);
});
