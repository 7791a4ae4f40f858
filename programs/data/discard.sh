# Removes the staged data of restores whose swap has not started. Never removes replaced data.
#
# SKEP_JOURNALS  their journals, one per line
# SKEP_STRICT    the journal for which a started swap is an error. Others are skipped
# SKEP_UNDOS     the journals of undos, whose staged data is the replaced data of an earlier restore
# SKEP_CREATED   volumes that did not exist before the restore, one per line
. "${0%/*}/common.sh"
. "${0%/*}/areas.sh"

discard_area() {
  remove_transit && remove_replaced || return
  [ -n "$is_undo" ] || remove_staged || return
  # An empty volume would look like the service's data, so a service that waits for a restore would start on it.
  if printf '%s\n' "$SKEP_CREATED" | grep -qxF "$source" && [ -d "$live" ] && [ -z "$(ls -A "$live")" ]; then
    remove_volume "$source"
  fi
}

discard() {
  open_journal "$1"
  case $state in
    '' | staged)
      is_undo=$(printf '%s\n' "$SKEP_UNDOS" | grep -xF "$1")
      rm -f "$journal/state" && sync "$journal" && for_each_area "$1" discard_area || exit
      remove_volume "$(journal_volume "$1")"
      ;;
    'done') [ -e "$journal/has-data" ] || [ "$1" = "$SKEP_STRICT" ] || remove_volume "$(journal_volume "$1")" ;;
    placed) ;;
    *) [ "$1" != "$SKEP_STRICT" ] || fail 'the swap of this restore was interrupted, so the staged data is still needed. Run the restore again' ;;
  esac
}

for_each "$SKEP_JOURNALS" discard
