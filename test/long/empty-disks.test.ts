import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { SKEP } from '../../src/model/commands.ts';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { openShop } from '../support/hosts/disaster-guide.ts';
import { SHOP_IMAGES, type ShopSite, startShopSite } from '../support/hosts/shop-site.ts';
import { runAdvice } from '../support/run-advice.ts';

type Backup = NonNullable<ClusterStatus['backups']>[number];

let site: ShopSite;
let rows: Awaited<ReturnType<ShopSite['rows']>>;

async function skep(code: number, ...args: readonly string[]): Promise<string> {
  const command = site.skep(...args, ...(args[0] === 'restore' ? ['--yes-i-know', 'prod'] : []));
  expect(await command.ended, command.log()).toBe(code);
  return command.log();
}
const until = async (what: string, check: (status: ClusterStatus) => boolean | undefined) =>
  (await site.workspace.until('prod', what, ({ status }) => check(status) === true, 180_000)).status;
const untilBackup = (service: string, what: string, check: (backup: Backup) => boolean | undefined) =>
  until(`${service} ${what}`, ({ backups }) => backups?.some((one) => one.service === service && check(one)));
const isOffered = ({ state, snapshot }: Backup) => state === 'AwaitingRestore' && snapshot !== undefined;
const edit = (file: string, change: (text: string) => string) =>
  site.workspace.commit(file, change(readFileSync(join(site.workspace.specs, file), 'utf8')));

