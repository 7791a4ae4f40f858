# Creates an intermediate snapshot of volumes, for a move or for the first pass of a backup. It is not a backup.
#
# SKEP_SOURCES  the mount paths, one per line
# SKEP_WRITABLE those that get a marker: see below. The others are the node's own directories
# SKEP_IS_MOVE  set: the snapshot is for a move
# SKEP_ROUND    first: read everything. again: read what has changed. last: the same, after the service has stopped
#
# restic skips a file whose size and timestamps are unchanged. That misses a second write within one clock tick, and writes
# through mmap to a page that is already dirty. So each volume has a marker, with this invariant: a file whose mtime
# is not newer than the marker is correct in the latest snapshot. Newer files are read again in the next round.
. "${0%/*}/common.sh"
. "${0%/*}/repository.sh"

MARKER=.skep_copying

# How much older than a write the file's mtime can be, in seconds, provided that the file system was synced before.
mtime_lag() {
  case $(stat -f -c %t "$1") in
    # ext4, XFS and Btrfs write-protect a page when they flush it, and update the mtime at the next write.
    ef53 | 58465342 | 9123683e) echo 2 ;;
    *) echo 600 ;;
  esac
}

# Changes the ctime of the files that are newer than the marker, which makes restic read them.
invalidate() {
  if [ -e "$1/$MARKER" ]; then set -- "$1" -newer "$1/$MARKER"; fi
  find "$@" -type f -exec touch -a -c {} +
}

advance_marker() {
  local since=$(($(date +%s) - $(mtime_lag "$1")))
  sync -f "$1" || return
  # find fails when the service removes a directory meanwhile. The old marker is then still valid.
  [ "$SKEP_ROUND" = first ] || invalidate "$1" 2>/dev/null || return 0
  # backup-files.sh gets live data and must not delete files, but it may remove an empty directory.
  [ -n "$SKEP_IS_MOVE" ] || [ -e "$1/$MARKER" ] || mkdir "$1/$MARKER" || return
  touch -d "@$since" "$1/$MARKER"
}

# The excluded directories were created by skep 0.6.
copy() {
  local tags="moving,swarm=${SKEP_SWARM-}"
  # The final copy may become the only one with the last writes. Without the tag swarm=, forget_copies cannot remove it.
  [ "$SKEP_ROUND" != last ] || tags="way=files,moving,final-copy=${SKEP_SWARM-}"
  create_snapshot --tag "$tags" --files-from-verbatim "$TMPDIR/paths" \
    --exclude .skep_coming --exclude '.skep_here*' --exclude '.skep_before_*' --exclude '.skep_moved_*' "$@"
}

# restic derives its key and takes its lock before it reads the exclude file, and cannot read any data before it knows the
# exclusions. With a named pipe as that file, the slow start happens while the service is still running.
final_copy() {
  local restic
  mkfifo "$TMPDIR/gate" && : >"$TMPDIR/no-exclusions" || exit
  copy --exclude-file "$TMPDIR/gate" &
  restic=$!
  # While restic waits for the pipe, it cannot exit, and stopping this container would take seconds.
  # shellcheck disable=SC2094
  trap 'mv "$TMPDIR/no-exclusions" "$TMPDIR/gate" 5<>"$TMPDIR/gate"; exit 143' TERM
  await_release
  trap - TERM
  for_each "$SKEP_WRITABLE" invalidate
  # In the background, because restic may have failed. If it reads the file again, it finds a regular one.
  # shellcheck disable=SC2094
  mv "$TMPDIR/no-exclusions" "$TMPDIR/gate" >"$TMPDIR/gate" &
  wait "$restic"
}

open_repository create
printf '%s\n' "$SKEP_SOURCES" >"$TMPDIR/paths"
progress 'copying the files'
case $SKEP_ROUND in
  first) for_each "$SKEP_WRITABLE" advance_marker && copy --force ;;
  again) for_each "$SKEP_WRITABLE" advance_marker && copy ;;
  last) final_copy ;;
esac
