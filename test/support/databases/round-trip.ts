import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { RESTIC_IMAGE } from '../engine/backup-harness.ts';
import { NODE_FLAGS } from '../engine/real-engine.ts';
import { startSkep } from '../real-cluster/controller-process.ts';
import { type RealCluster, startRealCluster } from '../real-cluster/real-cluster.ts';
import type { Database } from './database.ts';
import { dataDirectoryOf, importServer, isPostgres, type Server } from './servers.ts';
import { createShop } from './shop.ts';
import { REPOSITORY, RESTIC_PASSWORD, type SwarmNode, swarmNode } from './swarm-node.ts';

/** A cluster of one node with a backup repository, managed by a real controller. */
export interface DatabaseCluster extends SwarmNode {
  readonly kept: RealCluster;
  /** Runs `skep COMMAND CLUSTER ARGS...`. */
  skep(command: string, ...args: string[]): Promise<{ readonly code: number | string; readonly output: string }>;
}

export async function databaseCluster(name: string): Promise<DatabaseCluster> {
  const overrides = { managers: 1, workers: {}, local: { capAdd: [...NODE_FLAGS.capAdd, 'SYS_PTRACE'] } } as const;
  const kept = await startRealCluster(name, 1, overrides);
  const node = await swarmNode(`kept-${name}`, await kept.node('managers'));
  await writeFile(join(kept.workspace.specs, 'backup.env'), `RESTIC_PASSWORD=${RESTIC_PASSWORD}\n`);
  await kept.commit({ ...overrides, spec: { backups: { to: REPOSITORY, env: 'backup.env', image: RESTIC_IMAGE } } });
  return {
    ...node,
    kept,
    async skep(command, ...args) {
      const program = startSkep(kept.workspace, [command, name, ...args], { DOCKER_HOST: kept.engine.dockerHost });
      return { code: await program.ended, output: program.log() };
    },
  };
}

/** Changes made after a backup that a restore must keep, and how to read them back. */
function laterChanges({ server, sql }: Database) {
  if (isPostgres(server))
    return {
      make: () =>
        sql(`ALTER ROLE app PASSWORD 'rotated'; ALTER SYSTEM SET work_mem = '7MB';
          \\! echo 'host all exporter 192.0.2.7/32 reject' >>"$PGDATA/pg_hba.conf"`),
      read: () => sql(`SHOW work_mem; SELECT address FROM pg_hba_file_rules WHERE auth_method = 'reject'`),
      expected: '7MB\n192.0.2.7',
      account: 'app',
    };
  const persist = server === 'mariadb-11' ? '' : 'SET PERSIST max_connections = 77;';
  return {
    make: () => sql(`ALTER USER reporter IDENTIFIED BY 'rotated'; ${persist}`),
    read: () => sql("SELECT @@max_connections; SELECT COUNT(*) FROM mysql.user WHERE user LIKE 'skep%'"),
    expected: `${persist ? 77 : 151}\n0`,
    account: 'reporter',
  };
}

/** Runs `skep backup`, damages the data, runs `skep restore`, and compares the dumps. Then undoes the restore. */
export async function expectRoundTrip(cluster: DatabaseCluster, server: Server): Promise<void> {
  const { kept, docker } = cluster;
  const service = server.replace(/\W/g, '');
  async function succeed(command: string, ...args: string[]): Promise<void> {
    const { code, output } = await cluster.skep(command, service, ...args);
    expect(code, output).toBe(0);
  }
  await importServer(cluster, server);
  const shop = await createShop(cluster, server, service);
  await kept.until('aware of the service', ({ status }) => status.backups?.some((b) => b.service === service) === true);
  const before = await shop.dump();
  await succeed('backup');

  const later = laterChanges(shop);
  await shop.sql('DELETE FROM orders WHERE id > 7; CREATE TABLE after_the_backup (id INT)');
  await later.make();
  const data = dataDirectoryOf(server);
  await shop.sh(`echo certificate >${data}/server.crt; mkdir ${data}/.notes; echo mine >${data}/.notes/a
    chown -R 999 ${data}/server.crt ${data}/.notes`);
  const foreign = `cat ${data}/server.crt; stat -c '%n %i' ${data}/.notes/a /mnt/archive/notes /mnt/fast/notes`;
  const untouched = await shop.sh(foreign);
  await succeed('restore', '--yes-i-know', kept.name);

  await shop.ready();
  expect(await shop.dump()).toBe(before);
  expect(await later.read()).toBe(later.expected);
  expect([await shop.accepts(later.account, 'rotated'), await shop.accepts(later.account, 'first-password')]).toEqual([
    true,
    false,
  ]);
  expect(await shop.sh(foreign)).toBe(untouched);
  if (isPostgres(server)) {
    expect(await shop.sql("SELECT reltuples FROM pg_class WHERE relname = 'orders'")).toBe('1001');
    // The archive command refuses to overwrite a file, so it fails if the restored server reuses a WAL file name.
    const segment = await shop.sql('CREATE TABLE wal (); DROP TABLE wal; SELECT pg_walfile_name(pg_switch_wal())');
    await expect
      .poll(() => shop.sql('SELECT failed_count > 0 OR archived_count > 0 FROM pg_stat_archiver'), { interval: 1_000 })
      .toBe('t');
    expect(await shop.sql('SELECT failed_count FROM pg_stat_archiver')).toBe('0');
    expect(segment > (await shop.sh('ls /mnt/archive | head -n 1'))).toBe(true);
  }

  await succeed('restore', '--undo', '--yes-i-know', kept.name);
  await shop.ready();
  expect(await shop.sql('SELECT COUNT(*) FROM orders; SELECT COUNT(*) FROM after_the_backup')).toBe('7\n0');
  expect(await docker('service', 'ls', '--format', '{{.Name}}')).toBe(service);
  await docker('service', 'rm', service);
}
