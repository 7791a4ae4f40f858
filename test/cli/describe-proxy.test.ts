import { describe, expect, it } from 'vitest';
import { describeProxyChange, describePushedRoutes, RESTART_EFFECT } from '../../src/cli/describe-proxy.ts';
import { aService, aSpec } from '../support/planner/builders.ts';

const SHOP = { host: 'shop.test', service: 'web', port: 80 };
const API = { ...SHOP, path: '/api', service: 'api' };

function specOf(routes: Readonly<Record<string, readonly object[]>>, settings = {}) {
  const stacks = Object.entries(routes).map(([name, own]) => ({ name, compose: [`${name}.yaml`], routes: own }));
  const https = { acme: { email: 'ops@shop.test', directory: 'https://127.0.0.1/dir' }, ...settings };
  return aSpec({ spec: { provider: 'local', https, stacks } });
}
const before = specOf({ shop: [SHOP] });
const withBlog = specOf({ shop: [SHOP], blog: [{ ...SHOP, host: 'blog.test' }] });
const withWww = specOf({ shop: [{ ...SHOP, redirectFrom: ['www.test'] }] });

const aProxy = (fields: object = { mountTargets: { 'skep-edge': '/run/skep-edge' } }) =>
  aService('skep-edge', { image: 'caddy:2.11.9', labels: { 'skep.kind': 'proxy' }, ...fields });
const textOf = (...args: Parameters<typeof describeProxyChange>) => describeProxyChange(...args).join('\n');

describe('the plan', () => {
  const facts = { services: [aProxy()], networksOf: () => 'default' };

  it.each([
    ['a redirect', withWww],
    ['another port', specOf({ shop: [{ ...SHOP, port: 81 }] })],
    ['a path on the same network', specOf({ shop: [SHOP, API] })],
    ['trusted proxies', specOf({ shop: [SHOP] }, { trustedProxies: ['10.0.0.1'] })],
  ])('announces only a reload for %s', (_, next) => {
    const text = textOf(next, before, facts);
    expect([text.includes('WebSockets continue'), text.includes('restarts')]).toEqual([true, false]);
  });

  it.each([
    ['restarts (it joins the network of blog)', withBlog, before, facts],
    ['restarts (it leaves the network of blog)', before, withBlog, facts],
    ['restarts (image: ', specOf({ shop: [SHOP] }, { image: 'caddy:2.12' }), before, facts],
    ['The proxy skep-edge restarts.', withWww, before, { services: [aProxy({})] }],
    [
      'restarts if it must join or leave a network for shop_api',
      specOf({ shop: [SHOP, API] }),
      before,
      { ...facts, networksOf: String },
    ],
  ])('announces "%s", and what that interrupts', (message, next, previous, known) => {
    const text = textOf(next, previous, known);
    expect([text, text]).toEqual([message, RESTART_EFFECT].map((part) => expect.stringContaining(part)));
  });

  it.each([
    ['caddy:2.6.2', true],
    ['caddy:latest', true],
    ['registry.test:5000/caddy:2.7-alpine@sha256:1', false],
  ])('with %s says that a reload closes WebSockets: %s', (image, closes) => {
    const [next, previous] = [81, 80].map((port) => specOf({ shop: [{ ...SHOP, port }] }, { image }));
    expect(next && previous && textOf(next, previous, facts).includes("closes every site's WebSockets")).toBe(closes);
  });
});

it('skep push, which sees neither the proxy nor the files, names what it cannot tell', () => {
  expect(describePushedRoutes(specOf({ shop: [{ ...SHOP, port: 81 }] }), before)).toEqual([
    expect.stringMatching(/^~ route shop.test/),
    expect.stringContaining('reloads'),
    expect.stringContaining('restarts if skep 0.12 or earlier started it'),
    expect.stringContaining('port 80 of shop_web'),
  ]);
  expect(describePushedRoutes(before, before)).toEqual([]);
});
