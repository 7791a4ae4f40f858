# Backs up /data as it is at one instant: copies the files while they are in use, pauses the containers that use them,
# and copies what has changed. freezer.sh describes further variables.
#
# SKEP_TAGS        the snapshot's tags, separated by commas
# SKEP_WRITABLE    the mount paths that are not the node's own directories, one per line
# SKEP_CONTAINERS  the IDs of the containers to pause, one per line
# SKEP_TOO_SLOW    the error if the second pass takes longer than the pause may
. "${0%/*}/common.sh"
. "${0%/*}/repository.sh"
. "${0%/*}/freezer.sh"

# A write through mmap updates a file's mtime only once per writeback, which takes up to a few minutes.
RECENT_SECONDS=600

await_watchdog() {
  local tries=0
  until [ -e "$SKEP_FREEZE/$1" ]; do
    [ $((tries += 1)) -le 300 ] || fail 'the container that ends the pause is not running, so nothing was paused'
    sleep 0.1
  done
}

# restic skips a file whose size and timestamps are unchanged. A chmod that changes nothing still updates the ctime. A
# file that is not recent now gets a new mtime with its next write.
invalidate_recent() {
  find "$1" -name '.skep_*' -prune -o -type f -newer "$TMPDIR/recent" -exec sh -c \
    'chmod u+ "$@" 2>/dev/null || for file; do [ ! -e "$file" ] || chmod u+ "$file" || exit; done' sh {} + 2>"$TMPDIR/errors" ||
    ! grep -v 'No such file' "$TMPDIR/errors" >&2 || exit 1
}

open_repository create
touch -d "@$(($(date +%s) - RECENT_SECONDS))" "$TMPDIR/recent" || exit
progress 'copying the files while they are in use'
# Only this pass gets a low priority: the service waits for the second one.
first_pass=$(
  read -r pid _ </proc/self/stat && renice -n 10 "$pid" >/dev/null 2>&1
  create_snapshot --tag "moving,swarm=${SKEP_SWARM-}" --exclude '.skep_*' /data >/dev/null && echo "$snapshot_id"
) || exit

for_each "$SKEP_WRITABLE" invalidate_recent

: >"$SKEP_FREEZE/cgroups"
for_each "$SKEP_CONTAINERS" add_cgroup
await_watchdog pipe
exec 6<>"$SKEP_FREEZE/pipe"
await_watchdog armed
trap thaw EXIT
trap 'exit 143' TERM
# In case the watchdog is killed.
{ sleep "$SKEP_PAUSE_SECONDS" && thaw; } >/dev/null 2>&1 &
progress 'copying the latest changes while the service is paused'
freeze || fail 'a container that uses the files could not be paused'
RESTIC_PREFIX="timeout $SKEP_PAUSE_SECONDS"
MAX_LOCK_WAIT_SECONDS=0
create_snapshot --tag "$SKEP_TAGS" --parent "$first_pass" --exclude '.skep_*' /data
code=$?
[ ! -e "$SKEP_FREEZE/thawed" ] || is_late=1
thaw
echo >&6
if [ -n "${is_late-}" ]; then
  [ $code != 0 ] || reject_snapshot "$snapshot_id"
  fail "$SKEP_TOO_SLOW"
fi
[ $code != "$LOCKED" ] || report isCut true
[ $code = 0 ] || exit $code
list_snapshots
