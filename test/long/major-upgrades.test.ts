import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SHOP_IMAGES, type ShopSite, startShopSite } from '../support/hosts/shop-site.ts';

const SERVER = 'solo';
/** The client records each row whose commit the server has confirmed. A task's own address works without IPVS. */
const CLIENT = `i=$$(date +%s)000; while :; do i=$$((i + 1));
  psql -h tasks.db -U postgres -qc "insert into orders values ($$i)" 2>/dev/null && echo $$i >>/log/confirmed; sleep 0.2; done`;

function composeFile(version: number, target = '/var/lib/postgresql/data'): string {
  const deploy = (labels: object) => ({ labels, update_config: { monitor: '1s' }, restart_policy: { delay: '1s' } });
  return stringify({
    services: {
      db: {
        image: SHOP_IMAGES.postgres.replace(/17$/, String(version)),
        environment: { POSTGRES_PASSWORD: 'initial' },
        volumes: [`db:${target}`],
        deploy: deploy({ 'skep.data': 'home' }),
      },
      client: {
        ...{ image: SHOP_IMAGES.postgres, entrypoint: ['sh', '-c', CLIENT], stop_grace_period: '1s' },
        environment: { PGPASSWORD: 'changed', PGCONNECT_TIMEOUT: '2' },
        volumes: ['log:/log'],
        deploy: deploy({ 'skep.backup': 'none', 'skep.data': 'discard' }),
      },
    },
    volumes: { db: {}, log: {} },
  });
}

