# Backs up volumes and bind mounts, which are mounted below /data.
#
# SKEP_TAGS     the snapshot's tags, separated by commas
# SKEP_SOURCES  if the service was stopped after a first copy: the mount paths, one per line
. "${0%/*}/common.sh"
. "${0%/*}/repository.sh"
. "${0%/*}/find-databases.sh"

# restic skips a file whose size and timestamps are unchanged, but a write through mmap may not update them. Changing the
# ctime makes restic read again each file that is newer than the marker of the first copy.
invalidate_since_copy() {
  [ -e "$1/.skep_copying" ] || return 0
  find "$1" -type f -newer "$1/.skep_copying" -exec sh -c 'for f; do chmod "$(stat -c %a "$f")" "$f"; done' sh {} + || return
  # A canceled move leaves a file instead, which stays.
  [ ! -d "$1/.skep_copying" ] || rmdir "$1/.skep_copying"
}

open_repository create
for_each "${SKEP_SOURCES-}" invalidate_since_copy
printf '%s\n' "${SKEP_SOURCES:-/data}" >"$TMPDIR/paths"
progress 'copying the files'
create_snapshot --tag "$SKEP_TAGS" --exclude '.skep_*' --files-from-verbatim "$TMPDIR/paths" || exit
[ -n "${SKEP_SOURCES-}" ] || report_database_files
list_snapshots
