import type { ApiMount } from './api.ts';

/** Where the official images keep their data. */
const DATA_DIRECTORIES = /^\/var\/lib\/(postgresql(\/data|\/\d+\/docker)?|mysql)\/?$/;
/** The variables with which the postgres image moves its files. */
const VARIABLES = ['PGDATA', 'POSTGRES_INITDB_WALDIR'];

/** Whether a mount at `target` holds the files of a database server with this environment. */
export const holdsDatabase = (target: string, env: readonly string[]): boolean =>
  DATA_DIRECTORIES.test(target) ||
  env.some((entry) => VARIABLES.some((name) => `${entry}/`.startsWith(`${name}=${target.replace(/\/*$/, '/')}`)));

/**
 * The data directory, if the service seems to keep it on a volume, and Docker uses an anonymous one. Before version 18,
 * the postgres image declares a volume at its data directory, which hides that part of a mount at the parent directory.
 */
export function volatileDirectoryOf(image: string, mounts: readonly ApiMount[], env: readonly string[]): string | null {
  const [, name, major] = /(?:^|\/)(postgres|mysql|mariadb)(?::(\d+)?[^/]*)?$/.exec(image) ?? [];
  if (name === undefined || env.some((entry) => entry.startsWith('PGDATA='))) return null;
  const mountAt = (path: string) => mounts.find(({ Target }) => Target.replace(/\/+$/, '') === path);
  const isOldPostgres = name === 'postgres' && Number(major) < 18;
  const declared = name === 'postgres' ? `/var/lib/postgresql${isOldPostgres ? '/data' : ''}` : '/var/lib/mysql';
  const mount = mountAt(declared);
  if (!mount) return isOldPostgres && mountAt('/var/lib/postgresql') ? declared : null;
  const hasInnerMount = mounts.some(({ Source, Target }) => Source && Target.startsWith(`${declared}/`));
  return mount.Type === 'volume' && !mount.Source && !hasInnerMount ? declared : null;
}
