import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { text as textOf } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { importServer } from '../support/databases/servers.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { type NewcomerSite, startNewcomerSite } from '../support/hosts/newcomer.ts';
import { startAcmeLab } from '../support/real-cluster/acme-lab.ts';
import { CADDY } from '../support/real-cluster/routed-cluster.ts';

/**
 * One server from `skep init`, with PostgreSQL, a migration, `web` behind a route, two workers and a seed, none of which has
 * `restart:`. A client writes rows throughout. Each failure must end with the site up, and without a command.
 */

const WRITE = `#!/bin/sh
psql -qc "insert into rows values ($QUERY_STRING)" >&2 && printf 'Content-Type: text/plain\\r\\n\\r\\nstored'
`;

let site: NewcomerSite;
let lab: Awaited<ReturnType<typeof startAcmeLab>>;
let lastRow = 0;

const docker = (...args: string[]) => site.hosts.docker('s1', ...args);
const onServer = (script: string) => site.hosts.on('s1', 'sh', '-c', script);
const containerOf = (service: string) => docker('ps', '-q', '-f', `label=com.docker.swarm.service.name=${service}`);
const sql = async (query: string) =>
  docker('exec', await containerOf('shop_db'), 'psql', '-U', 'postgres', '-Atc', query);
const imageOf = (version: number): string => `localhost:1/app:${version}`;
const runs = async (service: string, version: number): Promise<boolean> =>
  (await docker('inspect', '-f', '{{.Config.Image}}', await containerOf(service))) === imageOf(version);

/** Each program exits with 0 on SIGTERM, and otherwise after the given script. */
async function deploy(
  version: number,
  { web = 'sleep 9999', worker = 'sleep 9999' } = {},
  flags = '',
): Promise<string> {
  // The kernel of the tests has no IPVS.
  const environment = { PGHOST: 'db', PGUSER: 'postgres', PGPASSWORD: 'secret', PGCONNECT_TIMEOUT: '3' };
  const common = { environment, deploy: { endpoint_mode: 'dnsrr' } };
  const afterJob = { depends_on: { migrate: { condition: 'service_completed_successfully' } } };
  const app = (script: string) => ({
    ...{ ...common, ...afterJob, image: imageOf(version) },
    entrypoint: ['bash', '-c', `trap 'exit 0' TERM; (${script}) & wait -n`],
  });
  const services = {
    db: {
      ...{ ...common, image: 'postgres:17', volumes: ['db:/var/lib/postgresql/data'] },
      environment: { POSTGRES_PASSWORD: 'secret' },
    },
    migrate: {
      ...app('until psql -c "create table if not exists rows (id int)"; do sleep 1; done'),
      depends_on: ['db'],
    },
    seed: { ...common, ...afterJob, image: 'postgres:17', entrypoint: ['psql', '-c', 'insert into rows values (0)'] },
    web: { ...app(`httpd -p 8080 -h /www; ${web}`), volumes: ['./www:/www:ro'] },
    worker: app(worker),
    // The row -1 makes it exit as it starts, once, so that Docker pauses a restart by skep.
    mail: {
      ...app('psql -c "delete from rows where id = -1" | grep -q "DELETE 1" && exit 1; sleep 9999'),
      ...{ image: imageOf(0), deploy: { ...common.deploy, update_config: { monitor: '15s' } } },
    },
  };
  await docker('tag', imageOf(0), imageOf(version));
  site.write('compose.yaml', JSON.stringify({ name: 'shop', services, volumes: { db: {} } }));
  return site.type(`skep deploy --yes${flags}`);
}

/** Returns the row if the site has acknowledged it. */
async function write(): Promise<number> {
  const row = ++lastRow;
  const target = { host: lab.entrance, servername: 'shop.test', headers: { host: 'shop.test' }, ca: lab.roots };
  const request = get({ ...target, path: `/cgi-bin/write?${row}`, agent: false, signal: AbortSignal.timeout(5_000) });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  expect(await textOf(response)).toBe('stored');
  return row;
}

/** Runs the failure under a writing client, waits for the site, and prints its longest outage. */
async function underClient(failure: () => Promise<unknown>): Promise<void> {
  const written = [{ row: await write(), at: Date.now() }];
  let isOver = false;
  const client = (async () => {
    for (; !isOver; await sleep(500))
      await write().then(
        (row) => written.push({ row, at: Date.now() }),
        () => {},
      );
  })();
  try {
    await failure();
    const since = Date.now();
    await eventually('the site is up', 240_000, async () => written.some(({ at }) => at > since + 1_000));
  } finally {
    isOver = true;
    await client;
  }
  const outageMs = Math.max(...written.map(({ at }, i) => at - (written[i - 1]?.at ?? at)));
  console.log(`${written.length} acknowledged writes; the longest outage took ${outageMs / 1_000} s`);
  const stored = (await sql('select id from rows')).split('\n').map(Number);
  expect(stored).toEqual(expect.arrayContaining(written.map(({ row }) => row)));
  expect(
    stored.filter((row) => row === 0),
    'the seed has run once',
  ).toHaveLength(1);
}

