import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { StatusFile } from '../../src/model/status/status.ts';
import { imageOf, importServer } from '../support/databases/servers.ts';
import { RESTIC_IMAGE } from '../support/engine/backup-harness.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { IMAGES, NODE_IMAGES, type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { type Hosts, startHosts } from '../support/hosts/hosts.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startController,
  startSkep,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';

type Backup = NonNullable<StatusFile['status']['backups']>[number];

/** `count` asks for the rows. `make` gives it 1,000. */
const DATABASES = {
  pg: {
    image: imageOf('postgres-17'),
    data: '/var/lib/postgresql/data',
    env: 'POSTGRES_PASSWORD=x',
    client: ['psql', '-h', '127.0.0.1', '-U', 'postgres', '-Atc'],
    make: 'create table t as select generate_series(1, 1000) i',
    table: 't',
  },
  maria: {
    image: imageOf('mariadb-11'),
    data: '/var/lib/mysql',
    env: 'MARIADB_ROOT_PASSWORD=x',
    client: ['mariadb', '-h127.0.0.1', '-uroot', '-px', '-Ne'],
    make: 'create database app; use app; create table t as select seq i from seq_1_to_1000',
    table: 'app.t',
  },
} as const;
type Database = keyof typeof DATABASES;
const NAMES: readonly Database[] = ['pg', 'maria'];

