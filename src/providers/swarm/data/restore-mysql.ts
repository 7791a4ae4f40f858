import { MYSQL_CLIENT, MYSQL_DUMP } from './mysql.ts';
import { MYSQL_QUERIES } from './mysql-queries.ts';
import { STAGED } from './own-names.ts';
import { inFile, quoted } from './quoted.ts';

/**
 * Restores a dump into the MySQL or MariaDB of the task, while programs work with it. No database can be renamed there, but all tables at once. So
 * the tables of the backup are filled beside the old ones, in databases that end with `STAGED`, and then change places with them.
 *
 * What was there is then in databases that end with `mark`. One of them, `skep` and the mark, has the definitions of triggers, views, routines and
 * events, which cannot change places. Its tables also tell how far a restore came that was cut off: begun again under the same mark, it goes on.
 */

/** Puts definitions into `/tmp/rest`, and databases under new names. A line of data begins with INSERT or `(`, and has no line break in it. */
const SPLIT = String.raw`
/^\/\*!50003 SET @saved_/,/^\/\*!50003 SET collation_connection *= @saved_col/{
w /tmp/rest
d
}
/^-- Final view structure/,/^\/\*!50001 SET collation_connection *= @saved_col/{
w /tmp/rest
d
}
/^\/\*!50106 /{
w /tmp/rest
d
}
/^CREATE DATABASE /{
w /tmp/databases
s/Q \/\*!/${STAGED}&/
}
/^USE /{
w /tmp/rest
s/Q;$/${STAGED}&/
}
s/^\(  CONSTRAINT .* REFERENCES Q[^Q]*\)\(Q\.\)/\1${STAGED}\2/
s/^\().*\)\/\*!50100 TABLESPACE QmysqlQ \*\//\1/
/^SET @@GLOBAL.GTID_PURGED/{
:more
/;$/d
N
b more
}
`.replaceAll('Q', '`');

/** In `skep` and the mark: `staged` or, once the tables have changed places, `changed` has the new definitions until all is done; `was` the old ones. */
const change = (mark: string, from: string, stage: string, end: string): string => `
${MYSQL_CLIENT}${MYSQL_DUMP}${inFile({ ...MYSQL_QUERIES, split: SPLIT })}
mark=${quoted(mark)} new=${quoted(from)} kept=${quoted(`\`skep${mark}\``)}
ask() { echo "$1" | sh /tmp/sql; }
told() { { echo "SET @mark = '$mark', @new = '$new';"; cat "/tmp/$1"; } | sh /tmp/sql; }
obey() { told "$1" >/tmp/statements && { echo 'SET FOREIGN_KEY_CHECKS = 0;'; cat /tmp/statements; } | sh /tmp/sql; }
# Of the server's own databases only accounts are taken over.
definitions() { awk '/^USE / { own = $0 != "USE \`mysql\`;" } own' /tmp/rest; }
keep() {
  { printf %s "CREATE TABLE IF NOT EXISTS $kept.$1 (one INT PRIMARY KEY, text LONGBLOB); INSERT IGNORE INTO $kept.$1 VALUES (1, x'"
    od -An -v -tx1 | tr -d ' \\n'; echo "');"; } | sh /tmp/sql
}
fail() { echo "$(grep -m 1 ERROR /tmp/why || tail -n 1 /tmp/why); $1" >&2; exit 1; }
leave() {
  [ ! -e /tmp/old ] || { sed -n -f /tmp/split /tmp/old; definitions | sh /tmp/sql --force; }
  ask "DROP DATABASE IF EXISTS $kept"; obey staged; obey empty
  fail 'all is as it was before'
}
change() {
  told close >/tmp/closed && sh /tmp/sql --force </tmp/closed
  : >/tmp/why
  told bare >/tmp/dropped && told moves >/tmp/moved &&
    { echo 'SET SESSION lock_wait_timeout = 3;'; cat /tmp/dropped; echo "RENAME TABLE $kept.staged TO $kept.changed"; sed 's/^/, /' /tmp/moved; echo ';'; } | sh /tmp/sql
}

came=$(ask "SELECT MIN(table_name) FROM information_schema.tables WHERE table_schema = 'skep$mark'") || fail 'nothing was changed'
[ "$came" != was ] || exit 0
if [ "$came" != changed ]; then
  long=$(told long) && [ -z "$long" ] || { echo "nothing was changed: $long is too long a name to have $mark after it" >&2; exit 1; }
  [ "$new" = ${STAGED} ] || [ -n "$(told coming)" ] || { echo "nothing was changed: no database ends with $new" >&2; exit 1; }
  ask "CREATE DATABASE IF NOT EXISTS $kept; DROP TABLE IF EXISTS $kept.staged" || fail 'nothing was changed'
  ${stage} && definitions | keep staged && sh /tmp/dump --no-data >/tmp/old && keep was </tmp/old && obey places || leave
  tries=1
  until change; do tries=$((tries + 1)); [ $tries -le 20 ] || leave; done
fi
ask "SELECT text FROM $kept.changed" >/tmp/rest && obey accounts && sh /tmp/sql </tmp/rest && obey staged && obey empty && ask "DROP TABLE $kept.changed" && ${end} ||
  fail "all tables are restored, but not all views, triggers, routines and events. $kept.changed has them"
`;

/** @param mark what the databases have after their names that were there before */
export const restoreMysql = (backup: string, service: string, mark: string): string =>
  `store cat snapshot ${quoted(backup)} >/dev/null || exit\n${change(
    mark,
    STAGED,
    `obey staged && { restic --quiet --no-cache dump ${quoted(backup)} ${quoted(`/${service}.sql`)} || touch /tmp/cut; } | sed -f /tmp/split | sh /tmp/sql >/dev/null &&
    [ ! -e /tmp/cut ] && sh /tmp/sql </tmp/databases`,
    'true',
  )}`;

/** Brings back what a restore has put aside. What is there now is put aside in its turn. */
export const undoMysql = (before: string, mark: string): string =>
  change(
    mark,
    before,
    `ask ${quoted(`SELECT text FROM \`skep${before}\`.was`)} >/tmp/kept && sed -n -f /tmp/split /tmp/kept`,
    `ask ${quoted(`DROP DATABASE IF EXISTS \`skep${before}\``)}`,
  );
