# Streams a dump of the task's database server into a snapshot.
#
# SKEP_TAGS        the snapshot's tags, separated by commas
# SKEP_MOUNTS      the task's mounts, longest path first. Per line: "persistent" or "volatile", a space, and the path
# SKEP_COUNT_ROWS  if set, the server's rows are counted after the dump, and PostgreSQL's replication slots are listed
# SKEP_IS_STARTING if set, the server has just been started, and may not accept connections yet
. "${0%/*}/common.sh"
. "${0%/*}/repository.sh"
. "${0%/*}/database.sh"

# Reports a data directory that does not outlive the task.
check_data_directory() {
  local directory lifetime mount
  directory=$(in_task query_data_directory </dev/null) && [ -n "$directory" ] || return 0
  while read -r lifetime mount; do
    case ${directory%/}/ in "${mount%/}"/*) break ;; esac
  done <<END
$SKEP_MOUNTS
END
  [ "$lifetime" = persistent ] || report volatileDirectory "$(json_string "${directory%/}")"
}

# A server that was killed first replays its log.
MAX_START_SECONDS=300

await_server() {
  local deadline=$(($(date +%s) + MAX_START_SECONDS))
  progress 'waiting for the database server'
  until in_task list_databases </dev/null >/dev/null; do
    [ "$(date +%s)" -lt $deadline ] || fail "the database server did not accept connections: $(client_error)"
    : >"$TMPDIR/client-errors"
    sleep 0.3
  done
}

open_repository create
follow_task
[ -z "${SKEP_IS_STARTING-}" ] || await_server
progress 'dumping the databases'
# restic checks the command's exit code, but may lose the last lines of its standard error.
# shellcheck disable=SC2016 # expanded by the inner shell
create_snapshot --tag "$SKEP_TAGS" --stdin-filename "$SKEP_SERVICE.sql" --stdin-from-command -- \
  sh -c 'exec sh "$1" dump 2>"$2"' sh "$SCRIPTS/database-task.sh" "$TMPDIR/client-errors"
code=$?
if [ $code != 0 ]; then
  # If the repository failed, the client has at most a broken pipe to report.
  if grep -q 'command failed' "$TMPDIR/backup-errors"; then
    sed -i '/^caveat: /d' "$TMPDIR/client-errors"
    client_error >&2
  fi
  exit $code
fi
for_each "$(sed -n 's/^caveat: //p' "$TMPDIR/client-errors")" caveat
if [ -n "${SKEP_COUNT_ROWS-}" ]; then
  progress 'counting the rows'
  : >"$TMPDIR/client-errors"
  in_task count_rows <"$SCRIPTS/postgres-count.sql" >"$TMPDIR/rows" || fail "could not count the rows: $(client_error)"
  report_rows <"$TMPDIR/rows"
  [ "$SKEP_WAY" != postgres ] || report_replication
fi
check_data_directory
list_snapshots
