# The data container's side of twin.sh. Source common.sh first.
#
# SKEP_TWIN_COMMAND  the service's command, quoted for the shell
# SKEP_IGNORE_ERRORS if set, the load continues after SQL errors

EXCHANGE=/skep-twin
MAX_LISTED_ERRORS=20

# Provides the twin's scripts, and waits until the twin has opened the pipes.
connect_twin() {
  local attempts=0
  {
    chmod 777 $EXCHANGE && cp "${0%/*}"/twin*.sh "${0%/*}/$SKEP_WAY"-* $EXCHANGE/ &&
      printf 'set -- %s\n' "$SKEP_TWIN_COMMAND" >$EXCHANGE/command && mkfifo -m 666 $EXCHANGE/steps $EXCHANGE/done $EXCHANGE/dump
  } || exit
  # A pipe that is open for reading and writing never blocks its peer.
  exec 7<>$EXCHANGE/steps 9<>$EXCHANGE/done
  exec 8<$EXCHANGE/done 6>$EXCHANGE/accounts 5>$EXCHANGE/head
  [ -z "${SKEP_IGNORE_ERRORS-}" ] || : >$EXCHANGE/ignore-errors
  : >$EXCHANGE/ready
  until [ -e $EXCHANGE/started ]; do
    [ $((attempts += 1)) -le 300 ] || twin_failed
    sleep 0.2
  done
  # The twin is now the only writer, so reading ends when it exits.
  exec 9>&-
}

# from_twin NAME: prints a file that the twin has written. A dump can run code in the twin, which could replace the file
# with a link to one that only this container can read. For the same reason, "accounts" and "head" are opened first.
# shellcheck disable=SC2094 # the file is only read
from_twin() { { [ "$(readlink /proc/self/fd/0)" = "$EXCHANGE/$1" ] && cat; } <"$EXCHANGE/$1"; }

# Returns when the twin has exited, so that nothing writes to the staged data.
disconnect_twin() {
  exec 7>&-
  cat <&8 >/dev/null
}

# try_step NAME [COMMAND]: runs a step in the twin, and meanwhile the command in this shell.
try_step() { echo "$1" >&7 && "${2:-:}" && read -r _ <&8; }

twin_failed() {
  [ ! -s $EXCHANGE/error ] || fail "$(from_twin error | head -n 1)"
  report isCut true
  fail "the temporary database server stopped unexpectedly. Check whether the node, or the service's memory limit, ran out of memory"
}

# Like try_step, but exits if the step fails.
step() { try_step "$@" || twin_failed; }

# Whether standard input ends like a complete dump: of pg_dumpall, of mysqldump, and of mysqldump without comments.
is_complete() {
  grep -av -e '^$' -e '^--$' -e '^\\unrestrict ' | tail -n 1 |
    grep -aqE '^-- (PostgreSQL database cluster dump complete|Dump completed)|^/\*M?![0-9]+ SET (SQL_NOTES|NOTE_VERBOSITY)=@OLD_'
}

report_load_errors() {
  local line lines=''
  from_twin load-errors >"$TMPDIR/load-errors" && [ -s "$TMPDIR/load-errors" ] || return 0
  while IFS= read -r line; do lines="$lines,$(json_string "$line")"; done <<END
$(head -n $MAX_LISTED_ERRORS "$TMPDIR/load-errors")
END
  report loadErrors "{\"count\":$(wc -l <"$TMPDIR/load-errors"),\"lines\":[${lines#,}]}"
} 2>/dev/null

# load_dump SNAPSHOT PATH: streams the dump into the twin's client. Exits unless all of it was loaded.
load_dump() {
  local is_loaded=true pid
  # A broken pipe would kill restic before it removes its lock, so its reader outlives both the twin and SIGTERM.
  {
    restic_read dump "$1" "$2"
    echo $? >"$TMPDIR/download-code"
  } 7>&- | { trap '' TERM; cat >$EXCHANGE/dump 2>/dev/null || cat >/dev/null; } 7>&- &
  pid=$!
  try_step load || is_loaded=false
  # A dump that ends early also causes SQL errors, so report the cause instead.
  if [ -e $EXCHANGE/dump-end ]; then
    wait $pid
    [ "$(cat "$TMPDIR/download-code")" = 0 ] || exit 1
    from_twin dump-end | is_complete || fail 'the dump in this backup is truncated. Choose another backup with --at'
  elif $is_loaded; then
    fail 'the database client exited before it had read the whole dump'
  fi
  report_load_errors
  $is_loaded || twin_failed
}
