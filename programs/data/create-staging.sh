# Examines the sources of a restore, and creates a staging directory next to each bind mount that allows renames into it.
# Prints one JSON object per source.
#
# SKEP_PATHS    per line: the source, a tab, and its path on the node
# SKEP_FILES    the sources that are single files in the backup, one per line
# SKEP_SIBLING  the prefix of a staging directory's name
. "${0%/*}/common.sh"
. "${0%/*}/areas.sh"

examine() {
  local source="${1%%"$TAB"*}" live sibling kind='' type=missing has_sibling=false
  live=$(host_path "${1#*"$TAB"}") || exit
  if [ -d "$live" ]; then
    type=directory
    expect_no_mounts_below "$live" "$source"
  elif [ -f "$live" ]; then
    type="file"
  elif [ -e "$live" ]; then
    fail "$source is neither a directory nor a regular file"
  fi
  if [ $type = missing ] && printf '%s\n' "$SKEP_FILES" | grep -qxF "$source"; then kind="file"; fi
  case ${kind:-$type}:$source in
    directory:/* | missing:/*)
      sibling=${live%/*}/$SKEP_SIBLING${live##*/}
      if mkdir -p "$sibling" 2>/dev/null && { [ $type = missing ] || can_rename "$sibling" "$live"; }; then
        has_sibling=true
        [ $type = missing ] || copy_attributes "$live" "$sibling" || exit
      else
        rmdir "$sibling" 2>/dev/null
      fi
      ;;
  esac
  printf '{"source":%s,"path":%s,"type":"%s","hasSibling":%s}\n' \
    "$(json_string "$source")" "$(json_string "${live#"$SKEP_HOST"}")" $type $has_sibling
}

for_each "$SKEP_PATHS" examine
