# Moves the contents of volumes to volumes of replaced data. At the end of a move, that keeps a service from starting on
# outdated files on the node that does not get it. Before a move, it keeps the destination's own files from receive.sh.
#
# SKEP_PAIRS            per line, separated by tabs: the node's paths of a volume and of the volume for its contents
# SKEP_IS_OVER          set: the move is over, so its partial download and its intermediate snapshots are removed
# SKEP_KEEPS_SNAPSHOTS  set: those snapshots stay, because they may be the last copy
. "${0%/*}/common.sh"
. "${0%/*}/repository.sh"
. "${0%/*}/areas.sh"

# Includes the directories that skep 0.6 left in the volume, because initdb refuses a directory that is not empty.
all_entries() {
  local directory="$1"
  shift
  [ -n "$SKEP_IS_OVER" ] || set -- ! -name .skep_coming "$@"
  find "$directory" -mindepth 1 -maxdepth 1 ! -name lost+found ! -name '.skep_trash_*' "$@"
}

is_empty() { [ -z "$(all_entries "$1" 2>&1 | head -n 1)" ]; }

# shellcheck disable=SC2016 # expanded by the inner shell
move_all() { all_entries "$1" -exec sh -c 'exec mv -n "$@" "$0/"' "$2" {} +; }

retire() {
  local live replaced name conflicts
  live=$(host_path "${1%"$TAB"*}") && replaced=$(host_path "${1#*"$TAB"}") || return
  name=$(journal_volume "$replaced")
  [ -d "$replaced" ] || fail "the volume $name is not in Docker's directory of volumes"
  # The source node or a snapshot has the original.
  [ -z "$SKEP_IS_OVER" ] || delete_directory "$live/.skep_coming" || return
  if ! is_empty "$live"; then
    can_rename "$live" "$replaced" || fail "$(journal_volume "$live") is a mount point, so its contents cannot be moved to $name"
    mkdir -p "$replaced/$INCOMPLETE" && sync "$replaced" || return
    copy_attributes "$live" "$replaced" && move_all "$live" "$replaced"
  fi
  if ! is_empty "$live"; then
    # An interrupted run has used some of the names.
    conflicts=$(mktemp -d "$replaced/skep-conflict-XXXXXX") && move_all "$live" "$conflicts"
    is_empty "$live" || fail "could not move the contents of $(journal_volume "$live") to $name"
  fi
  delete_directory "$replaced/$INCOMPLETE" || return
  # The entry is the marker of copy.sh.
  if [ -z "$(find "$replaced" -mindepth 1 -maxdepth 1 ! -name .skep_copying 2>&1 | head -n 1)" ]; then
    delete_volume "$name"
  else
    sync -f "$replaced" && report replaced "[\"$name\"]"
  fi
}

for_each "$SKEP_PAIRS" retire
[ -n "$SKEP_IS_OVER" ] || exit 0
[ -z "${SKEP_KEEPS_SNAPSHOTS-}" ] || exit 0
# The next pruning of this service's backups tries again if the repository is unreachable, locked or refuses.
(MAX_LOCK_WAIT_SECONDS=10 SKEP_CONNECT_SECONDS=20 && open_repository && forget_copies && forget_superseded_final_copies) >/dev/null 2>&1 &
cleanup=$!
(sleep 60 && kill "$cleanup") >/dev/null 2>&1 &
wait "$cleanup" || true
