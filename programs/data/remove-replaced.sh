# Requests the deletion of the node's directories $SKEP_PATHS, one per line.
#
# SKEP_JOURNAL  the journal of the restore that left them, if there is one
. "${0%/*}/common.sh"
. "${0%/*}/areas.sh"

# Only the parent is resolved. A service could replace the directory with a link.
delete_path() {
  local parent
  parent=$(host_path "${1%/*}/.") && delete_directory "$parent/${1##*/}"
}

if [ -n "$SKEP_JOURNAL" ]; then
  open_journal "$SKEP_JOURNAL"
  case $state in saving | placing) fail 'a restore is using this data' ;; esac
  # From now on, neither a swap nor an undo accepts what is left.
  clear_journal_file state && clear_journal_file has-data && sync "$journal" || exit
fi
for_each "$SKEP_PATHS" delete_path
