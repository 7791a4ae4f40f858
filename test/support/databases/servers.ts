import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { SwarmNode } from './swarm-node.ts';

const script = fileURLToPath(new URL('../../env/database-image', import.meta.url));

export const SERVERS = ['postgres-15', 'postgres-17', 'postgres-18', 'mysql-8.4', 'mysql-9', 'mariadb-11'] as const;
export type Server = (typeof SERVERS)[number] | 'postgres-13' | 'mysql-5.7' | 'mysql-8.0' | 'mariadb-10.5';

export const isPostgres = (server: Server): boolean => server.startsWith('postgres');

export const isMariadb = (server: Server): boolean => server.startsWith('mariadb');

/** The name of the official image, by which skep recognizes a database. */
export const imageOf = (server: Server): string => server.replace('-', ':');

/** Where the official image expects its volume. */
export function volumeOf(server: Server): string {
  if (!isPostgres(server)) return '/var/lib/mysql';
  return server === 'postgres-18' ? '/var/lib/postgresql' : '/var/lib/postgresql/data';
}

export const dataDirectoryOf = (server: Server): string =>
  server === 'postgres-18' ? '/var/lib/postgresql/18/docker' : volumeOf(server);

/** Imports the image that test/env/database-image builds, with the settings of the official Dockerfile. */
export async function importServer(node: Pick<SwarmNode, 'importImage'>, server: Server): Promise<void> {
  const tar = (await promisify(execFile)(script, [server])).stdout.trim();
  const version = server.split('-')[1];
  const settings = isPostgres(server)
    ? [
        `ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/usr/lib/postgresql/${version}/bin`,
        `ENV LANG=C.UTF-8 PG_MAJOR=${version} PGDATA=${dataDirectoryOf(server)}`,
        'STOPSIGNAL SIGINT',
        'CMD ["postgres"]',
      ]
    : ['ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin', `CMD ["${isMariadb(server) ? 'mariadbd' : 'mysqld'}"]`];
  const changes = [...settings, 'ENTRYPOINT ["docker-entrypoint.sh"]', `VOLUME ${volumeOf(server)}`];
  await node.importImage(tar, imageOf(server), changes);
}
