import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../src/model/commands.ts';
import { aService } from '../../support/planner/builders.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { aBackup, aRequest, aSnapshot, createBackupCli, JAN_2, JAN_3 } from '../support/backup-cli.ts';
import { aNode } from '../support/status-builder.ts';

const waiting = (service: string, over: Parameters<typeof aBackup>[1] = {}) =>
  aBackup(service, { state: 'AwaitingRestore', node: undefined, ...over });

describe('skep restore with a service', () => {
  it('announces the restart, the loss and the replicas, and requests the last good backup', async () => {
    const workspace = await createBackupCli({ backups: [aBackup('shop_db', { sharedWith: ['shop_cron'] })] });
    expect(await workspace.run('restore', 'demo', 'shop_db')).toBe(0);
    expect(workspace.output()).toContain('Restore shop_db on w1 from the backup taken at 2026-01-03 02:00:00 UTC');
    expect(workspace.output()).toMatch(/Stop shop_db and, because they share volumes, shop_cron, .* and restart on w1/);
    expect(workspace.output()).toContain('shop_db loses all changes made after 2026-01-03 02:00:00 UTC');
    expect(workspace.output()).toMatch(/replicas .* rebuild them/);
    const snapshot = { id: 'latest', service: 'shop_db', at: JAN_3, bytes: 1_000, way: 'postgres', marks: [] };
    expect(await workspace.intents()).toMatchObject([
      { kind: 'restore', service: 'shop_db', snapshot, to: 'w1', until: null },
    ]);
  });

  it('takes the latest backup of a renamed stack from the repository, and advises another one', async () => {
    const backups = [waiting('store_db', { renamedFrom: 'shop_db' })];
    const repository = { demo: [aSnapshot('latest'), aSnapshot('newer', { at: JAN_3 + 60_000 })] };
    const workspace = await createBackupCli({ backups }, { repository });
    expect(await workspace.run('restore', 'demo', 'store_db')).toBe(0);
    expect(await workspace.intents()).toMatchObject([{ service: 'store_db', snapshot: { id: 'newer' } }]);
    expect(workspace.output()).toContain(`stop its clients and run: ${SKEP.backUp('demo', 'shop_db')}`);
  });

  it('finds the backups from before two renames, but not those of a later service with a former name', async () => {
    const backup = (id: string, service: string, hours: number, ...marks: string[]) =>
      aSnapshot(id, { service, at: JAN_2 + hours * 3_600_000, marks });
    const demo = [
      backup('first', 'shop_sql', 0),
      backup('second', 'shop_pg', 1, 'continues=first'),
      backup('unrelated', 'shop_pg', 2),
      backup('latest', 'shop_db', 3, 'continues=second'),
    ];
    const workspace = await createBackupCli({}, { repository: { demo } });
    const restore = (hours: number) =>
      workspace.run('restore', 'demo', 'shop_db', '--at', new Date(JAN_2 + hours * 3_600_000).toISOString());
    expect([await restore(0), await restore(2), await restore(-1)]).toEqual([0, 0, 2]);
    expect(await workspace.intents()).toMatchObject([{ snapshot: { id: 'first' } }, { snapshot: { id: 'second' } }]);
    expect(workspace.output()).toContain('pass that as --from-service');
    expect(await workspace.run('backups', 'demo', 'shop_db')).toBe(0);
    expect(workspace.output()).toMatch(/shop_sql .* first .*\n.*shop_pg .* second .*\n.*shop_db .* latest/);
  });

  it('passes on --to and --drop-databases', async () => {
    const workspace = await createBackupCli();
    expect(await workspace.run('restore', 'demo', 'shop_db', '--to', 'w2', '--drop-databases')).toBe(0);
    expect(workspace.output()).toContain('The data on w1 stays there');
    expect(await workspace.intents()).toMatchObject([{ to: 'w2', dropDatabases: true }]);
  });

  it.each([
    [{ volatileDirectory: '/var/lib/postgresql/data' }, 2],
    [{}, 0],
  ])('refuses before the prompt while the database is on an anonymous volume: %j', async (view, code) => {
    const workspace = await createBackupCli({
      backups: [aBackup('shop_db', { warnings: [{ reason: 'AnonymousVolume', message: '' }] })],
      observation: { swarm: { ok: true, value: { services: [aService('shop_db', view)] } } },
    });
    expect(await workspace.run('restore', 'demo', 'shop_db')).toBe(code);
  });

  const aVpn = () => {
    const services = [aService('vpn', { localData: ['keys', '/etc/wireguard', '/srv/cache', '/lib/modules'] })];
    const snapshot = { id: 'latest', at: new Date(JAN_3).toISOString(), bytes: 1, way: 'files' } as const;
    const backups = [aBackup('vpn', { way: 'files', snapshot })];
    return createBackupCli({ backups, observation: { swarm: { ok: true, value: { services } } } });
  };

  it('lists every volume and path that will change, and passes on --exclude', async () => {
    const workspace = await aVpn();
    expect(await workspace.run('restore', 'demo', 'vpn', '--exclude', '/srv/cache/')).toBe(0);
    expect(workspace.output()).toContain(
      "This replaces the contents of keys, /etc/wireguard. Symbolic links are followed, and a path that leads to the node's own files is skipped. Excluded: /srv/cache. Never replaced, because they belong to the node: /lib/modules",
    );
    expect(await workspace.intents()).toMatchObject([{ exclude: ['/srv/cache'] }]);
  });

  it.each([
    [['kyes'], 'does not change kyes (allowed: keys, /etc/wireguard, /srv/cache)'],
    [['keys', '/etc/wireguard', '/srv/cache'], 'leaves nothing of vpn to restore'],
  ])('refuses to exclude %j', async (mounts, why) => {
    const workspace = await aVpn();
    expect(await workspace.run('restore', 'demo', 'vpn', ...mounts.map((mount) => `--exclude=${mount}`))).toBe(2);
    expect(workspace.output()).toContain(why);
  });

  const repository = {
    demo: [
      aSnapshot('old', { at: JAN_2 + 700 }),
      aSnapshot('copy', { at: JAN_2 + 5_000, marks: ['moving'] }),
      aSnapshot('small', { at: JAN_3 + 60_000, bytes: 10 }),
      aSnapshot('other', { service: 'blog_db' }),
      aSnapshot('files', { service: 'wiki', way: 'files' }),
    ],
    live: [aSnapshot('good'), aSnapshot('shrunk', { at: JAN_3 + 1, bytes: 10 })],
  };

  it.each([
    [['--at', '2026-01-02T18:00Z'], 'old', ''],
    [['--at', '2026-01-02T02:00:00Z'], 'old', ''],
    [['--at', '2026-01-04'], 'small', 'This backup is suspect'],
    [['--from-service', 'blog_db'], 'other', 'backup of blog_db in cluster demo'],
    [['--from-cluster', 'live'], 'good', 'shop_db loses all its current data'],
  ])('with %j restores snapshot %s of the repository', async (args, id, text) => {
    const workspace = await createBackupCli({}, { repository });
    expect(await workspace.run('restore', 'demo', 'shop_db', ...args)).toBe(0);
    expect(await workspace.intents()).toMatchObject([{ service: 'shop_db', snapshot: { id } }]);
    expect(workspace.output()).toContain(text);
  });

  it.each([
    [['shop_db', '--at', 'yesterday'], 'Allowed: a time'],
    [['shop_db', '--at', '2025-01-01T00:00Z'], 'the oldest backup of shop_db is from 2026-01-02'],
    [['shop_bd'], '(allowed: shop_db)'],
    [['shop_db', '--undo'], 'no completed restore to undo'],
    [['shop_db', '--undo', '--to', 'w1'], 'is not the source of an unverified move of shop_db (allowed: none)'],
    [['shop_db', '--empty'], 'is not waiting for a restore'],
    [['shop_db', '--to', 'w9'], 'node w9 does not exist (allowed: w1, w2)'],
    [['shop_db', '--to', 'lost'], 'lost is not up'],
    [['shop_db', '--from-service', 'wiki'], 'method files, but shop_db uses postgres'],
    [['shop_db', '--from-cluster', 'lvie'], 'no backups of shop_db in cluster lvie'],
    [['--empty'], 'require a service'],
    [[], 'no service of demo is waiting for a restore'],
    [['--lost-node', 'w9'], 'w9 holds no data of a backed-up service (allowed: w1)'],
  ])('refuses %j', async (args, why) => {
    const workspace = await createBackupCli({}, { repository });
    expect(await workspace.run('restore', 'demo', ...args)).toBe(2);
    expect(workspace.output()).toContain(why);
    expect(await workspace.intents()).toEqual([]);
  });

  it('refuses a second restore while one is running', async () => {
    const workspace = await createBackupCli({ backupRequests: [aRequest('shop_db', 'Running')] });
    expect(await workspace.run('restore', 'demo', 'shop_db')).toBe(2);
    expect(workspace.output()).toContain('a restore of shop_db is already running');
    expect(await workspace.intents()).toEqual([]);
  });

  it('prints the command that undoes the restore', async () => {
    const workspace = await createBackupCli({
      backups: [aBackup('shop_db', { restored: '2026-01-02T02:00:00.000Z' })],
    });
    expect(await workspace.run('restore', 'demo', 'shop_db')).toBe(0);
    expect(await runAdvice(workspace.output(), SKEP.undoRestore('demo', 'shop_db'), workspace.type)).toBe(0);
    expect(
      (await workspace.intents()).filter(({ snapshot, from, empty }) => !snapshot && !from && !empty),
    ).toHaveLength(1);
  });

  it('requests nothing without confirmation', async () => {
    const workspace = await createBackupCli({}, { answer: null });
    expect(await workspace.run('restore', 'demo', 'shop_db')).toBe(1);
    expect(await workspace.intents()).toEqual([]);
  });
});