/** On servers that skep reaches by ssh: two databases, and a service that writes a row into a file each second. */
describe('a service whose node is lost', () => {
  const script = fileURLToPath(new URL('../env/data-image', import.meta.url));
  let engine: RealEngine;
  let workspace: Workspace;
  let hosts: Hosts;
  let controller: ControllerProcess | null = null;
  let to = '';

  const skep = async (...args: string[]): Promise<void> => {
    const program = startSkep(workspace, args);
    expect(await program.ended, program.log()).toBe(0);
  };
  const restore = (service: string, ...args: string[]) =>
    skep('restore', 'prod', service, ...args, '--yes-i-know', 'prod');
  const until = async (service: string, what: string, check: (backup: Backup) => boolean): Promise<void> => {
    const isSo = ({ status }: StatusFile) => status.backups?.some((one) => one.service === service && check(one));
    await workspace.until('prod', `${service}: ${what}`, (file) => isSo(file) === true, 180_000);
  };
  const nodeOf = (service: string): Promise<string> => {
    const format = ['--format', '{{.Node}} {{.CurrentState}}'];
    return hosts.docker('alpha', 'service', 'ps', '-f', 'desired-state=running', ...format, service);
  };
  const rows = async (node: string): Promise<readonly string[]> =>
    (await hosts.docker(node, 'run', '--rm', '-v', 'rows:/data', RESTIC_IMAGE, 'cat', '/data/rows')).split('\n');
  const sql = async (node: string, name: Database, text: string): Promise<string> => {
    const task = await hosts.docker(node, 'ps', '-q', '-f', `label=com.docker.swarm.service.name=${name}`);
    return hosts.docker(node, 'exec', task, ...DATABASES[name].client, text);
  };
  const count = (node: string, name: Database) =>
    eventually(`${name} answers`, 60_000, () => sql(node, name, `select count(*) from ${DATABASES[name].table}`));
  const restic = (...which: readonly string[]): Promise<string> => {
    const env = ['-e', 'RESTIC_PASSWORD=secret', '-e', `RESTIC_REPOSITORY=${to}`];
    const dump = ['restic', '--no-cache', 'dump', ...which];
    return engine.docker('run', '--rm', '--network', 'hosts-1', ...env, RESTIC_IMAGE, ...dump);
  };
  const latestDump = (name: Database, way: string): Promise<string> =>
    restic('latest', '--host', name, '--tag', `cluster=prod,way=${way}`, `/${name}.sql`);

  beforeAll(async () => {
    workspace = await createWorkspace();
    engine = await startEngine('restores', ['--images', IMAGES]);
    hosts = await startHosts(engine, ['alpha', 'bravo', 'charlie'], { image: NODE_IMAGES.newest, subnet: 1 });
    await hosts.makeSwarm(1);
    async function importImage(tar: string, image: string, changes: readonly string[]): Promise<void> {
      for (const name of ['bravo', 'charlie']) {
        await engine.docker('cp', tar, `${name}:/image.tar`);
        await hosts.docker(name, 'import', ...changes.map((change) => `--change=${change}`), '/image.tar', image);
      }
    }
    const resticTar = execFileSync(script, ['restic'], { encoding: 'utf8' }).trim();
    await engine.docker('import', '--change=ENTRYPOINT ["/entry"]', resticTar, RESTIC_IMAGE);
    await importImage(resticTar, RESTIC_IMAGE, ['ENTRYPOINT ["/entry"]']);
    await engine.docker('cp', resticTar, 'alpha:/image.tar');
    await hosts.docker('alpha', 'import', '--change=ENTRYPOINT ["/entry"]', '/image.tar', RESTIC_IMAGE);
    for (const server of ['postgres-17', 'mariadb-11'] as const) await importServer({ importImage }, server);
    const store = ['rclone', 'serve', 'restic', '--addr', ':8000', '/data'];
    await engine.docker('run', '-d', '--name', 'store', '--network', 'hosts-1', RESTIC_IMAGE, ...store);
    to = `rest:http://${await engine.docker('inspect', '-f', '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}', 'store')}:8000/`;
    const create = ['service', 'create', '-d', '--no-resolve-image', '--constraint', 'node.hostname==bravo'];
    for (const name of NAMES) {
      const { data, env, image } = DATABASES[name];
      await hosts.docker(
        'alpha',
        ...create,
        '--name',
        name,
        '--mount',
        `source=${name},target=${data}`,
        '-e',
        env,
        image,
      );
    }
    const writes = ['sh', '-c', 'while :; do date +%s >>/data/rows; sleep 1; done'];
    const files = ['--name', 'rows', '--mount', 'source=rows,target=/data', '--stop-grace-period', '1s'];
    await hosts.docker('alpha', ...create, ...files, '--label', 'skep.backup=stop', RESTIC_IMAGE, ...writes);
    await skep('adopt', hosts.addressOf('alpha'), '-F', hosts.sshConfig, '--name', 'prod', '--yes-i-know', 'prod');
    const document = join(workspace.specs, 'prod.yaml');
    const backups = `  backups: { to: '${to}', env: backup.env, image: '${RESTIC_IMAGE}' }`;
    await writeFile(join(workspace.specs, 'backup.env'), 'RESTIC_PASSWORD=secret\n');
    await writeFile(document, (await readFile(document, 'utf8')).replace(/^spec:$/m, `spec:\n${backups}`));
    controller = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '2s' });
    await until('rows', 'it is to be backed up', ({ state }) => state === 'Waiting');
  }, 900_000);
  afterAll(async () => {
    await controller?.stop();
    await hosts?.remove();
    await engine?.down();
    await workspace?.remove();
  });

  it('has backups that pause file writes for a few seconds, but not databases', async () => {
    for (const name of NAMES) {
      await eventually(`${name} answers`, 90_000, async () => (await sql('bravo', name, 'select 1')) === '1');
      await sql('bravo', name, DATABASES[name].make);
    }
    for (const name of [...NAMES, 'rows']) await skep('backup', 'prod', name);
    for (const name of [...NAMES, 'rows']) await until(name, 'it is backed up', ({ state }) => state === 'Good');
    await eventually('it runs again', 60_000, async () => /^bravo Running/m.test(await nodeOf('rows')));
    const written = (await rows('bravo')).map(Number);
    const gaps = written.map((row, i) => row - (written[i - 1] ?? row));
    console.log(`it stood still for ${Math.max(...gaps)} s`);
  }, 600_000);

  it.each(NAMES)(
    'gets its previous data back when a restore of %s is undone',
    async (name) => {
      await sql('bravo', name, `delete from ${DATABASES[name].table} where i > 900`);
      await restore(name);
      expect(await count('bravo', name)).toBe('1000');
      await restore(name, '--undo');
      expect(await count('bravo', name)).toBe('900');
    },
    600_000,
  );

  it('lists the replaced data, and removes it', async () => {
    const list = async () => {
      const program = startSkep(workspace, ['replaced', 'prod']);
      expect(await program.ended, program.log()).toBe(0);
      return program.log().match(/^[0-9a-f]{8}(?= +bravo)/gm) ?? [];
    };
    const [first = '', ...others] = await list();
    expect(others).toHaveLength(1);
    await skep('replaced', 'prod', first, '--remove', '--yes-i-know', 'prod');
    expect(await list()).toEqual(others);
  }, 600_000);

  it('is restored on another node, and restic itself reads the backups', async () => {
    // A backup follows each undo and each restore, at a time that the test cannot control.
    for (const name of NAMES) await skep('backup', 'prod', name);
    const backups = (await workspace.statusOf('prod'))?.status.backups ?? [];
    const rowsSnapshot = backups.find(({ service }) => service === 'rows')?.snapshot?.id ?? '';
    const before = await rows('bravo');
    await engine.docker('kill', 'bravo');
    await eventually('the swarm misses its node', 120_000, async () =>
      (await hosts.docker('alpha', 'node', 'ls', '--format', '{{.Hostname}} {{.Status}}')).includes('bravo Down'),
    );
    for (const name of [...NAMES, 'rows']) await restore(name, '--to', 'charlie');
    for (const name of [...NAMES, 'rows']) {
      await eventually('it runs there', 60_000, async () => /^charlie Running/m.test(await nodeOf(name)));
    }
    for (const name of NAMES) expect(await count('charlie', name)).toBe('900');
    expect(await latestDump('pg', 'postgres')).toMatch(/^900$/m);
    expect(await latestDump('maria', 'mysql')).toContain('(900)');
    const kept = (await restic(rowsSnapshot, '/data/rows/rows')).split('\n');
    expect(kept.length).toBeGreaterThan(3);
    expect(before.slice(0, kept.length)).toEqual(kept);
    expect((await rows('charlie')).slice(0, kept.length)).toEqual(kept);
  }, 900_000);
});
