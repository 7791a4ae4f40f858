import { describe, expect, it } from 'vitest';
import { aSnapshot, createBackupCli, JAN_2, JAN_3 } from '../support/backup-cli.ts';

const repository = {
  demo: [
    aSnapshot('aaaaaaaa1111', { at: JAN_2, bytes: 772e6 }),
    aSnapshot('bbbbbbbb2222', { service: 'blog', way: 'files', marks: ['swarm=lostswarm123', 'node=w2'] }),
    aSnapshot('cccccccc3333', { at: JAN_3 + 500 }),
    aSnapshot('dddddddd4444', { service: 'blog', way: 'files', marks: ['moving'] }),
    aSnapshot('eeeeeeee5555', { at: JAN_3 + 1_000, marks: ['incomplete'] }),
  ],
};

describe('skep backups', () => {
  it('lists the snapshots of the repository, without a controller', async () => {
    const workspace = await createBackupCli({}, { repository, isUpAt: () => false });
    expect(await workspace.run('backups', 'demo')).toBe(0);
    expect(workspace.stdout.text().split('\n')).toEqual([
      'SERVICE  TIME                  AGE      SIZE    METHOD    STATE     SNAPSHOT  SWARM     NODE',
      'blog     2026-01-03T02:00:00Z  322d12h  1 kB    files     good      bbbbbbbb  lostswar  w2',
      'shop_db  2026-01-02T02:00:00Z  323d12h  772 MB  postgres  good      aaaaaaaa  -         -',
      'shop_db  2026-01-03T02:00:00Z  322d12h  1 kB    postgres  suspect   cccccccc  -         -',
      'shop_db  2026-01-03T02:00:01Z  322d12h  1 kB    postgres  unusable  eeeeeeee  -         -',
      '',
    ]);
  });

  it('prints JSON for one service of another cluster', async () => {
    const workspace = await createBackupCli({}, { repository: { live: repository.demo } });
    expect(await workspace.run('backups', 'demo', 'blog', '--from-cluster', 'live', '-o', 'json')).toBe(0);
    const item = { id: 'bbbbbbbb2222', time: '2026-01-03T02:00:00.000Z', bytes: 1_000, swarm: 'lostswarm123' };
    expect(JSON.parse(workspace.stdout.text())).toMatchObject({ kind: 'BackupList', cluster: 'live', items: [item] });
  });

  it.each([
    [['shop_db'], 'shop_db'],
    [['shop_db', 'db'], 'db'],
  ])('with backups of %j takes db for %s', async (names, listed) => {
    const services = [{ name: 'shop_db', stack: 'shop', running: 1, declared: 1 }];
    const demo = names.map((service) => aSnapshot(service, { service }));
    const workspace = await createBackupCli({ services }, { repository: { demo } });
    expect(await workspace.run('backups', 'demo', 'db', '-o', 'json')).toBe(0);
    expect(JSON.parse(workspace.stdout.text()).items).toMatchObject([{ service: listed }]);
  });

  it.each([
    [repository, ['blgo'], 2, 'no backups of blgo in cluster demo (found: blog, shop_db)'],
    ['wrong password', [], 1, 'wrong password'],
    [{}, [], 0, 'has no backups of cluster demo'],
  ])('explains why it cannot list backups (%#)', async (repository, args, code, text) => {
    const workspace = await createBackupCli({}, { repository });
    expect(await workspace.run('backups', 'demo', ...args)).toBe(code);
    expect([workspace.stdout.text(), workspace.stderr.text()]).toEqual(['', expect.stringContaining(text)]);
  });
});
