import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { DATA_DIRECTORY, database, type EditedSite, startEditedSite } from '../support/hosts/edited-site.ts';
import { SHOP_IMAGES } from '../support/hosts/shop-site.ts';

/** The cases build on each other. */
describe('under a client that records each acknowledged write', () => {
  let edited: EditedSite;
  const rollBack = (stack: string) => edited.skep(0, 'rollback', 'prod', stack);
  async function held(text: string): Promise<string> {
    const isHeld = ({ state, because }: { state: string; because: string }) =>
      state === 'Held' && because.includes(text);
    const { status } = await edited.site.workspace.until(
      'prod',
      text,
      (file) => !!file.status.stacks?.some(isHeld),
      180_000,
    );
    return status.stacks?.find(isHeld)?.because ?? '';
  }
  async function expectHandOver(service: string): Promise<void> {
    await edited.expectAllRows(service);
    await edited.expectCleanStart(service);
  }

  beforeAll(async () => {
    edited = await startEditedSite('volume-edits', ['m1', 'w1', 'w2']);
  });
  beforeEach(({ onTestFailed }) => onTestFailed(() => console.log(edited.site.controller?.log().slice(-8_000))));
  afterAll(() => edited?.site.down());

  it('a database is renamed, and that is rolled back', async () => {
    await edited.write('shop', { postgres: database() });
    await edited.deployed();
    await expectHandOver('shop_postgres');
    await rollBack('shop');
    await expectHandOver('shop_db');
  });

  it('a moved mount is held, and so is a renamed stack until it has the advised volume name', async () => {
    await edited.write('shop', { db: database('data:/var/lib/postgresql') });
    await held('empty data directory');
    await edited.expectAllRows('shop_db');
    await edited.write('store', { db: database() });
    await edited.declare(['store']);
    const [, name] = /set "name: (\w+)" on the volume data/.exec(await held('instead of shop_data')) ?? [];
    await edited.write('store', { db: database() }, { data: { name } });
    await edited.deployed();
    await expectHandOver('store_db');
  });

  it('the renamed stack gets its old name again', async () => {
    await edited.write('shop', { db: database() });
    await edited.declare(['shop']);
    await edited.deployed();
    await expectHandOver('shop_db');
  });

  it('an update with start-first runs one server at a time', async () => {
    const db = database();
    const deploy = { ...db.deploy, update_config: { monitor: '1s', order: 'start-first' } };
    await edited.write('shop', { db: { ...db, environment: { ...db.environment, PGDATA: DATA_DIRECTORY }, deploy } });
    await edited.deployed();
    await expectHandOver('shop_db');
    const order = ['service', 'inspect', '-f', '{{.Spec.UpdateConfig.Order}}', 'shop_db'];
    await expect.poll(() => edited.site.hosts.docker('m1', ...order)).toBe('start-first');
    await edited.deployed();
  });

  it('two services share one copy of a volume, also after one is renamed and that is rolled back', async () => {
    const writer = (name: string) => ({
      image: SHOP_IMAGES.restic,
      entrypoint: ['sh', '-c', `echo ${name} >>/uploads/starts; exec sleep 1d`],
      stop_grace_period: '1s',
      volumes: ['uploads:/uploads'],
      deploy: { endpoint_mode: 'dnsrr', update_config: { monitor: '1s' } },
    });
    const starts = async () =>
      (await eventually('web runs', 60_000, () => edited.site.exec('files_web', 'cat', '/uploads/starts')))
        .split('\n')
        .sort();
    await edited.write('files', { web: writer('web'), worker: writer('worker') }, { uploads: {} });
    await edited.declare(['shop', 'files']);
    await edited.deployed();
    expect(await starts()).toEqual(['web', 'worker']);
    await edited.write('files', { web: writer('web'), queue: writer('queue') }, { uploads: {} });
    await edited.deployed();
    await rollBack('files');
    expect(await starts()).toEqual(['queue', 'web', 'worker', 'worker']);
    expect((await edited.skep(0, 'volumes', 'prod')).match(/files_uploads/g)).toHaveLength(1);
  });

  it('a moved mount is confirmed, and its rollback returns to the data', async () => {
    await edited.site.hosts.docker('m1', 'pause', 'client');
    await edited.write('shop', { db: database('data:/var/lib/postgresql') });
    const [, change = ''] = /--change (\w+)/.exec(await held('empty data directory')) ?? [];
    await edited.skep(0, 'confirm', 'prod', '--change', change);
    await edited.site.workspace.until(
      'prod',
      'deployed',
      ({ status }) => status.stacks?.[0]?.state === 'Healthy',
      180_000,
    );
    // The server now has a new database on an anonymous volume, which the rollback deletes.
    const [, discard = ''] = /--change (\w+)/.exec(await edited.skep(1, 'rollback', 'prod', 'shop')) ?? [];
    await held('anonymous volume');
    await edited.skep(0, 'confirm', 'prod', '--change', discard);
    await edited.site.workspace.until(
      'prod',
      'rolled back',
      ({ status }) => status.stacks?.[0]?.state === 'RolledBack',
      180_000,
    );
    await edited.site.hosts.docker('m1', 'unpause', 'client');
    await edited.expectAllRows('shop_db');
  });
});
