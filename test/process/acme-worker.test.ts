import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Worker } from 'node:worker_threads';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createAcmeLoader } from '../../src/controller/sites/acme-worker.ts';
import { generateKey } from '../../src/controller/sites/certificates.ts';

const THREAD = new URL('../../dist/bundle/acme-worker-thread.js', import.meta.url);
const NEVER = new AbortController().signal;

async function anAuthority(respond: RequestListener, idleMs = 60_000) {
  const server = createServer(respond);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const threads: Worker[] = [];
  onTestFinished(async () => {
    server.close().closeAllConnections();
    await Promise.all(threads.map((thread) => thread.terminate()));
  });
  const load = createAcmeLoader(() => {
    const thread = new Worker(THREAD);
    threads.push(thread);
    return thread;
  }, idleMs);
  const directory = `http://127.0.0.1:${(server.address() as AddressInfo).port}/dir`;
  const account = { directory, email: 'ops@shop.test', key: generateKey() };
  const order = async (signal = NEVER) => (await load()).orderCertificate('shop.test', account, signal);
  return { server, threads, order };
}

const refuse: RequestListener = (_, response) => response.writeHead(429, { 'retry-after': '600' }).end('{}');
const REFUSED = { ok: false, problem: { retryAfter: '600' } };

describe('the ACME thread', () => {
  it('runs simultaneous orders, and returns the result of each', async () => {
    const { threads, order } = await anAuthority(refuse);
    expect(await Promise.all([order(), order()])).toMatchObject([REFUSED, REFUSED]);
    expect(threads).toHaveLength(1);
  });

  it('ends after its last order, and starts again for the next', async () => {
    const { threads, order } = await anAuthority(refuse, 10);
    await order();
    await expect.poll(() => threads[0]?.threadId).toBe(-1);
    expect(await order()).toMatchObject(REFUSED);
  });

  it('closes the connection of an order that is aborted', async () => {
    const { server, order } = await anAuthority(() => {});
    const aborter = new AbortController();
    const result = order(aborter.signal);
    const [request] = await once(server, 'request');
    aborter.abort();
    await expect(result).rejects.toThrow('aborted');
    await expect.poll(() => request.socket.destroyed).toBe(true);
  });

  it('fails an order if it crashes', async () => {
    const { server, threads, order } = await anAuthority(() => {});
    const result = order();
    await once(server, 'request');
    await threads[0]?.terminate();
    expect(await result).toMatchObject({ ok: false, problem: { message: expect.stringContaining('crashed') } });
  });

  it('rejects the load if it cannot start', async () => {
    await expect(createAcmeLoader(() => new Worker('throw new Error("no")', { eval: true }))()).rejects.toThrow('no');
  });
});
