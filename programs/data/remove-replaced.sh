# Removes the directories $SKEP_PATHS (one per line) from the node.
#
# SKEP_JOURNAL  the journal of the restore that left them, if there is one
. "${0%/*}/common.sh"
. "${0%/*}/areas.sh"

# Only the parent is resolved. A service could replace the directory with a link, and rm must not follow that.
remove_path() {
  local parent
  parent=$(host_path "${1%/*}/.") && remove_directory "$parent/${1##*/}"
}

if [ -n "$SKEP_JOURNAL" ]; then
  open_journal "$SKEP_JOURNAL"
  case $state in saving | placing) fail 'a restore is using this data' ;; esac
  # From now on, neither a swap nor an undo accepts what is left.
  rm -f "$journal/state" "$journal/has-data" && sync "$journal" || exit
fi
for_each "$SKEP_PATHS" remove_path
