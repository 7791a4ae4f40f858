import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { routeDifferences } from '../../../src/controller/plan/stacks/diff/route-differences.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { simulateCluster } from '../../../src/simulation/fault-tolerance/simulate-cluster.ts';
import { runScenario } from '../../../src/simulation/run-schedule.ts';
import { createCliHarness } from '../../cli/support/cli-context.ts';
import { put } from '../../cli/support/status-builder.ts';
import { anInfrastructure, aSpec } from '../../support/planner/builders.ts';

const ROUTE = { host: 'shop.test', service: 'web', port: 8080 };

describe('with a check, a route and an ACME account, no connection is opened by', () => {
  let connections = 0;
  const server = createServer((socket) => {
    connections += 1;
    socket.destroy();
  });
  beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening').then(() => {}));
  afterEach(() => expect(connections).toBe(0));
  afterAll(() => void server.close());

  function documentOf(provider: string, stack: object): string {
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const spec = {
      ...{ provider, managers: { count: 1 } },
      https: { acme: { email: 'ops@shop.test', directory: `https://${address}/dir`, selfCheck: false } },
      stacks: [{ name: 'shop', httpChecks: [{ url: `http://${address}/` }], routes: [ROUTE], ...stack }],
    };
    return JSON.stringify({ apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: 'demo' }, spec });
  }

  it.each([
    [['validate', 'clusters'], /valid/],
    [['plan'], /\+ route shop\.test +shop_web:8080\n +\+ service skep-edge/],
    [['simulate', 'clusters/demo.yaml', '--schedules', '1'], /demo/],
  ])('skep %j', async (argv, output) => {
    const empty = {
      infrastructure: { observe: async () => ok(anInfrastructure([])) },
      swarm: { observe: async () => ok(null) },
      records: { read: async () => ok(null) },
      close: async () => {},
    } as unknown as Provider;
    const harness = await createCliHarness({ provider: async () => empty, simulate: simulateCluster });
    await put(harness.dir, 'clusters/stacks/shop.yaml', 'services: {web: {image: "web:1"}}\n');
    await put(
      harness.dir,
      'clusters/demo.yaml',
      documentOf('local', { format: 'Compose', compose: ['stacks/shop.yaml'] }),
    );
    expect([await harness.run(...argv), harness.stdout.text()], harness.stderr.text()).toEqual([
      0,
      expect.stringMatching(output),
    ]);
  });

  it('the fault search', async () => {
    const files = { 'demo.yaml': documentOf('simulated', { compose: ['web.1.plain.yaml'] }) };
    const { trace } = await runScenario({ seed: 1, files, events: [], quietAt: 90_000 });
    expect([...(trace.end?.statuses.values() ?? [])][0]?.status.httpChecks).toHaveLength(1);
  });
});

describe('the plan', () => {
  const specOf = (routes: readonly object[], image?: string) => {
    const stacks = [{ name: 'shop', compose: ['shop.yaml'], ...(routes.length > 0 && { routes }) }];
    const https = { acme: { email: 'ops@shop.test', directory: 'https://127.0.0.1/dir' }, image };
    return aSpec({ spec: { provider: 'local', stacks, https } });
  };

  it.each([
    ['no change', specOf([ROUTE]), []],
    ['another port', specOf([{ ...ROUTE, port: 80 }]), ['~ route shop.test', '~ service skep-edge']],
    [
      'another host',
      specOf([{ ...ROUTE, host: 'new.test' }]),
      ['+ route new.test', '- route shop.test', '~ service skep-edge'],
    ],
    ['another image', specOf([ROUTE], 'caddy:2.9'), ['~ service skep-edge']],
    ['no routes', specOf([]), ['- route shop.test', '- service skep-edge']],
  ])('shows what happens to the proxy after %s', (_, next, lines) => {
    expect(routeDifferences(next, specOf([ROUTE])).map(({ sign, subject }) => `${sign} ${subject}`)).toEqual(lines);
  });
});