/** The cases build on each other. */
describe('services whose data is missing', () => {
  const workerId = () => site.hosts.docker('w1', 'info', '-f', '{{.Swarm.NodeID}}');
  const untilAdmitted = (previousId: string) =>
    eventually('w1 takes tasks as a new node', 180_000, async () => {
      const id = await workerId();
      const availability = await site.hosts.docker('m1', 'node', 'inspect', '-f', '{{.Spec.Availability}}', id);
      return id !== previousId && availability === 'active';
    });

  beforeAll(async () => {
    site = await startShopSite('empty-disks', ['m1', 'w1']);
    await site.importImages('m1', []);
    await edit('stacks/shop.yaml', (text) => {
      const file = parse(text);
      file.services.cache = {
        ...{ image: SHOP_IMAGES.restic, entrypoint: ['sleep', '9999'], stop_grace_period: '1s' },
        volumes: ['cache:/data'],
        deploy: { ...file.services.files.deploy, labels: { 'skep.data': 'home', 'skep.backup': 'none' } },
      };
      return stringify({ ...file, volumes: { ...file.volumes, cache: {} } });
    });
    await openShop(site);
    rows = await site.rows();
    for (const service of ['shop_db', 'shop_files']) await skep(0, 'backup', 'prod', service);
  });
  afterAll(() => site?.down());

  it('are not held when their server rejoins with its disk', async () => {
    const id = await workerId();
    await site.hosts.docker('w1', 'swarm', 'leave');
    await untilAdmitted(id);
    expect((await eventually('the services run', 120_000, site.rows)).db).toEqual(expect.arrayContaining([...rows.db]));
  });

  it('are held when their volume is removed or renamed, and then report the lost data until a restore', async () => {
    const setVolumes = (volumes: readonly string[]) =>
      edit('stacks/shop.yaml', (text) => {
        const file = parse(text);
        file.services.db.volumes = volumes;
        return stringify({ ...file, volumes: { ...file.volumes, pg: {} } });
      });
    const heldWith = async (text: string) =>
      (await until(text, ({ stacks }) => stacks?.[0]?.state === 'Held' && stacks[0].because.includes(text)))
        .stacks?.[0];
    await setVolumes([]);
    await heldWith('shop_db without shop_db');
    await setVolumes(['pg:/var/lib/postgresql/data']);
    await skep(0, 'confirm', 'prod', '--change', (await heldWith('on shop_pg instead of shop_db'))?.change ?? '');
    await untilBackup('shop_db', 'is not restored', ({ notRestored }) => notRestored !== undefined);
    await until('deployed', ({ stacks }) => stacks?.[0]?.state === 'Healthy');
    await skep(0, 'restore', 'prod', 'shop_db');
    expect((await site.rows()).db).toEqual(expect.arrayContaining([...rows.db]));
    await untilBackup('shop_db', 'is restored', ({ notRestored }) => notRestored === undefined);
    await skep(0, 'backup', 'prod', 'shop_db');
  });

  it('wait when their server is reinstalled, which joins nevertheless', async () => {
    const id = await workerId();
    await site.hosts.reinstall('w1');
    await site.importImages('w1', ['postgres-17']);
    await untilAdmitted(id);
    for (const service of ['shop_db', 'shop_files']) await untilBackup(service, 'is offered its backup', isOffered);
    await skep(1, 'wait', 'prod', '--for', 'Deployed');
    expect(await site.hosts.docker('w1', 'volume', 'ls', '-q')).not.toContain('shop_');
  });

  it('start without backups after a confirmation', async () => {
    const { holds } = await until('held', (status) => status.holds.some(({ reason }) => reason === 'DataMissing'));
    await skep(0, ...(holds[0]?.nextSteps?.at(-1)?.command?.split(' ').slice(1) ?? []));
    await eventually('the service runs', 60_000, async () => (await site.serversWith('shop_cache')).includes('w1'));
  });

  it('get their data with --lost-node, and are backed up right afterwards', async () => {
    await skep(0, 'restore', 'prod', 'shop_files', '--empty');
    await skep(0, 'restore', 'prod', 'shop_db', '--lost-node', 'w1');
    const restoredAt = Date.now();
    expect((await site.rows()).db).toEqual(expect.arrayContaining([...rows.db]));
    await untilBackup('shop_db', 'is backed up', ({ lastGoodAt }) => Date.parse(lastGoodAt ?? '') > restoredAt);
  });

  it('keep the lost data as the default after --empty, also through a mistyped repository', async () => {
    await untilBackup('shop_files', 'is not restored', ({ notRestored }) => notRestored !== undefined);
    await edit('prod.yaml', (text) => text.replace(site.repository, `${site.repository}prd/`));
    await untilBackup('shop_db', 'has no backup at this address', ({ snapshot }) => snapshot === undefined);
    await edit('prod.yaml', (text) => text.replace('prd/', ''));
    await skep(0, 'wait', 'prod', '--for', 'Deployed');
    await untilBackup('shop_files', 'is still not restored', ({ notRestored }) => notRestored !== undefined);
    await skep(0, 'restore', 'prod', 'shop_files');
    expect((await site.rows()).files).toEqual(expect.arrayContaining([...rows.files]));
  });

  async function confirmNewVolumes(stack: string): Promise<void> {
    const changeOf = ({
      stacks,
    }: {
      readonly stacks?: readonly { name: string; change?: string | undefined }[] | undefined;
    }) => stacks?.find(({ name }) => name === stack)?.change;
    const change = changeOf(await until('held', (status) => changeOf(status) !== undefined));
    await skep(0, 'confirm', 'prod', '--change', change ?? '');
  }

  it('wait when their stack is renamed, also through a mistyped repository', async () => {
    await edit('prod.yaml', (text) => text.replace('name: shop', 'name: store'));
    await confirmNewVolumes('store');
    await untilBackup('store_db', 'is offered the backup of its old name', isOffered);
    await edit('prod.yaml', (text) => text.replace(site.repository, `${site.repository}prd/`));
    await untilBackup('store_db', 'doubts the address', ({ because }) => because.includes('check the address'));
    expect(await site.serversWith('store_db')).toEqual([]);
    await edit('prod.yaml', (text) => text.replace('prd/', ''));
    await untilBackup('store_db', 'is offered the backup again', isOffered);
    await site.exec('shop_db', 'psql', '-U', 'postgres', '-c', 'insert into orders values (-1)');
    await skep(0, 'backup', 'prod', 'shop_db');
    await skep(0, 'restore', 'prod', 'store_db');
    const restored = await site.exec('store_db', 'psql', '-U', 'postgres', '-Atc', 'select id from orders');
    expect(restored.split('\n')).toEqual(expect.arrayContaining([...rows.db, '-1']));
  });

  it('wait for a choice when two stacks may have been renamed', async () => {
    await skep(0, 'backup', 'prod', 'store_db');
    await edit('prod.yaml', (text) => text.replace('name: store', 'name: market'));
    await confirmNewVolumes('market');
    const { backups } = await untilBackup('market_db', 'has a choice', ({ because }) =>
      because.includes('--from-service'),
    );
    expect(await skep(2, 'restore', 'prod', 'market_db')).toContain('--from-service');
    await runAdvice(JSON.stringify(backups), SKEP.restoreFrom('prod', 'market_db', 'SERVICE'), (line) =>
      skep(0, ...line.replace('SERVICE', 'store_db').split(' ').slice(1)),
    );
    expect(await site.exec('market_db', 'psql', '-U', 'postgres', '-Atc', 'select id from orders')).toMatch(/^-1$/m);
  });
});

