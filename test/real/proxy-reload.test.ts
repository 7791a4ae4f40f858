import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener, request as requestPlain } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { request } from 'node:https';
import { connect } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { CaddyInputs, ServedRoute } from '../../src/controller/sites/caddy-config.ts';
import { probeThrough } from '../../src/controller/sites/probe.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { CADDY_VERSIONS, createLoopbackCaddy } from '../support/real-cluster/loopback-caddy.ts';
import {
  certificateThatCaddyRejects,
  openEventStream,
  openSlowUpload,
  openWebSocket,
} from '../support/real-cluster/open-connections.ts';

/** Reloads, paths and redirects in a real Caddy, on addresses of loopback and without Docker. */

const subnet = `127.79.${randomInt(256)}`;
const [PROXY, SERVICE] = [`${subnet}.1`, `${subnet}.2`];
const PORTS = { web: 8080, api: 3000, late: 9000 };
const DOWNLOAD_BYTES = 30_000_000;

const listenerOf =
  (name: string): RequestListener =>
  async (incoming, response) => {
    if (incoming.url === '/stream') {
      const timer = setInterval(() => response.write('event'), 100);
      return void response.on('close', () => clearInterval(timer));
    }
    if (incoming.url === '/download') return void response.end(Buffer.alloc(DOWNLOAD_BYTES));
    response.end(incoming.method === 'POST' ? `${(await text(incoming)).length}` : `${name} ${incoming.url}`);
  };
