import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { caddyConfigOf, targetOf } from '../../../src/controller/sites/caddy-config.ts';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';
import {
  isBehindPendingRoute,
  type RouteStatus,
  stackRoutesOf,
  unreadyRouteOf,
} from '../../../src/model/sites/route.ts';
import { aSwarm, issue, MINUTE } from './fake-swarm.ts';

const SHOP = { host: 'shop.test', service: 'web', port: 80 };
const API = { ...SHOP, path: '/api', port: 3000 };
const WITH_WWW = { ...SHOP, redirectFrom: ['www.test'] };
type Declared = NonNullable<Parameters<typeof stackRoutesOf>[0]['routes']>;
const routesOf = (...routes: Declared) => stackRoutesOf({ name: 'shop', routes });

function aSite() {
  const swarm = aSwarm();
  const run = (routes: ReturnType<typeof routesOf>, more = {}) => swarm.run(5 * MINUTE, MINUTE, { routes, ...more });
  const targets = () => Object.fromEntries([...swarm.served().routes].map(([name, route]) => [name, targetOf(route)]));
  return { ...swarm, run, targets };
}

describe('paths and redirects', () => {
  it('cost one certificate for each host, and then no write', async () => {
    const { run, world, targets } = aSite();
    const routes = routesOf(WITH_WWW, { ...API, stripPath: true });
    expect(await run(routes)).toMatchObject(Array(3).fill({ state: 'Configured' }));
    expect(targets()).toEqual({
      'shop.test': 'shop_web:80',
      'shop.test/api': 'shop_web:3000 without /api',
      'www.test': 'https://shop.test/',
    });
    const { writes } = world;
    await run(routes);
    expect([world.orders.map(({ host }) => host), world.writes]).toEqual([['shop.test', 'www.test'], writes]);
  });

  it("store a host's own certificate once", async () => {
    const { run, world, lists } = aSite();
    const pem = await issue('shop.test', world.now);
    const routes = routesOf(...[SHOP, API].map((route) => ({ ...route, certificate: 'own.pem' })));
    await run(routes, { acme: undefined, readFile: async () => ok(pem) });
    expect(lists.secrets).toHaveLength(1);
  });
});

describe('the path /api', () => {
  const certificate = { secret: { id: 'id', name: 'shop' }, fingerprint: 'ab' };
  const routes = [
    { ...certificate, host: 'shop.test', upstream: 'shop_web:80' },
    { ...certificate, host: 'shop.test', path: '/api', upstream: 'shop_api:80' },
  ];
  interface Route {
    readonly match?: readonly { readonly path?: readonly string[] }[];
    readonly handle: readonly { readonly upstreams?: readonly { readonly dial: string }[] }[];
  }

  /** Caddy takes the first route that matches. A path matches exactly, or as a prefix if it ends with `*`. */
  function upstreamOf(requested: string): string | undefined {
    const shutdown = { drainS: 0, graceS: 0 };
    const config = caddyConfigOf({ routes, acme: null, trustedProxies: [], shutdown, reload: null });
    const written: readonly Route[] = JSON.parse(config).apps.http.servers.https.routes;
    const matches = (path: string) =>
      path.endsWith('*') ? requested.startsWith(path.slice(0, -1)) : requested === path;
    return written
      .filter(({ match }) => match?.[0]?.path?.some(matches) ?? true)
      .flatMap(({ handle }) => handle.flatMap(({ upstreams = [] }) => upstreams))[0]?.dial;
  }

  it('takes the requests for itself and below it, but not those for /apiary', () => {
    expect(['/api', '/api/', '/api/orders'].map(upstreamOf)).toEqual(Array(3).fill('shop_api:80'));
    expect(['/', '/apiary'].map(upstreamOf)).toEqual(Array(2).fill('shop_web:80'));
  });

  // Caddy continues after a subroute that has not responded, and the next route redirects the host to HTTPS.
  it('leaves the rest of its host with 404 behind a proxy that terminates TLS, and not in a redirect loop', () => {
    const inputs = { acme: null, trustedProxies: ['10.0.0.1'], shutdown: { drainS: 0, graceS: 0 }, reload: null };
    const { http } = JSON.parse(caddyConfigOf({ ...inputs, routes: routes.slice(1) })).apps.http.servers;
    const trusted = http.routes.find(({ match }: Route) => match?.some((matcher) => 'remote_ip' in matcher));
    expect(trusted.handle[0].routes.at(-1)).toEqual({ handle: [{ handler: 'static_response', status_code: 404 }] });
  });
});