describe('skep restore without a service', () => {
  const restored = async (workspace: Awaited<ReturnType<typeof createBackupCli>>) =>
    (await workspace.intents()).map(({ service, to }) => `${service} on ${to}`).sort();

  it('restores all waiting services and no others', async () => {
    const workspace = await createBackupCli({
      backups: [waiting('db'), aBackup('running'), waiting('wiki', { restoreTo: 'w2' })],
    });
    expect(await workspace.run('restore', 'demo')).toBe(0);
    expect(await restored(workspace)).toEqual(['db on w1', 'wiki on w2']);
  });

  it('restores shared volumes once, through the service that has them all', async () => {
    const volumes = { worker: ['uploads'], web: ['uploads', 'themes'], a: ['common', 'a'], b: ['common', 'b'] };
    const services = Object.entries(volumes).map(([name, localData]) => aService(name, { localData }));
    const pairs = [
      ['worker', 'web'],
      ['web', 'worker'],
      ['a', 'b'],
      ['b', 'a'],
    ] as const;
    const workspace = await createBackupCli({
      backups: pairs.map(([service, other]) => waiting(service, { sharedWith: [other] })),
      observation: { swarm: { ok: true, value: { services } } },
    });
    expect(await workspace.run('restore', 'demo')).toBe(0);
    expect(await restored(workspace)).toEqual(['a on w1', 'b on w1', 'web on w1']);
  });

  it.each([
    ['a volume of the database that a dump does not restore', { localData: ['exports'] }, ['db on w1', 'web on w1']],
    ['the data directory among others', { localData: ['pg', 'exports', 'uploads'] }, ['db on w1', 'web on w1']],
    ['only the data directory', { localData: ['pg'] }, ['db on w1']],
  ])('restores a database from its dump when a file backup has %s', async (_, mounts, expected) => {
    const services = [
      aService('db', { image: 'postgres:17', localData: ['pg', 'exports'], databaseData: ['pg'] }),
      aService('web', { labels: { 'skep.backup': 'files' }, ...mounts }),
    ];
    const workspace = await createBackupCli({
      backups: [waiting('db', { sharedWith: ['web'] }), waiting('web', { way: 'files', sharedWith: ['db'] })],
      observation: { swarm: { ok: true, value: { services } } },
    });
    expect(await workspace.run('restore', 'demo')).toBe(0);
    expect(await restored(workspace)).toEqual(expected);
  });

  it('restores what it can, and fails for a service without a backup', async () => {
    const workspace = await createBackupCli({ backups: [waiting('db'), waiting('wiki', { snapshot: undefined })] });
    expect(await workspace.run('restore', 'demo')).toBe(1);
    expect(workspace.output()).toContain('Cannot restore wiki: the repository has no backups of wiki');
    expect(await restored(workspace)).toEqual(['db on w1']);
  });

  it('with --lost-node restores the services of that node', async () => {
    const workspace = await createBackupCli({
      backups: [aBackup('db', { node: 'lost', restoreTo: 'w2' }), aBackup('wiki')],
    });
    expect(await workspace.run('restore', 'demo')).toBe(2);
    expect(await runAdvice(workspace.output(), SKEP.restoreLostNode('demo', 'lost'), workspace.type)).toBe(0);
    expect(await restored(workspace)).toEqual(['db on w2']);
  });

  it('with --lost-node refuses a node that is up', async () => {
    const workspace = await createBackupCli({ nodes: [aNode('w1')] });
    expect(await workspace.run('restore', 'demo', '--lost-node', 'w1')).toBe(1);
    expect(await workspace.intents()).toEqual([]);
    expect(await runAdvice(workspace.output(), SKEP.restore('demo', 'shop_db'), workspace.type)).toBe(0);
  });
});

