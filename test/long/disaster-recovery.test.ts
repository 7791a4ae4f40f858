import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { expectRecovered, followGuide, loseEverythingAndRebuild, openShop } from '../support/hosts/disaster-guide.ts';
import { SHOP_PASSWORD, type ShopSite, startShopSite } from '../support/hosts/shop-site.ts';

describe('the disaster recovery guide', () => {
  let site: ShopSite;
  const skep = async (...args: readonly string[]): Promise<void> => {
    const command = site.skep(...args);
    expect(await command.ended, command.log()).toBe(0);
  };

  beforeAll(async () => {
    site = await startShopSite('disasters', ['a0', 'a1']);
    await openShop(site);
  });
  afterAll(() => site?.down());

  it('recovers from the loss of all servers', () => loseEverythingAndRebuild(site, ['b0', 'b1']));

  it('names a wrong password, and what is suspicious about it', async () => {
    await site.workspace.commit('backup.env', 'RESTIC_PASSWORD=wrong$$\n');
    const command = site.skep('backups', 'prod');
    const code = await command.ended;
    await site.workspace.commit('backup.env', `RESTIC_PASSWORD=${SHOP_PASSWORD}\n`);
    expect([code, command.log()]).toEqual([1, expect.stringMatching(/on b\d: .*password.*\nbackup\.env:1:17: /is)]);
  });

  it('recovers from a second loss on the same day', () => loseEverythingAndRebuild(site, ['m1', 'w1', 'w2']));

  it('restores the services of one lost server', async () => {
    for (const service of ['shop_db', 'shop_files'])
      if (!(await site.serversWith(service)).includes('w1'))
        await skep('restore', 'prod', service, '--to', 'w1', '--yes-i-know', 'prod');
    const rows = await site.rows();
    for (const service of ['shop_db', 'shop_files']) await skep('backup', 'prod', service);
    const snapshots = await site.snapshots();
    await site.engine.docker('kill', 'w1');
    await site.workspace.until('prod', 'aware of the loss', ({ status }) =>
      (status.notices ?? []).some(({ kind }) => kind === 'DataNodeLost'),
    );
    await followGuide(site, 'One server is lost');
    await expectRecovered(site, rows);
    expect(await site.snapshots()).toEqual(expect.arrayContaining([...snapshots]));
  });

  it('leaves the services on their new node when that server returns, and keeps its old volumes', async () => {
    const rows = await site.rows();
    await site.engine.docker('start', 'w1');
    await eventually('w1 has rejoined', 120_000, async () =>
      (await site.hosts.docker('m1', 'node', 'ls', '--format', '{{.Hostname}} {{.Status}}')).includes('w1 Ready'),
    );
    await skep('wait', 'prod', '--for', 'Deployed');
    expect(await site.hosts.docker('w1', 'ps', '-q', '-f', 'name=shop_db', '-f', 'name=shop_files')).toBe('');
    expect((await site.hosts.docker('w1', 'volume', 'ls', '-q')).split('\n')).toContain('shop_db');
    await expectRecovered(site, rows);
  });
});
