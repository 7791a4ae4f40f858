import type { ChildProcess } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Duplex, PassThrough } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createVirtualClock } from '../../../src/base/virtual-clock.ts';
import { createEngine } from '../../../src/docker/engine.ts';
import { createEngineStreams } from '../../../src/providers/remote/ssh/engine-streams.ts';

const { signal } = new AbortController();
const clock = createVirtualClock(0);
const HEAD_PING = 'HEAD /_ping HTTP/1.1\r\nHost: api.moby.localhost\r\nUser-Agent: Docker-Client/28.2.2\r\n\r\n';
/** The probe of the transport, and the streams that are opened ahead. */
const PINGS_AHEAD = 6;

/** An engine behind a forwarded socket. `failedForwards`: how often ssh first fails to create that socket. */
async function aHost({ forbidsForwarding = false, pingStatus = 200, failedForwards = 0 } = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'skep-'));
  const socket = join(directory, 's');
  const host = { requests: [] as string[], connections: [] as Socket[], version: '1.47', dials: 0, forwards: 0 };
  const server = createServer((request, response) => {
    host.requests.push(`${request.method} ${request.url}`);
    const status = request.url === '/_ping' ? pingStatus : 200;
    response.writeHead(status, { 'Api-Version': host.version, 'Content-Length': 2 });
    response.end(request.url === '/_ping' ? 'OK' : '[]');
  });
  server.keepAliveTimeout = 0;
  server.on('connection', (each) => (forbidsForwarding ? each.destroy() : host.connections.push(each)));
  server.on('upgrade', (_, each) => each.pipe(each).write('attached\n'));
  await once(server.listen(socket), 'listening');
  onTestFinished(() => {
    for (const each of host.connections) each.destroy();
    server.close();
    rmSync(directory, { recursive: true });
  });

  function run(_: string, args: string[]): ChildProcess {
    const stdio = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough() };
    const child = Object.assign(new EventEmitter(), { ...stdio, kill: () => true });
    if (args.includes('forward')) setImmediate(() => child.emit('close', host.forwards++ < failedForwards ? 255 : 0));
    else child.stdout.write(`skep 1.47\nsession ${++host.dials}`);
    return child as unknown as ChildProcess;
  }
  const options = { canAccessSocket: true, socket, control: 'control', isListening: async () => true };
  const streams = createEngineStreams({ ...options, clock, signal, run });
  return {
    host,
    streams,
    async connectAhead(): Promise<void> {
      streams.connectAhead();
      await expect.poll(() => host.requests, { interval: 5 }).toHaveLength(PINGS_AHEAD);
      host.requests.length = 0;
    },
    /** One call of a short-lived engine, like the search for a task. */
    async list(): Promise<void> {
      const engine = createEngine({ clock, poolSize: 1, connect: streams.connect });
      await engine.call({ method: 'GET', path: '/containers/json' }, signal).finally(engine.close);
    },
  };
}

async function exchange(stream: Duplex, request: string): Promise<string> {
  stream.write(request);
  return String(await once(stream, 'data'));
}

describe('streams that were opened ahead', () => {
  it('save five clients their connection and their ping', async () => {
    const { host, connectAhead, list } = await aHost();
    await connectAhead();
    for (let i = 0; i < 5; i++) await list();
    expect(host.requests.splice(0)).toEqual(Array(5).fill('GET /v1.47/containers/json'));
    expect(host.connections).toHaveLength(PINGS_AHEAD);
    await list();
    expect(host.requests).toEqual(['GET /_ping', 'GET /v1.47/containers/json']);
  });

  it("answer only the docker client's first ping, and without a body", async () => {
    const { host, streams, connectAhead } = await aHost();
    await connectAhead();
    const stream = await streams.connect();
    expect(await exchange(stream, HEAD_PING)).toMatch(/^HTTP\/1.1 200 .*Api-Version: 1.47\r\n.*\r\n\r\n$/s);
    expect(host.requests).toEqual([]);
    await exchange(stream, HEAD_PING);
    expect(host.requests).toEqual(['HEAD /_ping']);
  });

  it('carry all data of an attached stream, also after its input has ended', async () => {
    const { streams, connectAhead } = await aHost();
    await connectAhead();
    const stream = await streams.connect();
    const attach = 'POST /exec/1/start HTTP/1.1\r\nHost: docker\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n';
    expect(await exchange(stream, attach)).toBe('attached\n');
    const input = Buffer.alloc(2_000_000, 'skep');
    expect((await buffer(stream.end(input))).equals(input)).toBe(true);
  });

  it('end when their connection closes', async () => {
    const { host, streams, connectAhead } = await aHost();
    await connectAhead();
    const stream = await streams.connect();
    for (const each of host.connections) each.destroy();
    expect(await text(stream)).toBe('');
  });

  it('are replaced after a restart of the engine, which may have another version', async () => {
    const { host, connectAhead, list } = await aHost();
    await connectAhead();
    await Promise.all(host.connections.map((each) => each.closed || once(each.end(), 'close')));
    host.version = '1.51';
    await list();
    expect(host.requests).toEqual(['GET /_ping', 'GET /v1.51/containers/json']);
  });

  it('do not repeat the response to a failed ping', async () => {
    const { host, streams, connectAhead } = await aHost({ pingStatus: 500 });
    await connectAhead();
    await exchange(await streams.connect(), HEAD_PING);
    expect(host.requests).toEqual(['HEAD /_ping']);
  });

  it('are replaced if they could not be opened', async () => {
    const { host, streams, list } = await aHost({ failedForwards: 1 });
    streams.connectAhead();
    await new Promise(setImmediate);
    await list();
    expect(host.requests.at(-1)).toBe('GET /v1.47/containers/json');
  });

  it('take only one session on a server that forbids forwarding', async () => {
    const { host, streams } = await aHost({ forbidsForwarding: true });
    streams.connectAhead();
    await expect.poll(() => host.dials, { interval: 5 }).toBe(1);
    expect(String(await once(await streams.connect(), 'data'))).toBe('session 1');
    expect(host.dials).toBe(1);
  });
});

it('without connectAhead, a stream costs one connection beside the probe', async () => {
  const { host, list } = await aHost();
  await list();
  expect(host.requests).toEqual(['HEAD /_ping', 'GET /_ping', 'GET /v1.47/containers/json']);
  expect(host.connections).toHaveLength(2);
});
