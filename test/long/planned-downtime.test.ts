import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { text as bodyOf } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { importServer } from '../support/databases/servers.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { UNIT } from '../support/hosts/installed.ts';
import { startTeamSite, type TeamSite } from '../support/hosts/team-site.ts';
import { startAcmeLab } from '../support/real-cluster/acme-lab.ts';
import { CADDY } from '../support/real-cluster/routed-cluster.ts';

/**
 * One server from `skep init`, with PostgreSQL, a migration, a worker, and a site that stores each order as a row and as an
 * upload. Its second domain has no DNS record. The tests run the manual's recipes, and each continues the one before.
 */

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

const RESTIC = 'restic:1';
const INDEX = `<?php
if ($_SERVER['REQUEST_URI'] === '/up') exit;
if (getenv('MAINTENANCE')) { http_response_code(503); exit; }
require 'app.php';
if ($_SERVER['REQUEST_METHOD'] !== 'POST') exit;
$id = $db->query('INSERT INTO orders DEFAULT VALUES RETURNING id')->fetchColumn();
file_put_contents("/uploads/$id", $id);
echo $id;
`;
const app = { build: '.', environment: { DB_HOST: 'db', DB_PASSWORD: 'shop-password' } };
const server = { restart: 'unless-stopped', depends_on: { migrate: { condition: 'service_completed_successfully' } } };
// The kernel of the tests has no IPVS.
const deploy = { endpoint_mode: 'dnsrr' };
const SERVICES: Readonly<Record<string, Readonly<Record<string, unknown>>>> = {
  db: {
    image: 'postgres:17',
    environment: { POSTGRES_PASSWORD: 'shop-password' },
    volumes: ['db:/var/lib/postgresql/data'],
    restart: 'unless-stopped',
    deploy,
  },
  migrate: { ...app, command: "sh -c 'until php migrate.php; do sleep 1; done'", depends_on: ['db'], deploy },
  web: {
    ...app,
    ...server,
    command: 'php -S 0.0.0.0:8080 index.php',
    stop_signal: 'SIGINT',
    volumes: ['uploads:/uploads'],
    healthcheck: { test: 'nc 127.0.0.1 8080 -e true', interval: '5s' },
    deploy: {
      ...deploy,
      update_config: { order: 'start-first' },
      labels: { 'skep.backup': 'files', 'skep.plain-files': 'true' },
    },
  },
  worker: { ...app, ...server, command: 'sleep 86400', stop_grace_period: '1s', deploy },
};

let site: TeamSite;
let lab: Awaited<ReturnType<typeof startAcmeLab>>;

const docker = (...args: string[]) => site.hosts.docker('s1', ...args);
const status = async () =>
  JSON.parse(await site.hosts.on('s1', 'cat', '/var/lib/skep-controller/status/prod.json')).status;
const idsIn = (lines: string): readonly number[] =>
  lines
    .split('\n')
    .filter(Boolean)
    .map(Number)
    .sort((a, b) => a - b);

async function stored() {
  const db = await docker('ps', '-qf', 'name=shop_db.1');
  const uploads = await docker('volume', 'inspect', '-f', '{{.Mountpoint}}', 'shop_uploads');
  return {
    rows: idsIn(await docker('exec', db, 'psql', '-U', 'postgres', '-Atc', 'SELECT id FROM orders')),
    uploads: idsIn(await site.hosts.on('s1', 'ls', uploads)),
  };
}

/** The status of the response, or 0 if there is none. */
async function order(): Promise<number> {
  const target = { host: lab.entrance, servername: 'shop.test', headers: { host: 'shop.test' }, ca: lab.roots };
  const sent = request({ ...target, method: 'POST', agent: false, signal: AbortSignal.timeout(3_000) }).end();
  try {
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    await bodyOf(response);
    return response.statusCode ?? 0;
  } catch {
    return 0;
  }
}

const responds = (code: number) =>
  eventually(`the site responds with ${code}`, 120_000, async () => (await order()) === code);

/** Places two orders a second during the work. Returns each response with its time. */
async function underClient(work: () => Promise<unknown>) {
  const responses: { readonly code: number; readonly at: number }[] = [];
  let isOver = false;
  const client = (async () => {
    for (; !isOver; await sleep(500)) responses.push({ code: await order(), at: Date.now() });
  })();
  try {
    await work();
  } finally {
    isOver = true;
    await client;
  }
  return responses;
}

