# The first process of the twin: a copy of a database service, with staging space in place of its writable mounts.
#
# Usage: sh twin.sh postgres|mysql
#
# stage-database.sh writes the name of a step to the pipe "steps", and reads a line from the pipe "done" when the step
# has succeeded. If a step fails, the twin writes the file "error" and exits. It also exits when the data container does.
# This script runs in the database's image, so it may use only what the official entrypoint scripts use.

EXCHANGE=${0%/*}
# Init scripts may import large files.
MAX_INIT_SECONDS=3600
MAX_START_SECONDS=300
# How long an entrypoint may run without changing a file, before its init scripts start.
MAX_IDLE_SECONDS=120
MAX_INITIAL_STOP_SECONDS=90
# Indexes make a database larger than its dump, and the live server may be writing to the same disk.
MIN_FREE_KB=500000

fail() {
  printf '%s\n' "$1" >"$EXCHANGE/error"
  exit 1
}

# first_error FILE: prints the first error in a log. The images log a generated root password, which must stay there.
first_error() {
  grep -av 'ROOT PASSWORD' "$1" >"$EXCHANGE/filtered"
  { grep -a -m 1 -E 'ERROR|FATAL|PANIC|[Ee]rror:' "$EXCHANGE/filtered" || tail -n 1 "$EXCHANGE/filtered"; } | cut -c 1-400
}

# must WHAT COMMAND...: runs the command, and fails with its error.
must() {
  local what="$1"
  shift
  "$@" 2>"$EXCHANGE/step.log" || fail "could not $what: $(first_error "$EXCHANGE/step.log")"
}

# Sets server_pid to the server's main process, which is older than its children.
find_server() {
  local stat pid name state
  server_pid=
  for stat in /proc/[0-9]*/stat; do
    read -r pid name state _ <"$stat" || continue
    case $state$name in
      Z*) ;;
      ?'(postgres)' | ?'(postmaster)' | ?'(mysqld)' | ?'(mariadbd)') [ "${server_pid:-$pid}" -lt "$pid" ] || server_pid=$pid ;;
    esac
  done 2>/dev/null
  [ -n "$server_pid" ]
}

# The entrypoint's temporary server is a child process, and does not listen on the network.
entrypoint_has_finished() {
  find_server || return
  if [ "$server_pid" = "$entrypoint_pid" ] && grep -q ' 00010000 ' /proc/net/unix; then return; fi
  grep -qsE '^ *[0-9]+: 0+:[0-9A-F]+ [0:]+ 0A ' /proc/net/tcp /proc/net/tcp6
}

# await PID CONDITION SECONDS LOG: fails if the process exits first. After the timeout, exits with the error in the log.
await() {
  local deadline=$(($(date +%s) + $3))
  until "$2"; do
    kill -0 "$1" 2>/dev/null || return 1
    [ "$(date +%s)" -lt $deadline ] || fail "the database server was not ready after $(($3 / 60)) minutes: $(first_error "$4")"
    sleep 0.3
  done
}

signal_server() {
  while find_server; do
    kill "-$STOP_SIGNAL" "$server_pid"
    sleep 0.3
  done
}

# Stops the server that the entrypoint has just started. MariaDB deadlocks if the signal arrives after it has opened its
# sockets and before it is ready. This server has no data yet, so it is safe to kill it as a last resort.
stop_initial_server() {
  local deadline=$(($(date +%s) + MAX_INITIAL_STOP_SECONDS))
  for _ in $(seq 30); do
    ! tail -n 3 "$EXCHANGE/server.log" | grep -aqE 'ready (for|to accept) connections' || break
    sleep 0.3
  done
  while find_server; do
    if [ "$(date +%s)" -lt $deadline ]; then kill "-$STOP_SIGNAL" "$server_pid"; else kill -KILL "$server_pid"; fi
    sleep 0.3
  done
}

watch_activity() { : >"$EXCHANGE/activity" && idle_deadline=$(($(date +%s) + MAX_IDLE_SECONDS)); }

# An entrypoint may wait forever for a server that it cannot reach. An init script may legitimately write nothing.
entrypoint_is_done() {
  ! entrypoint_has_finished || return 0
  if [ "$(date +%s)" -lt "$idle_deadline" ] || grep -aq docker-entrypoint-initdb.d/ "$EXCHANGE/server.log"; then return 1; fi
  [ -n "$(find / \( -path /proc -o -path /sys -o -path /dev -o -path "$EXCHANGE" \) -prune -o -newer "$EXCHANGE/activity" -print 2>/dev/null | head -n 1)" ] ||
    fail "the image's entrypoint made no progress for $((MAX_IDLE_SECONDS / 60)) minutes on empty volumes: $(first_error "$EXCHANGE/server.log")"
  watch_activity
  return 1
}

run_entrypoint() {
  # shellcheck disable=SC1091 # written by stage-database.sh: sets the arguments to the service's command
  . "$EXCHANGE/command"
  # shellcheck disable=SC2046,SC2086 # one argument per option
  "$@" $SAFE_OPTIONS $(entrypoint_options "$@") >"$EXCHANGE/server.log" 2>&1 &
  entrypoint_pid=$!
  watch_activity
  await $entrypoint_pid entrypoint_is_done $MAX_INIT_SECONDS "$EXCHANGE/server.log"
}

