# Streams a dump of the task's database server into a snapshot.
#
# SKEP_TAGS  the snapshot's tags, separated by commas
. "${0%/*}/common.sh"
. "${0%/*}/repository.sh"
. "${0%/*}/database.sh"

open_repository create
follow_task
progress 'dumping the databases'
# restic checks the command's exit code, but may lose the last lines of its standard error.
# shellcheck disable=SC2016 # expanded by the inner shell
create_snapshot --tag "$SKEP_TAGS" --stdin-filename "$SKEP_SERVICE.sql" --stdin-from-command -- \
  sh -c 'exec sh "$1" dump 2>"$2"' sh "$SCRIPTS/database-task.sh" "$TMPDIR/client-errors"
code=$?
if [ $code != 0 ]; then
  # If the repository failed, the client has at most a broken pipe to report.
  if grep -q 'command failed' "$TMPDIR/backup-errors"; then
    sed -i '/^caveat: /d' "$TMPDIR/client-errors"
    client_error >&2
  fi
  exit $code
fi
for_each "$(sed -n 's/^caveat: //p' "$TMPDIR/client-errors")" caveat
list_snapshots
