import { mkdtempSync, rmSync } from 'node:fs';
import http from 'node:http';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { noFailpoint } from '../../../src/base/failpoint.ts';
import { RequestTimeoutError } from '../../../src/base/limit.ts';
import { createEngine, type Engine } from '../../../src/docker/engine.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import { updateService } from '../../../src/providers/swarm/service-updates.ts';

const signal = new AbortController().signal;

describe('createEngine', () => {
  let dir: string;
  let server: http.Server;
  let engine: Engine;
  let asked: string[];
  let connections: number;
  /** How often a connection was put into words. */
  let written: number;
  /** What the engine allows. */
  let api: { min: number; max: number };

  beforeEach(async () => {
    dir = mkdtempSync(join(tmpdir(), 'skep-engine-'));
    asked = [];
    connections = 0;
    written = 0;
    api = { min: 24, max: 41 };
    server = http.createServer((request, response) => {
      const path = request.url ?? '';
      asked.push(`${request.method} ${path}`);
      response.setHeader('Api-Version', `1.${api.max}`);
      const version = Number(/^\/v1\.(\d+)\//.exec(path)?.[1] ?? api.max);
      if (version < api.min) {
        response.writeHead(400, { 'Content-Type': 'application/json' });
        return void response.end(`{"message":"client version 1.${version} is too old. Minimum supported …"}`);
      }
      if (path.endsWith('/services/s1')) return void response.end('{"Version":{"Index":7},"Spec":{"Name":"web"}}');
      if (path.includes('/hangs')) return;
      if (path.includes('/missing')) {
        response.writeHead(404, { 'Content-Type': 'application/json' });
        return void response.end('{"message":"no such thing"}');
      }
      response.end(path.includes('_ping') ? 'OK' : '{"fine":true}');
    });
    const path = join(dir, 's');
    await new Promise<void>((resolve) => server.listen(path, resolve));
    engine = createEngine({
      clock: systemClock,
      poolSize: 1,
      connect: async () => {
        connections += 1;
        return Object.assign(net.connect(path), { [inspect.custom]: () => `written out ${++written}` });
      },
    });
  });
  afterEach(() => {
    engine.close();
    server.closeAllConnections();
    server.close();
    rmSync(dir, { recursive: true });
  });
  const get = (path: string, limitMs = 5_000) => engine.call({ method: 'GET', path, limitMs }, signal);

  it('ignores the protocol of DOCKER_HOST', async () => {
    vi.stubEnv('DOCKER_HOST', 'ssh://root@server.invalid');
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(await get('/info')).toEqual({ fine: true });
  });

  it('does not serialize a connection for a disabled debug log', async () => {
    for (const path of ['/info', '/nodes']) await get(path);
    expect([connections, written]).toEqual([1, 0]);
  });

  it.each([
    ['an old engine', { min: 24, max: 41 }, '1.41'],
    ['an engine that rejects versions below 1.44', { min: 44, max: 60 }, '1.52'],
  ])('negotiates an API version with %s', async (_, allowed, spoken) => {
    api = allowed;
    expect(await get('/info')).toEqual({ fine: true });
    expect(asked).toEqual(['GET /_ping', `GET /v${spoken}/info`]);
  });

  it.each([41, 57, 100])("updates a service with the engine's own API version, 1.%i", async (max) => {
    api = { min: 24, max };
    const request = { engine, failpoint: noFailpoint, kind: 'restart', limitMs: 5_000 };
    expect(await updateService(request, { id: 's1', version: 7 }, (spec) => spec, signal)).toMatchObject({ ok: true });
    await get('/info');
    expect(asked.slice(1)).toEqual([
      `GET /v1.${max}/services/s1`,
      `POST /v1.${max}/services/s1/update?version=7&registryAuthFrom=spec`,
      `GET /v1.${Math.min(max, 52)}/info`,
    ]);
  });

  it('renegotiates the API version after the engine is replaced', async () => {
    await get('/info');
    api = { min: 44, max: 44 };
    expect(await get('/info')).toEqual({ fine: true });
    expect(asked.at(-1)).toBe('GET /v1.44/info');
  });

  it('also renegotiates if the new engine still accepts the old version', async () => {
    await get('/info');
    api = { min: 24, max: 52 };
    server.closeAllConnections();
    await expect.poll(() => get('/info').then(() => asked.at(-1))).toBe('GET /v1.52/info');
  });

  it('sends calls sequentially over one connection', async () => {
    await Promise.all([get('/a'), get('/b'), get('/c')]);
    expect(connections).toBe(1);
  });

  it('opens another connection for a stream', async () => {
    const stream = await engine.stream(
      { method: 'GET', path: '/events', query: { filters: { label: ['a=b'] } } },
      signal,
    );
    stream.resume();
    expect(connections).toBe(2);
    expect(decodeURIComponent(asked.at(-1) ?? '')).toBe('GET /v1.41/events?filters={"label":["a=b"]}');
  });

  it("rejects with the engine's status and message", async () => {
    const error = await get('/missing').catch((e: unknown) => e);
    expect(error).toBeInstanceOf(EngineError);
    expect(error).toMatchObject({ status: 404, message: 'no such thing' });
  });

  it('times out at its limit, and keeps working afterwards', async () => {
    await expect(get('/hangs', 50)).rejects.toBeInstanceOf(RequestTimeoutError);
    expect(await get('/info')).toEqual({ fine: true });
  });

  it("rejects with the signal's abort reason", async () => {
    const stop = new AbortController();
    const call = engine.call({ method: 'GET', path: '/hangs' }, stop.signal);
    stop.abort(new Error('shutdown'));
    await expect(call).rejects.toThrow('shutdown');
  });
});