const serve = (name: keyof typeof PORTS) =>
  createServer(listenerOf(name))
    .on('upgrade', (_, socket) => {
      socket.on('error', () => {}).write('HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
      socket.pipe(socket);
    })
    .listen(PORTS[name], SERVICE);
const servers = [serve('web'), serve('api')];
afterAll(() => {
  for (const server of servers) server.close().closeAllConnections();
});

const to = (host: string, path = '/') =>
  ({ host: PROXY, servername: host, headers: { host }, path, rejectUnauthorized: false, agent: false }) as const;
const responseOf = async (sent: ReturnType<typeof request>) =>
  (await once(sent.end(), 'response'))[0] as IncomingMessage;
async function get(host: string, path = '/') {
  const response = await responseOf(request(to(host, path)));
  const { serialNumber } = (response.socket as TLSSocket).getPeerCertificate();
  return { status: response.statusCode, headers: response.headers, serialNumber, body: await text(response) };
}
const health = async () =>
  (await responseOf(requestPlain(`http://${PROXY}/.skep/health`, { agent: false }))).resume().statusCode;

describe.each(CADDY_VERSIONS)('$name of Caddy', ({ binary, keepsWebSockets }) => {
  let caddy: ReturnType<typeof createLoopbackCaddy>;
  let boot: CaddyInputs;
  let shop: ServedRoute;
  const route = (host: string, service: keyof typeof PORTS = 'web') => ({
    ...{ host, upstream: `${SERVICE}:${PORTS[service]}` },
    ...caddy.certificate(host),
  });
  const reloadWith = (...routes: ServedRoute[]) => caddy.reload({ ...boot, routes: [shop, ...routes] });
  beforeAll(async () => {
    caddy = createLoopbackCaddy(binary, PROXY);
    shop = route('shop.test');
    const acme = { thumbprint: 'thumb', placeholder: caddy.certificate('skep-edge.invalid') };
    const shutdown = { drainS: 2, graceS: 0.3 };
    boot = { routes: [shop], acme, trustedProxies: [], shutdown, reload: { keepsWebSockets } };
    caddy.start(boot);
    await eventually('Caddy listens', 60_000, () => get('shop.test'));
  });
  afterAll(() => caddy.remove());

  it("leaves a site's connections open while another is added, renewed, changed and removed", async () => {
    const works = [
      await openWebSocket(to('shop.test')),
      await openEventStream(to('shop.test', '/stream')),
      openSlowUpload(to('shop.test')),
    ];
    const download = await responseOf(request(to('shop.test', '/download')));
    const session = connectHttp2(`https://${PROXY}`, { servername: 'shop.test', rejectUnauthorized: false });
    const overHttp2 = session.request({ ':authority': 'shop.test', ':path': '/download' });
    await Promise.all([once(overHttp2, 'response'), sleep(1_000)]);

    await reloadWith(route('blog.test'));
    const added = await get('blog.test');
    const renewed = route('blog.test');
    await reloadWith(renewed);
    expect([added.body, (await get('blog.test')).serialNumber === added.serialNumber]).toEqual(['web /', false]);
    await reloadWith({ ...renewed, upstream: `${SERVICE}:${PORTS.api}` });
    expect((await get('blog.test')).body).toBe('api /');
    await reloadWith();
    expect([(await get('blog.test')).status, await health()]).toEqual([404, 200]);

    // The grace period and the drain apply only to a restart.
    await sleep(3_000);
    expect(await Promise.all(works.map((check) => check()))).toEqual([keepsWebSockets, true, true]);
    const bodies = await Promise.all([buffer(download), buffer(overHttp2)]).finally(() => session.close());
    expect(bodies.map(({ length }) => length)).toEqual([DOWNLOAD_BYTES, DOWNLOAD_BYTES]);
  });

  it('fails no request, not even a held one, for an equal or an invalid configuration, and logs no key', async () => {
    const late = route('late.test', 'late');
    await reloadWith(late);
    const held = get('late.test');
    let isReloading = true;
    const client = (async () => {
      const statuses = new Set<unknown>();
      while (isReloading) statuses.add(await get('shop.test').then(({ status }) => status, String));
      return [...statuses];
    })();
    await sleep(500);
    const { length } = caddy.log();
    await reloadWith(late);
    expect(caddy.log().slice(length)).toBe('');
    // The older Go of Caddy 2.6 accepts that certificate, but no key of another one.
    const pem = certificateThatCaddyRejects('bad.test');
    const key = (text: string) => /-----BEGIN PRIVATE[^-]+-----[^-]+-----END PRIVATE KEY-----\n/.exec(text)?.[0] ?? '';
    const invalid = keepsWebSockets ? pem : pem.replace(key(pem), key(certificateThatCaddyRejects('bad.test')));
    const output = await reloadWith(late, { ...route('bad.test'), ...caddy.certificate('bad.test', invalid) }).catch(
      String,
    );
    isReloading = false;
    const server = serve('late');
    expect([await client, (await held.finally(() => server.close())).body]).toEqual([[200], 'late /']);
    expect(output).toMatch(/x509|tls:/);
    expect(`${output}${caddy.log()}`).not.toContain(key(invalid).split('\n')[1]);
  });

  it('serves the longest path that matches whole segments, and passes it on as it was sent', async () => {
    const api = { ...shop, upstream: `${SERVICE}:${PORTS.api}` };
    await reloadWith(
      { ...api, path: '/api' },
      { ...shop, path: '/api/docs' },
      { ...api, path: '/v2', stripPath: true },
    );
    const expected = {
      '/api': 'api /api',
      '/api/': 'api /api/',
      '/api/users?a=1': 'api /api/users?a=1',
      '/apix': 'web /apix',
      '/api/a%2Fb': 'api /api/a%2Fb',
      '/API/x': 'api /API/x',
      '/x/../api/x': 'api /x/../api/x',
      '/api/docs/1': 'web /api/docs/1',
      '/v2': 'api /',
      '/v2/': 'api /',
      '/v2/users/a%2Fb?a=1': 'api /users/a%2Fb?a=1',
    };
    const actual = Object.keys(expected).map(async (path) => [path, (await get('shop.test', path)).body]);
    expect(Object.fromEntries(await Promise.all(actual))).toEqual(expected);
    expect(await (await openWebSocket(to('shop.test', '/v2/socket')))()).toBe(true);
  });

  it('checks a path at that path, on a host that serves nothing else', async () => {
    await reloadWith({ ...route('api.test', 'api'), path: '/api' });
    const probe = (path?: string) =>
      probeThrough(connect(443, PROXY), { host: 'api.test', path }, AbortSignal.timeout(20_000));
    expect([await probe('/api'), await probe()]).toMatchObject([{ status: 200 }, { status: 404 }]);
  });

  it('redirects a name with its path and query, but not its challenges', async () => {
    await reloadWith({ host: 'www.test', redirectTo: 'shop.test', ...caddy.certificate('www.test') });
    expect([
      await get('www.test', '//a%2Fb?c={env.HOME}'),
      await get('www.test', '/.well-known/acme-challenge/a'),
    ]).toMatchObject([
      { status: 308, headers: { location: 'https://shop.test//a%2Fb?c={env.HOME}', 'cache-control': 'max-age=3600' } },
      { body: 'a.thumb' },
    ]);
  });

  it('still drains before it stops, and then resumes with the last configuration that it accepted', async () => {
    await reloadWith(route('blog.test'));
    const stopped = caddy.stop('SIGTERM');
    await expect.poll(health, { interval: 50 }).toBe(503);
    await stopped;
    caddy.start(boot);
    expect((await eventually('Caddy listens', 60_000, () => get('blog.test'))).body).toBe('web /');
  });
});
