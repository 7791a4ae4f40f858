# Removes snapshots, and the data that only they use.
#
# SKEP_SNAPSHOTS  their IDs, separated by spaces
. "${0%/*}/common.sh"
. "${0%/*}/repository.sh"

# Removal can wait until after the next backup, and other operations wait for this one.
MAX_LOCK_WAIT_SECONDS=120

open_repository
progress 'removing old snapshots'
forget_copies
[ $? != "$LOCKED" ] || exit "$LOCKED"
# shellcheck disable=SC2086 # one argument per ID
if [ -n "$SKEP_SNAPSHOTS" ] && ! forget_snapshots $SKEP_SNAPSHOTS; then
  list_snapshots || exit
  fail 'the repository refused to remove snapshots. If it is append-only, run "restic forget --prune" from a machine that may delete'
fi
progress 'pruning the repository'
restic_write prune >/dev/null
code=$?
list_snapshots || exit
exit $code
