import { amongTask, PG_USER } from './among-task.ts';
import { PUT_ASIDE, STAGED } from './own-names.ts';
import { inFile, quoted } from './quoted.ts';

/**
 * Restores a dump into the PostgreSQL of the task, while programs work with it: into databases that end with `STAGED`. Then old and new ones change their
 * names in one transaction. So nothing is restored over data, and one that was cut off has changed nothing.
 */

const DATABASE = String.raw`^\(\(CREATE\|ALTER\|COMMENT ON\) DATABASE \|\(GRANT\|REVOKE\) .* ON DATABASE \|ALTER ROLE .* IN DATABASE \)`;
/** Roles that are there stay as they are, and so does template1: new databases are made without it. */
const RENAMED = String.raw`
/^\\connect template1$/,/^-- PostgreSQL database dump complete/{
/^\\restrict/!d
}
/^COPY .* FROM stdin;$/,/^\\\.$/b
/^CREATE ROLE /{
N
s/^\(CREATE ROLE .*;\)\n\(ALTER ROLE .*;\)$/DO $skep$ BEGIN \1 \2 EXCEPTION WHEN duplicate_object THEN NULL; END $skep$;/
}
s/${DATABASE}\("\([^"]\|""\)*\)"/\1\4${STAGED}"/
t
s/${DATABASE}\([^ ";]*\)/\1\4${STAGED}/
s/^\(\\connect .*\)'"$/\1${STAGED}'"/
t
s/^\\connect .*/&${STAGED}/
`;

const endsWith = (end: string): string => `right(datname, length(${end})) = ${end}`;
/** Neither the server's own, nor what a restore has made. */
const OWN = `datname not in ('template0', 'template1') and datname !~ '(${PUT_ASIDE}|${STAGED})$'`;
/** When a restore is taken back, a database stays for which nothing comes: somebody may have removed what was put aside. */
const GOES = `${OWN} and (:'new' = '${STAGED}' or datname || :'new' in (select datname from pg_database))`;

const QUERIES = {
  discard: `select format('alter database %I is_template false', datname), format('drop database %I', datname) from pg_database where ${endsWith(`'${STAGED}'`)} \\gexec`,
  /** It is in each dump without being made. */
  first: `create database postgres${STAGED} template template0;`,
  close: `select pg_terminate_backend(pid) from pg_stat_activity where pid <> pg_backend_pid() and datname in (select datname from pg_database where ${OWN} or ${endsWith(":'new'")});`,
  change: `begin;
select format('alter database %I rename to %I', datname, datname || :'mark') from pg_database where ${GOES} \\gexec
select format('alter database %I rename to %I', datname, left(datname, -length(:'new'))) from pg_database where ${endsWith(":'new'")} \\gexec
commit;`,
};

const change = (mark: string, from: string, stage: string): string => `
${amongTask('sql', `${PG_USER}\nexec 2>>/tmp/why $among psql -v ON_ERROR_STOP=1 -v mark=${quoted(mark)} -v new=${quoted(from)} -qAt -d "\${1-template1}"`)}
${inFile({ ...QUERIES, renamed: RENAMED })}
mark=${quoted(mark)}
fail() { echo "$(grep -m 1 ERROR /tmp/why || tail -n 1 /tmp/why); $1" >&2; exit 1; }
count() { echo "select count(*) from pg_database where $1" | sh /tmp/sql; }
leave() { sh /tmp/sql </tmp/discard; fail 'all is as it was before'; }
there=$(count "${endsWith(":'mark'")}") && long=$(count "${OWN.replace('$', '\\$')} and length(datname || :'mark') > 63") || fail 'nothing was changed'
[ "$there" = 0 ] || exit 0
[ "$long" = 0 ] || { echo "nothing was changed: a database has too long a name to have $mark after it" >&2; exit 1; }
[ ${quoted(from)} = ${STAGED} ] || [ "$(count "${endsWith(":'new'")}")" != 0 ] || { echo ${quoted(`nothing was changed: no database ends with ${from}`)} >&2; exit 1; }
${stage} || leave
# Who comes meanwhile waits, and who is there would hold up the change.
while :; do sh /tmp/sql </tmp/close; sleep 1; done >/dev/null &
sh /tmp/sql </tmp/change >/dev/null
code=$?
kill $!
[ $code = 0 ] || leave
`;

/** @param mark what the databases have after their names that were there before */
export const restorePostgres = (backup: string, service: string, mark: string): string =>
  change(
    mark,
    STAGED,
    `store cat snapshot ${quoted(backup)} >/dev/null && sh /tmp/sql </tmp/discard && sh /tmp/sql </tmp/first &&
  { restic --quiet --no-cache dump ${quoted(backup)} ${quoted(`/${service}.sql`)} || touch /tmp/cut; } | sed -f /tmp/renamed | sh /tmp/sql >/dev/null && [ ! -e /tmp/cut ]`,
  );

/** Brings back what a restore has put aside. What is there now is put aside in its turn. */
export const undoPostgres = (before: string, mark: string): string => change(mark, before, 'true');
