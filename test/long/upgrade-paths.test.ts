import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { parseDocument, stringify } from 'yaml';
import { SKEP } from '../../src/model/commands.ts';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { imageOf, isMariadb, type Server, volumeOf } from '../support/databases/servers.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SHOP_IMAGES, type ShopSite, startShopSite } from '../support/hosts/shop-site.ts';
import { runAdvice } from '../support/run-advice.ts';

const SERVER = 'solo';
const REGISTRY_PROGRAM = fileURLToPath(new URL('../env/registry', import.meta.url));
const DEPLOY = { update_config: { monitor: '1s' }, restart_policy: { delay: '1s' } };

/** Each upgrade has its own stack. major-upgrades.test.ts has the ordinary upgrades of PostgreSQL. */
let site: ShopSite;
let stacks: readonly object[] = [];

const localImage = (server: Server): string => SHOP_IMAGES.postgres.replace('postgres:17', imageOf(server));
const database = (server: Server, fields: object = {}) => ({
  image: localImage(server),
  environment: { POSTGRES_PASSWORD: 'secret', MYSQL_ROOT_PASSWORD: 'secret' },
  volumes: [`db:${volumeOf(server)}`],
  deploy: DEPLOY,
  ...fields,
});
const write = (stack: string, services: object) =>
  site.workspace.commit(`stacks/${stack}.yaml`, stringify({ services, volumes: { db: {}, files: {} } }));
async function declareStacks(): Promise<void> {
  const spec = parseDocument(readFileSync(join(site.workspace.specs, 'prod.yaml'), 'utf8'));
  spec.setIn(['spec', 'stacks'], stacks);
  await site.workspace.commit('prod.yaml', `${spec}`);
}
async function create(name: string, services: object, options: object = {}): Promise<void> {
  await write(name, services);
  stacks = [...stacks, { name, compose: [`stacks/${name}.yaml`], ...options }];
  await declareStacks();
  await untilStack(name, 'Healthy');
}
async function skep(code: number, ...args: readonly string[]): Promise<string> {
  const command = site.skep(...args);
  expect(await command.ended, command.log()).toBe(code);
  return command.log().replace(/\s+/g, ' ');
}
const until = async (what: string, check: (status: ClusterStatus) => unknown, limitMs = 90_000) =>
  (await site.workspace.until('prod', what, ({ status }) => Boolean(check(status)), limitMs)).status;
async function untilStack(name: string, state: string, text = '', limitMs?: number) {
  const find = (status: ClusterStatus) =>
    status.stacks?.find((stack) => stack.name === name && stack.state === state && stack.because.includes(text));
  return find(await until(`${name} ${state} ${text}`, find, limitMs));
}
async function confirmUpgrade(stack: string, text: string): Promise<void> {
  await skep(0, 'confirm', 'prod', '--change', (await untilStack(stack, 'Held', text))?.change ?? '');
}
const backupOf = async (service: string) =>
  (await site.workspace.statusOf('prod'))?.status.backups?.find((backup) => backup.service === service);
/** Waits for the server. The entrypoint's temporary server does not listen on the network. */
const query = (stack: string, ...client: readonly string[]) =>
  eventually(`${stack}_db answers`, 90_000, () => site.exec(`${stack}_db`, ...client));
const psql = (stack: string, sql: string) => query(stack, 'psql', '-h', '127.0.0.1', '-U', 'postgres', '-Atc', sql);
const createOrders = (stack: string) => psql(stack, 'create table orders as select 7 as id');
const versionAndOrder = (stack: string) =>
  psql(stack, "select left(current_setting('server_version'), 2), * from orders");

beforeAll(async () => {
  site = await startShopSite('paths', [SERVER]);
  await site.importImages(SERVER, ['postgres-15']);
  await declareStacks();
  site.startController();
});
beforeEach(({ onTestFailed }) => onTestFailed(() => console.log(site.controller?.log().slice(-12_000))));
afterAll(() => site?.down());