# as_server COMMAND...: runs the command as the server's user.
as_server() {
  if [ "$(id -u)" = "${server_user%:*}" ]; then
    "$@"
  elif command -v gosu >/dev/null; then
    gosu "$server_user" "$@"
  elif command -v su-exec >/dev/null; then
    su-exec "$server_user" "$@"
  else
    chroot --userspec="$server_user" / "$@"
  fi
}

# Step: the service's own command creates the data directory. Records how that command starts the server.
initialize() {
  if ! run_entrypoint; then
    # The data directory is complete before the init scripts run, and the dump replaces what they create. A second
    # start skips them, as it does in a service whose init script has failed.
    if ! grep -aqE '(running|sourcing) /docker-entrypoint-initdb.d/' "$EXCHANGE/server.log" || ! may_skip_init_scripts; then
      fail "the database server did not start on empty volumes: $(first_error "$EXCHANGE/server.log")"
    fi
    : >"$EXCHANGE/init-script-failed"
    signal_server
    run_entrypoint || fail "the database server did not start on empty volumes: $(first_error "$EXCHANGE/server.log")"
  fi
  cat "/proc/$server_pid/cmdline" >"$EXCHANGE/arguments"
  server_user=$(awk '/^Uid:/ { uid = $2 } /^Gid:/ { print uid ":" $2 }' "/proc/$server_pid/status")
  stop_initial_server
  kill "$entrypoint_pid" 2>/dev/null
  must 'find the data directory' print_data_directory >"$EXCHANGE/data-directory"
}

# run_server ARGS...: runs the server's recorded command with more arguments.
run_server() { { cat "$EXCHANGE/arguments"; printf '%s\0' "$@"; } | as_server xargs -0 env; }

# start_server ARGS...: starts the server with the configuration that the data directory has now.
start_server() {
  # shellcheck disable=SC2086 # one argument per option
  run_server $SAFE_OPTIONS "$@" >"$EXCHANGE/server.log" 2>&1 &
  job_pid=$!
  await $job_pid is_ready $MAX_START_SECONDS "$EXCHANGE/step.log" ||
    fail "the database server did not start with the service's configuration: $(first_error "$EXCHANGE/server.log")"
}

is_ready() { echo 'SELECT 1' | query >/dev/null 2>"$EXCHANGE/step.log"; }

stop_server() {
  signal_server
  wait "$job_pid" || fail "the database server did not shut down cleanly: $(first_error "$EXCHANGE/server.log")"
}

# Prints the dump. If all of it was delivered, "dump-end" has its last bytes before the reader sees the end of its input.
# This runs in the twin because BusyBox, which the data container has, takes four times as long as GNU tee and tail.
relay_dump() {
  { { tee /dev/fd/5 <"$EXCHANGE/dump" && : >"$EXCHANGE/delivered"; } | tail -c 500 >"$EXCHANGE/tail"; } 5>&1 &&
    [ -e "$EXCHANGE/delivered" ] && mv "$EXCHANGE/tail" "$EXCHANGE/dump-end"
}

# Step: the server's own client reads the dump. Stops at the first error that is not expected, unless the file
# "ignore-errors" exists. Writes the errors of the dump's statements to "load-errors".
load() {
  local client_pid
  relay_dump | load_dump >/dev/null 2>"$EXCHANGE/load.log" &
  client_pid=$!
  while kill -0 $client_pid 2>/dev/null; do
    check_load_errors
    df -Pk "$(cat "$EXCHANGE/data-directory")" | awk -v min=$MIN_FREE_KB 'NR == 2 && $4 < min { exit 1 }' ||
      fail 'stopped loading the dump, because the disk is almost full. Free up space on the node, or use another node'
    sleep 0.5
  done
  check_load_errors
  wait $client_pid || fail "could not load the dump: $(tail -n 1 "$EXCHANGE/load.log" | cut -c 1-400)"
}

check_load_errors() {
  local error
  unexpected_errors <"$EXCHANGE/load.log" | cut -c 1-400 >"$EXCHANGE/errors-so-far"
  error=$(grep -aE -m 1 "$FATAL_LOAD_ERRORS" "$EXCHANGE/errors-so-far")
  if [ -z "$error" ]; then
    cat "$EXCHANGE/errors-so-far" >"$EXCHANGE/load-errors"
    [ -e "$EXCHANGE/ignore-errors" ] || error=$(head -n 1 "$EXCHANGE/load-errors")
  else
    : >"$EXCHANGE/load-errors"
  fi
  [ -z "$error" ] || fail "could not load the dump: $error"
}

# These define the steps start, analyze, count, apply_accounts and stop, and the functions and settings used above.
case $1 in
  postgres) . "${0%/*}/twin-postgres.sh" ;;
  mysql) . "${0%/*}/twin-mysql.sh" ;;
esac

exec 3<"$EXCHANGE/steps" 4<>"$EXCHANGE/done"
: >"$EXCHANGE/started"
while read -r step <&3; do
  "$step" </dev/null 3<&- 4>&-
  echo >&4
done