/** The first YAML block and the commands of one section of a guide. */
function recipe(guide: string, heading: string) {
  const sections = readFileSync(pathOf(`../../docs/guides/${guide}.md`), 'utf8').split(/^#+ /m);
  const section = sections.find((one) => one.startsWith(`${heading}\n`)) ?? '';
  const blockOf = (language: string) => new RegExp(`\`\`\`${language}\n(.*?)\n\`\`\``, 's').exec(section)?.[1] ?? '';
  const commands = blockOf('sh')
    .split('\n')
    .map((line) => line.replace(/ +#.*/, ''));
  expect(commands[0], heading).toMatch(/^skep /);
  return { edits: parse(blockOf('yaml'))?.services ?? {}, commands };
}

function writeCompose(edits: Readonly<Record<string, Readonly<Record<string, object>>>> = {}): void {
  const services = Object.entries(SERVICES).map(([key, service]) => {
    const fields = Object.entries(edits[key] ?? {}).map(([field, value]) => [
      field,
      { ...(service[field] as object), ...value },
    ]);
    return [key, { ...service, ...Object.fromEntries(fields) }];
  });
  const project = { name: 'shop', services: Object.fromEntries(services), volumes: { db: null, uploads: null } };
  site.ana.write('compose.yaml', stringify(project, { aliasDuplicateObjects: false }));
}

beforeAll(async () => {
  const tar = await buildOnce('application-image', 'php');
  const resticTar = execFileSync(pathOf('../env/data-image'), ['restic'], { encoding: 'utf8' }).trim();
  site = await startTeamSite('downtime', ['s1']);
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
  await importImage(resticTar, RESTIC, ['ENTRYPOINT ["/entry"]']);
  await importServer({ importImage }, 'postgres-17');
  const serve = ['rclone', 'serve', 'restic', '--addr', ':8000', '/data'];
  await docker('run', '-d', '--name', 'store', '--network', 'host', RESTIC, ...serve);

  cpSync(pathOf('../support/php/shop'), ana.directory, { recursive: true });
  ana.write('index.php', INDEX);
  writeCompose();
  const https = JSON.stringify({ image: CADDY, acme: lab.acme });
  const backups = JSON.stringify({ to: `rest:http://${address}:8000/`, env: 'backup.env', image: RESTIC });
  ana.write('clusters/backup.env', 'RESTIC_PASSWORD=backup-password\n');
  ana.write('.gitignore', `${site.read('.gitignore')}\nbackup.env\n`);
  ana.write('clusters/prod.yaml', `${site.read('clusters/prod.yaml')}  https: ${https}\n  backups: ${backups}\n`);
  await ana.type(`docker import ${tar} php-base:1 && git add . && git commit -qm 'Use PHP' && skep push prod`);
  await ana.type(
    'skep deploy --yes --route shop.test=web:8080 --route www.shop.test=web:8080 --acme-email you@shop.test',
  );
  await ana.type('git add . && git commit -qm "Deploy the shop" && git push -q');
  await responds(200);
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') await site.printControllerLogs();
});
afterAll(() => {
  lab?.stop();
  return site?.down();
});

it('withdraws a release that responds with 500 within 60 s, although a second domain has no DNS record', async () => {
  expect((await status()).routes).toContainEqual(
    expect.objectContaining({ host: 'www.shop.test', problem: 'DnsRecordMissing' }),
  );
  site.ana.write('index.php', INDEX.replace("require 'app.php';", 'http_response_code(500); exit;'));
  await site.ana.pushVersion('2');
  const responses = await underClient(async () => {
    expect(await site.ana.attempt('skep deploy --yes --timeout 4m')).toMatchObject({ code: 1 });
    await responds(200);
  });
  const errors = responses.filter(({ code }) => code === 500);
  const errorsMs = (errors.at(-1)?.at ?? Infinity) - (errors[0]?.at ?? 0);
  console.log(`${errors.length} requests failed, during ${errorsMs / 1_000} s`);
  expect((await status()).stacks[0].rollback).toMatchObject({ by: null, services: ['shop_web'] });
  expect(errorsMs).toBeLessThan(60_000);
});

it('restores a database with its uploads as the manual says, and accepts no write in between', async () => {
  site.ana.write('index.php', INDEX);
  await site.ana.pushVersion('3');
  await site.ana.type('skep deploy --yes --timeout 4m');
  await responds(200);
  await site.ana.type('skep backup prod shop_db && skep backup prod shop_web');
  const backedUp = await stored();
  await sleep(1_000);
  const at = new Date().toISOString().replace(/\.\d+/, '');
  const stop = recipe('planned-downtime', 'Stop a site for a while');
  let [stoppedAt, startedAt] = [0, 0];
  const responses = await underClient(async () => {
    await responds(200);
    writeCompose(stop.edits);
    expect(await site.ana.type(`${stop.commands[0]} --yes`)).toContain(
      'https://shop.test/ goes down, because web stops',
    );
    stoppedAt = Date.now();
    for (const command of recipe('backups', 'Restore a database and its uploads to the same time').commands)
      await site.ana.type(`${command.replace(/--at \S+/, `--at ${at}`)} --yes-i-know prod`);
    // skep 0.12 started the services again after about a minute.
    await sleep(Math.max(0, stoppedAt + 90_000 - Date.now()));
    expect(await stored()).toEqual(backedUp);
    await site.ana.type('skep wait prod --for Deployed --timeout 1m; skep status prod');
    const { notices, httpChecks } = await status();
    expect(notices).toContainEqual(expect.objectContaining({ kind: 'SiteStopped' }));
    expect(httpChecks).toMatchObject([{ verdict: 'Stopped' }]);
    startedAt = Date.now();
    writeCompose();
    await site.ana.type(`${stop.commands[0]} --yes`);
    await responds(200);
  });
  const between = responses.filter((response) => response.at > stoppedAt && response.at < startedAt);
  expect([backedUp.rows.length > 0, between.length > 10, between.filter(({ code }) => code === 200)]).toEqual([
    true,
    true,
    [],
  ]);
  const { rows, uploads } = await stored();
  expect(uploads).toEqual(rows);
});

it('shows a maintenance page as the manual says, until a release removes it', async () => {
  const { edits, commands } = recipe('planned-downtime', 'Show a maintenance page');
  writeCompose(edits);
  expect(await site.ana.attempt(`${commands[0]} --yes`)).toMatchObject({
    code: 1,
    text: expect.stringContaining('may be a maintenance page'),
  });
  await sleep(20_000);
  expect([await order(), (await status()).stacks[0].rollback]).toEqual([503, undefined]);
  writeCompose();
  await site.ana.type(`${commands[0]} --yes`);
  expect(await order()).toBe(200);
});
