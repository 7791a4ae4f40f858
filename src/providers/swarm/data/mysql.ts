import { amongTask } from './among-task.ts';
import { PUT_ASIDE, STAGED } from './own-names.ts';

/** Which databases are neither the server's own, nor what a restore put aside or was making, nor skep's folders in the volume. */
export const isOwn = (schema: string): string =>
  `${schema} NOT IN ('mysql', 'information_schema', 'performance_schema', 'sys') AND ${schema} NOT REGEXP '^#mysql50#[.]skep_|(${PUT_ASIDE}|${STAGED})$'`;

/**
 * Runs a script for the task's shell as its own root of MySQL or MariaDB, whose programs have other names.
 * @param words in double quotes, where it finds them as `$1` and so on
 */
const asRoot = (script: string, words: string): string => `
export MYSQL_PWD="$(of "$SKEP_PASSWORD" "$SKEP_PASSWORD_FILE")"
exec 2>>/tmp/why $among sh -c '
client() { "$(command -v mariadb || command -v mysql)" --user=root --default-character-set=utf8mb4 --batch --skip-column-names --raw "$@"; }
${script}' sh ${words}`;

/** `sh /tmp/sql` runs what it reads, and prints values as they are. It takes arguments of the client. */
export const MYSQL_CLIENT = amongTask('sql', asRoot('client "$@"', '"$@"'));

/** `sh /tmp/dump` prints all databases that are somebody's, and accounts. It takes an argument of the program. */
export const MYSQL_DUMP = amongTask(
  'dump',
  asRoot(
    `names=$(client --execute="$1") || exit
set -f; IFS="
"
exec "$(command -v mariadb-dump || command -v mysqldump)" --user=root --single-transaction --routines --events --triggers $2 --databases mysql $names`,
    `"SELECT schema_name FROM information_schema.schemata WHERE ${isOwn('schema_name').replace('$', '\\$')}" "$@"`,
  ),
);
