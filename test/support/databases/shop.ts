import { createDatabase, type Database, sqlFile } from './database.ts';
import { isPostgres, type Server } from './servers.ts';
import type { SwarmNode } from './swarm-node.ts';

const POSTGRES_ARGS = [
  ...['shared_preload_libraries=pg_cron', 'cron.database_name=shop', 'cron.use_background_workers=on'],
  ...['archive_mode=on', 'archive_command=test ! -f /mnt/archive/%f && cp %p /mnt/archive/%f'],
].flatMap((setting) => ['-c', setting]);
const MYSQL_ARGS = ['--max-allowed-packet=64M', '--log-bin-trust-function-creators=ON', '--event-scheduler=ON'];
const ORACLE_ARGS = ['--innodb-directories=/mnt/fast', '--gtid-mode=ON', '--enforce-gtid-consistency=ON'];

/** Creates a service whose settings and schema have all the cases that restores of skep 0.6 got wrong. */
export async function createShop(node: SwarmNode, server: Server, service: string): Promise<Database> {
  const mounts = { '/mnt/fast': `${service}_fast`, '/mnt/archive': `${service}_archive` };
  const volumes = Object.entries(mounts).map(([target, source]) => `--volume=${source}:${target}`);
  await node.sh('chown 999:999 /mnt/*; echo mine >/mnt/archive/notes; echo mine >/mnt/fast/notes', ...volumes);
  const isMariadb = server === 'mariadb-11';
  const database = await createDatabase(node, server, service, {
    mounts,
    args: isPostgres(server) ? POSTGRES_ARGS : [...MYSQL_ARGS, ...(isMariadb ? [] : ORACLE_ARGS)],
    initScript: 'CREATE TABLE seeded (id INT PRIMARY KEY); INSERT INTO seeded VALUES (1), (2);',
  });
  await database.ready();
  if (isPostgres(server)) await database.sql(sqlFile('postgres.sql'));
  else await database.sql(sqlFile('mysql.sql') + sqlFile(isMariadb ? 'mariadb-only.sql' : 'mysql-only.sql'));
  if (isMariadb) await database.sh('install -d -o mysql -m 700 /var/lib/mysql/lost+found');
  return database;
}
