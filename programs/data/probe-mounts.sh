# Prints those of the paths in $SKEP_PATHS, one per line, that are not directories.
. "${0%/*}/common.sh"

print_if_file() { [ -d "$1" ] || echo "$1"; }
for_each "$SKEP_PATHS" print_if_file
