import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import type { ComposeService } from '../../src/compose/stack-file.ts';
import { updateGapsIn } from '../../src/compose/update-gaps.ts';

const ports = [{ target: 8080, published: 80 }];
const gapsOf = (services: Readonly<Record<string, object>>): readonly string[] =>
  updateGapsIn('shop', { services: services as Readonly<Record<string, ComposeService>> });

describe('the warning about failed requests during updates', () => {
  it('is given once for all services, with compose file lines that fix it', () => {
    const [said, ...remediations] = gapsOf({ api: { ports }, web: { ports, deploy: { replicas: 2 } }, db: {} });
    expect(said).toBe('requests to api, web may fail during updates. To fix this, set:');
    expect(remediations).toHaveLength(2);
    const [order = '', check = ''] = remediations;
    expect(order).toContain('under deploy.update_config (api)');
    const healed = {
      ports,
      deploy: { update_config: parse(order.replace(/ under .*/, '')) as object },
      ...(parse(check.replace(/, if the image .*/, '')) as object),
    };
    expect(gapsOf({ api: healed })).toEqual([]);
  });

  it('also covers a short stop grace period, and services behind a proxy', () => {
    const labels = { 'traefik.http.services.web.loadbalancer.server.port': '3000' };
    const healthcheck = { test: ['CMD', 'true'] };
    const deploy = { labels, replicas: 2 };
    expect(gapsOf({ web: { deploy } })[1]).toContain('http://127.0.0.1:3000/');
    expect(gapsOf({ web: { deploy, healthcheck } })).toEqual([]);
    expect(gapsOf({ web: { deploy, healthcheck, stop_grace_period: '3s' } })[1]).toContain('stop_grace_period: 10s');
    expect(gapsOf({ web: { deploy, healthcheck, stop_grace_period: '1m30s' } })).toEqual([]);
  });

  it.each([
    ['receives no requests', {}],
    ['has local data', { ports, volumes: [{ type: 'volume', source: 'data', target: '/data' }] }],
    ['publishes a host port', { ports: [{ target: 80, published: 80, mode: 'host' }] }],
    ['is global', { ports, deploy: { mode: 'global' } }],
  ])('is not given for a service that %s', (_, service) => expect(gapsOf({ web: service })).toEqual([]));
});
