import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, createServer, request, type Server } from 'node:http';
import { request as requestByTls } from 'node:https';
import { type AddressInfo, connect, createServer as createTcp } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { BalancerConfig } from '../../../../src/local-aws/services/elb/balancer-config.ts';

const PROGRAM = fileURLToPath(new URL('../../../../manifests/instances/balancer.py', import.meta.url));
const TCP = { port: null, isTls: false, path: null, codes: [], seconds: 1 };

/** The program that runs in the container of a balancer, here on loopback. */
describe('the load balancer proxy', () => {
  let directory: string;
  let program: ChildProcess;
  let port: number;
  const servers = new Map<string, Server>();

  /** Answers with its name, and at /ill with a 500. */
  async function serve(name: string): Promise<string> {
    const server = createServer(({ url }, response) => response.writeHead(url === '/ill' ? 500 : 200).end(name));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    servers.set(name, server);
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }
  const end = (name: string): void => {
    servers.get(name)?.closeAllConnections();
    servers.get(name)?.close();
  };
  const order = (
    targets: readonly string[],
    check: BalancerConfig['targets'][string]['check'] = TCP,
    more: object = {},
  ): void => {
    const config: BalancerConfig = {
      listeners: { [port]: { isTls: false, asksAll: false, targets, ...more } },
      targets: Object.fromEntries(targets.map((context) => [context, { isTls: false, check }])),
    };
    writeFileSync(join(directory, 'orders'), JSON.stringify(config));
  };
  const ask = async (): Promise<string> =>
    fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } }).then(
      (response) => response.text(),
      () => 'nothing',
    );
  /** Who answers four requests. */
  const answers = async (): Promise<string> => {
    const all = [];
    for (let i = 0; i < 4; i++) all.push(await ask());
    return all.sort().join();
  };
  const eventually = (said: string): Promise<void> => expect.poll(answers, { interval: 100 }).toBe(said);

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'skep-balancer-'));
    const free = createTcp().listen(0, '127.0.0.1');
    await once(free, 'listening');
    port = (free.address() as AddressInfo).port;
    await new Promise((closed) => free.close(closed));
    order([]);
    program = spawn('python3', [PROGRAM, join(directory, 'orders'), '127.0.0.1'], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
  });
  afterEach(() => {
    for (const name of servers.keys()) end(name);
    servers.clear();
  });
  afterAll(async () => {
    program.kill();
    if (program.exitCode === null) await once(program, 'exit');
    rmSync(directory, { recursive: true });
  });

  it('balances connections round-robin, and skips stopped or deregistered targets', async () => {
    const [a, b, c] = [await serve('a'), await serve('b'), await serve('c')];
    order([a, b]);
    await eventually('a,a,b,b');
    end('a');
    expect(await answers()).toBe('b,b,b,b');
    order([b, c]);
    await eventually('b,b,c,c');
  });

  it('skips a target that fails its health check, unless it is set to fail open', async () => {
    const a = await serve('a');
    const ill = { ...TCP, path: '/ill', codes: [[200, 299]] as const };
    order([a], ill);
    await eventually('nothing,nothing,nothing,nothing');
    order([a], {
      ...ill,
      codes: [
        [200, 299],
        [500, 500],
      ],
    });
    await eventually('a,a,a,a');
    order([a], ill, { asksAll: true });
    await new Promise((later) => setTimeout(later, 1_500));
    expect(await answers()).toBe('a,a,a,a');
  });

  it('closes a connection that the target closed, so that the client does not hang', async () => {
    order([await serve('a')]);
    await eventually('a,a,a,a');
    const client = connect({ port, host: '127.0.0.1', allowHalfOpen: true }).on('error', () => {});
    const say = (): Promise<unknown> =>
      new Promise((said) => client.write('GET / HTTP/1.0\r\n\r\n', (error) => said(error ?? null)));
    await say();
    await once(client.resume(), 'end');
    await expect.poll(say).toBeInstanceOf(Error);
  });

  it('evaluates listener rules for each request, even on a keep-alive connection', async () => {
    const [blue, green, red] = [await serve('blue'), await serve('green'), await serve('red')];
    order([blue, green, red]);
    await expect.poll(async () => new Set((await answers()).split(',')).size).toBe(3);
    const reply = { status: 404, type: 'text/plain', body: 'none' };
    const rules = [
      { hosts: ['*.Shop.example'], paths: ['/g?een*'], targets: [green] },
      { hosts: ['?.shop.example'], paths: [], targets: [red] },
      { hosts: [], paths: ['/[a-z].gone'], targets: [], reply },
    ];
    const config = JSON.parse(readFileSync(join(directory, 'orders'), 'utf8'));
    config.listeners[port] = { isTls: false, asksAll: true, targets: [blue], rules };
    writeFileSync(join(directory, 'orders'), JSON.stringify(config));
    await eventually('blue,blue,blue,blue');
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const get = async (host: string, path: string, body = ''): Promise<string> => {
      const method = body ? 'POST' : 'GET';
      const asked = request({ host: '127.0.0.1', port, agent, path, method, headers: { host } }).end(body);
      const [response] = await once(asked, 'response');
      return `${response.statusCode} ${await text(response)}`;
    };
    expect(await get('www.shop.example:8080', '/green/1?a=/')).toBe('200 green');
    expect(await get('a.shop.example', '/?/green')).toBe('200 red');
    expect(await get('WWW.SHOP.example', '/Green', 'a=1')).toBe('200 blue');
    expect(await get('shop.example', '/green')).toBe('200 blue');
    expect(await get('shop.example', '/[a-z].gone')).toBe('404 none');
    expect(await get('shop.example', '/b.gone')).toBe('200 blue');
    agent.destroy();
    const client = connect(port, '127.0.0.1');
    client.write('\x16\x03\x01');
    await once(client.resume(), 'end');
  });

  it('terminates TLS with its own certificate', async () => {
    order([await serve('a')], TCP, { isTls: true });
    const askByTls = async (): Promise<string> => {
      const asked = requestByTls({ host: '127.0.0.1', port, rejectUnauthorized: false, agent: false }).end();
      const [response] = await once(asked, 'response');
      return text(response);
    };
    await expect.poll(() => askByTls().catch(() => '')).toBe('a');
  });

  it('reports which targets are healthy', async () => {
    const [a, b] = [await serve('a'), await serve('b')];
    order([a, b]);
    let text = '';
    program.stdout?.on('data', (chunk) => {
      text += chunk; // a line may come in parts
    });
    const said = () => text.trim().split('\n').at(-1);
    await expect.poll(said).toBe(JSON.stringify([a, b].sort()).replace(',', ', '));
    end('a');
    await expect.poll(said).toBe(JSON.stringify([b]));
  });
});
