# Loads a dump into the twin of a database service (twin.sh), and counts the rows. It only reads the live data.
#
# SKEP_SNAPSHOT        the snapshot ID
# SKEP_AREAS           one line for each mount of the twin, longest path first. Tabs separate the path in the twin, the staged
#                      directory and the live directory. A mount that is not staged has only the first field
# SKEP_TASK            if a task of the service runs on this node: see database.sh
# SKEP_STAGED          and, except in a restore test, SKEP_JOURNAL: see staging.sh
# SKEP_DROP_DATABASES  if set, the restore does not refuse to leave databases or accounts behind
# SKEP_IS_UPGRADE      if set, the dump has the final state of the stopped service, so the live server is not consulted
# SKEP_CHECK_UPGRADE   if set, no dump is loaded: the twin has a new version, which must have the live server's extensions
. "${0%/*}/common.sh"
. "${0%/*}/repository.sh"
. "${0%/*}/database.sh"
. "${0%/*}/database-files.sh"
. "${0%/*}/staging.sh"
. "${0%/*}/twin-control.sh"

TAB=$(printf '\t')

is_restore() { [ -n "${SKEP_JOURNAL-}" ]; }

# refuse REASON: stops a restore that would lose something, unless the user has accepted that.
refuse() {
  if is_restore && [ -z "${SKEP_DROP_DATABASES-}" ]; then fail "$1"; fi
}

# has_link ROOT RELATIVE: whether the path leads through a symbolic link, which could point out of the mount.
has_link() { [ "$2" != . ] && { [ -L "$1/$2" ] || has_link "$1" "$(dirname "$2")"; }; }

# locate PATH: sets target, area, relative, staged and live for a path in the twin. Fails unless the path is on a staged mount.
locate() {
  local path="${1%/}" live_root
  case $path/ in */../*) return 1 ;; esac
  while IFS=$TAB read -r target area live_root; do
    case $path/ in "$target"/*) ;; *) continue ;; esac
    relative=.${path#"$target"}
    relative=${relative#./}
    staged=$area/$relative live=${live_root:-/nonexistent}/$relative
    [ -n "$area" ] && ! has_link "$area" "$relative" && ! has_link "$live_root" "$relative"
    return
  done <<END
$SKEP_AREAS
END
  return 1
}

seed_area() {
  local area live_root
  IFS=$TAB read -r _ area live_root <<END
$1
END
  [ -z "$(ls -A "$live_root" 2>/dev/null)" ] || copy_small_files "$live_root" "$area"
}

# Reads the dump's file name and size, and whether the snapshot is of another service or cluster.
inspect_snapshot() {
  local snapshot
  [ -z "${SKEP_CHECK_UPGRADE-}" ] || return 0
  snapshot=$(restic --json --quiet --no-cache --no-lock snapshots "$SKEP_SNAPSHOT") || exit
  dump_path=$(printf %s "$snapshot" | sed -n 's/.*"paths":\["\([^"]*\)".*/\1/p')
  [ -n "$dump_path" ] || fail "the repository has no snapshot $SKEP_SNAPSHOT"
  dump_bytes=$(printf %s "$snapshot" | sed -n 's/.*"total_bytes_processed":\([0-9]*\).*/\1/p')
  initial_accounts=initial-accounts
  case $snapshot in *"\"hostname\":\"$SKEP_SERVICE\""*"\"cluster=$SKEP_CLUSTER\""*) initial_accounts=initial-passwords ;; esac
  # The twin reads the tablespaces and the grantors of roles from the lines before the first database.
  restic --quiet --no-cache --no-lock dump "$SKEP_SNAPSHOT" "$dump_path" 2>/dev/null | sed '/^\\connect /q; /^USE /q; 100000q' >&5
  exec 5>&-
}

