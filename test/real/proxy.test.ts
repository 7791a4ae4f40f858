import { type ChildProcess, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener, request, type Server } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { type RequestOptions, request as requestOverTls } from 'node:https';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { probeThrough } from '../../src/controller/sites/probe.ts';
import { RESTART_TIMING } from '../../src/controller/sites/proxy-service.ts';
import { selfCheck } from '../../src/controller/sites/self-check.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { CADDY_VERSIONS, createLoopbackCaddy, httpsTools } from '../support/real-cluster/loopback-caddy.ts';
import { startCdn } from '../support/real-cluster/stand-in-cdn.ts';

/** skep's configuration in a real Caddy, on addresses of loopback and without Docker. */

const subnet = `127.78.${randomInt(256)}`;
const at = (host: number): string => `${subnet}.${host}`;
const [PROXY, SERVICE, REDIRECTING, PLAIN, OTHER, DEAD, CLIENT] = [at(1), at(2), at(3), at(4), at(5), at(6), at(7)];
const { signal } = new AbortController();

const servers: Server[] = [];
async function serve(listener: RequestListener, address = SERVICE, port = 8080): Promise<Server> {
  const server = createServer({ maxHeaderSize: 1 << 20 }, listener).listen(port, address);
  servers.push(server);
  await once(server, 'listening');
  return server;
}
afterEach(() => {
  for (const server of servers.splice(0)) server.close().closeAllConnections();
});