describe('a new path', () => {
  it('takes no request from its host until its service runs the current files', async () => {
    const { run, targets } = aSite();
    await run(routesOf(SHOP));
    const frozen = routesOf(SHOP, API).map((route) => ({ ...route, isFrozen: true as const }));
    expect([await run(frozen), targets()]).toEqual([
      [expect.objectContaining({ state: 'Configured' }), expect.objectContaining({ state: 'Pending', path: '/api' })],
      { 'shop.test': 'shop_web:80' },
    ]);
    await run(routesOf(SHOP, API));
    expect(targets()['shop.test/api']).toBe('shop_web:3000');
  });

  it('names the service for which it waits', async () => {
    const { run } = aSite();
    await run(routesOf(SHOP));
    const [, path] = await run(routesOf(SHOP, API).map((route) => ({ ...route, isFrozen: true as const })));
    expect(path?.because).toContain("until shop_web runs the stack's current files");
  });

  it.each([
    ['https://shop.test/', false],
    ['https://shop.test/apix', false],
    ['https://shop.test/api', true],
    ['https://shop.test/API/health', true],
  ])('that is pending hides the check of %s: %s', (url, isHidden) => {
    const status = (route: object, state: string) => ({ ...route, state }) as RouteStatus;
    expect(isBehindPendingRoute({ url }, [status(SHOP, 'Configured'), status(API, 'Pending')])).toBe(isHidden);
    expect(isBehindPendingRoute({ url }, [status(SHOP, 'Pending'), status(API, 'Configured')])).toBe(!isHidden);
  });
});

describe('a redirect', () => {
  const withoutWww = { selfCheck: async (host: string) => (host === 'www.test' ? { isDns: true, message: '' } : null) };
  const swapped = routesOf({ ...SHOP, host: 'www.test', redirectFrom: ['shop.test'] });

  it('without a DNS record fails no deployment', async () => {
    const routes = await aSite().run(routesOf(WITH_WWW), withoutWww);
    expect([routes[1]?.problem, unreadyRouteOf(routes)]).toEqual(['DnsRecordMissing', undefined]);
  });

  it('replaces a working site only once its target has a certificate', async () => {
    const { run, targets } = aSite();
    await run(routesOf(SHOP));
    expect([unreadyRouteOf(await run(swapped, withoutWww)), targets()]).toEqual([
      undefined,
      { 'shop.test': 'shop_web:80' },
    ]);
    await run(swapped);
    expect(targets()).toEqual({ 'shop.test': 'https://www.test/', 'www.test': 'shop_web:80' });
  });

  it.each([{ port: 81 }, { service: 'app' }])(
    'replaces a working site only once the release with %j runs',
    async (change) => {
      const { run, targets, lists } = aSite();
      await run(routesOf(SHOP));
      const routes = routesOf({ ...SHOP, ...change, host: 'www.test', redirectFrom: ['shop.test'] });
      const statuses = await run(routes.map((route) => ({ ...route, isFrozen: true })));
      expect([targets()['shop.test'], unreadyRouteOf(statuses)?.hasFailed]).toEqual(['shop_web:80', false]);
      lists.services?.push({ ID: 'app', Spec: { Name: 'shop_app', TaskTemplate: { Networks: [{ Target: 'net' }] } } });
      expect([unreadyRouteOf(await run(routes)), targets()['shop.test']]).toEqual([undefined, 'https://www.test/']);
    },
  );

  it.each([
    [{ port: 81 }, 'shop_web', 'shop_web:81'],
    [{ service: 'app' }, 'shop_app', 'shop_app:80'],
  ])(
    'keeps the site working after a release with %j while its target has no certificate',
    async (change, Name, target) => {
      const { run, targets, serviceNamed } = aSite();
      await run(routesOf(SHOP));
      Object.assign(serviceNamed('shop_web')?.Spec ?? {}, { Name });
      const routes = routesOf({ ...SHOP, ...change, host: 'www.test', redirectFrom: ['shop.test'] });
      expect([unreadyRouteOf(await run(routes, withoutWww)), targets()]).toEqual([undefined, { 'shop.test': target }]);
    },
  );

  it('forms no loop while its two names are swapped during a release', async () => {
    const { run, targets } = aSite();
    await run(routesOf(WITH_WWW));
    await run(swapped.map((route) => ({ ...route, isFrozen: true })));
    expect(targets()).toEqual({ 'shop.test': 'shop_web:80', 'www.test': 'https://shop.test/' });
  });
});

