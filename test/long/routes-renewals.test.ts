import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { slowService, startRoutedCluster } from '../support/real-cluster/routed-cluster.ts';
import { startCdn } from '../support/real-cluster/stand-in-cdn.ts';

/** Renewals behind a CDN, with real Caddy and Pebble on one node. The alert delay is 30 s. */

const HOSTS = ['a.test', 'b.test', 'c.test'];
/** The lifetime of a certificate. Its renewal is due after two thirds, and overdue after 85%. */
const LIFETIME_S = 135;

let site: Awaited<ReturnType<typeof startRoutedCluster>>;
let cdn: Awaited<ReturnType<typeof startCdn>>;

const alerts = () => site.receiver.messages.flatMap(({ problems }) => problems);

beforeAll(async () => {
  site = await startRoutedCluster('renew', 18, 0);
  const { lab } = site;
  cdn = await startCdn(lab.address, lab.entrance, 'redirect');
  await Promise.all([lab.startPebble(LIFETIME_S), site.setHttps()]);
  for (const host of HOSTS) await lab.addRecord(host, [lab.address]);
});
afterAll(async () => {
  cdn?.stop();
  await site?.down();
});

it('gets first certificates through a CDN that redirects to HTTPS, and says when the controller must run', async () => {
  const directory = await site.project({ services: { web: slowService('v1') } });
  const routes = HOSTS.flatMap((host) => ['--route', `${host}=web:8080`]);
  expect(await site.skep('deploy', 'renew', directory, '--yes', '--timeout', '4m', ...routes)).toMatchObject({
    code: 0,
    output: expect.stringContaining('on this computer must run between'),
  });
  for (const host of HOSTS) expect(await site.request(host)).toMatchObject({ body: 'v1\n' });
});

it('renews three hosts without a restart or an alert', async () => {
  const before = await Promise.all(HOSTS.map((host) => site.request(host)));
  const tasks = await site.proxyTasks();
  for (const [index, host] of HOSTS.entries())
    await eventually(
      `${host} is renewed`,
      LIFETIME_S * 1_000,
      async () => (await site.request(host)).serialNumber !== before[index]?.serialNumber,
    );
  await site.until('settled', ({ routes }) => routes?.every(({ isUpdating }) => !isUpdating));
  expect([site.events('certificate renewed').length, await site.proxyTasks()]).toEqual([3, tasks]);
  expect(alerts()).toEqual([]);
});

it('alerts in a paused cluster when the renewal is overdue, and fails the check once the certificate has expired', async () => {
  expect(await site.skep('pause', 'renew')).toMatchObject({ code: 0 });
  await site.until('expired', ({ httpChecks }) => httpChecks?.every(({ certificateFault }) => certificateFault));
  await expect(site.request('a.test')).rejects.toThrow('expired');
  await expect.poll(alerts).toContain('SiteCertificateExpires a.test');
});

it('renews after skep resume', async () => {
  // Two orders have started a pause of ten minutes.
  await site.skep('retry', 'renew', '--stack', 'shop');
  expect(await site.skep('resume', 'renew')).toMatchObject({ code: 0 });
  await eventually('a.test is served', 120_000, () => site.request('a.test'));
});