async function send({ port = 443, headers, ...options }: RequestOptions = {}, body?: string) {
  const sent = (port === 80 ? request : requestOverTls)({
    ...{ host: PROXY, port, servername: 'shop.test', rejectUnauthorized: false, agent: false, localAddress: CLIENT },
    ...{ headers: { host: 'shop.test', ...headers }, ...options },
  }).end(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  return { status: response.statusCode, body: await text(response) };
}

const probe = (host = 'shop.test') => probeThrough(connect(443, PROXY), { host }, signal);

const children: ChildProcess[] = [];
const cdns: { stop(): void }[] = [];
beforeAll(async () => {
  const unused = ['-http01', '', '-https01', '', '-tlsalpn01', '', '-defaultIPv4', '', '-defaultIPv6', ''];
  const listeners = ['-dns01', `${PROXY}:8053`, '-management', `${PROXY}:8055`];
  children.push(spawn(join(httpsTools, 'usr/bin/pebble-challtestsrv'), [...unused, ...listeners], { stdio: 'ignore' }));
  cdns.push(await startCdn(REDIRECTING, PROXY, 'redirect'), await startCdn(PLAIN, PROXY, 'plain'));
});
afterAll(() => {
  for (const child of children) child.kill();
  for (const cdn of cdns) cdn.stop();
});

/** The check before an order, for a new host with these addresses. */
async function obstacleOf(...addresses: string[]) {
  const host = `new${randomInt(1e9)}.test`;
  const body = JSON.stringify({ host: `${host}.`, addresses });
  await eventually('the DNS server listens', 30_000, () =>
    fetch(`http://${PROXY}:8055/add-a`, { method: 'POST', body }),
  );
  return selfCheck(host, { thumbprint: 'thumb', nameserver: `${PROXY}:8053`, clock: systemClock }, signal);
}

describe.each([
  ...CADDY_VERSIONS.map(({ keepsWebSockets, ...version }) => ({ ...version, reload: { keepsWebSockets } })),
  { name: 'without an admin socket, the default version', binary: 'bin/caddy', reload: null },
])('$name of Caddy', ({ binary, reload }) => {
  let caddy: ReturnType<typeof createLoopbackCaddy>;
  beforeAll(async () => {
    caddy = createLoopbackCaddy(binary, PROXY);
    caddy.start({
      routes: [
        { host: 'shop.test', upstream: `${SERVICE}:8080`, ...caddy.certificate('shop.test') },
        { host: 'api.test', path: '/api', upstream: `${SERVICE}:8080`, ...caddy.certificate('api.test') },
      ],
      acme: { thumbprint: 'thumb', placeholder: caddy.certificate('skep-edge.invalid') },
      trustedProxies: [`${PLAIN}/32`, REDIRECTING],
      shutdown: RESTART_TIMING.oneNode,
      reload,
    });
    await eventually('Caddy listens', 60_000, () => Promise.all([send({ port: 80 }), probe('other.test')]));
  });
  afterAll(() => caddy.remove());

  it('holds requests for longer than a check, which gets its 502', async () => {
    const body = binary === 'bin/caddy' ? 'x'.repeat(3_000_000) : '';
    const held = Promise.all([send(), send({ method: 'POST' }, body)]);
    expect(await probe()).toMatchObject({ status: 502 });
    await sleep(1_000);
    await serve(async (incoming, response) => response.end(`${(await text(incoming)).length}`));
    expect(await held).toEqual([0, body.length].map((length) => ({ status: 200, body: `${length}` })));
  });

  it.each(['POST', 'PUT', 'DELETE'])('does not repeat a %s request that the service has received', async (method) => {
    let received = 0;
    await serve(({ url, socket }, response) => (url === '/' ? response.end() : ++received && socket.destroy()));
    await Promise.all([send(), send({ method })]);
    // Go's HTTP client repeats any request with this header on a connection that it has reused.
    const { status } = await send({ method, path: '/crash', headers: { 'idempotency-key': '1' } });
    expect([status, received]).toEqual([502, 1]);
  });

  it('repeats a GET request whose reused connection breaks, but not one that breaks a new connection', async () => {
    let received = 0;
    await serve(({ url, socket }, response) =>
      url === '/' || (++received === 2 && url === '/once') ? response.end() : socket.destroy(),
    );
    await send();
    expect([(await send({ path: '/once' })).status, received]).toEqual([200, 2]);
    expect([(await send({ path: '/always' })).status, received]).toEqual([502, 4]);
  });

  it('reuses its connection to the service only for GET and HEAD requests without a body', async () => {
    const server = await serve((incoming, response) => incoming.resume().on('end', () => response.end()));
    let connections = 0;
    server.on('connection', () => ++connections);
    const opened: number[] = [];
    const withBody = () => send({ headers: { 'content-length': 1 } }, 'x');
    const requests = [
      send,
      send,
      () => send({ method: 'HEAD' }),
      () => send({ method: 'POST' }),
      withBody,
      probe,
      send,
    ];
    for (const sendOne of requests) opened.push(await sendOne().then(() => connections));
    expect(opened).toEqual([1, 1, 1, 2, 3, 4, 4]);
  });

  it('passes 60 KiB of cookies over HTTP/1.1 and HTTP/2', async () => {
    await serve(({ headers }, response) => response.end(`${headers.cookie?.length}`));
    const cookie = Array.from({ length: 20 }, (__, index) => `c${index}=${'x'.repeat(3_000)}`).join('; ');
    const session = connectHttp2(`https://${PROXY}`, { servername: 'shop.test', rejectUnauthorized: false });
    const overHttp2 = await text(session.request({ ':authority': 'shop.test', cookie })).finally(() => session.close());
    expect([(await send({ headers: { cookie } })).body, overHttp2]).toEqual(Array(2).fill(`${cookie.length}`));
  });

  it('drops headers with an underscore or a dot in their names, in the default version only', async () => {
    const headers = { api_key: '1', 'x.y': '1', 'api-token': '1' };
    await serve((incoming, response) => response.end(`${Object.keys(headers).filter((key) => incoming.headers[key])}`));
    expect((await send({ headers })).body).toBe(binary === 'bin/caddy' ? 'api-token' : 'api_key,x.y,api-token');
  });

  const FORGED = {
    'x-forwarded-for': '192.0.2.1',
    'x-real-ip': '192.0.2.1',
    forwarded: 'for=192.0.2.1',
    'x-forwarded-host': 'forged.test',
    'x-forwarded-proto': 'http',
  };
  it.each([
    ['a client', PROXY, CLIENT],
    ['a trusted CDN that forwards TLS', REDIRECTING, `192.0.2.1, ${CLIENT}, ${REDIRECTING}`],
    ['a trusted CDN that forwards plain HTTP', PLAIN, `192.0.2.1, ${CLIENT}, ${PLAIN}`],
  ])("gives the service the client's true address and protocol from %s", async (__, host, chain) => {
    await serve(({ headers }, response) =>
      response.end(JSON.stringify(Object.keys(FORGED).map((name) => headers[name]))),
    );
    expect(JSON.parse((await send({ host, headers: FORGED })).body)).toEqual([
      chain,
      CLIENT,
      null,
      'shop.test',
      'https',
    ]);
  });

  it('redirects HTTP unless a trusted proxy says that it was HTTPS', async () => {
    const responses = [send({ port: 80, headers: { 'x-forwarded-proto': 'https' } }), send({ host: PLAIN, port: 80 })];
    expect(await Promise.all(responses)).toMatchObject([{ status: 308 }, { status: 308 }]);
  });

  it('responds with 404 to a trusted proxy for a path that no route has', async () => {
    const headers = { host: 'api.test', 'x-forwarded-proto': 'https' };
    expect(await send({ port: 80, localAddress: PLAIN, headers })).toMatchObject({ status: 404 });
  });

  it('answers the challenge of a host without a certificate directly, and through both kinds of CDN', async () => {
    expect(await obstacleOf(PROXY, REDIRECTING, PLAIN)).toBeNull();
  });

  it('shows a check whether the certificate is for its host', async () => {
    await serve((__, response) => response.end());
    expect([await probe(), await probe('other.test')]).toMatchObject([
      { status: 200, served: { isForHost: true } },
      { status: 404, served: { isForHost: false } },
    ]);
  });

  it('tells a service that expects TLS from one that refuses the request', async () => {
    const bodies = ['Client sent an HTTP request to an HTTPS server.', 'Invalid host'];
    await serve((__, response) => response.writeHead(400).end(bodies.shift()));
    expect([await probe(), await probe()]).toMatchObject([{ expectsTls: true }, { expectsTls: false }]);
  });

  it('is ready for an order only if no other address is dead', async () => {
    expect(await obstacleOf(PROXY, DEAD)).toMatchObject({
      message: expect.stringContaining(`to ${DEAD} (`),
    });
  });

  it('stops although a stream is open', async () => {
    const server = await serve((__, response) => response.write('event'));
    const stream = send().catch(() => 'closed');
    await once(server, 'request');
    await caddy.stop('SIGTERM');
    expect(await stream).toBe('closed');
  });
});

it.each([
  (host: string, path: string) => `https://other.${host}${path}`,
  (host: string, path: string) => `https://${host}:8443${path}`,
  (host: string, path: string) => `http://${host}${path}`,
  (host: string) => `https://${host}/admin`,
])('the check before an order follows no other redirect, and shows no body (%#)', async (locationOf) => {
  let requests = 0;
  const redirect: RequestListener = ({ headers, url = '' }, response) => {
    requests += 1;
    response.writeHead(302, { location: locationOf(headers.host ?? '', url) }).end('private');
  };
  await serve(redirect, OTHER, 80);
  const { message = '' } = (await obstacleOf(OTHER)) ?? {};
  expect([message.includes('status 302 on port 80'), message.includes('private'), requests]).toEqual([true, false, 1]);
});

it('the check before an order names itself, and a refusal names the setting that turns the check off', async () => {
  const agents: unknown[] = [];
  await serve(
    ({ headers }, response) => agents.push(headers['user-agent']) && response.writeHead(403).end(),
    OTHER,
    80,
  );
  expect([(await obstacleOf(OTHER))?.nextSteps?.at(-1)?.text, agents]).toEqual([
    expect.stringContaining('selfCheck: false'),
    ['skep-check'],
  ]);
});

it('an IPv6 address that times out delays an order only if IPv4 does not answer either', async () => {
  await serve(({ url = '' }, response) => response.end(`${url.split('/').at(-1)}.thumb`), OTHER, 80);
  await serve(() => {}, SERVICE, 80);
  // IPv6 has only one loopback address, so an IPv4-mapped address stands in for it.
  const lookup = vi.spyOn(Resolver.prototype, 'resolve6').mockResolvedValue([`::ffff:${SERVICE}`] as never);
  onTestFinished(() => lookup.mockRestore());
  expect(await Promise.all([obstacleOf(OTHER), obstacleOf(DEAD), obstacleOf(OTHER, SERVICE)])).toMatchObject([
    null,
    { message: expect.stringContaining('cannot reach port 80') },
    { message: expect.stringContaining(`also leads to ${SERVICE} (`) },
  ]);
});