describe('skep wait while a service awaits a restore', () => {
  it.each(['Ready', 'StacksReady'])('fails at once with --for %s, and names the command', async (target) => {
    const workspace = await createBackupCli({ backups: [waiting('db')] });
    expect(await workspace.type(`skep wait demo --for ${target}`)).toBe(1);
    expect(await runAdvice(workspace.output(), SKEP.restore('demo'), workspace.type)).toBe(0);
  });

  it('offers an empty start when the repository is unreachable', async () => {
    const backups = [waiting('db', { snapshot: undefined, because: 'connection refused' })];
    const workspace = await createBackupCli(
      { backups },
      { repository: { demo: [aSnapshot('old', { service: 'db' })] } },
    );
    expect(await workspace.type('skep wait demo')).toBe(1);
    expect(workspace.output()).toContain('no backup to offer: connection refused');
    expect(await runAdvice(workspace.output(), SKEP.startEmpty('demo', 'db'), workspace.type)).toBe(0);
    expect(await workspace.intents()).toMatchObject([{ kind: 'restore', service: 'db', empty: true }]);
    expect(await runAdvice(workspace.output(), SKEP.listBackups('demo', 'db'), workspace.type)).toBe(0);
  });

  it.each([
    ['Queued', 'not Ready after'],
    ['Failed', 'waiting for a restore'],
  ] as const)('with a %s request for a service that shares the volume reports "%s"', async (state, text) => {
    const backups = [waiting('db', { sharedWith: ['cron'] })];
    const workspace = await createBackupCli({ phase: 'Updating', backups, backupRequests: [aRequest('cron', state)] });
    expect(await workspace.type('skep wait demo --timeout 2s')).toBe(1);
    expect(workspace.output()).toContain(text);
  });
});
