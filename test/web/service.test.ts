import { describe, expect, it, vi } from 'vitest';
import { fail, ok } from '../../src/base/result.ts';
import type { Services } from '../../src/providers/services.ts';
import { MAX_LOG_READERS } from '../../src/web/service/api.ts';
import { logsSchema, serviceSchema } from '../../src/web/service/api-schema.ts';
import { put } from '../cli/support/status-builder.ts';
import { failing } from '../operations/services/support/stack-cluster.ts';
import { createServiceHarness } from './support/service-harness.ts';

const WEB = { web: { image: 'web:1', deploy: { replicas: 2 } } };
const PAGE = '/clusters/demo/services/shop_web';
const API = `/api${PAGE}`;
const ADA = { as: 'ada' } as const;
const SECRET = 'password authentication failed';

type CliHarness = Awaited<ReturnType<typeof createServiceHarness>>;

const formOf = async (harness: CliHarness): Promise<Record<string, string>> =>
  Object.fromEntries(
    [...(await harness.html(PAGE, ADA)).matchAll(/<input type="hidden" name="(\w+)" value="([^"]*)"/g)].map((match) =>
      match.slice(1),
    ),
  );

describe("a service's page", () => {
  it('opens on the cause, the next step and the last lines of the failed task', async () => {
    const harness = await createServiceHarness({ web: failing('fails') });
    const text = await harness.text(PAGE, ADA);
    expect(text).toMatch(new RegExp(`shop_web ✗ Down .*exits with code 1.*Next step: .*${SECRET}.* Image .* Tasks`));
    expect((await harness.ask(PAGE, ADA)).headers.get('cache-control')).toBe('no-store');
  });

  it.each([
    ['a local client without a token', {}],
    ['a view token', { as: 'eye' }],
    ['a proxy that names no user', { as: 'proxy' }],
  ] as const)('shows the cause but no log text to %s, even after an operator has opened it', async (_, viewer) => {
    const harness = await createServiceHarness({ web: failing('fails') });
    expect(await harness.text(PAGE, ADA)).toContain(SECRET);
    expect(await harness.text(PAGE, viewer)).toMatch(/exits with code 1.*Enter an act token/);
    for (const path of [PAGE, API, '/', '/history?all', '/api/clusters/demo'])
      expect(await harness.html(path, viewer)).not.toContain(SECRET);
    for (const path of [`${API}/logs`, `${API}/logs/stream`])
      expect((await harness.ask(path, viewer)).status).toBe('as' in viewer ? 403 : 401);
  });

  it('shows log text as text, and offers no command from it', async () => {
    const text = '<script>alert(1)</script> \u001b]0;title\u0007 docker system prune';
    const harness = await createServiceHarness({ web: failing('fails') }, (services) => ({
      ...services,
      async logs(_cluster, _container, _query, onEntries) {
        await onEntries([{ at: 0, stream: 'stderr', text }]);
        return ok(undefined);
      },
    }));
    expect(await harness.html(PAGE, ADA)).toContain(
      '&lt;script&gt;alert(1)&lt;/script&gt; \\x1b]0;title\\x07 docker system prune',
    );
  });

  it('shows the declared and the running image, and the usage once it is sampled', async () => {
    const harness = await createServiceHarness(WEB);
    expect(await harness.text(PAGE)).toContain('Declared web:1 Running web:1');
    await harness.cluster.clock.settle();
    expect(await harness.text(PAGE)).toMatch(/Running shop_web\.1 .* [\d.]+% \d+ MiB/);
  });

  it('shows the last known state while the swarm is slow, and says so when it fails', async () => {
    let respond: (() => void) | undefined;
    const inspect: Services['inspect'] = () =>
      new Promise((resolve) => {
        respond = () => resolve(fail({ kind: 'no-leader', detail: 'no leader' }));
      });
    const harness = await createServiceHarness(WEB, (services) => ({ ...services, inspect }));
    const slow = harness.text(PAGE, ADA);
    await vi.waitFor(() => expect(respond).toBeDefined());
    await harness.cluster.clock.step(2_000);
    expect(await slow).toContain('Waiting for the swarm to respond');
    respond?.();
    await harness.cluster.clock.settle();
    expect(await harness.text(PAGE, ADA)).toMatch(/Unknown .*cannot be restarted now.*The swarm cannot be queried/);
  });

  it('queries the swarm once for many viewers, and never for a name that the status does not list', async () => {
    const inspect = vi.fn<Services['inspect']>();
    const harness = await createServiceHarness(WEB, (services) => ({
      ...services,
      inspect: inspect.mockImplementation(services.inspect),
    }));
    await Promise.all(Array.from({ length: 10 }, () => harness.html(PAGE)));
    for (const path of [
      '/clusters/demo/services/other',
      '/api/clusters/demo/services/..%2Fnodes',
      '/clusters/x/services/shop_web',
    ])
      expect((await harness.ask(path, ADA)).status).toBe(404);
    expect(inspect).toHaveBeenCalledOnce();
  });
});

