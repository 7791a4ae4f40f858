import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SHOP_IMAGES, SHOP_PASSWORD, type ShopSite, startShopSite } from '../support/hosts/shop-site.ts';
import { launcher } from '../support/real-cluster/controller-process.ts';

const SERVER = 'solo';
const DAY_MS = 86_400_000;

const service = (volume: string, method: string, replicas = 1) => ({
  image: SHOP_IMAGES.restic,
  entrypoint: ['sleep', '9999'],
  stop_grace_period: '1s',
  volumes: [`${volume}:/data`],
  deploy: { replicas, labels: { 'skep.backup': method }, update_config: { monitor: '1s' } },
});
const COMPOSE = stringify({
  services: {
    web: service('media', 'files', 2),
    worker: service('media', 'none'),
    notes: service('notes', 'freeze'),
    queue: service('queue', 'stop'),
  },
  volumes: { media: {}, notes: {}, queue: {} },
});

describe('the backup commands, with a controller and a real repository', () => {
  let site: ShopSite;
  const docker = (...args: string[]) => site.hosts.docker(SERVER, ...args);
  const tasksOf = async (name: string) => (await docker('ps', '-q', '-f', `name=^${name}\\.`)).split('\n');
  const inVolume = (volume: string, script: string) =>
    docker('run', '--rm', '--network=none', '-v', `${volume}:/v`, SHOP_IMAGES.restic, 'sh', '-c', script);

  async function skep(code: number, ...args: readonly string[]): Promise<string> {
    const command = site.skep(...args, ...(args[0] === 'restore' ? ['--yes-i-know', 'prod'] : []));
    expect(await command.ended, command.log()).toBe(code);
    return command.log();
  }

  /** Runs a shell command with restic, in which `/data` is empty. */
  const restic = (script: string) =>
    site.engine.docker(
      ...['run', '--rm', '--network=container:store', '--tmpfs=/data', '-e', `RESTIC_PASSWORD=${SHOP_PASSWORD}`],
      ...['-e', 'RESTIC_REPOSITORY=rest:http://127.0.0.1:8000/', SHOP_IMAGES.restic, 'sh', '-ec', script],
    );

  /** Adds a snapshot of shop_notes with this text, and returns its ID. */
  async function seed(text: string, tags: string, at: number): Promise<string> {
    const time = new Date(at).toISOString().slice(0, 19).replace('T', ' ');
    const backup = `restic --json -q backup --host shop_notes --tag way=files,${tags} --time '${time}' /data`;
    return JSON.parse(await restic(`mkdir /data/shop_notes; echo ${text} >/data/shop_notes/a; ${backup}`)).snapshot_id;
  }

  beforeAll(async () => {
    site = await startShopSite('commands', [SERVER]);
    await writeFile(join(site.workspace.specs, 'stacks/shop.yaml'), COMPOSE);
    site.startController();
    await skep(0, 'wait', 'prod', '--for', 'Deployed');
    for (const volume of ['shop_media', 'shop_notes', 'shop_queue']) await inVolume(volume, 'echo one >/v/a');
  });
  afterAll(() => site?.down());

  const noon = Math.floor(Date.now() / DAY_MS) * DAY_MS - 4.5 * DAY_MS;

  it("prune only this swarm's snapshots after a scheduled backup", async () => {
    const swarm = await docker('info', '-f', '{{.Swarm.Cluster.ID}}');
    await restic('restic cat config || restic init');
    const seeded: string[] = [];
    // Of each pair, the earlier one is not the last of its day.
    for (const tag of [',swarm=lost', '', `,swarm=${swarm}`])
      for (const text of ['old', 'new'])
        seeded.push(await seed(text, `cluster=prod${tag}`, noon + seeded.length * 60_000));
    const [expired] = seeded.splice(4, 1);
    await eventually('the snapshot is pruned', 400_000, async () => !(await site.snapshots()).includes(expired ?? ''));
    expect(await site.snapshots()).toEqual(expect.arrayContaining(seeded));
    const latest = JSON.parse(await restic('restic --json snapshots --host shop_notes')).at(-1);
    expect(latest.tags).toEqual(expect.arrayContaining([`swarm=${swarm}`, `node=${SERVER}`]));
  });

  it('restore a volume that two services and two replicas share', async () => {
    await skep(0, 'backup', 'prod', 'shop_web');
    await inVolume('shop_media', 'echo two >/v/a');
    await skep(0, 'restore', 'prod', 'shop_web');
    await skep(0, 'wait', 'prod', '--for', 'Deployed');
    const tasks = [...(await tasksOf('shop_web')), ...(await tasksOf('shop_worker'))];
    expect(await Promise.all(tasks.map((task) => docker('exec', task, 'cat', '/data/a')))).toEqual([
      'one',
      'one',
      'one',
    ]);
  });

  it('list every snapshot, and restore one of a lost swarm with --at', async () => {
    const at = new Date(noon).toISOString();
    expect(await skep(0, 'backups', 'prod', 'shop_notes')).toContain(at.slice(0, 10));
    await skep(0, 'restore', 'prod', 'shop_notes', '--at', at);
    expect(await inVolume('shop_notes', 'cat /v/a')).toBe('old');
  });

  it('restore the backup of another service in another cluster', async () => {
    await seed('live', 'cluster=live', Date.now());
    await skep(0, 'restore', 'prod', 'shop_web', '--from-cluster', 'live', '--from-service', 'shop_notes');
    expect(await inVolume('shop_media', 'cat /v/a')).toBe('live');
  });

  it('list the replaced data, and remove it', async () => {
    const list = async () => JSON.parse(await skep(0, 'replaced', 'prod', '-o', 'json')).items;
    const before = await list();
    expect(before).toHaveLength(3);
    await skep(0, 'replaced', 'prod', before[0].id, '--remove', '--yes-i-know', 'prod');
    expect(await list()).toEqual(before.slice(1));
    expect(await inVolume('shop_media', 'cat /v/a')).toBe('live');
  });

  it('stop a service with skep.backup: stop for its backup, start it again, and restore its files', async () => {
    const task = () => eventually('the service runs', 60_000, async () => (await tasksOf('shop_queue'))[0] || null);
    const before = await task();
    await skep(0, 'backup', 'prod', 'shop_queue');
    expect(await task()).not.toBe(before);
    await inVolume('shop_queue', 'echo two >/v/a');
    await skep(0, 'restore', 'prod', 'shop_queue');
    expect(await inVolume('shop_queue', 'cat /v/a')).toBe('one');
  });

  it('hold a service whose volume is gone, until it is started with --empty', async () => {
    await site.controller?.stop();
    await docker('service', 'rm', 'shop_notes');
    await eventually('the volume is removed', 60_000, () => docker('volume', 'rm', 'shop_notes'));
    site.startController();
    await site.workspace.until('prod', 'waiting for the data', ({ status }) =>
      (status.backups ?? []).some(({ state }) => state === 'AwaitingRestore'),
    );
    expect(await skep(1, 'wait', 'prod', '--for', 'Deployed')).toContain('skep restore prod');
    expect(await site.serversWith('shop_notes')).toEqual([]);
    await skep(0, 'restore', 'prod', 'shop_notes', '--empty');
    await skep(0, 'wait', 'prod', '--for', 'Deployed');
    expect(await site.exec('shop_notes', 'ls', '/data')).toBe('');
  });
});

