# Prints the snapshot $SKEP_SNAPSHOT, and the entries of its directories $SKEP_DIRECTORIES (one per line).
. "${0%/*}/common.sh"
. "${0%/*}/repository.sh"

open_repository
set --
while IFS= read -r directory; do set -- "$@" "$directory"; done <<END
$SKEP_DIRECTORIES
END
timeout 600 restic --json --quiet --no-cache --no-lock ls "$SKEP_SNAPSHOT" "$@"
