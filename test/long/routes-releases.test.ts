import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { startRoutedCluster, webService } from '../support/real-cluster/routed-cluster.ts';

/** Releases and outages of a routed service, with real Caddy and Pebble on three nodes. The alert delay is 30 s. */

const routes = [{ host: 'shop.test', service: 'web', port: 8080 }];

let site: Awaited<ReturnType<typeof startRoutedCluster>>;
const wait = () => site.skep('wait', 'sites', '--for', 'Deployed', '--timeout', '200s');
const hasProxy = async () => (await site.cluster.swarm('service', 'ls', '--format', '{{.Name}}')).includes('skep-edge');
const problems = () => site.receiver.messages.flatMap((message) => message.problems);

beforeAll(async () => {
  site = await startRoutedCluster('sites', 15);
  await site.lab.startPebble(90 * 24 * 3_600);
  await site.lab.addRecord('shop.test');
  await site.release({ web: webService('v1') });
});
afterAll(() => site?.down());

it("leaves port 443 to the user's own proxy, and sets the route up once that is gone", async () => {
  const flags = ['--detach', '--no-resolve-image', '--name', 'own', '--publish', 'mode=host,published=443,target=8080'];
  await site.cluster.swarm('service', 'create', ...flags, SERVICE_IMAGE);
  await site.declare({ routes });
  await site.until('refused', (status) => status.routes?.[0]?.problem === 'RouteRefused');
  expect([await hasProxy(), await site.cluster.swarm('secret', 'ls', '-q')]).toEqual([false, '']);
  await site.cluster.swarm('service', 'rm', 'own');
  await site.until('accepted', (status) => status.routes?.[0]?.problem === undefined);
  expect(await wait()).toMatchObject({ code: 0 });
  await site.untilServedEverywhere('shop.test');
});

it('fails no request and sends no alert during a good release', async () => {
  await site.untilBalanced();
  const stopClient = site.startClient('shop.test');
  await site.release({ web: webService('v2') });
  expect(await wait()).toMatchObject({ code: 0 });
  expect((await site.request('shop.test')).body).toMatch(/^v2 /);
  expect([await stopClient(), problems()]).toEqual([[], []]);
});

it('fails a release that Docker finds healthy and that responds with 500, and skep rollback repairs the site', async () => {
  await site.release({ web: webService('v3', 500) });
  await eventually('the site fails', 90_000, async () => (await site.request('shop.test')).status === 500);
  const failedAt = Date.now();
  await eventually('the alert', 120_000, async () => problems().includes('SiteDown https://shop.test/'));
  console.log(`notified ${Math.round((Date.now() - failedAt) / 1_000)} s after the first failed request`);
  await site.until('blamed', (status) => status.stacks?.[0]?.lateFailure);
  expect(site.receiver.messages.flatMap(({ ended, recovered }) => [...ended, ...recovered])).toEqual([]);
  expect(await site.skep('rollback', 'sites')).toMatchObject({ code: 0 });
  expect(await site.request('shop.test')).toMatchObject({ status: 200, body: expect.stringMatching(/^v2 /) });
});

it('serves the site and adds an ordered and an own certificate while a node is lost', async () => {
  const [network = ''] = await site.cluster.engine
    .docker(
      'inspect',
      '-f',
      '{{range $name, $_ := .NetworkSettings.Networks}}{{$name}}{{end}}',
      await site.cluster.node('web'),
    )
    .then((names) => names.split('\n'));
  await site.cluster.engine.docker('network', 'disconnect', '-f', network, await site.cluster.node('web'));
  await site.until('lost', ({ nodes }) => nodes.some(({ state, down }) => down || state === 'down'));
  await site.lab.addRecord('www.test');
  await site.cluster.workspace.commit('own.pem', site.lab.ownCertificate('own.test'));
  const own = { ...routes[0], host: 'own.test', certificate: 'own.pem' };
  await site.declare({ routes: [...routes, { ...routes[0], host: 'www.test' }, own] });
  await eventually('the new host is served', 150_000, async () => (await site.request('www.test')).status === 200);
  for (const host of ['shop.test', 'own.test'])
    await eventually(`${host} is served`, 60_000, async () => (await site.request(host)).status === 200);
});

it('removes the proxy with the last route, and keeps the ordered certificates', async () => {
  await site.declare({});
  await eventually('the proxy is gone', 60_000, async () => !(await hasProxy()));
  await expect.poll(async () => (await site.cluster.swarm('secret', 'ls', '-q')).split('\n')).toHaveLength(2);
});