describe('the commands of docs/guides/backups.md', () => {
  let site: ShopSite;
  const sql = (text: string) => site.exec('shop_db', 'psql', '-U', 'postgres', '-d', 'shop', '-Atc', text);
  const uploads = () => site.exec('shop_web', 'ls', '/app/uploads');

  /** Runs a script in which `skep` has the workspace, and its questions are answered. */
  async function shell(script: string): Promise<string> {
    const { specs, status, state } = site.workspace;
    const skep = `skep() {
      case $1 in restore | retry) set -- "$@" --yes-i-know prod ;; esac
      ${process.execPath} ${launcher} "$1" --specs ${specs} --status ${status} --state ${state} "\${@:2}" 2>&3
    }`;
    const args = ['-eo', 'pipefail', '-c', `exec 3>&1\n${skep}\n${script}`];
    const run = promisify(execFile)('bash', args, { cwd: join(specs, '..') });
    const { stdout } = await run.catch((error) => expect.fail(`${error.message}\n${error.stdout}`));
    console.log(stdout);
    return stdout;
  }

  async function commandsUnder(heading: string): Promise<string> {
    const guide = await readFile(new URL('../../docs/guides/backups.md', import.meta.url), 'utf8');
    return /```sh\n(.*?)```/s.exec(guide.slice(guide.indexOf(`# ${heading}\n`)))?.[1] ?? expect.fail(heading);
  }

  /** The migration adds these columns. */
  function composeFile(columns: readonly string[], replicas: number): string {
    const schema = columns.map((name) => `ALTER TABLE orders ADD IF NOT EXISTS ${name} text`);
    const migration = ['CREATE TABLE IF NOT EXISTS orders (id text)', ...schema].join(';');
    const db = {
      image: SHOP_IMAGES.postgres,
      environment: { POSTGRES_PASSWORD: 'shop', POSTGRES_DB: 'shop' },
      volumes: ['db:/var/lib/postgresql/data'],
      healthcheck: { test: 'pg_isready -h 127.0.0.1 -U postgres', interval: '2s' },
    };
    const migrate = {
      image: SHOP_IMAGES.postgres,
      entrypoint: ['psql', '-h', 'tasks.db', '-U', 'postgres', '-d', 'shop', '-c', migration],
      environment: { PGPASSWORD: 'shop' },
      deploy: { labels: { 'skep.backup': 'none', 'skep.data': 'discard' } },
      depends_on: { db: { condition: 'service_healthy' } },
    };
    const web = {
      ...service('uploads', 'files', replicas),
      volumes: ['uploads:/app/uploads'],
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
    };
    return stringify({ services: { db, migrate, web }, volumes: { db: {}, uploads: {} } });
  }

  async function untilDeployed(): Promise<void> {
    const command = site.skep('wait', 'prod', '--for', 'Deployed');
    expect(await command.ended, command.log()).toBe(0);
  }

  async function deploy(columns: readonly string[], replicas: number): Promise<void> {
    await writeFile(join(site.workspace.specs, 'stacks/shop.yaml'), composeFile(columns, replicas));
    await untilDeployed();
  }

  beforeAll(async () => {
    site = await startShopSite('guide', [SERVER]);
    const spec = parse(await readFile(join(site.workspace.specs, 'prod.yaml'), 'utf8'));
    Object.assign(spec.spec.stacks[0], { format: 'Compose', edition: 2, onFailure: 'Rollback' });
    await site.workspace.commit('prod.yaml', stringify(spec));
    await writeFile(join(site.workspace.specs, 'stacks/shop.yaml'), composeFile(['note'], 1));
    site.startController();
    await untilDeployed();
  });
  afterAll(() => site?.down());

  it('load a dump with an older schema, and its files', async () => {
    const psql = 'skep exec prod shop_db -- psql -U postgres';
    await shell(`${psql} -c 'CREATE DATABASE old'
      ${psql} -d old -c "CREATE TABLE orders AS SELECT 'first'::text id"
      skep exec prod shop_db -- pg_dump -U postgres -Fc old >shop.dump
      ${psql} -c 'DROP DATABASE old'
      mkdir uploads; echo photo >uploads/first`);
    await shell(await commandsUnder('Load data from another server'));
    expect([await sql('SELECT id, note FROM orders'), await uploads()]).toEqual(['first|', 'first']);
  });

  it('restore a database and its uploads to the same time', async () => {
    await shell('skep backup prod shop_db; skep backup prod shop_web');
    const at = new Date().toISOString();
    await sql("INSERT INTO orders VALUES ('second')");
    await site.exec('shop_web', 'touch', '/app/uploads/second');
    await deploy(['note', 'tag'], 1);
    await deploy(['note', 'tag'], 0);
    const commands = await commandsUnder('Restore a database and its uploads to the same time');
    const output = await shell(commands.replaceAll(/--at \S+/g, `--at ${at}`));
    expect(output).toContain('skep retry prod --job shop_migrate');
    await expect(uploads()).rejects.toThrow('no task of shop_web is running');
    await deploy(['note', 'tag'], 1);
    expect([await sql('SELECT id, note, tag FROM orders'), await uploads()]).toEqual(['first||', 'first']);
  });
});
