import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { SKEP } from '../../src/model/commands.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SHOP_IMAGES, type ShopSite, startShopSite } from '../support/hosts/shop-site.ts';
import { runAdvice } from '../support/run-advice.ts';

const SERVER = 'solo';

const composeFile = (version: number): string =>
  stringify({
    services: {
      db: {
        image: SHOP_IMAGES.postgres.replace(/17$/, String(version)),
        command: ['postgres', '-c', 'wal_level=logical'],
        environment: { POSTGRES_PASSWORD: 'secret' },
        volumes: ['db:/var/lib/postgresql/data'],
        deploy: { update_config: { monitor: '1s' }, restart_policy: { delay: '1s' } },
      },
    },
    volumes: { db: {} },
  });

/** The cases build on each other. */
describe('what an operator sees of an upgrade from PostgreSQL 15 to 17', () => {
  let site: ShopSite;
  let startedAt = '';

  async function skep(code: number, ...args: readonly string[]): Promise<string> {
    const command = site.skep(...args);
    expect(await command.ended, command.log()).toBe(code);
    return command.log().replace(/\s+/g, ' ');
  }
  const sql = (text: string) =>
    eventually(text, 90_000, () => site.exec('shop_db', 'psql', '-h', '127.0.0.1', '-U', 'postgres', '-Atc', text));
  const serverStart = () => sql('select pg_postmaster_start_time()');
  async function heldWith(text: string) {
    const isHeld = ({ state, because }: { state: string; because: string }) =>
      state === 'Held' && because.includes(text);
    const file = await site.workspace.until('prod', text, ({ status }) => !!status.stacks?.some(isHeld), 180_000);
    const { change = '', alternativeChange = '', because = '' } = file.status.stacks?.[0] ?? {};
    return { change, alternativeChange, because };
  }
  async function upgrade(code: number): Promise<string> {
    const { because, change } = await heldWith('--upgrade');
    return runAdvice(because, SKEP.confirmUpgrade('prod', change), (line) => skep(code, ...line.split(' ').slice(1)));
  }

  beforeAll(async () => {
    site = await startShopSite('reports', [SERVER]);
    await site.importImages(SERVER, ['postgres-15']);
    await site.workspace.commit('stacks/shop.yaml', composeFile(15));
    site.startController();
    await skep(0, 'wait', 'prod', '--for', 'Deployed');
    // PostgreSQL 17 no longer has adminpack.
    await sql('create table orders as select 7 as id; create extension adminpack; create extension hstore');
    await sql("select pg_create_physical_replication_slot('standby')");
    await sql("create subscription prices connection 'host=/nonexistent' publication prices with (connect = false)");
    startedAt = await serverStart();
  });
  beforeEach(({ onTestFailed }) => onTestFailed(() => console.log(site.controller?.log().slice(-12_000))));
  afterAll(() => site?.down());

  it('is a hold that names the missing extension, the slot and the subscription', async () => {
    await site.workspace.commit('stacks/shop.yaml', composeFile(17));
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
    await site.workspace.commit('stacks/shop.yaml', composeFile(15));
    const { because, alternativeChange } = await heldWith('cannot be downgraded');
    await runAdvice(because, SKEP.confirmAsIs('prod', alternativeChange), async (line) => {
      await skep(1, ...line.split(' ').slice(1));
      await skep(0, ...line.split(' ').slice(1), '--yes-i-know', 'prod');
    });
    const image = ['service', 'inspect', '-f', '{{.Spec.TaskTemplate.ContainerSpec.Image}}', 'shop_db'];
    await expect.poll(() => site.hosts.docker(SERVER, ...image)).toMatch(/postgres:15/);
  });
});