/** The cases build on each other. */
describe('what an operator sees of an upgrade from PostgreSQL 15 to 17', () => {
  let startedAt = '';

  const services = (server: Server) => ({ db: database(server, { command: ['postgres', '-c', 'wal_level=logical'] }) });
  const sql = (text: string) => psql('shop', text);
  const serverStart = () => sql('select pg_postmaster_start_time()');
  async function heldWith(text: string) {
    const {
      change = '',
      alternativeChange = '',
      because = '',
    } = (await untilStack('shop', 'Held', text, 180_000)) ?? {};
    return { change, alternativeChange, because };
  }
  async function upgrade(code: number): Promise<string> {
    const { because, change } = await heldWith('--upgrade');
    return runAdvice(because, SKEP.confirmUpgrade('prod', change), (line) => skep(code, ...line.split(' ').slice(1)));
  }

  beforeAll(async () => {
    await create('shop', services('postgres-15'));
    // PostgreSQL 17 no longer has adminpack.
    await sql('create table orders as select 7 as id; create extension adminpack; create extension hstore');
    await sql("select pg_create_physical_replication_slot('standby')");
    await sql("create subscription prices connection 'host=/nonexistent' publication prices with (connect = false)");
    startedAt = await serverStart();
  });

  it('is a hold that names the missing extension, the slot and the subscription', async () => {
    await write('shop', services('postgres-17'));
    const { because } = await heldWith('adminpack');
    expect(because).toMatch(/slot standby.*subscription postgres\.prices/);
    expect(because).not.toContain('hstore');
  });

  it('is a refusal while the extension is missing, and for a slot that the hold did not name', async () => {
    expect(await upgrade(1)).toMatch(/did not upgrade shop_db.*adminpack.*not stopped/);
    await sql('drop extension adminpack');
    await sql("select pg_create_logical_replication_slot('cdc', 'pgoutput')");
    expect(await upgrade(1)).toMatch(/did not upgrade shop_db.*slot cdc/);
    expect(await serverStart()).toBe(startedAt);
  });

  it('is a result that matches the database, in the command and in the events', async () => {
    const result = /upgraded shop_db: .*1 row in 1 table, downtime \d+ s.*cdc, standby.*old data is in (\S+) on solo/;
    const [, replaced = ''] = result.exec(await upgrade(0)) ?? [];
    expect(await site.hosts.docker(SERVER, 'volume', 'ls', '-q')).toContain(replaced || 'no result was printed');
    const facts = `select left(current_setting('server_version'), 2), id, (select count(*) from pg_replication_slots),
      (select subenabled from pg_subscription) from orders`;
    expect(await sql(facts)).toBe('17|7|0|f');
    const events = await skep(0, 'events', 'prod');
    expect(events).toMatch(/major upgrade is held.*upgrading shop_db.*did not upgrade shop_db.*adminpack/);
    expect(events).toMatch(result);
    expect(events).not.toMatch(/by a restore|been restored/);
  });

  it('is a warning before and after a restore that ends the undo', async () => {
    await skep(0, 'backup', 'prod', 'shop_db');
    const output = await skep(0, 'restore', 'prod', 'shop_db', '--yes-i-know', 'prod');
    expect(output).toMatch(/no longer return to \S+postgres:15.*no longer returns to \S+postgres:15/);
  });

  it('is a prompt before a downgrade is deployed as it is', async () => {
    await write('shop', services('postgres-15'));
    const { because, alternativeChange } = await heldWith('cannot be downgraded');
    await runAdvice(because, SKEP.confirmAsIs('prod', alternativeChange), async (line) => {
      await skep(1, ...line.split(' ').slice(1));
      await skep(0, ...line.split(' ').slice(1), '--yes-i-know', 'prod');
    });
    const image = ['service', 'inspect', '-f', '{{.Spec.TaskTemplate.ContainerSpec.Image}}', 'shop_db'];
    await expect.poll(() => site.hosts.docker(SERVER, ...image)).toMatch(/postgres:15/);
  });

  it('is a return without a hold to the version that wrote the data, after the other one refused it', async () => {
    const states = ['service', 'ps', '--format', '{{.Image}} {{.CurrentState}}', 'shop_db'];
    await expect.poll(() => site.hosts.docker(SERVER, ...states)).toMatch(/(postgres:15 Failed.*){3}/s);
    const { volumes } = await until('failed', (status) => status.stacks?.[0]?.state === 'Failed');
    expect(volumes).toContainEqual(expect.objectContaining({ name: 'shop_db', contents: 'PostgreSQL 17' }));
    await write('shop', services('postgres-17'));
    await untilStack('shop', 'Healthy');
    expect(await versionAndOrder('shop')).toBe('17|7');
  });
});

