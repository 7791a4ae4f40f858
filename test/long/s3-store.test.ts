import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { StatusFile } from '../../src/model/status/status.ts';
import { RESTIC_IMAGE } from '../support/engine/backup-harness.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { startSkep } from '../support/real-cluster/controller-process.ts';
import { type MovingCluster, movingCluster } from '../support/real-cluster/moving-cluster.ts';

type Backup = NonNullable<StatusFile['status']['backups']>[number];

const SILENT_MINUTES = Number(process.env.SKEP_TEST_SILENT_MINUTES ?? 1);
const NAME = 's3';
const IMAGE = 'postgres:17';
const SECRETS = { password: 'of-the-backups', key: 'of-the-store', wrongKey: 'of-another-store' };

/** Debian's rclone has no `serve s3` yet. SKEP_TEST_RCLONE names one of 1.65 or later, linked statically; otherwise micromamba fetches it. */
function rclone(): string {
  const { SKEP_TEST_RCLONE: own, SKEP_TEST_CACHE: cache = join(homedir(), '.cache/skep-test') } = process.env;
  const workspace = join(cache, 'rclone-1.73');
  const program = own ?? join(workspace, 'bin/rclone');
  if (!own && !existsSync(program))
    execFileSync('micromamba', ['create', '-q', '-y', '-p', workspace, '-c', 'conda-forge', 'rclone=1.73']);
  return program;
}

