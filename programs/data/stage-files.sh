# Restores a snapshot of files into staging space, for a restore or a restore test.
#
# SKEP_SNAPSHOT, SKEP_BYTES  its ID and size
# SKEP_PARTS    per line, separated by tabs: a directory in the snapshot, a pattern for one of its entries, the directory
#               to restore that entry into, and for a single file its name in the snapshot and its new name
# SKEP_CAVEAT   optional
# SKEP_LINKS    in a restore test: see link_sqlite_files
. "${0%/*}/common.sh"
. "${0%/*}/repository.sh"
. "${0%/*}/staging.sh"
. "${0%/*}/find-databases.sh"

restore_part() {
  local parent pattern target name new_name
  IFS=$(printf '\t') read -r parent pattern target name new_name <<END
$1
END
  restic_read restore "$SKEP_SNAPSHOT:$parent" --include "$pattern" --target "$target" --sparse --verify >/dev/null || return
  [ "$name" = "$new_name" ] || mv "$target/$name" "$target/$new_name"
}

require_space "$SKEP_BYTES"
open_repository
check_locking
progress 'restoring the files'
for_each "$SKEP_PARTS" restore_part
count=$(find "$SKEP_STAGED" -type f -print0 | tr -cd '\000' | wc -c)
[ -z "${SKEP_LINKS-}" ] || link_sqlite_files "$SKEP_STAGED/0/data" "$SKEP_LINKS" || exit
seal_staging || exit
[ -z "${SKEP_CAVEAT-}" ] || caveat "$SKEP_CAVEAT"
report proof "{\"of\":\"files\",\"count\":$count}"
