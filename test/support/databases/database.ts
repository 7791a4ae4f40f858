import { readFileSync } from 'node:fs';
import { eventually } from '../engine/docker-oracle.ts';
import { imageOf, isMariadb, isPostgres, type Server, volumeOf } from './servers.ts';
import type { SwarmNode } from './swarm-node.ts';

/** A database service on a swarm of one node. */
export interface Database {
  readonly server: Server;
  readonly service: string;
  readonly way: 'postgres' | 'mysql';
  /** Its writable volumes and bind mounts. */
  readonly sources: readonly string[];
  /** Runs a shell command in its task, as root. */
  sh(command: string): Promise<string>;
  /** Runs SQL as the superuser, in the database `shop`. */
  sql(text: string): Promise<string>;
  /** Whether this account can log in over TCP. */
  accepts(user: string, password: string): Promise<boolean>;
  /** The schema, rows and privileges, without password hashes. */
  dump(): Promise<string>;
  /** Waits until the final server, not the entrypoint's temporary one, answers. */
  ready(): Promise<void>;
  scale(replicas: 0 | 1): Promise<void>;
}

export interface DatabaseOptions {
  /** PostgreSQL's POSTGRES_USER. */
  readonly user?: string;
  /** The superuser's password. */
  readonly password?: string;
  /** Replaces the secret that holds the password. The tests then log in as `shop`, with the password `shop-password`. */
  readonly rootSetting?: string;
  /** More flags for `docker service create`. */
  readonly flags?: readonly string[];
  /** The service's arguments. */
  readonly args?: readonly string[];
  /** More volumes and bind mounts, by their path in the task. */
  readonly mounts?: Readonly<Record<string, string>>;
  /** Where the data volume is mounted, instead of where the image expects it. */
  readonly volumePath?: string;
  /** The text of an SQL init script. */
  readonly initScript?: string;
  readonly replicas?: 0;
  /** Listen on the default port and socket, which skep 0.6 required. */
  readonly hasDefaultAddress?: true;
}

export const sqlFile = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8');

/** Creates the service. It listens on a port and a socket that are not the default, and reads its password from a secret. */
export async function createDatabase(
  { docker, pipe }: SwarmNode,
  server: Server,
  service: string,
  options: DatabaseOptions = {},
): Promise<Database> {
  const { user = 'owner', password = `${service}-password`, rootSetting, initScript } = options;
  const postgres = isPostgres(server);
  const port = (postgres ? 5432 : 3306) + (options.hasDefaultAddress ? 0 : 1);
  const socket = `--socket=/run/mysqld/${options.hasDefaultAddress ? 'mysqld' : 'other'}.sock`;
  const mounts = { [options.volumePath ?? volumeOf(server)]: `${service}_data`, ...options.mounts };
  await pipe(password, 'secret', 'create', service, '-');
  if (initScript) await pipe(initScript, 'config', 'create', service, '-');
  const env = postgres
    ? [`POSTGRES_USER=${user}`, 'POSTGRES_DB=shop', 'POSTGRES_PASSWORD_FILE=/run/secrets/password', `PGPORT=${port}`]
    : ['MYSQL_DATABASE=shop', 'MYSQL_USER=shop', 'MYSQL_PASSWORD=shop-password'].concat(
        rootSetting ?? 'MYSQL_ROOT_PASSWORD_FILE=/run/secrets/password',
      );
  await docker(
    ...['service', 'create', '--detach', '--no-resolve-image', '--name', service, '--restart-delay', '1s'],
    ...['--replicas', String(options.replicas ?? 1), '--secret', `source=${service},target=password`],
    ...(initScript ? ['--config', `source=${service},target=/docker-entrypoint-initdb.d/init.sql`] : []),
    ...env.flatMap((entry) => ['--env', entry]),
    ...Object.entries(mounts).flatMap(([target, source]) => [
      '--mount',
      `type=${source.startsWith('/') ? 'bind' : 'volume'},source=${source},target=${target}`,
    ]),
    ...(options.flags ?? []),
    imageOf(server),
    ...(options.args ?? []),
    ...(postgres ? [] : [`--port=${port}`, socket, '--performance-schema=OFF']),
  );

  const program = isMariadb(server) ? 'mariadb' : 'mysql';
  const login = `--user=${rootSetting ? 'shop' : 'root'} ${socket} --default-character-set=utf8mb4 --max-allowed-packet=64M`;
  const client = postgres
    ? `psql -X -qAt -v ON_ERROR_STOP=1 -U ${user} -d shop`
    : `${program} ${login} --batch --skip-column-names --comments shop`;
  const containers = (): Promise<string> => docker('ps', '-q', '-f', `label=com.docker.swarm.service.name=${service}`);
  const exec = async (command: string, input = ''): Promise<string> => {
    const secret = `MYSQL_PWD=${rootSetting ? 'shop-password' : password}`;
    return pipe(input, 'exec', '-i', '-e', secret, await containers(), 'sh', '-ec', command);
  };
  const database: Database = {
    server,
    service,
    way: postgres ? 'postgres' : 'mysql',
    sources: Object.values(mounts),
    sh: (command) => exec(command),
    sql: (text) => exec(client, text),
    accepts: (name, secret) =>
      exec(
        postgres
          ? `PGPASSWORD=${secret} psql -h $(hostname -i | cut -d ' ' -f 1) -U ${name} -d postgres -c 'SELECT 1'`
          : `MYSQL_PWD=${secret} ${program} -h 127.0.0.1 -P ${port} -u ${name} -e 'SELECT 1'`,
      ).then(
        () => true,
        () => false,
      ),
    async dump() {
      // Long lines are cut, so that a difference remains readable. The checksum covers the rest.
      const shorten = 'cut -c 1-2000 /tmp/dump; md5sum </tmp/dump';
      if (postgres)
        return exec(
          `pg_dumpall -U ${user} --exclude-database='*_before_2026*' --no-role-passwords | grep -vE '^.(un)?restrict ' >/tmp/dump; ${shorten}`,
        );
      const flags = `--routines --events --skip-dump-date ${server === 'mariadb-11' ? '--dump-history' : ''}`;
      return exec(`echo 'SHOW DATABASES' | ${client} | grep -vE '^(mysql|sys|.*_schema|#.*|.*_before_2026.*)$' |
        xargs -d '\\n' ${isMariadb(server) ? 'mariadb-dump' : 'mysqldump'} ${login} ${flags} --databases >/tmp/dump; ${shorten}`);
    },
    async ready() {
      await eventually(`${service} answers`, 240_000, async () => {
        const isFinal = `netstat -ltn | grep -qE ':${port} '`;
        return (await exec(`${isFinal}; ${client}`, 'SELECT 1')) === '1';
      });
    },
    async scale(replicas) {
      await docker('service', 'update', '--detach', '--replicas', String(replicas), service);
      if (replicas === 1) await database.ready();
      else await eventually(`${service} has stopped`, 120_000, async () => (await containers()) === '');
    },
  };
  return database;
}
