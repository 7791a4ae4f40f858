import { once } from 'node:events';
import { get } from 'node:http';
import { connect } from 'node:tls';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { echoService, startRoutedCluster, webService } from '../support/real-cluster/routed-cluster.ts';

/** Routes and their certificates, with real Caddy and Pebble on three nodes. */

const route = (name: string, more: object = {}) => ({ host: `${name}.test`, service: 'web', port: 8080, ...more });
const routeIn = ({ routes }: ClusterStatus, name: string) => routes?.find(({ host }) => host === `${name}.test`);

let site: Awaited<ReturnType<typeof startRoutedCluster>>;
const orders = (): number => site.lab.logs.pebble.match(/Added order/g)?.length ?? 0;
let firstSerial = '';

beforeAll(async () => {
  site = await startRoutedCluster('certs', 14);
  await site.lab.startPebble(360);
  const chat = { ...echoService, networks: ['chat'] };
  const compose = { services: { web: webService('v1'), chat }, networks: { chat: {} } };
  await site.cluster.workspace.commit('shop.json', JSON.stringify(compose));
});
afterAll(() => site?.down());

it('serves a route on every node, with one order whose challenges each node answers', async () => {
  await site.lab.addRecord('shop.test');
  await site.declare({ routes: [route('shop')] });
  await site.until('issued', (status) => routeIn(status, 'shop')?.certificateExpiresAt);
  await site.lab.startPebble(90 * 24 * 3_600);
  // The first request is skep's own check.
  const [, ...challenged] = site.lab.logs.haproxy.match(/^port80 node\d/gm) ?? [];
  expect([orders(), new Set(challenged).size]).toEqual([1, 3]);
  await site.untilServedEverywhere('shop.test');
  const { body, client, serialNumber } = await site.request('shop.test', site.addresses[1]);
  firstSerial = serialNumber;
  expect(body).toBe(`v1 ${client}`);
  const [{ statusCode, headers }] = await once(
    get({ host: site.addresses[0], path: '/cart?a=1', headers: { host: 'shop.test' }, agent: false }),
    'response',
  );
  expect([statusCode, headers.location]).toEqual([308, 'https://shop.test/cart?a=1']);
});

it('fails hardly a request while a route is added, the controller is killed during an order, and a certificate is renewed', async () => {
  const { lab, cluster } = site;
  await site.untilBalanced();
  const stopClient = site.startClient('shop.test');
  await lab.addRecord('chat.test');
  await cluster.workspace.commit('own.pem', lab.ownCertificate('own.test'));
  await site.declare({
    routes: [
      route('shop'),
      route('chat', { service: 'chat' }),
      route('nodns'),
      route('wrong', { certificate: 'own.pem' }),
    ],
  });
  await expect.poll(orders, { interval: 10, timeout: 200_000 }).toBeGreaterThan(1);
  await site.killController();
  await site.untilServedEverywhere('chat.test');
  await site.untilServedEverywhere('shop.test', ({ serialNumber }) => serialNumber !== firstSerial);
  // The client has one request on its way at a time, which a reload may fail. The restart for the network of `chat` fails none.
  expect((await stopClient()).length).toBeLessThanOrEqual(3);
  // Two certificates, one renewal, and the order that was interrupted.
  expect(orders()).toBe(4);
});

it('passes a WebSocket through', async () => {
  const socket = connect({ host: site.lab.address, port: 443, servername: 'chat.test', ca: site.lab.roots });
  socket.write('GET / HTTP/1.1\r\nHost: chat.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
  expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 101/);
  socket.write('ping');
  expect(String(await once(socket, 'data'))).toBe('ping');
  socket.destroy();
});

it('names what is wrong with the bad hosts, which fail no deployment, and has no key in a config', async () => {
  const { output, code } = await site.skep('wait', 'certs', '--for', 'Deployed', '--timeout', '90s');
  expect([code, output]).toEqual([0, expect.stringContaining('is Deployed')]);
  await expect
    .poll(() => new Set(site.receiver.messages.flatMap(({ problems }) => problems)), { timeout: 120_000 })
    .toEqual(new Set(['DnsRecordMissing nodns.test', 'CertificateMissing wrong.test']));
  const names = (await site.cluster.swarm('config', 'ls', '--format', '{{.Name}}')).split('\n');
  const configs: { Spec: { Name: string; Data: string } }[] = JSON.parse(
    await site.cluster.swarm('config', 'inspect', ...names),
  );
  const withKeys = configs.filter(({ Spec }) => atob(Spec.Data).includes('PRIVATE KEY'));
  expect(withKeys.map(({ Spec }) => Spec.Name)).toEqual(['skep-edge-account']);
});
