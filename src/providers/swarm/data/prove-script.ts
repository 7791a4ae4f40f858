import type { BackupWay } from '../../../model/data/snapshot.ts';
import { amongTask } from './among-task.ts';
import { quoted } from './quoted.ts';

/**
 * Restores a backup into a database of its own (`trial.ts`), whose files and processes this container shares, and counts what is
 * there. The last line tells it to `result.ts`.
 */

const PSQL = `exec $among psql -U skep_trial -v ON_ERROR_STOP=1 -qAt -d "\${1-postgres}"`;
const MYSQL = `export MYSQL_PWD=trial
exec $among sh -c 'exec "$(command -v mariadb || command -v mysql)" --user=root --batch --skip-column-names'`;

/** The official images first start a database that only their own entry point is to use. */
const await_ = (programs: string): string => `
tries=0
until case $(cat "/proc/$SKEP_TASK/comm") in ${programs}) sh /tmp/sql </tmp/one >/dev/null 2>&1 ;; *) false ;; esac; do
  tries=$((tries + 1))
  [ $tries -lt 300 ] || { echo 'the database did not start beside its service' >&2; exit 1; }
  sleep 1
done
`;

const TOLD = `awk '{ n += $1 } END { printf "{\\"message_type\\":\\"proof\\",\\"of\\":\\"%s\\",\\"count\\":%.0f}\\n", "rows", n }'`;

/** A dump that breaks off must not pass for a short one. */
const dump = (backup: string, service: string): string =>
  `{ restic --quiet --no-cache dump ${quoted(backup)} ${quoted(`/${service}.sql`)} || touch /tmp/cut; }`;

const SCRIPTS: Readonly<Record<BackupWay, (backup: string, service: string) => string>> = {
  postgres: (backup, service) => `
${amongTask('sql', PSQL)}
echo 'select 1' >/tmp/one
cat >/tmp/count <<'COUNT'
select format('select count(*) from %I.%I', schemaname, tablename) from pg_tables where schemaname not in ('pg_catalog', 'information_schema') \\gexec
COUNT
${await_('postgres')}
${dump(backup, service)} | sh /tmp/sql >/dev/null || exit
[ ! -e /tmp/cut ] || exit 1
echo 'select datname from pg_database where datallowconn and not datistemplate' | sh /tmp/sql >/tmp/names || exit
while IFS= read -r name; do sh /tmp/sql "$name" </tmp/count || exit; done </tmp/names >/tmp/counted
${TOLD} </tmp/counted
`,
  mysql: (backup, service) => `
${amongTask('sql', MYSQL)}
echo 'select 1;' >/tmp/one
cat >/tmp/count <<'COUNT'
SET SESSION group_concat_max_len = 100000000;
SELECT COALESCE(CONCAT('SELECT SUM(c) FROM (', GROUP_CONCAT(CONCAT('SELECT COUNT(*) c FROM \`', REPLACE(table_schema, '\`', '\`\`'), '\`.\`', REPLACE(table_name, '\`', '\`\`'), '\`') SEPARATOR ' UNION ALL '), ') t'), 'SELECT 0') INTO @count
  FROM information_schema.tables WHERE table_type = 'BASE TABLE' AND table_schema NOT IN ('mysql', 'information_schema', 'performance_schema', 'sys');
PREPARE count FROM @count;
EXECUTE count;
COUNT
${await_('mysqld | mariadbd')}
{ ${dump(backup, service)}; cat /tmp/count; } | sh /tmp/sql >/tmp/counted || exit
[ ! -e /tmp/cut ] || exit 1
tail -n 1 /tmp/counted | ${TOLD}
`,
  files: (backup) => `
restic --quiet --no-cache restore ${quoted(backup)} --target /trial --verify >/dev/null || exit
find /trial -type f | wc -l | ${TOLD.replace('"rows"', '"files"')}
`,
};

export const proveScript = (way: BackupWay, backup: string, service: string): string => SCRIPTS[way](backup, service);
