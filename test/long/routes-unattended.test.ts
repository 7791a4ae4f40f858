import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { CHECK_USER_AGENT } from '../../src/controller/sites/probe.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { slowService, startRoutedCluster } from '../support/real-cluster/routed-cluster.ts';
import { startCdn } from '../support/real-cluster/stand-in-cdn.ts';
import { startRegistry } from '../support/real-cluster/stand-in-registry.ts';

/** A renewal after the world around the cluster has changed, with real Caddy and Pebble on one node. */

/** The renewal is due after 80 s, and urgent after 100 s. */
const LIFETIME_S = 120;

let site: Awaited<ReturnType<typeof startRoutedCluster>>;
let cdn: Awaited<ReturnType<typeof startCdn>>;
let registry: Awaited<ReturnType<typeof startRegistry>>;

const onNode = (...args: string[]) => site.cluster.engine.inNode(site.nodes[0] ?? '', ...args);
const runningVersion = () =>
  onNode('ps', '--filter', 'label=com.docker.swarm.service.name=skep-edge', '--format', '{{.Label "version"}}');

beforeAll(async () => {
  site = await startRoutedCluster('unseen', 19, 0);
  const { lab, cluster, nodes } = site;
  const files = { caddy: lab.caddy, layer: lab.proxyTar, config: join(cluster.workspace.specs, '..', 'registry.json') };
  registry = await startRegistry(cluster.engine, nodes[0] ?? '', files);
  cdn = await startCdn(lab.address, lab.entrance, 'redirect');
  await Promise.all([lab.startPebble(LIFETIME_S), lab.addRecord('a.test', [lab.address])]);
  await site.setHttps({ image: registry.image });
  const directory = await site.project({ services: { web: slowService('v1') } });
  const flags = ['--yes', '--timeout', '4m', '--route', 'a.test=web:8080'];
  expect(await site.skep('deploy', 'unseen', directory, ...flags)).toMatchObject({ code: 0 });
});
afterAll(async () => {
  cdn?.stop();
  await site?.down();
});

it("renews behind a CDN that refuses skep's check, and keeps the image although its tag has moved", async () => {
  const before = await site.request('a.test');
  cdn.blocked.userAgent = CHECK_USER_AGENT;
  await registry.moveTags();
  await onNode('pull', registry.image);
  await site.lab.startPebble(90 * 24 * 3_600);
  await eventually(
    'the certificate is renewed',
    2 * LIFETIME_S * 1_000,
    async () => (await site.request('a.test')).serialNumber !== before.serialNumber,
  );
  expect([cdn.blocked.requests > 0, await runningVersion()]).toEqual([true, 'first']);
  expect(site.events('proxy reloads').at(-1)).toContain('a.test has a new certificate');
});

it('moves to another image when a person names it', async () => {
  await site.setHttps({ image: registry.image.replace(':test', ':next') });
  await eventually('the new image runs', 120_000, async () => (await runningVersion()) === 'second');
  await eventually('the site is served', 60_000, async () => (await site.request('a.test')).status === 200);
});