it.each([
  ['www.test', { ...SHOP, host: 'www.test' }],
  ['shop.test/hook', { ...SHOP, path: '/hook' }],
])('%s, which replaces the route of its site during a release, is served with one reload', async (name, route) => {
  const { run, targets, events } = aSite();
  await run(routesOf(WITH_WWW));
  events.length = 0;
  await run(routesOf(route).map((one) => ({ ...one, isFrozen: true })));
  expect([targets(), events]).toEqual([{ [name]: 'shop_web:80' }, [expect.stringContaining('proxy reloads')]]);
});

it('a path leaves a service that a partial rollback has removed, although its next one has another release', async () => {
  const { run, targets, lists } = aSite();
  lists.services?.push({ ID: 'api', Spec: { Name: 'shop_api', TaskTemplate: { Networks: [{ Target: 'net' }] } } });
  await run(routesOf(SHOP, { ...API, service: 'api' }));
  lists.services = lists.services?.filter(({ ID }) => ID !== 'api') ?? [];
  await run(routesOf(SHOP, { ...SHOP, path: '/api' }).map((route) => ({ ...route, isFrozen: true })));
  expect(targets()['shop.test/api']).toBe('shop_web:80');
});

describe('a spec', () => {
  function errorsOf(...stacks: readonly (readonly object[])[]): string {
    const spec = {
      ...{ provider: 'simulated', managers: { count: 1 }, https: { acme: { email: 'ops@shop.test' } } },
      stacks: stacks.map((routes, index) => ({ name: `s${index}`, compose: ['shop.yaml'], routes })),
    };
    const text = JSON.stringify({ apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: 'prod' }, spec });
    return JSON.stringify(parseFile('prod.yaml', text).documents.flatMap(({ errors }) => errors));
  }
  const hosts = Array.from({ length: 50 }, (_, index) => `h${index}.test`);

  it('may have several paths and redirects for a host', () => {
    expect(errorsOf([WITH_WWW, { ...API, stripPath: true }, { ...API, path: '/.well-known/v1.2_~-' }])).toBe('[]');
  });

  it.each<[string, ...object[][]]>([
    ...['/', 'api', '/api/', '/api/*', '/a//b', '/..', '/a/./b', '/{env.A}', '/{{secret `a`}}', '/a%2f'].map(
      (path): [string, object[]] => ['a path such as /api', [{ ...SHOP, path }]],
    ),
    ['challenges', [{ ...SHOP, path: '/.well-known/ACME-challenge/a' }]],
    ['stripPath requires path', [{ ...SHOP, stripPath: true }]],
    ['a redirect leads to a whole host', [{ ...API, redirectFrom: ['www.test'] }]],
    ['a domain name', [{ ...SHOP, redirectFrom: ['{env.A}.test'] }]],
    ['duplicate', [API, { ...API, path: '/API' }]],
    ['duplicate', [SHOP], [API]],
    ['duplicate', [WITH_WWW, { ...API, host: 'www.test' }]],
    ['duplicate', [{ ...SHOP, redirectFrom: ['shop.test'] }]],
    ['the same certificate', [SHOP, { ...API, certificate: 'own.pem' }]],
    ['too many hosts', [{ ...SHOP, redirectFrom: hosts }]],
  ])('is refused with "%s" for %j', (message, ...stacks) => {
    expect(errorsOf(...stacks)).toContain(message);
  });
});
