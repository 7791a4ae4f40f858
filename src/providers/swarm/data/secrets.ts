import type { DatabaseWay } from '../../../model/data/snapshot.ts';

/** The official images' own words for the database's superuser. With `_FILE` they name a file in the task. */
const WORDS = {
  postgres: { user: ['POSTGRES_USER'], password: ['POSTGRES_PASSWORD'] },
  mysql: { user: [], password: ['MARIADB_ROOT_PASSWORD', 'MYSQL_ROOT_PASSWORD'] },
} as const;

/**
 * How the database lets its superuser in.
 * @param taskEnv `NAME=value`, of the task's container
 * @param pid of the first process beside which a database's programs run
 */
export function databaseVariables(way: DatabaseWay, taskEnv: readonly string[], pid: number): Record<string, string> {
  const values = Object.fromEntries(taskEnv.map((one) => [one.split('=')[0] ?? '', one.slice(one.indexOf('=') + 1)]));
  const first = (names: readonly string[], end = ''): string =>
    names.map((name) => values[`${name}${end}`]).find((value) => value) ?? '';
  const words = WORDS[way];
  return {
    SKEP_TASK: String(pid),
    SKEP_PATH: values.PATH ?? '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
    SKEP_USER: first(words.user),
    SKEP_USER_FILE: first(words.user, '_FILE'),
    SKEP_PASSWORD: first(words.password),
    SKEP_PASSWORD_FILE: first(words.password, '_FILE'),
  };
}
