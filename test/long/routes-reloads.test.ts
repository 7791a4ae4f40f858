import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { openEventStream, openSlowUpload, openWebSocket } from '../support/real-cluster/open-connections.ts';
import { echoService, slowService, startRoutedCluster } from '../support/real-cluster/routed-cluster.ts';

/** Changes of routes that restart no proxy, and those that do, with real Caddy and Pebble. Each test continues from the one before. */

const WORKERS = Number(process.env.SKEP_TEST_ROUTE_WORKERS ?? 2);
/** A certificate of this lifetime is renewed after 100 s. */
const SHORT_LIFETIME_S = 150;
const LONG_LIFETIME_S = 90 * 24 * 3_600;

const to = (host: string, service = 'web', port = 8080) => ({ host, service, port });
const CHAT = [to('chat.test'), { ...to('chat.test', 'socket'), path: '/socket' }];
const SHOP = to('shop.test');
const services = { web: slowService('v1'), socket: echoService, next: slowService('next', 3000) };

let site: Awaited<ReturnType<typeof startRoutedCluster>>;
const restarts = () => site.events('proxy restarts').length;

async function deploy(routes: readonly object[], ...others: readonly object[]): Promise<void> {
  await site.declare({ routes: [...CHAT, ...routes] }, ...others);
  expect(await site.skep('wait', 'reload', '--for', 'Deployed', '--timeout', '5m')).toMatchObject({ code: 0 });
}

/** What each node responds, at once: the wait has promised that every node has the change. */
const bodiesOf = async (host: string) =>
  new Set(
    await Promise.all(
      site.addresses.map((address) =>
        site.request(host, address).then(
          ({ body }) => body.trim(),
          () => 'refused',
        ),
      ),
    ),
  );

beforeAll(async () => {
  site = await startRoutedCluster('reload', 20, WORKERS);
  await site.lab.startPebble(LONG_LIFETIME_S);
  for (const host of ['chat', 'shop', 'new', 'blog', 'www']) await site.lab.addRecord(`${host}.test`);
  await site.release(services);
  await deploy([SHOP]);
}, 900_000);
afterEach(({ task }) => (task.result?.state === 'fail' ? site.printProxy() : undefined));
afterAll(() => site?.down());

it("leaves a site's WebSockets, streams and uploads open while another gains a domain, renews it, changes its port and loses it", async () => {
  const tasks = await site.proxyTasks();
  const works = await Promise.all(
    site.addresses.flatMap((host) => {
      const options = {
        host,
        servername: 'chat.test',
        headers: { host: 'chat.test' },
        ca: site.lab.roots,
        agent: false,
      };
      return [
        openWebSocket({ ...options, path: '/socket/1' }),
        openEventStream({ ...options, path: '/cgi-bin/stream' }),
        openSlowUpload({ ...options, path: '/cgi-bin/length' }),
      ];
    }),
  );
  await site.lab.startPebble(SHORT_LIFETIME_S);
  await deploy([SHOP, to('new.test')]);
  expect(await bodiesOf('new.test')).toEqual(new Set(['v1']));
  const first = await site.request('new.test');
  await site.lab.startPebble(LONG_LIFETIME_S);
  await site.untilServedEverywhere('new.test', ({ serialNumber }) => serialNumber !== first.serialNumber);
  await deploy([SHOP, to('new.test', 'next', 3000)]);
  expect(await bodiesOf('new.test')).toEqual(new Set(['next']));
  await deploy([SHOP]);
  expect(await bodiesOf('new.test')).toEqual(new Set(['refused']));

  expect(await Promise.all(works.map((check) => check()))).toEqual(works.map(() => true));
  expect([await site.proxyTasks(), site.events('proxy reloads').length]).toEqual([tasks, 4]);
}, 900_000);

it('fails no held request if a domain is added during a deployment that stops first', async () => {
  const taskOfWeb = () =>
    site.cluster.swarm('service', 'ps', '--quiet', '--filter', 'desired-state=running', 'shop_web');
  const old = await taskOfWeb();
  await site.release({ ...services, web: slowService('v2') });
  // Its certificate is still stored, so only the deployment can delay its reload.
  const deployed = deploy([SHOP, to('new.test')]);
  await expect.poll(taskOfWeb, { interval: 100, timeout: 120_000 }).not.toBe(old);
  const statuses = new Set<number | undefined>();
  await eventually('the new version responds', 120_000, async () => {
    const { status, body } = await site.request('shop.test', site.addresses[0]);
    return statuses.add(status) && body === 'v2\n';
  });
  await deployed;
  expect([statuses, await bodiesOf('new.test')]).toEqual([new Set([200]), new Set(['v2'])]);
}, 600_000);

it.runIf(WORKERS > 0)(
  'does not wait for a paused node, which gets the change when it is active again',
  async () => {
    const node = await site.cluster.node('web');
    const address = site.addresses[site.nodes.indexOf(node)];
    await site.cluster.swarm('node', 'update', '--availability', 'pause', node);
    await site.declare({ routes: [...CHAT, { ...SHOP, redirectFrom: ['www.test'] }] });
    const { routes } = await site.until('configured', (status) =>
      status.routes?.some(
        ({ host, state, isUpdating }) => host === 'www.test' && state === 'Configured' && !isUpdating,
      ),
    );
    expect(routes?.[0]?.outdatedNodes).toEqual([node]);
    await expect(site.request('www.test', address)).rejects.toThrow();
    await site.cluster.swarm('node', 'update', '--availability', 'active', node);
    await site.untilServedEverywhere('www.test', ({ status }) => status === 308);
    await site.until('current', ({ notices = [] }) => notices.every(({ kind }) => kind !== 'RoutesOutdated'));
  },
  600_000,
);

it('restarts once for a second project, and once for its removal, after which its network can go', async () => {
  const before = restarts();
  await site.cluster.workspace.commit('blog.json', JSON.stringify({ services: { web: slowService('blog') } }));
  await deploy([SHOP], { name: 'blog', compose: ['blog.json'], routes: [to('blog.test')] });
  expect([await bodiesOf('blog.test'), restarts() - before]).toEqual([new Set(['blog']), 1]);
  await deploy([SHOP]);
  await eventually('the proxy has restarted', 120_000, async () => restarts() - before === 2);
  await site.until('settled', ({ routes }) => routes?.every(({ isUpdating }) => !isUpdating));
  await site.cluster.swarm('stack', 'rm', 'blog').catch(() => {});
  await eventually(
    'the network is gone',
    120_000,
    async () => !(await site.cluster.swarm('network', 'ls')).includes('blog_'),
  );
  expect([await bodiesOf('shop.test'), restarts() - before]).toEqual([new Set(['v2']), 2]);
}, 900_000);
