# Ends a move on the node that does not get the service: moves the contents of its volumes to volumes of replaced data,
# so that nothing can start on outdated files, and removes the move's snapshots.
#
# SKEP_PAIRS    per line: the name of a volume, a space, and the name of the volume for its contents
# SKEP_VOLUMES  where Docker's directory of volumes is mounted. A rename works only within one mount
. "${0%/*}/common.sh"
. "${0%/*}/repository.sh"
. "${0%/*}/volume-folders.sh"

# Includes the directories that skep 0.6 left in the volume, because initdb refuses a directory that is not empty.
all_entries() {
  local directory="$1"
  shift
  find "$directory" -mindepth 1 -maxdepth 1 ! -name lost+found "$@"
}

is_empty() { [ -z "$(all_entries "$1" | head -n 1)" ]; }

# shellcheck disable=SC2016 # expanded by the inner shell
move_all() { all_entries "$1" -exec sh -c 'exec mv -n "$@" "$0/"' "$2" {} +; }

retire() {
  local name="${1% *}" live="$SKEP_VOLUMES/${1% *}/_data" replaced="$SKEP_VOLUMES/${1#* }/_data" conflicts
  [ -d "$replaced" ] || fail "the volume ${1#* } is not in Docker's directory of volumes"
  # A volume with options may be mounted from elsewhere. mv then copies.
  [ "$(stat -c %d:%i "$live")" = "$(stat -c %d:%i "$DATA/$name")" ] || live=$DATA/$name
  # A partial download of a canceled move. The source node has the original.
  rm -rf "$live/.skep_coming" "$live/.skep_copying"
  copy_attributes "$live" "$replaced" && move_all "$live" "$replaced"
  if ! is_empty "$live"; then
    # An interrupted run has used some of the names.
    conflicts=$(mktemp -d "$replaced/skep-conflict-XXXXXX") && move_all "$live" "$conflicts"
    is_empty "$live" || fail "could not move the contents of $name to ${1#* }"
  fi
  if is_empty "$replaced"; then
    printf '{"removeVolume":"%s"}\n' "${1#* }"
  else
    sync -f "$replaced" && report replaced "[\"${1#* }\"]"
  fi
}

for_each "$SKEP_PAIRS" retire
# The next pruning of this service's backups tries again if the repository is unreachable, locked or refuses.
(MAX_LOCK_WAIT_SECONDS=10 SKEP_CONNECT_SECONDS=20 && open_repository && forget_copies) >/dev/null 2>&1 &
cleanup=$!
(sleep 60 && kill "$cleanup") >/dev/null 2>&1 &
wait "$cleanup" || true
