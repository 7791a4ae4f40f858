import { once } from 'node:events';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { ownAddressFor } from '../support/real-cluster/acme-lab.ts';
import { CADDY, slowService, startRoutedCluster } from '../support/real-cluster/routed-cluster.ts';
import { startCdn } from '../support/real-cluster/stand-in-cdn.ts';
import { startRegistry } from '../support/real-cluster/stand-in-registry.ts';

/** Changes of routes, and what goes wrong with them, with real Caddy and Pebble on one node. */

/** Two seconds need an idle machine, as in `npm run bench -- proxy-gap`. A run beside other tests sets a limit that is still below the proxy's grace period. */
const MAX_GAP_MS = Number(process.env.SKEP_TEST_PROXY_GAP_MS ?? 2_000);

let site: Awaited<ReturnType<typeof startRoutedCluster>>;
let registry: Awaited<ReturnType<typeof startRegistry>>;
let cdn: Awaited<ReturnType<typeof startCdn>> | undefined;
const gaps: number[] = [];

const TLS_SERVER = {
  apps: {
    http: {
      servers: { tls: { listen: [':8443'], tls_connection_policies: [{}], automatic_https: { disable: true } } },
    },
  },
};
const orders = (): number => site.lab.logs.pebble.match(/Added order/g)?.length ?? 0;
/** Another address of loopback. */
const labAddress = (last: number): string => site.lab.address.replace(/\d+$/, `${last}`);
let web: object = slowService('v1');
/** Routing to `other` changes the proxy's networks. */
const other = { ...slowService('v1'), networks: ['other'] };

async function deploy(...flags: string[]) {
  const tls = {
    image: CADDY,
    command: ['caddy', 'run', '--config', '/caddy.json'],
    configs: [{ source: 'tls', target: '/caddy.json' }],
    environment: { HOME: '/tmp' },
    deploy: { endpoint_mode: 'dnsrr' },
  };
  const configs = { tls: { content: JSON.stringify(TLS_SERVER) } };
  const directory = await site.project({ services: { web, tls, other }, configs, networks: { other: {} } });
  return site.skep('deploy', 'alone', directory, '--yes', '--timeout', '4m', ...flags);
}

/** Deploys a change that restarts the proxy, while another site has an open stream. */
async function deployWithRestart(...flags: string[]) {
  const restarts = site.events('proxy restarts').length;
  await site.openStream('a.test');
  const stopCounting = site.countRefusals('a.test');
  const result = await deploy(...flags);
  const { from, to } = await stopCounting();
  gaps.push(to - from);
  const pulls = await registry.pulls();
  expect(site.events('proxy restarts')).toHaveLength(restarts + 1);
  expect([pulls.length > 0, pulls.filter((at) => at > from && at < to)]).toEqual([true, []]);
  expect(result).toMatchObject({ code: 0, output: expect.stringContaining('a network for shop_other') });
}

beforeAll(async () => {
  site = await startRoutedCluster('alone', 17, 0);
  const { lab, cluster, nodes } = site;
  const files = { caddy: lab.caddy, layer: lab.proxyTar, config: join(cluster.workspace.specs, '..', 'registry.json') };
  registry = await startRegistry(cluster.engine, nodes[0] ?? '', files);
  await Promise.all([lab.startPebble(90 * 24 * 3_600), lab.addRecord('a.test')]);
});
afterAll(async () => {
  cdn?.stop();
  await site?.down();
});

it('fails skep deploy with the cause while the proxy cannot start, and spends no order', async () => {
  await site.setHttps({ image: SERVICE_IMAGE });
  const { code, output } = await deploy('--route', 'a.test=web:8080');
  expect([code, orders()]).toEqual([1, 0]);
  expect(output).toMatch(/skep-edge cannot run: .*caddy/);
});

it('serves the site once the image is corrected', async () => {
  // This machine's address on the node's network, from which the CDN of the next test connects.
  await site.setHttps({ image: registry.image, trustedProxies: [await ownAddressFor(site.lab.entrance)] });
  expect(await deploy()).toMatchObject({ code: 0 });
  expect(await site.request('a.test')).toMatchObject({ body: 'v1\n' });
});

it('adds a host on another network behind a CDN that forwards plain HTTP, and removes it', async () => {
  cdn = await startCdn(site.lab.address, site.lab.entrance, 'plain');
  await site.lab.addRecord('cdn.test', [site.lab.address]);
  const options = { host: site.lab.address, headers: { host: 'cdn.test' }, rejectUnauthorized: false, agent: false };
  const throughCdn = async () => (await once(get(options), 'response'))[0];
  await deployWithRestart('--route', 'cdn.test=other:8080');
  expect(await text(await throughCdn())).toBe('v1\n');
  await deployWithRestart('--remove-route', 'cdn.test');
  expect((await throughCdn()).resume().statusCode).toBe(404);
  expect(site.receiver.messages.flatMap(({ problems }) => problems)).not.toContain('SiteDown https://a.test/');
});

it('names a dead address without an order, and removes that route without a restart', async () => {
  const [restarts, ordered] = [site.events('proxy restarts'), orders()];
  await site.lab.addRecord('typo.test', [site.lab.entrance, labAddress(250)]);
  expect(await deploy('--route', 'typo.test=web:8080')).toMatchObject({
    code: 0,
    output: expect.stringContaining(`${labAddress(250)} (`),
  });
  expect(await deploy('--remove-route', 'typo.test')).toMatchObject({ code: 0 });
  expect([site.events('proxy restarts'), orders()]).toEqual([restarts, ordered]);
});

it('reports a service that speaks TLS on the routed port, and accepts the correction', async () => {
  expect(await deploy('--route', 'a.test=tls:8443')).toMatchObject({
    code: 1,
    output: expect.stringContaining('shop_tls:8443 expects TLS'),
  });
  expect(await deploy('--route', 'a.test=web:8080')).toMatchObject({ code: 0 });
  expect(await site.request('a.test')).toMatchObject({ body: 'v1\n' });
});

it('changes the port only with a release that runs', async () => {
  const { deploy: settings, ...service } = slowService('v2', 3000);
  const update_config = { order: 'start-first', failure_action: 'rollback' };
  web = { ...service, command: ['sh', '-c', 'exit 1'], deploy: { ...settings, update_config } };
  const reloads = site.events('proxy reloads');
  expect(await deploy('--route', 'a.test=web:3000')).toMatchObject({ code: 1 });
  expect([(await site.request('a.test')).body, site.events('proxy reloads')]).toEqual(['v1\n', reloads]);
  web = slowService('v2', 3000);
  expect(await deploy('--route', 'a.test=web:3000')).toMatchObject({ code: 0 });
  expect(await site.request('a.test')).toMatchObject({ body: 'v2\n' });
});

it('keeps the proxy running if its new image does not exist', async () => {
  await site.setHttps({ image: 'localhost:1/cady:test' });
  await site.until('refused', ({ routes }) => routes?.[0]?.because.includes('cady:test cannot be pulled'));
  expect(await site.request('a.test')).toMatchObject({ status: 200 });
});

it(`has refused connections for at most ${MAX_GAP_MS} ms in each restart`, () => {
  console.log(`Connections were refused for ${gaps.map(Math.round).join(' and ')} ms`);
  expect(gaps.map((gap) => Math.max(gap, MAX_GAP_MS))).toEqual([MAX_GAP_MS, MAX_GAP_MS]);
});
