# Undoes a restore of skep 0.6, which kept the replaced tables in the live server, in databases with a suffix.
#
# SKEP_BEFORE  the suffix of the databases to bring back
# SKEP_MARK    the suffix that the current databases get
#
# Databases cannot be renamed, but one RENAME TABLE moves all tables at once. Views, triggers, routines and events cannot
# be moved, so the database "skep" + suffix holds a schema dump of the replaced data in its table "was". Its table "staged"
# holds the definitions to install, and is renamed to "changed" with the other tables, so an interrupted run can continue.
. "${0%/*}/common.sh"
. "${0%/*}/database.sh"

journal="\`skep$SKEP_MARK\`"

sql() { echo "$1" | in_task query; }

# generate NAME: prints the result of the query with this name in undo-mysql.sql.
generate() {
  {
    echo "SET @mark = '$SKEP_MARK', @before = '$SKEP_BEFORE', @system = '^(mysql|information_schema|performance_schema|sys)\$|^#mysql50#|(_before_[0-9]{8}_[0-9]{6}|_skep_new)\$';"
    sed -n "/^-- $1:/,/^\$/p" "$SCRIPTS/undo-mysql.sql"
  } | in_task query
}

execute() { generate "$1" >"$TMPDIR/statements" && { echo 'SET foreign_key_checks = 0;'; cat "$TMPDIR/statements"; } | in_task query; }

# Selects the definitions of triggers, views, routines and events from a schema dump, except those of the mysql schema.
definitions() {
  sed -n -e '/^\/\*!50003 SET @saved_/,/^\/\*!50003 SET collation_connection *= @saved_col/{p;d;}' \
    -e '/^-- Final view structure/,/^\/\*!50001 SET collation_connection *= @saved_col/{p;d;}' \
    -e '/^\/\*!50106 /p' -e '/^USE /p' "$1" | awk '/^USE / { is_user = $0 != "USE `mysql`;" } is_user'
}

# save TABLE: stores standard input in the journal, unless an earlier run has done so.
save() {
  {
    printf %s "CREATE TABLE IF NOT EXISTS $journal.$1 (one INT PRIMARY KEY, text LONGBLOB); INSERT IGNORE INTO $journal.$1 VALUES (1, x'"
    od -An -v -tx1 | tr -d ' \n'
    echo "');"
  } | in_task query
}

roll_back() {
  local error
  error=$(client_error)
  [ ! -s "$TMPDIR/current" ] || definitions "$TMPDIR/current" | in_task query --force
  sql "DROP DATABASE IF EXISTS $journal"
  execute drop_empty
  fail "nothing was changed: $error"
}

exchange_tables() {
  generate disconnect >"$TMPDIR/kills" && in_task query --force <"$TMPDIR/kills"
  : >"$TMPDIR/client-errors"
  generate drop_definitions >"$TMPDIR/drops" && generate renames >"$TMPDIR/renames" && {
    echo 'SET SESSION lock_wait_timeout = 3;'
    cat "$TMPDIR/drops"
    echo "RENAME TABLE $journal.staged TO $journal.changed"
    sed 's/^/, /' "$TMPDIR/renames"
    echo ';'
  } | in_task query
}

prepare() {
  sql "CREATE DATABASE IF NOT EXISTS $journal; DROP TABLE IF EXISTS $journal.staged" &&
    sql "SELECT text FROM \`skep$SKEP_BEFORE\`.was" >"$TMPDIR/replaced" && definitions "$TMPDIR/replaced" | save staged &&
    in_task dump --no-data >"$TMPDIR/current" && save was <"$TMPDIR/current" && execute create_databases
}

follow_task
state=$(sql "SELECT MIN(table_name) FROM information_schema.tables WHERE table_schema = 'skep$SKEP_MARK'") ||
  fail "nothing was changed: $(client_error)"
[ "$state" != was ] || exit 0
if [ "$state" != changed ]; then
  long=$(generate long_names) || fail "nothing was changed: $(client_error)"
  [ -z "$long" ] || fail "nothing was changed: the name of the database $long is too long for the suffix $SKEP_MARK"
  [ -n "$(generate replaced)" ] || fail "nothing was changed: no database ends with $SKEP_BEFORE"
  prepare || roll_back
  attempts=1
  until exchange_tables; do
    attempts=$((attempts + 1))
    [ $attempts -le 20 ] || roll_back
  done
fi
{
  sql "SELECT text FROM $journal.changed" >"$TMPDIR/definitions" && in_task query <"$TMPDIR/definitions" && execute drop_empty &&
    sql "DROP TABLE $journal.changed; DROP DATABASE IF EXISTS \`skep$SKEP_BEFORE\`"
} || {
  report isCut true
  fail "all tables are back, but not all views, triggers, routines and events; $journal.changed has their definitions: $(client_error)"
}