describe('a reinstalled server that an operator joins', () => {
  beforeAll(async () => {
    site = await startShopSite('hand-joined', ['m1', 'w1']);
    await site.importImages('m1', []);
    await openShop(site);
    rows = await site.rows();
    for (const service of ['shop_db', 'shop_files']) await skep(0, 'backup', 'prod', service);
  });
  afterAll(() => site?.down());

  async function reinstallAndJoin(): Promise<void> {
    const [token, manager] = await Promise.all([
      site.hosts.docker('m1', 'swarm', 'join-token', '-q', 'worker'),
      site.hosts.docker('m1', 'info', '-f', '{{.Swarm.NodeAddr}}'),
    ]);
    await site.hosts.reinstall('w1');
    await site.importImages('w1', ['postgres-17']);
    await site.hosts.docker('w1', 'swarm', 'join', '--token', token, `${manager}:2377`);
  }

  it('has its empty services reported if no controller ran, and a restore returns their data', async () => {
    await site.controller?.kill();
    await reinstallAndJoin();
    await eventually('Docker starts the services empty', 120_000, async () => (await site.emptyStarts()).length === 4);
    site.startController();
    for (const service of ['shop_db', 'shop_files']) {
      await untilBackup(service, 'is not restored', ({ notRestored }) => notRestored !== undefined);
      expect(await skep(0, 'restore', 'prod', service)).not.toContain('attempt');
    }
    const restored = await site.rows();
    expect(restored.db).toEqual(expect.arrayContaining([...rows.db]));
    expect(restored.files).toEqual(expect.arrayContaining([...rows.files]));
  });
});

describe('the size of a backup', () => {
  const inVolume = (script: string) => site.exec('shop_uploads', 'sh', '-c', script);

  beforeAll(async () => {
    site = await startShopSite('backup-sizes', ['m1']);
    const uploads = {
      ...{ image: SHOP_IMAGES.restic, entrypoint: ['sleep', '9999'], stop_grace_period: '1s' },
      volumes: ['uploads:/data'],
      deploy: { labels: { 'skep.backup': 'files' }, update_config: { monitor: '1s' } },
    };
    await edit('stacks/shop.yaml', () => stringify({ services: { uploads }, volumes: { uploads: {} } }));
    site.startController();
    await skep(0, 'wait', 'prod', '--for', 'Deployed');
  });
  afterAll(() => site?.down());

  it('may be zero for a volume that has never had a file', async () => {
    await skep(0, 'backup', 'prod', 'shop_uploads');
    await untilBackup('shop_uploads', 'is good', ({ state }) => state === 'Good');
  });

  it('is compared with the restored backup, which remains the default if the data is lost again', async () => {
    await inVolume('head -c 1000000 /dev/urandom >/data/photo');
    const checksum = await inVolume('sha256sum /data/photo');
    await skep(0, 'backup', 'prod', 'shop_uploads');
    await skep(0, 'restore', 'prod', 'shop_uploads');
    await inVolume('echo lost >/data/photo');
    await skep(1, 'backup', 'prod', 'shop_uploads');
    await untilBackup('shop_uploads', 'has shrunk', ({ state }) => state === 'Shrank');
    await skep(0, 'restore', 'prod', 'shop_uploads');
    expect(await inVolume('sha256sum /data/photo')).toBe(checksum);
  });
});