beforeAll(async () => {
  site = await startNewcomerSite('late-crashes', ['s1'], ['s1']);
  const address = site.hosts.addressOf('s1');
  lab = await startAcmeLab([address], address.replace(/\d+$/, '1'));
  await Promise.all([lab.startPebble(90 * 24 * 3_600), lab.addRecord('shop.test')]);
  await site.engine.docker('cp', lab.controllerEnv.NODE_EXTRA_CA_CERTS, 's1:/pebble.crt');
  await onServer('mkdir -p /etc/ssl/certs && cat /pebble.crt >>/etc/ssl/certs/ca-certificates.crt');
  await site.type(`skep init root@${address}`);

  async function importImage(tar: string, image: string, changes: readonly string[] = []): Promise<void> {
    await site.engine.docker('cp', tar, 's1:/image.tar');
    await docker('import', ...changes.flatMap((change) => ['--change', change]), '/image.tar', image);
  }
  await importImage(lab.proxyTar, CADDY);
  await importServer({ importImage }, 'postgres-17');
  await docker('import', '--change', 'ENV PATH=/usr/bin:/usr/lib/postgresql/17/bin', '/image.tar', imageOf(0));
  const https = JSON.stringify({ image: CADDY, acme: lab.acme });
  site.write('clusters/prod.yaml', `${site.read('clusters/prod.yaml')}  https: ${https}\n`);
  await site.type('mkdir -p www/cgi-bin');
  site.write('www/index.html', 'shop');
  site.write('www/cgi-bin/write', WRITE);
  console.log(await deploy(1, {}, ' --route shop.test=web:8080 --acme-email you@shop.test'));
  await eventually('the site is served', 120_000, write);
});
afterAll(() => {
  lab?.stop();
  return site?.down();
});

it.each([
  ['is killed', 'systemctl kill --kill-who=main --signal=KILL docker'],
  ['restarts cleanly', 'systemctl restart docker'],
])('all servers return after dockerd %s, and the seed does not run again', (_, command) =>
  underClient(async () => {
    const stopped = await containerOf('shop_worker');
    await sql('insert into rows values (-1)');
    await onServer(command);
    await eventually(
      'the worker runs again',
      180_000,
      async () => !['', stopped].includes(await containerOf('shop_worker')),
    );
    await eventually('the stack is healthy', 180_000, () => site.type('skep wait prod --for=Deployed --well-for=5s'));
    console.log(
      await docker('service', 'ps', 'shop_mail'),
      await docker('service', 'inspect', '-f', '{{json .UpdateStatus}}', 'shop_mail'),
    );
    await sql('delete from rows where id = -1');
  }),
);

it('web, which crashes after 20 s, and a worker, which exits with 255 after 10 s, return to their previous version', () =>
  underClient(async () => {
    // Whether the command still waits at the second crash depends on the machine's speed.
    console.log(await deploy(2, { web: 'sleep 20; exit 1', worker: 'sleep 10; exit 255' }).catch(String));
    for (const service of ['shop_web', 'shop_worker']) {
      await eventually(`${service} is withdrawn`, 180_000, () => runs(service, 1));
      const tasks = (await docker('service', 'ps', '-q', service)).split('\n');
      const history = await docker(
        'inspect',
        '-f',
        '{{.Status.Timestamp}} {{.Status.State}} {{.Status.Err}}',
        ...tasks,
      );
      console.log(history);
      expect(history.match(/non-zero exit/g)?.length).toBeGreaterThanOrEqual(2);
    }
  }));

it('the proxy returns after it has lost its networks', () =>
  underClient(async () => {
    const proxy = await containerOf('skep-edge');
    const networks = JSON.parse(await docker('inspect', '-f', '{{json .NetworkSettings.Networks}}', proxy));
    for (const network of Object.keys(networks)) await docker('network', 'disconnect', network, proxy);
    await expect(write()).rejects.toThrow();
  }));

it('two reboots during the watch of a good release undo nothing', () =>
  underClient(async () => {
    await deploy(3);
    for (const _ of [1, 2]) {
      await site.engine.docker('restart', '-t', '0', 's1');
      await eventually('the site returns', 180_000, write);
    }
    await eventually('the stack stays deployed', 240_000, () =>
      site.type('skep wait prod --for=Deployed --well-for=30s'),
    );
    expect([await runs('shop_web', 3), await runs('shop_worker', 3)]).toEqual([true, true]);
  }));
