import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createApp } from '../../src/web/app.ts';
import { NOW } from '../cli/support/cli-context.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { createWebHarness } from './support/web-harness.ts';

describe('the API', () => {
  it('serves status files byte for byte, and does not resend unchanged ones', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus('shop', { because: 'ünï\u202e' }));
    const answer = await harness.ask('/api/clusters/shop');
    expect(await answer.text()).toBe(await readFile(join(harness.dir, 'status/shop.json'), 'utf8'));
    const headers = { 'if-none-match': answer.headers.get('etag') ?? '' };
    expect((await harness.ask('/api/clusters/shop', { headers })).status).toBe(304);
  });

  it.each(['/api/clusters/none', '/api/clusters/index', '/api/clusters/..%2Fweb-token', '/api/clusters/_source'])(
    'returns 404 for %s',
    async (path) => {
      const harness = await createWebHarness();
      await harness.show(aStatus());
      const answer = await harness.ask(path);
      expect(answer.status).toBe(404);
      expect(await answer.text(), 'it speaks of clusters, not of files').not.toContain('.json');
    },
  );

  it('reports the allowed methods of a path', async () => {
    const harness = await createWebHarness();
    const answer = await harness.ask('/api/clusters', { json: {}, as: 'ada' });
    expect([answer.status, answer.headers.get('allow')]).toEqual([405, 'GET, HEAD']);
  });

  it('serves events, and names an invalid parameter', async () => {
    const harness = await createWebHarness();
    harness.events.push({ id: 4, at: NOW, level: 'warn', code: 'SKP203', cluster: null, text: 'step is held' });
    const { events } = (await (await harness.ask('/api/events?after=3')).json()) as { events: object[] };
    expect(events).toEqual([{ ...harness.events[0], at: new Date(NOW).toISOString() }]);
    const wrong = await harness.ask('/api/events?level=loud');
    expect([wrong.status, await wrong.text()]).toEqual([400, expect.stringContaining('level')]);
  });

  it('accepts an intent, and treats a repeated id as the same intent', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus('shop'));
    const json = { kind: 'pause', id: 'night-1', reason: 'disks', until: '2026-11-22T00:00:00Z' };
    const answer = await harness.ask('/api/clusters/shop/intents', { as: 'ada', json });
    expect([answer.status, await answer.json()]).toEqual([202, { id: 'night-1' }]);
    expect(harness.left).toMatchObject([
      { cluster: 'shop', intent: { ...json, by: 'ada', until: Date.UTC(2026, 10, 22), at: harness.clock.now() } },
    ]);
  });

  it.each([
    ['a read-only token', 'shop', { as: 'eye', json: { kind: 'pause' } }, 403],
    ['an unknown cluster', 'none', { as: 'ada', json: { kind: 'pause' } }, 404],
    ['an unknown kind', 'shop', { as: 'ada', json: { kind: 'recover' } }, 400],
    ['a form, which any site can send', 'shop', { as: 'ada', form: { kind: 'pause' } }, 415],
    ['no content type', 'shop', { as: 'ada', json: { kind: 'pause' }, headers: { 'content-type': '' } }, 415],
    ['no hold to confirm', 'shop', { as: 'ada', json: { kind: 'confirm' } }, 409],
  ] as const)('refuses an intent with %s', async (_, name, options, status) => {
    const harness = await createWebHarness();
    await harness.show(aStatus('shop'));
    expect((await harness.ask(`/api/clusters/${name}/intents`, options)).status).toBe(status);
    expect(harness.left).toEqual([]);
  });

  it('lists exactly its routes in its OpenAPI document', async () => {
    const harness = await createWebHarness();
    const { paths } = (await (await harness.ask('/api/openapi.json')).json()) as { paths: Record<string, object> };
    const told = Object.entries(paths).flatMap(([path, methods]) => Object.keys(methods).map((m) => `${m} ${path}`));
    const routes = createApp(harness.needs).routes.filter(({ path }) => path.startsWith('/api/'));
    const real = routes.map(({ method, path }) => `${method.toLowerCase()} ${path.replace(/:(\w+)/g, '{$1}')}`);
    expect(told.sort()).toEqual([...new Set(real)].sort());
  });
});
