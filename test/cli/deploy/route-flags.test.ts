import { describe, expect, it } from 'vitest';
import { type DeclaredRoutes, routesWith } from '../../../src/operations/deploy/route-flags.ts';
import { assertRoutesFit } from '../../../src/operations/deploy/routes.ts';
import { aSpec } from '../../support/planner/builders.ts';

const SHOP = { host: 'shop.test', service: 'web', port: 80 };
const API = { host: 'shop.test', path: '/api', service: 'api', port: 3000 };
const WITH_WWW = { ...SHOP, redirectFrom: ['www.shop.test'] };

describe('--route', () => {
  it.each<[string, DeclaredRoutes, string[], DeclaredRoutes]>([
    ['adds a redirect before its target', [], ['www.shop.test=shop.test', 'shop.test=web:80'], [WITH_WWW]],
    ['changes nothing when it is repeated', [WITH_WWW], ['www.shop.test=shop.test', 'shop.test=web:80'], [WITH_WWW]],
    [
      'turns a route into a redirect',
      [SHOP, { ...SHOP, host: 'www.shop.test' }],
      ['www.shop.test=shop.test'],
      [WITH_WWW],
    ],
    [
      'swaps a host and its redirect, which the other redirects follow',
      [{ ...SHOP, redirectFrom: ['www.shop.test', 'old.test'] }],
      ['shop.test=www.shop.test', 'www.shop.test=web:80'],
      [{ ...SHOP, host: 'www.shop.test', redirectFrom: ['shop.test', 'old.test'] }],
    ],
    [
      "adds a path with its host's certificate",
      [{ ...SHOP, certificate: 'own.pem' }],
      ['shop.test/api=api:3000'],
      [SHOP, API].map((route) => ({ ...route, certificate: 'own.pem' })),
    ],
    [
      'changes the port of one path, and keeps stripPath',
      [SHOP, { ...API, stripPath: true }],
      ['shop.test/api=api:3001'],
      [SHOP, { ...API, stripPath: true, port: 3001 }],
    ],
    [
      'converts international names, capitals and a final dot',
      [],
      ['Bücher.test.=web:80', 'WWW.bücher.test=bücher.test'],
      [{ ...SHOP, host: 'xn--bcher-kva.test', redirectFrom: ['www.xn--bcher-kva.test'] }],
    ],
  ])('%s', (_, existing, routes, expected) => {
    expect(routesWith(existing, { routes })).toEqual(expected);
  });

  it('moves a site and its redirect to another host with the flags in any order, and when they are repeated', () => {
    const flags = ['www.shop.test=shop.test', 'shop.test=new.test', 'new.test=web:80'];
    const moved = [{ ...SHOP, host: 'new.test', redirectFrom: ['shop.test', 'www.shop.test'] }];
    for (const existing of [[WITH_WWW], moved])
      for (const routes of [flags, flags.toReversed()]) expect(routesWith(existing, { routes })).toEqual(moved);
  });

  it.each([
    ['*.shop.test=web:80', 'once for each name'],
    ['{env.HOME}.test=web:80', 'the host must be'],
    ['a｛b.test=web:80', 'the host must be'],
    ['a.test?x=web:80', 'is not HOST=SERVICE:PORT|the host must be'],
    ['a.test#x=web:80', 'the host must be'],
    ['shop.test/{{secret}}=web:80', 'the path must be'],
    ['shop.test/a/../b=web:80', 'the path must be'],
    ['shop.test/api/*=web:80', 'the path must be'],
    ['shop.test/.well-known/acme-challenge=web:80', 'challenges'],
    ['www.shop.test/api=api:3000', '--remove-route www.shop.test'],
    ['shop.test/old=shop.test', 'only a whole host'],
    ['shop.test=shop.test', 'itself'],
    ['new.test=missing.test', 'no route for missing.test'],
    ['shop.test=www.shop.test', 'Add --route www.shop.test=SERVICE:PORT'],
    ['shop.test=other.test', '--remove-route shop.test/api'],
  ])('refuses %s', (text, message) => {
    const existing = [WITH_WWW, API, { ...SHOP, host: 'other.test' }];
    expect(() => routesWith(existing, { routes: [text] })).toThrow(new RegExp(message));
  });
});

it.each([
  ['www.shop.test', [SHOP, API]],
  ['shop.test/api', [WITH_WWW]],
  ['Shop.test', [API]],
])('--remove-route %s removes only that route, with its redirects', (name, expected) => {
  expect(routesWith([WITH_WWW, API], { removedRoutes: [name] })).toEqual(expected);
});

describe("beside another stack's routes", () => {
  const https = { acme: { email: 'ops@shop.test' } };
  const spec = aSpec({ spec: { https, stacks: [{ name: 'shop', compose: ['shop.yaml'], routes: [WITH_WWW, API] }] } });
  const hosts = (count: number) => Array.from({ length: count }, (_, index) => `h${index}.test`);

  it.each([
    ['--remove-route www.shop.test', [{ ...SHOP, host: 'www.shop.test' }]],
    ['--remove-route shop.test --remove-route shop.test/api', [{ ...API, path: '/blog' }]],
    ['at most 50 routes', hosts(49).map((host) => ({ ...SHOP, host }))],
    ['at most 50 hosts', [{ ...SHOP, host: 'blog.test', redirectFrom: hosts(48) }]],
  ])('skep deploy refuses with "%s"', (message, routes) => {
    expect(() => assertRoutesFit('blog', routes, spec)).toThrow(message);
  });
});
