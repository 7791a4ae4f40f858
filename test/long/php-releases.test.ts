import { once } from 'node:events';
import { cpSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { importServer } from '../support/databases/servers.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { UNIT } from '../support/hosts/installed.ts';
import { startTeamSite, type TeamSite } from '../support/hosts/team-site.ts';
import { startAcmeLab } from '../support/real-cluster/acme-lab.ts';
import { CADDY } from '../support/real-cluster/routed-cluster.ts';

/**
 * One server from `skep init`, with php-fpm behind nginx, PostgreSQL, a migration and a queue worker that exits with 0 every
 * few seconds. A client places orders throughout. Each test continues the one before, and prints what the client saw.
 */

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

let site: TeamSite;
let lab: Awaited<ReturnType<typeof startAcmeLab>>;

const docker = (...args: string[]) => site.hosts.docker('s1', ...args);
const sql = async (query: string) =>
  docker('exec', await docker('ps', '-qf', 'name=shop_db'), 'psql', '-U', 'postgres', '-Atc', query);
const status = async () =>
  JSON.parse(await site.hosts.on('s1', 'cat', '/var/lib/skep-controller/status/prod.json')).status;

async function order(): Promise<{ readonly version: number; readonly id: number }> {
  const target = { host: lab.entrance, servername: 'shop.test', headers: { host: 'shop.test' }, ca: lab.roots };
  const sent = request({ ...target, method: 'POST', agent: false, signal: AbortSignal.timeout(10_000) }).end();
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  if (response.statusCode !== 200) throw new Error(`status ${response.resume().statusCode}`);
  return json(response) as ReturnType<typeof order>;
}

/** Places two orders a second during the work, and checks that none is lost. Returns the errors of the failed requests. */
async function underClient(work: () => Promise<unknown>): Promise<readonly string[]> {
  const placed = [{ ...(await order()), at: Date.now() }];
  const place = async () => placed.push({ ...(await order()), at: Date.now() });
  const errors: string[] = [];
  let isOver = false;
  const client = (async () => {
    for (; !isOver; await sleep(500)) await place().catch(({ message }) => errors.push(message));
  })();
  try {
    await work();
  } finally {
    isOver = true;
    await client;
  }
  await place();
  const gapMs = Math.max(...placed.map(({ at }, i) => at - (placed[i - 1]?.at ?? at)));
  console.log(`${placed.length} orders, ${errors.length} failed requests, longest gap ${gapMs / 1_000} s`);
  expect((await sql('SELECT id FROM orders')).split('\n')).toEqual(
    expect.arrayContaining(placed.map(({ id }) => `${id}`)),
  );
  return errors;
}

/** The last job of the supplied pipeline, in a new clone. */
const watch = async (RELEASES: string) =>
  (await site.clone('ci', '--depth=1')).attempt(`sh ${pathOf('../../manifests/ci/watch.sh')}`, { RELEASES });

beforeAll(async () => {
  const tar = await buildOnce('application-image', 'php');
  site = await startTeamSite('php', ['s1']);
  const { ana, engine, hosts } = site;
  const address = hosts.addressOf('s1');
  lab = await startAcmeLab([address], address.replace(/\d+$/, '1'));
  await Promise.all([lab.startPebble(90 * 24 * 3_600), lab.addRecord('shop.test')]);
  await engine.docker('cp', lab.controllerEnv.NODE_EXTRA_CA_CERTS, 's1:/pebble.crt');
  const trust = 'mkdir -p /etc/ssl/certs && cat /pebble.crt >>/etc/ssl/certs/ca-certificates.crt';
  await hosts.on('s1', 'sh', '-c', `${trust} && systemctl restart ${UNIT}`);

  async function importImage(file: string, image: string, changes: readonly string[] = []): Promise<void> {
    await engine.docker('cp', file, 's1:/image.tar');
    await docker('import', ...changes.flatMap((change) => ['--change', change]), '/image.tar', image);
  }
  await importImage(lab.proxyTar, CADDY);
  await importImage(tar, 'nginx:1', ['CMD ["/usr/sbin/nginx"]']);
  await importServer({ importImage }, 'postgres-17');

  cpSync(pathOf('../support/php/shop'), ana.directory, { recursive: true });
  // The kernel of the tests has no IPVS.
  const deploy = { endpoint_mode: 'dnsrr' };
  const services = Object.fromEntries(['db', 'migrate', 'php', 'worker', 'nginx'].map((key) => [key, { deploy }]));
  ana.write('compose.skep.yaml', JSON.stringify({ services }));
  const https = JSON.stringify({ image: CADDY, acme: lab.acme });
  ana.write('clusters/prod.yaml', `${site.read('clusters/prod.yaml')}  https: ${https}\n`);
  await ana.type(`docker import ${tar} php-base:1 && git add . && git commit -qm 'Use PHP'`);
  await ana.type('skep deploy --yes --route shop.test=nginx:80 --acme-email you@shop.test');
  await ana.type('git add . && git commit -qm "Deploy the shop" && git push -q');
  await eventually('the site is served', 120_000, order);
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') await site.printControllerLogs();
});
afterAll(() => {
  lab?.stop();
  return site?.down();
});

it('five good releases pass while the worker recycles itself', async () => {
  const errors = await underClient(async () => {
    await eventually('the worker has exited', 60_000, async () =>
      (await docker('service', 'ps', 'shop_worker')).includes('Complete'),
    );
    for (const version of [2, 3, 4, 5, 6]) {
      await site.ana.pushVersion(`${version}`);
      const { code, text } = await site.job({ GITHUB_OUTPUT: `${site.laptop}/../output-${version}`, TIMEOUT: '3m' });
      expect([code, text]).toEqual([0, expect.stringMatching(/worker +runs the new version \(\w+\)\n/)]);
      expect(await order()).toMatchObject({ version });
      const processed = `SELECT count(*) > 5 FROM orders WHERE worker = ${version}`;
      await eventually('the new worker has run twice', 60_000, async () => (await sql(processed)) === 't');
    }
  });
  expect(errors).not.toContain('status 500');
  for (const command of ['ps prod', 'explain prod worker'])
    expect(await site.ana.type(`skep ${command}`)).toMatch(/shop_worker +Healthy/);
  expect((await site.ana.attempt('skep doctor prod')).text).not.toMatch(
    /shop_worker is unavailable|restarting service shop_worker/,
  );
  await site.ana.type('skep restart prod worker');
  const releases = [2, 3, 4, 5].map((version) => /^RELEASES=(.+)/.exec(site.read(`../output-${version}`))?.[1]);
  expect(await watch(releases.map(String).join(','))).toMatchObject({ code: 0 });
});

it('a release with a fatal error on every page is withdrawn, and only php is blamed', async () => {
  site.ana.write('index.php', site.read('index.php').replace('$isWrite =', 'new Missing();\n$&'));
  await site.ana.pushVersion('7');
  let result = { code: 0, text: '' };
  const errors = await underClient(async () => {
    // Only a terminal gets the log.
    result = await site.ana.attempt('script -qec "$SKEP deploy --yes --timeout 4m" /dev/null');
    await eventually('the previous version serves', 120_000, async () => (await order()).version === 6);
  });
  const [stack] = (await status()).stacks;
  expect([result.code, stack.rollback.services, errors]).toEqual([
    1,
    ['shop_php'],
    expect.arrayContaining(['status 500']),
  ]);
  expect(result.text).toMatch(/migrate +completed.*worker +runs the new version \(\w+\)\s+php +runs the previous/s);
  expect(result.text).toMatch(/log of shop_php:.*Class "Missing" not found/s);
  expect(await site.ana.type('skep status prod; skep explain prod php')).toContain('Class "Missing" not found');
  expect(await watch(`prod/shop@${stack.deployment.hash}`)).toMatchObject({ code: 1 });
});
