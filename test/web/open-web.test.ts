import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import { afterEach, describe, expect, it } from 'vitest';
import { openWeb, type Web } from '../../src/web/open-web.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { createWebHarness, TOKENS, type WebHarness } from './support/web-harness.ts';

describe('the web server', () => {
  const open: Web[] = [];
  async function serve({ needs }: WebHarness, port = 0): Promise<Web | null> {
    const web = await openWeb({ host: '127.0.0.1', port }, needs, 'ada');
    if (web) open.push(web);
    return web;
  }
  afterEach(async () => {
    for (const web of open.splice(0)) await web.close();
  });

  it('responds to the health check', async () => {
    const web = await serve(await createWebHarness());
    expect(await (await fetch(`${web?.url}healthz`)).text()).toBe('ok\n');
  });

  it('handles a body of any length, including a chunked one, and refuses one that it does not need', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus());
    const web = await serve(harness);
    const send = async (method: string, path: string, chunks: readonly string[]) => {
      const headers = { authorization: `Bearer ${TOKENS.ada}`, 'content-type': 'application/json' };
      const request = httpRequest(`${web?.url}${path}`, { method, headers });
      for (const chunk of chunks) request.write(chunk);
      request.end();
      const [{ statusCode }] = await once(request, 'response');
      return statusCode;
    };
    const intents = 'api/clusters/demo/intents';
    expect(await send('POST', intents, ['{"kind": ', '"pause"}'])).toBe(202);
    expect(await send('POST', intents, [])).toBe(400);
    expect(await send('POST', intents, ['x'.repeat(10_000), 'x'.repeat(10_000)])).toBe(413);
    for (const method of ['PUT', 'PATCH', 'DELETE'])
      for (const path of ['', 'clusters/demo', 'api/clusters', intents])
        expect(await send(method, path, method === 'PUT' ? ['a', 'b'] : [])).toBe(405);
    expect(harness.told).toEqual(['SKP502']);
  });

  it('emits a warning when its port is in use', async () => {
    const harness = await createWebHarness();
    const first = await serve(harness);
    expect(await serve(harness, Number(new URL(first?.url ?? '').port))).toBeNull();
    expect(harness.told).toEqual(['SKP502', 'SKP503']);
  });
});