describe('the restart button', () => {
  it('restarts once for a double submission, and reports success only after the new tasks have run', async () => {
    const harness = await createServiceHarness(WEB);
    const form = await formOf(harness);
    const submit = async () => (await harness.ask(`${PAGE}/restart`, { ...ADA, form })).status;
    expect(await Promise.all([submit(), submit()])).toEqual([303, 303]);
    expect(await harness.text(PAGE)).toContain('Restarting:');
    expect(harness.told).toEqual(['SKP507']);
    expect((await harness.ask(`${API}/restart`, { ...ADA, json: {} })).status).toBe(409);
    await harness.cluster.reconcileFor(40_000, 500);
    expect(await harness.text(PAGE)).toContain('Restarted: 2 new tasks running. Requested by ada');
    expect(await submit()).toBe(303);
    expect((await harness.cluster.service('shop_web')).forceUpdate).toBe(1);
    expect(harness.told).toEqual(['SKP507', 'SKP508']);
  });

  it('reports a failed restart with its cause', async () => {
    const harness = await createServiceHarness({ web: failing('out-of-memory') });
    expect((await harness.ask(`${API}/restart`, { ...ADA, json: {} })).status).toBe(202);
    await harness.cluster.reconcileFor(40_000, 500);
    expect(await harness.text(PAGE)).toMatch(/The restart failed: [^.]*out of memory/);
    expect(harness.told).toEqual(['SKP507', 'SKP509']);
  });

  it('restarts nothing without an act token and its form key', async () => {
    const harness = await createServiceHarness(WEB);
    const form = await formOf(harness);
    const attempts = [
      [PAGE, { form: { ...form, key: '' } }, 403],
      [PAGE, { as: 'eye', form }, 403],
      [PAGE, { ...ADA, form: { ...form, key: '' } }, 403],
      [PAGE, { ...ADA, form: { ...form, request: '' } }, 400],
      [API, { as: 'eye', json: {} }, 403],
      [API, { ...ADA, form }, 415],
      [API, { ...ADA, json: { force: true } }, 400],
    ] as const;
    for (const [path, options, status] of attempts)
      expect((await harness.ask(`${path}/restart`, options)).status).toBe(status);
    expect((await harness.cluster.service('shop_web')).forceUpdate).toBe(0);
  });

  it('refuses a job', async () => {
    const harness = await createServiceHarness({ web: { image: 'web:1', deploy: { mode: 'replicated-job' } } });
    expect(await harness.text(PAGE, ADA)).toContain('shop_web is a job');
    expect((await harness.ask(`${API}/restart`, { ...ADA, json: {} })).status).toBe(409);
  });
});

describe('the service API', () => {
  it('returns details and filtered logs in their documented formats', async () => {
    const harness = await createServiceHarness({ ...WEB, api: failing('out-of-memory') });
    const json = async (path: string) => (await harness.ask(path, ADA)).json();
    expect(serviceSchema.parse(await json('/api/clusters/demo/services/shop_api'))).toMatchObject({
      health: 'Down',
      cause: { reason: 'OutOfMemory' },
      tasks: [{ exitCode: 137, oomKilled: true, usage: null }],
    });
    const { lines } = logsSchema.parse(await json(`${API}/logs?filter=LISTENING`));
    expect(lines.map(({ task }) => task).sort()).toEqual(['shop_web.1', 'shop_web.2']);
    expect((await harness.ask(`${API}/logs?tail=1001`, ADA)).status).toBe(400);
  });

  it('shares its queries among clients and with the page, and still returns the usage at once', async () => {
    const [inspect, usage] = [vi.fn<Services['inspect']>(), vi.fn<Services['usage']>()];
    const harness = await createServiceHarness(WEB, (services) => ({
      ...services,
      inspect: inspect.mockImplementation(services.inspect),
      usage: usage.mockImplementation(services.usage),
    }));
    const read = async () => serviceSchema.parse(await (await harness.ask(API)).json());
    expect((await read()).tasks.map((task) => task.usage !== null)).toEqual([true, true]);
    const samples = usage.mock.calls.length;
    await Promise.all([read(), read(), harness.html(PAGE)]);
    expect([inspect.mock.calls.length, usage.mock.calls.length]).toEqual([1, samples]);
    await harness.cluster.clock.step(5_000);
    await Promise.all([read(), read()]);
    expect([inspect.mock.calls.length, usage.mock.calls.length]).toEqual([2, 2 * samples]);
  });

  it('follows logs until the token is revoked', async () => {
    const harness = await createServiceHarness(WEB);
    const body = (await harness.ask(`${API}/logs/stream?tail=0`, ADA)).text();
    await harness.cluster.clock.step(4_000);
    await put(harness.dir, 'web-token', '');
    const events = await harness.cluster.during(body, { reconcile: false });
    expect(events).toMatch(/event: lines\ndata: .*GET.*event: end\ndata: .*no longer has the act permission/s);
  });

  it('limits the number of log readers, and frees the slots of those that disconnect or stall', async () => {
    const harness = await createServiceHarness(WEB);
    const open = () => harness.ask(`${API}/logs/stream`, ADA);
    const streams = await Promise.all(Array.from({ length: MAX_LOG_READERS }, open));
    expect((await open()).status).toBe(429);
    expect((await harness.ask(`${API}/logs`, ADA)).status).toBe(429);
    await streams[0]?.body?.cancel();
    await harness.cluster.clock.settle();
    expect((await open()).status).toBe(200);
    expect((await open()).status).toBe(429);
    for (let i = 0; i < 20; i++) await harness.cluster.clock.step(2_000);
    expect((await harness.ask(`${API}/logs`, ADA)).status).toBe(200);
  });
});