read_live_server() {
  [ -n "${SKEP_TASK-}" ] || { echo 'no task of the service is running' >"$TMPDIR/client-errors"; return 1; }
  in_task list_databases >"$TMPDIR/live-databases" || return
  is_limited=true
  in_task is_superuser || return 0
  is_limited=false
  in_task export_accounts <"$SCRIPTS/postgres-accounts.sql" >"$TMPDIR/accounts" && mv "$TMPDIR/accounts" "$TMPDIR/live-accounts"
}

check_live_server() {
  [ -z "${SKEP_IS_UPGRADE-}" ] || return 0
  if ! read_live_server; then
    rm -f "$TMPDIR/live-databases"
    refuse "cannot read the current accounts and databases ($(client_error | cut -c 1-110)). Start the server, or add --drop-databases to restore only those of the backup"
  elif $is_limited; then
    refuse "cannot carry over the accounts without root's password. Set MYSQL_ROOT_PASSWORD on the service, or add --drop-databases to recreate the accounts from its environment"
  fi
}

check_databases() {
  local missing
  [ -e "$TMPDIR/live-databases" ] || return 0
  from_twin databases >"$TMPDIR/databases" || exit
  missing=$(awk 'FILENAME == ARGV[1] { restored[$0]; next } !($0 in restored) { printf "%s%s", count++ ? ", " : "", $0 }' \
    "$TMPDIR/databases" "$TMPDIR/live-databases")
  [ -z "$missing" ] || refuse "the backup does not contain these databases: $missing. Add --drop-databases to restore anyway; they then remain only in the replaced data"
}

inspect_live_server() {
  [ -n "${SKEP_TASK-}" ] || fail 'no task of the service is running'
  report_replication
  in_task list_extensions </dev/null >"$TMPDIR/live-extensions" || fail "could not list the extensions: $(client_error)"
}

check_extensions() {
  local missing
  step list_available_extensions
  from_twin extensions >"$TMPDIR/extensions" || exit
  missing=$(awk 'FILENAME == ARGV[1] { known[$0]; next }
    !($1 in known) { known[$1]; printf "%s%s (used in the database %s)", count++ ? ", " : "", $1, substr($0, length($1) + 2) }' \
    "$TMPDIR/extensions" "$TMPDIR/live-extensions")
  [ -z "$missing" ] || fail "the new image lacks these extensions: $missing. Use an image that has them, or remove them with DROP EXTENSION"
}

not_on_a_volume() {
  fail "$1 is not on a volume or bind mount that skep can replace. Load the dump manually: restic dump $(printf %.8s "$SKEP_SNAPSHOT") $dump_path | skep exec $SKEP_CLUSTER $SKEP_SERVICE -- CLIENT"
}

# Sets live_data and live_directory, its path in the twin, if the mount of the data directory has data on this node.
# That data is elsewhere in the mount if it is of another major version of PostgreSQL, whose image has another layout.
find_live_data() {
  local mount="$target" directory candidates="$data_directory"
  if [ "$SKEP_WAY" = postgres ]; then
    candidates="$candidates$NEWLINE$mount$NEWLINE$mount/data"
    for directory in "${live%/"$relative"}"/[0-9]*/docker; do
      directory=${directory%/docker}
      candidates="$candidates$NEWLINE$mount/${directory##*/}/docker"
    done
  fi
  while IFS= read -r directory; do
    if locate "$directory" && [ "$target" = "$mount" ] && is_data_directory "$live"; then
      live_data=$live live_directory=$directory
      return
    fi
  done <<END
$candidates
END
}

# Prints the directories in which the twin or the live server stores data, as paths in the twin, parents first.
storage_directories() {
  local link
  {
    echo "$data_directory"
    echo "$live_directory"
    from_twin directories
    for link in "$live_data"/pg_tblspc/*; do
      if [ -L "$link" ] && locate "$(readlink "$link")" && [ -d "$live" ]; then readlink "$link"; fi
    done
  } | sed 's|/\./|/|g; s|/*$||' | sort -u
}

# replace_directory PATH: tells the swap to exchange the server's files in this directory, and to leave all others.
replace_directory() {
  local entry
  locate "$1" || not_on_a_volume "$1"
  # A directory inside another one moves with its parent.
  case $1 in "${parent:-//}"/*) [ "$area" != "$parent_area" ] || return 0 ;; esac
  parent=$1 parent_area=$area
  [ -d "$staged" ] || copy_directory_attributes "$live" "$staged" || return
  echo "$relative" >>"$SKEP_JOURNAL/${area##*/}.dirs"
  for entry in "$live"/* "$live"/.[!.]*; do
    if [ ! -e "$entry" ] || is_server_file "$entry" || { [ "$1" = "$live_directory" ] && is_small_file "$entry"; }; then continue; fi
    case "$directories/" in *"$1/${entry##*/}"[/"$NEWLINE"]*) continue ;; esac
    printf '%s\n' "$relative/${entry##*/}" >>"$SKEP_JOURNAL/${area##*/}.keep"
  done
}

