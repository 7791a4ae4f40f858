import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { createHttpChecks, declaredChecksOf } from '../../../src/controller/sites/http-checks.ts';
import { isChecked } from '../../../src/controller/sites/observe-sites.ts';
import { httpChecksSchema } from '../../../src/model/cluster-spec/http-checks-schema.ts';
import type { ClusterSpec } from '../../../src/model/cluster-spec/schema.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { isoTime } from '../../../src/model/iso-time.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { aReleaseCluster } from '../plan/stacks/release-cluster.ts';
import { aSiteCluster, URL } from './site-cluster.ts';

async function serve(listener: RequestListener) {
  const server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const close = () => void server.close().closeAllConnections();
  onTestFinished(close);
  return { origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close };
}

async function resultOf(check: object) {
  const checks = createHttpChecks(systemClock);
  const targets = declaredChecksOf({ spec: { stacks: [{ name: 'shop', httpChecks: [check] }] } } as ClusterSpec);
  const { signal } = new AbortController();
  const observe = () => checks.observe('demo' as ClusterName, targets, [], signal)[0];
  await new Promise((resolve) => {
    checks.hints(resolve, signal);
    observe();
  });
  const result = observe();
  await checks.close();
  return result;
}

describe('an HTTP check', () => {
  it.each([
    [200, undefined, 'Passing'],
    [302, undefined, 'Passing'],
    [400, undefined, 'Failing'],
    [401, 401, 'Passing'],
    [200, 401, 'Failing'],
  ])('that gets %s and expects %s is %s', async (code, status, state) => {
    const { origin } = await serve((_, response) => void response.writeHead(code, { location: '/' }).end());
    expect(await resultOf({ url: origin, status })).toMatchObject({ state, responseMs: expect.any(Number) });
  });

  it('sends its query, but reports neither that nor the body, for which it does not wait', async () => {
    const paths: unknown[] = [];
    const { origin } = await serve((request, response) => {
      paths.push(request.url);
      response.writeHead(500, 'SECRET').write('SECRET');
    });
    const result = await resultOf({ url: `${origin}/up?token=SECRET` });
    expect([paths, result?.state, result?.url]).toEqual([['/up?token=SECRET'], 'Failing', `${origin}/up`]);
    expect(JSON.stringify(result)).not.toContain('SECRET');
  });

  it('tells a refused connection from an error response', async () => {
    const { origin, close } = await serve(() => {});
    close();
    expect(await resultOf({ url: origin })).toMatchObject({
      state: 'Unreachable',
      because: expect.stringContaining('refused'),
    });
  });

  it.each([[['ftp://shop.test/']], [['https://me:pw@shop.test/']], [['https://shop.test?a', 'https://shop.test/?b']]])(
    'is refused for %j',
    (urls) => expect(httpChecksSchema.safeParse(urls.map((url) => ({ url }))).success).toBe(false),
  );
});

describe('a controller', () => {
  it('sends no request for a simulated cluster', async () => {
    let requests = 0;
    const { origin } = await serve(() => void requests++);
    const cluster = await aReleaseCluster({ httpChecks: [{ url: origin }] });
    Object.assign(cluster.sim.ports, { httpChecks: createHttpChecks(cluster.clock) });
    await cluster.deploy({ web: { image: 'web:1' } }, 120_000);
    expect([cluster.stack()?.state, cluster.status().httpChecks, requests]).toEqual(['Healthy', undefined, 0]);
  });

  it('reports a site that hangs, also directly after a restart, and skep wait does not succeed meanwhile', async () => {
    const cluster = await aSiteCluster();
    const wait = () => cluster.skep('wait', 'demo', '--for', 'Deployed', '--timeout', '2s');
    await cluster.deploy({ web: { image: 'web:1' } }, 120_000);
    expect(await wait()).toMatchObject({ code: 0 });
    // The harness does not receive the hint that a check has changed.
    cluster.sim.hooks.reconcilesIdly = true;
    cluster.site.hangs = true;
    await cluster.reconcileFor(24_000);
    await cluster.restart();
    await cluster.reconcileFor(2_000);
    expect(cluster.status().httpChecks).toMatchObject([{ url: URL, state: 'Unreachable' }]);
    expect(cluster.status().conditions).toContainEqual(
      expect.objectContaining({ type: 'Healthy', reason: 'SiteDown' }),
    );
    expect((await wait()).code).not.toBe(0);
    expect((await cluster.skep('status', 'demo')).stdout).toContain(`✗ site ${URL}  Unreachable`);
  });
});

describe("a route's check", () => {
  const route = { stack: 'shop', host: 'shop.test', service: 'shop_web', state: 'Pending', because: '' } as const;
  const previously = (state: 'Passing' | 'Failing') => ({
    httpChecks: [{ stack: 'shop', url: URL, route: true, state, because: '', since: '2026-01-01T00:00:00Z' } as const],
  });

  it.each([
    ['settle', 2],
    ['watch', 1],
  ])('is repeated early, but not in a loop, only while a deployment settles (%s)', async (phase, expected) => {
    const clock = createFakeClock();
    const [checks, cluster, since] = [createHttpChecks(clock), 'demo' as ClusterName, isoTime(clock.now())];
    const probe = vi.fn(async () => ({ status: 200 }));
    const target = { stack: 'shop', url: URL, route: true, key: '', probe, rejects: () => null } as const;
    const stacks = [{ name: 'shop', since, state: 'Deploying', deployment: { phase } }];
    for (const ms of [0, 3_000, 0, 0, 0]) {
      const httpChecks = checks.observe(cluster, [target], [], AbortSignal.any([]));
      if (httpChecks[0]?.checkedAt) checks.refresh(cluster, { stacks, httpChecks } as never);
      await clock.settle();
      await clock.step(ms);
    }
    await checks.close();
    expect(probe).toHaveBeenCalledTimes(expected);
  });

  it('starts once the proxy has the route', () => {
    expect([isChecked(route), isChecked({ ...route, state: 'Configured' })]).toEqual([false, true]);
  });

  it.each([
    ['its service is removed', {}, [true, true]],
    ['the update of the proxy is paused', { state: 'Failed', problem: 'RouteRefused' }, [true, true]],
    ['the route moves to another service', { service: 'shop_app' }, [true, true]],
    ['a new swarm gets no certificate', { state: 'Failed', problem: 'DnsRecordMissing' }, [false, false]],
  ] as const)('continues only as long as its result matters, when %s', (_, change, expected) => {
    const changed = { ...route, ...change };
    expect([isChecked(changed, previously('Passing')), isChecked(changed, previously('Failing'))]).toEqual(expected);
  });
});