/** The cases build on each other. */
describe('a major upgrade of PostgreSQL under a writing client', () => {
  let site: ShopSite;
  let planned = '';

  async function skep(code: number, ...args: readonly string[]): Promise<string> {
    const command = site.skep(...args, ...(args[0] === 'restore' ? ['--yes-i-know', 'prod'] : []));
    expect(await command.ended, command.log()).toBe(code);
    return command.log();
  }
  const sql = (text: string) => site.exec('shop_db', 'psql', '-h', '127.0.0.1', '-U', 'postgres', '-Atc', text);
  const version = () =>
    eventually('the database answers', 90_000, async () => (await sql('show server_version_num')).slice(0, 2));
  const confirmed = async () => (await site.exec('shop_client', 'cat', '/log/confirmed')).split('\n');
  const until = async (what: string, check: (status: ClusterStatus) => boolean) =>
    (await site.workspace.until('prod', what, ({ status }) => check(status), 240_000)).status;
  const heldWith = async (text: string) =>
    (await until(text, ({ stacks }) => stacks?.[0]?.state === 'Held' && stacks[0].because.includes(text))).stacks?.[0];
  /** Confirms without waiting for the result. upgrade-paths.test.ts runs the command that the hold shows. */
  const follow = (stack: Awaited<ReturnType<typeof heldWith>>) =>
    skep(0, 'confirm', 'prod', '--change', stack?.change ?? '');

  /** The client writes again, and the database has every row that it has confirmed. */
  async function expectNoLoss(skipped = 0): Promise<void> {
    const before = await eventually('the client has written', 90_000, confirmed);
    await eventually('the client writes', 90_000, async () => (await confirmed()).length > before.length);
    const rows = (await confirmed()).slice(skipped);
    expect((await sql('select id from orders')).split('\n')).toEqual(expect.arrayContaining(rows));
  }

  /** Kills the controller in each phase that the status shows, until the stack is healthy. Returns those phases. */
  async function killInEachPhase(): Promise<string> {
    const seen: string[] = [];
    const phaseOf = ({ backups }: ClusterStatus) =>
      backups
        ?.find(({ state }) => state === 'Running')
        ?.because.split(/[;(]/)[0]
        ?.trim();
    const isNew = (phase: string | undefined): phase is string =>
      phase !== undefined && !seen.includes(phase) && (seen.length > 0 || /^(checking|stopping|dumping)/.test(phase));
    const hasEnded = ({ stacks }: ClusterStatus) =>
      seen.length > 0 && ['Healthy', 'Held'].includes(stacks?.[0]?.state ?? '');
    for (;;) {
      const status = await until('in the next phase', (one) => isNew(phaseOf(one)) || hasEnded(one));
      const phase = phaseOf(status);
      if (hasEnded(status) || !isNew(phase)) {
        expect(status.stacks?.[0]).toMatchObject({ state: 'Healthy' });
        return seen.join();
      }
      seen.push(phase);
      await site.controller?.kill();
      site.startController();
    }
  }

  beforeAll(async () => {
    site = await startShopSite('majors', [SERVER]);
    await site.importImages(SERVER, ['postgres-15', 'postgres-18']);
    await site.workspace.commit('stacks/shop.yaml', composeFile(15));
    site.startController();
    await skep(0, 'wait', 'prod', '--for', 'Deployed');
    await version();
    await sql(`create table orders (id bigint primary key); create unlogged table cache as select 1 as n;
      alter role postgres password 'changed'`);
  });
  afterAll(() => site?.down());

  it('is held while 15 keeps running, and goes to 17 although the controller is killed in each phase', async () => {
    await site.workspace.commit('stacks/shop.yaml', composeFile(17));
    const stack = await heldWith('from PostgreSQL 15 to PostgreSQL 17');
    expect(await version()).toBe('15');
    await follow(stack);
    expect(await killInEachPhase()).toMatch(/dumping.*loading.*swapping/);
    expect(await version()).toBe('17');
    await expectNoLoss();
    expect(await sql('select n from cache')).toBe('1');
  });

  it('asks for the mount of 18', async () => {
    await site.workspace.commit('stacks/shop.yaml', composeFile(18));
    await heldWith('change the mount');
    const plan = site.skep('plan');
    await plan.ended;
    planned = plan.log();
  });

  it('goes to 18 with its new mount although the controller is killed in each phase', async () => {
    await site.workspace.commit('stacks/shop.yaml', composeFile(18, '/var/lib/postgresql'));
    await follow(await heldWith('load a dump'));
    expect(await killInEachPhase()).toMatch(/dumping.*loading.*swapping/);
    expect(await version()).toBe('18');
    await expectNoLoss();
  });

  it('is undone, and then held again', async () => {
    await sql('insert into orders values (18)');
    await skep(0, 'restore', 'prod', 'shop_db', '--undo');
    await heldWith('from PostgreSQL 17 to PostgreSQL 18');
    await until('no manual change', ({ drift }) =>
      drift.some(({ difference }) => difference.startsWith('the upgrade was undone')),
    );
    expect([await version(), await sql('select count(*) from orders where id = 18')]).toEqual(['17', '0']);
  });

  it('leaves 17 running on its data when the dump does not load', async () => {
    // The undo has discarded these rows, as it warns.
    const lost = (await confirmed()).length;
    await sql(`create table lines (id bigint references orders); set session_replication_role = replica;
      insert into lines values (-1)`);
    await follow(await heldWith('load a dump'));
    await heldWith('violates foreign key');
    expect(await version()).toBe('17');
    await expectNoLoss(lost);
    expect(await sql('select n from cache')).toBe('1');
  });

  it('is reverted in the files, and a dump with an error is then restored only with --ignore-errors', async () => {
    await site.workspace.commit('stacks/shop.yaml', composeFile(17));
    await until('deployed', ({ stacks }) => stacks?.[0]?.state === 'Healthy');
    await version();
    await skep(0, 'backup', 'prod', 'shop_db');
    expect(await skep(1, 'restore', 'prod', 'shop_db')).toMatch(/add\s+--ignore-errors/);
    await until('marked', ({ backups }) => JSON.stringify(backups).includes('DumpErrors'));
    expect(await skep(0, 'restore', 'prod', 'shop_db', '--ignore-errors')).toMatch(/skipped\s+1\s+error.*foreign/s);
    await version();
    expect(await sql('select id from lines')).toBe('-1');
  });

  it('was shown by skep plan', () => expect(planned).toMatch(/major\s+version/));
});
