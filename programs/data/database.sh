# Access to the database server of a running task. Source common.sh first.
#
# SKEP_WAY   postgres or mysql
# SKEP_TASK  the host PID of the task's first process. database-login.ts sets this and the credentials

SCRIPTS=${0%/*}

# A PID may be reused, but the working directory keeps pointing to the same task.
enter_task() { cd "/proc/$SKEP_TASK/root" || exit 137; }

# Exits with 137 when the task exits. A client may fail before the task is gone, so a failure waits for this check.
follow_task() {
  enter_task
  trap '[ $? = 0 ] || sleep 3' EXIT
  while sleep 1; do [ -e "/proc/$SKEP_TASK" ] || kill -9 $$; done >/dev/null 2>&1 &
}

# in_task FUNCTION ARGS...: see database-task.sh. client_error prints the reason for a failure. The task's programs do not
# get the pipes to the twin.
in_task() { sh "$SCRIPTS/database-task.sh" "$@" 2>>"$TMPDIR/client-errors" 6>&- 7>&- 8<&-; }

# Reports the output of count_rows, on standard input, as DataResult.proof.
report_rows() {
  report proof "$(awk -F : '{ count += $NF; tables = tables (NR > 1 ? "," : "") $0 }
    END { printf "{\"of\":\"rows\",\"count\":%.0f,\"tables\":{%s}}", count, tables }')"
}

# Reports the replication slots and subscriptions of the task's PostgreSQL server, as DataResult.replication.
report_replication() {
  in_task query <"$SCRIPTS/postgres-replication.sql" >"$TMPDIR/replication" ||
    fail "could not list the replication slots and subscriptions: $(client_error)"
  report replication "{\"slots\":[$(replication_names slot)],\"subscriptions\":[$(replication_names subscription)]}"
}

replication_names() {
  local name separator=''
  sed -n "s/^$1 //p" "$TMPDIR/replication" | while IFS= read -r name; do
    printf '%s%s' "$separator" "$(json_string "$name")"
    separator=,
  done
}

# Clients print the cause first, followed by hints and consequences.
client_error() {
  grep -m 1 -E 'ERROR|FATAL|[Ee]rror' "$TMPDIR/client-errors" || tail -n 1 "$TMPDIR/client-errors"
}