NEWLINE='
'
# The dump of an upgrade may be the first backup.
open_repository ${SKEP_CHECK_UPGRADE:+create}
[ -n "${SKEP_IS_UPGRADE-}" ] || check_locking
[ -z "${SKEP_TASK-}" ] || cd "/proc/$SKEP_TASK/root" 2>/dev/null || SKEP_TASK=
[ -z "${SKEP_CHECK_UPGRADE-}" ] || inspect_live_server
progress 'starting a temporary database server'
for_each "$SKEP_AREAS" seed_area
connect_twin
step initialize inspect_snapshot
[ ! -e $EXCHANGE/init-script-failed ] ||
  caveat 'An init script failed in the temporary server, so server settings that init scripts write may be missing.'

data_directory=$(from_twin data-directory | sed 's|/*$||')
live_data=/nonexistent live_directory=$data_directory
if locate "$data_directory"; then
  staged_data=$staged
  # An image's VOLUME below the service's mount hides that part of the mount.
  is_data_directory "$staged_data" ||
    fail "the data directory is on an anonymous volume, which Docker deletes with each task. Mount a named volume at $data_directory"
  require_space "${dump_bytes:-0}" "${area##*/}"
  find_live_data
elif is_restore; then
  not_on_a_volume "$data_directory"
fi
if [ -d "$live_data" ]; then
  check_live_server
  copy_configuration "$live_data" "$staged_data" || exit
  [ "$SKEP_WAY" != postgres ] || copy_included_directories "$live_data" "$staged_data" || exit
fi
step start

if [ -n "${SKEP_CHECK_UPGRADE-}" ]; then
  check_extensions
  exit 0
fi

progress 'loading the dump'
load_dump "$SKEP_SNAPSHOT" "$dump_path"
progress 'analyzing the tables'
step analyze
progress 'counting the rows'
step count

# Accounts, databases and settings may have changed during the load.
if [ -d "$live_data" ]; then
  check_live_server
  check_databases
fi
if [ -e "$TMPDIR/live-accounts" ]; then
  cat "$TMPDIR/live-accounts"
elif [ -z "${SKEP_IS_UPGRADE-}" ]; then
  from_twin "$initial_accounts"
fi >&6 || exit
progress 'stopping the temporary database server'
step apply_accounts
step stop
disconnect_twin
if [ -d "$live_data" ]; then
  { locate "$live_directory" && locate "$data_directory"; } || not_on_a_volume "$data_directory"
  copy_configuration "$live_data" "$staged" || exit
fi

if is_restore; then
  # A mount without storage directories, such as a WAL archive, stays as it is.
  for area in "$SKEP_STAGED"/*; do : >"$SKEP_JOURNAL/${area##*/}.dirs" || exit; done
  directories=$(storage_directories)
  for_each "$directories" replace_directory
  seal_staging || exit
fi
from_twin rows | report_rows
