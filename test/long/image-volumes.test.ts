import { mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { SKEP } from '../../src/model/commands.ts';
import { POSTGRES_DUMP } from '../../src/model/data/volatile-data.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SHOP_IMAGES, type ShopSite, startShopSite } from '../support/hosts/shop-site.ts';
import { removeFolder } from '../support/remove-folder.ts';

/** Only the worker has the image. The test engines' kernel has no IPVS, which virtual IPs need. */
const DB = {
  image: SHOP_IMAGES.postgres,
  environment: { POSTGRES_PASSWORD: 'shop' },
  deploy: {
    endpoint_mode: 'dnsrr',
    update_config: { monitor: '1s' },
    restart_policy: { condition: 'any', delay: '1s' },
  },
};
const DATA_DIRECTORY = '/var/lib/postgresql/data';

let site: ShopSite;
let parent = '';

async function skep(code: number, ...args: readonly string[]): Promise<string> {
  const command = site.skep(...args);
  expect(await command.ended, command.log()).toBe(code);
  return command.log();
}
const spec = async () => parse(await readFile(join(site.workspace.specs, 'prod.yaml'), 'utf8'));
async function declare(stacks: readonly object[]): Promise<void> {
  const document = await spec();
  await site.workspace.commit('prod.yaml', stringify({ ...document, spec: { ...document.spec, stacks } }));
}
const containerOf = (service: string) => site.hosts.docker('w1', 'ps', '--quiet', '--filter', `name=${service}`);
/** Waits for the server that follows the temporary one of a first start. */
async function query(service: string, sql: string): Promise<string> {
  const isUp = () => site.exec(service, 'sh', '-c', 'pg_isready -h $HOSTNAME');
  await eventually(`${service} accepts connections`, 120_000, () => isUp().then(Boolean, () => false));
  return site.exec(service, 'psql', '-U', 'postgres', '-Atc', sql);
}
const CREATE = "create table orders as select 'first order' as name";

beforeAll(async () => {
  parent = await mkdtemp(join(tmpdir(), 'skep-project-'));
  site = await startShopSite('volatile', ['m1', 'w1']);
  await declare([]);
  site.startController();
  await skep(0, 'wait', 'prod', '--for', 'Ready');
});
afterAll(async () => {
  await site?.down();
  await removeFolder(parent);
});

describe("PostgreSQL with only its image's VOLUME", () => {
  async function deploy(keys: object = {}): Promise<string> {
    await mkdir(join(parent, 'store'), { recursive: true });
    const db = { ...DB, ports: ['5432:5432'], healthcheck: { test: 'pg_isready', interval: '1s' }, ...keys };
    await writeFile(join(parent, 'store/compose.yaml'), stringify({ services: { db } }));
    return skep(0, 'deploy', 'prod', join(parent, 'store'), '--yes');
  }
  async function expectRowAfter(replaceTask: () => Promise<unknown>): Promise<void> {
    const before = await containerOf('store_db');
    await replaceTask();
    await eventually('a new task runs', 120_000, async () => !['', before].includes(await containerOf('store_db')));
    expect(await query('store_db', 'select name from orders')).toBe('first order');
  }

  it('gets a named volume from skep deploy, and listens on its port', async () => {
    expect(await deploy()).not.toMatch(/Warning: (store_db|cannot read)|is unknown/);
    expect((await spec()).spec.stacks[0].imageVolumes).toEqual({ db: [DATA_DIRECTORY] });
    await query('store_db', CREATE);
  });

  it('gets a new port, although its task is older than its pin', async () => {
    await expectRowAfter(() => deploy({ ports: ['5433:5432'] }));
    expect(await site.hosts.docker('w1', 'port', await containerOf('store_db'))).toContain(':5433');
  });

  it('keeps its rows through a kill', () =>
    expectRowAfter(async () => site.hosts.docker('w1', 'kill', await containerOf('store_db'))));

  it('keeps them through a release, which is reported if it listens only on its host name', () =>
    expectRowAfter(async () => {
      const output = await deploy({ command: ['sh', '-c', 'exec docker-entrypoint.sh postgres -h $$HOSTNAME'] });
      expect(output).toMatch(/store_db listens on its published port 5432 only at \d+\./);
    }));

  it('keeps them through a drain', () =>
    expectRowAfter(async () => {
      await site.hosts.docker('m1', 'node', 'update', '--availability', 'drain', 'w1');
      await eventually('the task stops', 60_000, async () => (await containerOf('store_db')) === '');
      expect(await site.serversWith('store_db')).not.toContain('m1');
      await site.hosts.docker('m1', 'node', 'update', '--availability', 'active', 'w1');
    }));

  it('is held in a stack file when a change would replace its task, with a command that saves its rows', async () => {
    const write = (keys: object) => {
      const deploy = { ...DB.deploy, placement: { constraints: ['node.hostname==w1'] }, ...keys };
      return site.workspace.commit('stacks/old.yaml', stringify({ services: { db: { ...DB, deploy } } }));
    };
    await write({});
    await declare([...(await spec()).spec.stacks, { name: 'old', compose: ['stacks/old.yaml'] }]);
    await skep(0, 'wait', 'prod', '--for', 'Deployed');
    await query('old_db', CREATE);
    const container = await containerOf('old_db');

    await write({ labels: { team: 'shop' } });
    await skep(0, 'wait', 'prod', '--for', 'Deployed');
    await write({ resources: { limits: { pids: 500 } } });
    const output = (await skep(1, 'wait', 'prod', '--for', 'Deployed')).replace(/\s+/g, ' ');

    expect(output).toContain(SKEP.exec('prod', 'old_db', POSTGRES_DUMP));
    const [, script = ''] = POSTGRES_DUMP.split("'");
    expect(await skep(0, 'exec', 'prod', 'old_db', '--', 'sh', '-c', script)).toContain('first order');
    expect(await containerOf('old_db')).toBe(container);
  });
});
