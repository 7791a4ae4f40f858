# Removes snapshots, and the data that only they use.
#
# SKEP_SNAPSHOTS    their IDs, separated by spaces
# SKEP_SKIPS_PRUNE  set: their data stays until a later run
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
list_snapshots || exit
[ -z "${SKEP_SKIPS_PRUNE-}" ] || exit 0
progress 'pruning the repository'
# What is deleted must follow from the repository itself.
leave_shared_cache
restic_write prune >/dev/null
