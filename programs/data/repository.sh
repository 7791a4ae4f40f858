# Access to the restic repository. Source common.sh first.
#
# Variables: RESTIC_REPOSITORY and its credentials, SKEP_LEGACY_PASSWORD (optional), SKEP_CLUSTER, SKEP_SWARM, SKEP_SERVICE.
. "${0%/*}/cache.sh"

# restic's exit codes.
INCOMPLETE=3 NO_REPOSITORY=10 LOCKED=11 WRONG_PASSWORD=12

# restic treats a lock as stale 30 minutes after its last refresh.
MAX_LOCK_WAIT_SECONDS=2100

# restic retries a rejected key or an unreachable address for 15 minutes, so the first request has a timeout.
read_config() {
  timeout "${SKEP_CONNECT_SECONDS:-60}" restic --json --quiet --no-cache --no-lock cat config >"$TMPDIR/config" 2>"$TMPDIR/connect-errors"
}

# id_in FILE FIELD: prints an ID from restic's JSON output.
id_in() { sed -n 's/.*"'"$2"'": *"\([0-9a-f]*\)".*/\1/p' "$1"; }

# connect: selects the password that opens the repository. Returns 1 if no repository exists, and exits on other errors.
connect() {
  local code
  read_config
  code=$?
  if [ $code = $WRONG_PASSWORD ] && [ -n "${SKEP_LEGACY_PASSWORD-}" ]; then
    export RESTIC_PASSWORD="$SKEP_LEGACY_PASSWORD"
    read_config
    code=$?
    [ $code != 0 ] || report usedLegacyPassword true
  fi
  if [ $code = 0 ]; then
    open_cache "$(id_in "$TMPDIR/config" id)"
    return 0
  fi
  [ $code != $NO_REPOSITORY ] || return 1
  # restic prints nothing about a server that accepts the connection and never responds.
  echo 'skep-unreachable: 1' >&2
  cat "$TMPDIR/connect-errors" >&2
  exit 1
}

# open_repository [create]: call this before any other use of the repository.
open_repository() {
  [ -z "${is_open-}" ] || return 0
  if ! connect; then
    [ "${1-}" = create ] || fail 'no restic repository exists at the backup address. Check spec.backups.to'
    restic --json --quiet --no-cache init >"$TMPDIR/config" || exit
    open_cache "$(id_in "$TMPDIR/config" id)"
  fi
  is_open=1
  watch_repository >/dev/null &
}

is_unreachable() {
  timeout -s KILL 60 restic --quiet --no-cache --no-lock cat config
  [ $? = 137 ]
} 2>/dev/null

# restic prints nothing while an S3 server is unresponsive, so probe the repository once a minute.
watch_repository() {
  local minutes
  while sleep 60; do
    minutes=0
    while is_unreachable; do
      minutes=$((minutes + 1))
      echo "skep-unreachable: $minutes" >&2
    done
    [ $minutes = 0 ] || echo 'skep-unreachable: 0' >&2
  done
}

# run_restic ARGS...: runs restic with the cache, and again without it if the cache fails.
# RESTIC_PREFIX may name a wrapper command, such as "timeout 10".
run_restic() {
  local saved
  if has_cache; then
    if try_with_cache "$@" || { saved=$(id_in "$TMPDIR/restic-output" snapshot_id) && [ -n "$saved" ] && [ "$restic_code" = 0 ]; }; then
      cat "$TMPDIR/restic-output"
      return "$restic_code"
    fi
    [ -z "$saved" ] || reject_snapshot "$saved"
  fi
  ${RESTIC_PREFIX-} restic --quiet --no-cache "$@"
}

# restic_write ARGS...: runs a restic command that needs a lock, and waits while another process holds a conflicting one.
#
# Each container has a unique host name, so "restic unlock" removes only locks that nobody has refreshed for 30 minutes.
# restic locks the repository before it reads any input, so repeating the command is safe.
restic_write() {
  local code deadline=$(($(date +%s) + MAX_LOCK_WAIT_SECONDS)) pause=0
  while :; do
    run_restic --json "$@"
    code=$?
    [ $code = $LOCKED ] && [ "$(date +%s)" -lt $deadline ] || return $code
    progress 'waiting for a repository lock that another process holds'
    sleep $pause
    pause=$((pause < 20 ? pause + 2 : 20))
    restic --quiet --no-cache unlock >/dev/null 2>&1
  done
}

