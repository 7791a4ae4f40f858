# Requests the deletion of what restores no longer need, above all the staged data of those whose swap has not started.
# Never touches replaced data.
#
# SKEP_JOURNALS  their journals, one per line
# SKEP_STRICT    the journal for which a started swap is an error. Others are skipped
# SKEP_UNDOS     the journals of undos, whose staged data is the replaced data of an earlier restore
# SKEP_CREATED   volumes that did not exist before the restore, one per line
. "${0%/*}/common.sh"
. "${0%/*}/areas.sh"

discard_area() {
  delete_unused_transit && delete_replaced_if_empty || return
  [ -n "$is_undo" ] || delete_staged || return
  # An empty volume would look like the service's data, so a service that waits for a restore would start on it.
  if printf '%s\n' "$SKEP_CREATED" | grep -qxF "$source" && [ -d "$live" ] && [ -z "$(ls -A "$live" 2>&1)" ]; then
    delete_volume "$source"
  fi
}

discard() {
  open_journal "$1"
  case $state in
    '' | staged)
      is_undo=$(printf '%s\n' "$SKEP_UNDOS" | grep -xF "$1")
      clear_journal_file state && sync "$journal" && for_each_area "$1" discard_area || exit
      delete_volume "$(journal_volume "$1")"
      ;;
    'done')
      for_each_area "$1" request_area_deletions || exit
      [ -e "$journal/has-data" ] || [ "$1" = "$SKEP_STRICT" ] || delete_volume "$(journal_volume "$1")"
      ;;
    placed) ;;
    unreadable) [ "$1" != "$SKEP_STRICT" ] || fail "the state of this restore cannot be read from the volume $(journal_volume "$1"), so its data is kept" ;;
    *) [ "$1" != "$SKEP_STRICT" ] || fail 'the swap of this restore was interrupted, so the staged data is still needed. Run the restore again' ;;
  esac
}

for_each "$SKEP_JOURNALS" discard