/** A controller backs up a PostgreSQL to S3, which rclone serves from a small disk. */
describe('an S3 repository', () => {
  let c: MovingCluster;
  let node = '';
  let task = '';
  let to = '';
  let rows = 0;

  const keys = (key: string): readonly string[] => [
    `RESTIC_PASSWORD=${SECRETS.password}`,
    'AWS_ACCESS_KEY_ID=skep',
    `AWS_SECRET_ACCESS_KEY=${key}`,
  ];
  const giveKey = (key: string) => writeFile(join(c.workspace.specs, 'backup.env'), keys(key).join('\n'));
  const psql = ['psql', '-U', 'postgres', '-Atc'];
  const sql = (text: string) => c.engine.inNode(node, 'exec', task, ...psql, text);
  /** 5 MB that restic can neither pack nor find in the store. */
  async function addRows(): Promise<void> {
    await sql('insert into t select gen_random_uuid() from generate_series(1, 300000)');
    rows += 300_000;
  }
  const restic = (...args: readonly string[]): Promise<string> => {
    const env = [...keys(SECRETS.key), `RESTIC_REPOSITORY=${to}`].flatMap((one) => ['-e', one]);
    return c.engine.docker(
      'run',
      '--rm',
      '--network',
      'container:s3',
      ...env,
      RESTIC_IMAGE,
      'restic',
      '--no-cache',
      ...args,
    );
  };
  const now = async (): Promise<Backup | undefined> => (await c.workspace.statusOf(NAME))?.status.backups?.[0];
  async function until(what: string, check: (backup: Backup) => boolean): Promise<Backup> {
    const since = Date.now();
    const found = await eventually(what, 420_000, async () => {
      const backup = await now();
      return backup !== undefined && check(backup) && backup;
    });
    console.log(`${what} after ${Math.round((Date.now() - since) / 1_000)} s: ${found.state} ${found.because}`);
    return found;
  }
  async function backUp(): Promise<void> {
    const asked = startSkep(c.workspace, ['backup', NAME, 'db', '--no-wait'], { DOCKER_HOST: c.engine.dockerHost });
    expect(await asked.ended, asked.log()).toBe(0);
  }
  /** restic itself finds the store whole, and each row in the newest backup. */
  async function expectGoodAfter(before: Backup | undefined): Promise<void> {
    await until('it is good', ({ state, lastGoodAt }) => state === 'Good' && lastGoodAt !== before?.lastGoodAt);
    expect(await restic('check', '--read-data', '--no-lock')).toMatch('no errors were found');
    const dump = await restic('dump', '--no-lock', 'latest', '--host', 'db', '--tag', `cluster=${NAME}`, 'db.sql');
    expect(dump.match(/^[0-9a-f-]{36}$/gm)?.length).toBe(rows);
  }

  beforeAll(async () => {
    c = await movingCluster(NAME, 13, { postgres: IMAGE });
    const { docker, inNode } = c.engine;
    [node = ''] = await c.nodes('web');
    const serve = `mkdir /disk/acme && exec /rclone serve s3 --addr :8333 --auth-key skep,${SECRETS.key} /disk`;
    const where = ['--network', 'container:store', '--tmpfs', '/disk:size=100m'];
    await docker('create', '--name', 's3', ...where, RESTIC_IMAGE, 'sh', '-c', serve);
    await docker('cp', rclone(), 's3:/rclone');
    await docker('start', 's3');
    to = `s3:http://${c.storeAddress}:8333/acme/prod`;
    await giveKey(SECRETS.wrongKey);
    await c.storeAt(to);
    await c.swarm(
      ...['service', 'create', '-d', '--name', 'db', '--env', 'POSTGRES_PASSWORD=x'],
      ...['--constraint', `node.hostname==${node}`, '--mount', 'source=pg,target=/var/lib/postgresql/data', IMAGE],
    );
    task = await eventually('it runs', 120_000, async () => (await inNode(node, 'ps', '-q', '-f', 'name=db')) || null);
    await eventually('it answers', 120_000, async () => (await sql('select 1')) === '1');
    await sql('create table t (id uuid)');
    await addRows();
    await until('skep knows it', () => true);
  }, 900_000);
  afterAll(() => c?.down());

  it('that rejects the key is reported within minutes, and accepts the right key immediately', async () => {
    await backUp();
    const failed = await until('the wrong key is told', ({ state }) => state === 'Failed');
    expect(failed.because).toMatch(/signature|denied|forbidden/i);
    await giveKey(SECRETS.key);
    await backUp();
    await expectGoodAfter(failed);
    const { restore } = await until('it is proved', (backup) => backup.restore !== undefined);
    expect(restore).toMatchObject({ of: 'rows', count: rows });
  });

  it('that becomes unreachable during a backup stops no database, and gets a complete backup afterwards', async () => {
    const before = await now();
    await addRows();
    // The dump waits for this, so that it has begun and not ended.
    await c.engine.inNode(node, 'exec', '-d', task, ...psql, 'begin; lock table t; select pg_sleep(1000)');
    const sleeper = "from pg_stat_activity where wait_event = 'PgSleep'";
    await eventually('it is locked', 60_000, async () => (await sql(`select count(*) ${sleeper}`)) === '1');
    await backUp();
    const waiting = 'select count(*) from pg_locks where not granted';
    await eventually('it dumps', 120_000, async () => (await sql(waiting)) === '1');
    await c.engine.docker('pause', 's3');
    await sql(`select pg_terminate_backend(pid) ${sleeper}`);
    let last: Backup | undefined;
    for (let minute = 1; minute <= SILENT_MINUTES; minute += 1) {
      await sleep(60_000);
      await sql('create table if not exists alive (i int); insert into alive values (1)');
      last = await now();
      console.log(`silent for ${minute} min: ${last?.state} ${last?.because}`);
      expect(last?.state).not.toBe('Good');
      expect(last?.lastGoodAt).toBe(before?.lastGoodAt);
    }
    if (SILENT_MINUTES > 2) expect(last?.because).toMatch(/the repository (does not respond|has not responded)/);
    if (SILENT_MINUTES > 11) expect(last?.state).toBe('Failed');
    await c.engine.docker('unpause', 's3');
    const ended = await until('it has ended', ({ state }) => state !== 'Running');
    if (ended.state === 'Failed') await backUp();
    await expectGoodAfter(before);
    expect(await c.engine.inNode(node, 'ps', '-q', '-f', 'name=db')).toBe(task);
  }, 1_800_000);

  it('whose disk is full is reported, can be restored from, and gets a backup once there is space', async () => {
    const before = await now();
    await addRows();
    // There is room for the lock.
    const fill = 'head -c 1000000 /dev/zero >/disk/room; cat /dev/zero >/disk/full; rm /disk/room';
    await c.engine.docker('exec', 's3', 'sh', '-c', fill);
    await backUp();
    const full = await until('the full disk is reported', ({ because }) => because.includes('disk is full'));
    expect(full.lastGoodAt).toBe(before?.lastGoodAt);
    await until('the backup is abandoned', ({ state }) => state === 'Failed');
    const { notices = [] } = (await c.workspace.statusOf(NAME))?.status ?? {};
    expect(notices.map(({ kind }) => kind)).toContain('BackupRepositoryFull');

    // Now there is no room for the lock of a restore either.
    await c.engine.docker('exec', 's3', 'sh', '-c', 'cat /dev/zero >>/disk/full; true');
    const restore = startSkep(c.workspace, ['restore', NAME, 'db', '--yes-i-know', NAME], {
      DOCKER_HOST: c.engine.dockerHost,
    });
    expect(await restore.ended, restore.log()).toBe(0);
    task = await c.engine.inNode(node, 'ps', '-q', '-f', 'name=db');
    rows -= 300_000;
    expect(await sql('select count(*) from t')).toBe(String(rows));

    await c.engine.docker('exec', 's3', 'rm', '/disk/full');
    await backUp();
    await expectGoodAfter(before);
    expect((await now())?.warnings).toBeUndefined();
  });

  it('has keys that skep never discloses', async () => {
    const shown = JSON.stringify(await c.workspace.statusOf(NAME)) + c.controller.log();
    for (const secret of Object.values(SECRETS)) expect(shown).not.toContain(secret);
  });
});
