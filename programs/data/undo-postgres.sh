# Undoes a restore of skep 0.6, which kept the replaced databases in the live server under other names.
#
# SKEP_BEFORE  the suffix of the databases to bring back
# SKEP_MARK    the suffix that the current databases get
. "${0%/*}/common.sh"
. "${0%/*}/database.sh"

sql() { in_task query --set "before=$SKEP_BEFORE" --set "mark=$SKEP_MARK"; }

disconnect_clients() {
  sql <<'SQL'
SELECT pg_terminate_backend(pid) FROM pg_stat_activity
WHERE pid <> pg_backend_pid() AND (right(datname, length(:'before')) = :'before' OR datname || :'before' IN (SELECT datname FROM pg_database));
SQL
}

follow_task
state=$(sql <<'SQL'
SELECT CASE
  WHEN bool_or(right(datname, length(:'mark')) = :'mark') THEN 'done'
  WHEN bool_or(right(datname, length(:'before')) = :'before') THEN 'ready'
END FROM pg_database;
SQL
) || fail "nothing was changed: $(client_error)"
[ "$state" != "done" ] || exit 0
[ "$state" = ready ] || fail "nothing was changed: no database ends with $SKEP_BEFORE"

# A connected client blocks the renaming. New connections wait until the transaction ends.
while :; do disconnect_clients; sleep 1; done >/dev/null &
sql <"$SCRIPTS/undo-postgres.sql" >/dev/null
code=$?
kill $!
[ $code = 0 ] || fail "nothing was changed: $(client_error)"
