# Removes the directories $SKEP_PATHS, one per line, that empty-trash.sh has emptied.
. "${0%/*}/common.sh"

remove_empty() { [ ! -d "$1" ] || rmdir "$1"; }
for_each "$SKEP_PATHS" remove_empty