# restic_read ARGS...: runs a restic command that only reads, such as restore or dump.
#
# A lock stops a concurrent prune from moving the data. If the repository is locked already, perhaps by a server that
# no longer exists, the command runs without one: restic verifies all that it reads, so at worst the command fails.
restic_read() {
  local code
  # The output of a dump is a stream, which can be neither stored nor repeated.
  [ "$1" != dump ] || local cache=''
  if [ -z "${cannot_lock-}" ]; then
    run_restic "$@"
    code=$?
    [ $code = $LOCKED ] || return $code
  fi
  run_restic --no-lock "$@"
}

# A full repository has no room for a lock, which restic would keep trying to write. restic_read then works without one.
check_locking() { timeout 20 restic --quiet --no-cache cat config >/dev/null 2>&1 || cannot_lock=1; }

# Prints the service's snapshots, for DataResult.backups.
list_snapshots() {
  local RESTIC_PREFIX=''
  run_restic --json --no-lock snapshots --host "$SKEP_SERVICE" --tag "cluster=$SKEP_CLUSTER"
}

# forget_snapshots ID...: fails unless all are gone. restic 0.18 exits with 0 when the repository refuses a removal.
forget_snapshots() {
  local id ids
  restic_write forget "$@" >/dev/null
  ids=$(restic --quiet --no-cache --no-lock list snapshots) || return
  for id; do
    case $ids in *"$id"*) return 1 ;; esac
  done
}

# Removes the intermediate snapshots that copy.sh created for this service in this swarm, but no final copy of a move.
forget_copies() {
  restic_write forget --host "$SKEP_SERVICE" --tag "cluster=$SKEP_CLUSTER,moving,swarm=${SKEP_SWARM-}" --unsafe-allow-remove-all >/dev/null
}

# Removes the final copies of this service's moves that are a week older than its latest one. That bounds their number
# for a service without backups. retention.ts applies the same rule after a backup.
forget_superseded_final_copies() {
  restic_write forget --host "$SKEP_SERVICE" --tag "cluster=$SKEP_CLUSTER,final-copy=${SKEP_SWARM-}" --group-by host --keep-within 7d >/dev/null
}

# Whether restic's only errors were files that the service deleted between the directory listing and the read.
only_vanished_files() {
  grep -q '"message_type":"error"' "$1" &&
    ! grep '"message_type":"error"' "$1" | grep -qv ': no such file or directory"}'
}

# Removes a snapshot that lacks files. If the repository refuses, a marker snapshot records that it is incomplete.
reject_snapshot() {
  # Do not wait for a lock: the snapshot looks like a good backup until this function returns.
  (MAX_LOCK_WAIT_SECONDS=0 && forget_snapshots "$1") 2>/dev/null && return
  restic_write backup --host "$SKEP_SERVICE" --tag "cluster=$SKEP_CLUSTER" --tag "incomplete=$1" \
    --stdin-filename incomplete --stdin-from-command -- echo "$1" >/dev/null
}

# create_snapshot ARGS...: runs "restic backup ARGS..." for this service and cluster, and sets snapshot_id.
# Prints restic's summary. If it fails, no snapshot that looks complete remains.
create_snapshot() {
  local code
  # tee outlives SIGTERM: restic reports that signal on standard error, and a broken pipe would kill it before it unlocks.
  {
    restic_write backup --no-scan --host "$SKEP_SERVICE" --tag "cluster=$SKEP_CLUSTER" "$@" 2>&1 >"$TMPDIR/summary"
    echo $? >"$TMPDIR/code"
  } | (trap '' TERM && exec tee "$TMPDIR/backup-errors") >&2
  code=$(cat "$TMPDIR/code")
  snapshot_id=$(id_in "$TMPDIR/summary" snapshot_id)
  if [ "$code" = $INCOMPLETE ] && only_vanished_files "$TMPDIR/backup-errors"; then code=0; fi
  if [ "$code" = 0 ]; then
    cat "$TMPDIR/summary"
  elif [ -n "$snapshot_id" ]; then
    reject_snapshot "$snapshot_id"
    list_snapshots
  fi
  return "$code"
}