describe('a major upgrade', () => {
  it.each<[Server, Server, RegExp, RegExp]>([
    ['mysql-8.4', 'mysql-9', /^8\.4\.\S+\t7$/, /^9\.\S+\t7$/],
    ['mariadb-10.5', 'mariadb-11', /^10\.5\.\S+\t7$/, /^11\.[^\t]+\t7$/],
  ])('from %s to %s follows a backup, with which the old version can return', async (from, to, before, after) => {
    const stack = isMariadb(from) ? 'mariadb' : 'mysql';
    const sql = (text: string) =>
      query(stack, stack, '-htasks.db', '-uroot', '-psecret', '--skip-column-names', '-e', text);
    const read = () => sql('select version(), id from shop.orders');
    await site.importImages(SERVER, [from, to]);
    await create(stack, { db: database(from) });
    await sql('create database shop; create table shop.orders select 7 as id; select 1');
    await write(stack, { db: database(to) });
    await untilStack(stack, 'Held', 'back it up, and then deploy');
    expect(await read()).toMatch(before);

    const confirmedAt = Date.now();
    await confirmUpgrade(stack, 'back it up');
    await untilStack(stack, 'Healthy');
    expect(await read()).toMatch(after);
    const at = (await backupOf(`${stack}_db`))?.lastGoodAt ?? '';
    expect(Date.parse(at)).toBeGreaterThan(confirmedAt - 1_000);

    await write(stack, { db: database(from) });
    const held = await untilStack(stack, 'Held', 'cannot be downgraded');
    await skep(0, 'confirm', 'prod', '--change', held?.alternativeChange ?? '');
    const image = ['service', 'inspect', '-f', '{{.Spec.TaskTemplate.ContainerSpec.Image}}', `${stack}_db`];
    await expect.poll(() => site.hosts.docker(SERVER, ...image)).toBe(localImage(from));
    await skep(0, 'restore', 'prod', `${stack}_db`, '--at', at, '--drop-databases', '--yes-i-know', 'prod');
    expect(await read()).toMatch(before);
  });

  it('is held and carried out when a followed tag latest moves', async () => {
    const image = `${await startRegistry()}/postgres:latest`;
    async function push(server: Server): Promise<void> {
      await site.hosts.docker(SERVER, 'tag', localImage(server), image);
      await site.hosts.docker(SERVER, 'push', '-q', image);
      await site.hosts.docker(SERVER, 'rmi', image);
    }
    await push('postgres-15');
    await create('latest', { db: database('postgres-15', { image }) }, { images: 'Follow' });
    await createOrders('latest');
    await push('postgres-17');
    // A new controller polls the registry at once.
    await site.controller?.stop();
    site.startController();
    await untilStack('latest', 'Held', 'from PostgreSQL 15 to PostgreSQL 17');
    expect(await versionAndOrder('latest')).toBe('15|7');
    await confirmUpgrade('latest', 'load a dump');
    await untilStack('latest', 'Healthy');
    expect(await versionAndOrder('latest')).toBe('17|7');
  });

  it('returns to the old PostgreSQL and its data if the new one never becomes healthy', async () => {
    const healthcheck = { test: 'test $$PG_MAJOR = 15', interval: '3s', retries: 10 };
    await create('unhealthy', { db: database('postgres-15', { healthcheck }) });
    await createOrders('unhealthy');
    await write('unhealthy', { db: database('postgres-17', { healthcheck }) });
    await confirmUpgrade('unhealthy', 'load a dump');
    await untilStack('unhealthy', 'Held', 'did not keep running', 450_000);
    expect(await versionAndOrder('unhealthy')).toBe('15|7');
  });
});

it('a restore cancels a running restore test, which starts again afterwards', async () => {
  const files = {
    ...{ image: SHOP_IMAGES.restic, entrypoint: ['sleep', '9999'], stop_grace_period: '1s' },
    volumes: ['files:/data', '/etc:/node'],
    deploy: { ...DEPLOY, labels: { 'skep.backup': 'freeze' } },
  };
  const twin = () =>
    eventually('a restore test runs', 90_000, async () => {
      const ids = await site.hosts.docker(SERVER, 'ps', '-q', '-f', 'name=skep-twin');
      const processes = ids && (await site.hosts.docker(SERVER, 'exec', ids, 'sh', '-c', 'cat /proc/*/cmdline; true'));
      return processes.includes('REFRESH') ? ids : null;
    });
  await create('slow', { db: database('postgres-17'), files });
  await site.exec('slow_files', 'sh', '-c', 'echo old >/data/file');
  await skep(0, 'backup', 'prod', 'slow_files');
  await site.exec('slow_files', 'sh', '-c', 'echo new >/data/file');
  // Only the restore test loads the view through a socket.
  const sleeps = 'pg_sleep(case when inet_server_addr() is null then 3000 else 0 end)';
  await psql('slow', `create materialized view slow as select ${sleeps}::text`);
  await skep(0, 'backup', 'prod', 'slow_db');
  const first = await twin();
  await skep(0, 'restore', 'prod', 'slow_files', '--timeout', '90s', '--yes-i-know', 'prod');
  expect(await site.exec('slow_files', 'cat', '/data/file')).toBe('old');
  expect(await twin()).not.toBe(first);
  expect((await backupOf('slow_db'))?.restoreTestFailed).toBeUndefined();
});

/** Runs a registry on the server. It has the same loopback address for the controller, so neither needs TLS. */
async function startRegistry(): Promise<string> {
  const relay = createServer((client) =>
    pipeline(client, connect(port, site.hosts.addressOf(SERVER)), client, () => {}),
  );
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void relay.close());
  const { port } = relay.address() as AddressInfo;
  const config = { version: 0.1, storage: { filesystem: { rootdirectory: '/images' } }, http: { addr: `:${port}` } };
  await site.engine.docker('cp', execFileSync(REGISTRY_PROGRAM, { encoding: 'utf8' }).trim(), `${SERVER}:/registry`);
  const serve = 'echo "$0" >/registry.yml; exec /registry serve /registry.yml';
  await site.engine.docker('exec', '-d', SERVER, 'sh', '-c', serve, JSON.stringify(config));
  return `127.0.0.1:${port}`;
}
