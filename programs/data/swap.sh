# Exchanges live data for staged data. areas.sh describes the journal and the areas.
#
# The swap first moves the live entries of all areas out (state "saving"), and then the staged entries in ("placing").
# An error while saving is rolled back. After a kill at any point, running the script again completes the swap.
# The script only renames and copies. It requests the deletion of what is left over: see trash.sh.
#
# SKEP_JOURNAL  this swap's journal. Empty: there is none, for the reason in SKEP_MISSING
# SKEP_EARLIER  the journals of other restores of the same sources, one per line
# SKEP_UNDOES   in an undo: the journal of the restore to undo, whose replaced data is this swap's staged data
# SKEP_IS_RETURN  set: the staged data is what a move has set aside, and is exchanged as a whole
. "${0%/*}/common.sh"
. "${0%/*}/areas.sh"
. "${0%/*}/copy-files.sh"

set_state() {
  echo "$1" >"$journal/state.new" && sync "$journal/state.new" && mv "$journal/state.new" "$journal/state" &&
    sync "$journal" || exit
  state=$1
}

sync_area() { sync -f "$live" "$replaced"; }

# Runs a command with "dir" set to each of the area's directories.
for_each_directory() {
  local dirs
  dirs=$(area_directories) || return
  while IFS= read -r dir <&5; do
    [ -z "$dir" ] || "$@" 5<&- || return
  done 5<<END
$dirs
END
}

# entries ROOT ACTION...: runs find on the entries of ROOT/$dir that are exchanged.
entries() {
  local root="$1" kept
  shift
  [ -d "$root/$dir" ] || return 0
  if [ -e "$journal/$n.keep" ]; then
    while IFS= read -r kept; do
      kept=${kept#./}
      [ "$(dirname "./$kept")" = "./$dir" ] || [ "$(dirname "./$kept")" = "$dir" ] || continue
      set -- ! -name "$(printf %s "${kept##*/}" | sed 's/[][*?\\]/\\&/g')" "$@"
    done <"$journal/$n.keep"
  fi
  find "$root/$dir/" -mindepth 1 -maxdepth 1 ! -name '.skep_*' ! -name lost+found "$@"
}

has_entries() { [ -n "$(entries "$1" -print | head -n 1)" ]; }

# move_entries FROM DIRECTORY: never overwrites. Fails if entries remain.
move_entries() {
  # shellcheck disable=SC2016 # expanded by the inner shell
  entries "$1" -exec sh -c 'exec mv -n "$@" "$0/"' "$2" {} +
  ! has_entries "$1"
}

# create_directory FROM TO: creates TO/$dir and its missing parents, with the owner and mode that they have in FROM.
create_directory() {
  local rest="./$dir/" path=.
  while [ -n "$rest" ]; do
    path=$path/${rest%%/*} rest=${rest#*/}
    [ -d "$2/$path" ] && [ -n "$(ls -A "$2/$path")" ] && continue
    mkdir -p "$2/$path" && copy_attributes "$1/$path" "$2/$path" || return
  done
}

# Prints a new directory below ROOT/$dir, for files that a container created while the swap was interrupted.
conflict_directory() { mkdir -p "$1/$dir" && mktemp -d "$1/$dir/skep-conflict-XXXXXX"; }

# Sets incoming and outgoing: the directories on the live file system from and to which entries are renamed.
select_transit() {
  incoming=$staged outgoing=$replaced
  [ ! -e "$journal/$n.copy" ] || incoming=$transit-in outgoing=$transit-out
}

# Trashes what an interrupted or failed attempt has copied to the replaced data. The originals are still on the live file system.
# shellcheck disable=SC2016 # expanded by the inner shell
trash_partial_copy() {
  local partial="$replaced/.skep_partial"
  move_to_trash "$partial" && mkdir -p "$partial" &&
    find "$replaced" -mindepth 1 -maxdepth 1 ! -name '.skep_*' -exec sh -c 'exec mv "$@" "$0/"' "$partial" {} + &&
    move_to_trash "$partial"
}

# copy_tree FROM TO: copies into a directory that is empty or missing.
copy_tree() {
  local needed free
  mkdir -p "$2" || return
  needed=$(du -sk "$1" | cut -f 1) free=$(($(stat -f -c '%a * %S' "$2") / 1024))
  if [ "$needed" -ge $free ]; then
    echo "not enough disk space to copy the data of $source between file systems: $((needed / 1000)) MB are needed, and $((free / 1000)) MB are free" >&2
    return 1
  fi
  copy_files "$1/." "$2/" && copy_attributes "$1" "$2"
}

# This container can write outside the service's data, so it must not follow links that a service has created.
expect_no_links() {
  local root path
  case /$dir/ in */../* | //*) fail "invalid directory $dir in $source" ;; esac
  for root in "$live" "$staged"; do
    path=$dir
    while [ "$path" != . ]; do
      [ ! -L "$root/$path" ] || fail "$path in $source is a symbolic link, so its contents cannot be replaced"
      path=$(dirname "$path")
    done
  done
}

prepare_area() {
  [ -n "$(area_directories)" ] || return 0
  expect_unmoved
  [ -d "$staged" ] || fail "the data that should replace $source no longer exists"
  mkdir -p "$replaced" || return
  if [ "$type" = file ]; then
    mkdir -p "${live%/*}"
    return
  fi
  mkdir -p "$live" && delete_unused_transit && clear_journal_file "$n.copy" && for_each_directory expect_no_links || return
  ! has_mounts_below "$live" ||
    fail "another file system is mounted inside $source, so its contents cannot be replaced. Unmount that file system, and mount it into the service separately"
  if can_rename "$staged" "$live" && can_rename "$replaced" "$live"; then return 0; fi
  progress "copying the data of $source between file systems"
  touch "$journal/$n.copy" && copy_tree "$staged" "$transit-in" && sync -f "$live"
}

save_directory() {
  local conflicts
  [ -d "$live/$dir" ] || return 0
  create_directory "$live" "$outgoing" || return
  if ! move_entries "$live" "$outgoing/$dir"; then
    conflicts=$(conflict_directory "$outgoing") || return
    move_entries "$live" "$conflicts" || { rmdir "$conflicts" 2>/dev/null; return 1; }
  fi
  ! has_entries "$outgoing" || touch "$journal/has-data"
}

save_area() {
  [ -n "$(area_directories)" ] || return 0
  if [ "$type" = file ]; then
    [ ! -e "$live" ] || { trash_partial_copy && copy_files "$live" "$replaced/" && touch "$journal/has-data" && sync_area; }
    return
  fi
  select_transit
  mkdir -p "$outgoing" && copy_attributes "$live" "$outgoing" && for_each_directory save_directory || return
  [ "$outgoing" = "$replaced" ] || { trash_partial_copy && copy_tree "$outgoing" "$replaced"; } || return
  sync_area
}

roll_back_directory() { [ ! -d "$outgoing/$dir" ] || { mkdir -p "$live/$dir" && move_entries "$outgoing" "$live/$dir"; }; }

roll_back_area() {
  [ -n "$(area_directories)" ] || return 0
  if [ "$type" != file ]; then
    select_transit
    for_each_directory roll_back_directory && sync -f "$live" || return
    [ "$outgoing" != "$replaced" ] || return 0
  fi
  # A full disk must not prevent the rollback. The copy then remains as replaced data.
  trash_partial_copy || true
}

place_directory() {
  local conflicts
  [ -d "$incoming/$dir" ] || return 0
  create_directory "$incoming" "$live" && copy_attributes "$incoming/$dir" "$live/$dir" || return
  if ! move_entries "$incoming" "$live/$dir"; then
    touch "$journal/has-data" && conflicts=$(conflict_directory "$outgoing") || return
    # shellcheck disable=SC2016 # expanded by the inner shell
    entries "$incoming" -exec sh -c 'mv -n "$0/${2##*/}" "$1/"' "$live/$dir" "$conflicts" {} ';'
    move_entries "$incoming" "$live/$dir" || { rmdir "$conflicts" 2>/dev/null; return 1; }
  fi
  copy_extended_attributes "$incoming/$dir" "$live/$dir"
  [ "$outgoing" = "$replaced" ] || copy_conflicts
}

# Each directory of conflicts gets its name in the replaced data only when its copy is complete.
copy_conflicts() {
  local conflicts partial="$replaced/.skep_partial"
  for conflicts in "$outgoing/$dir"/skep-conflict-*; do
    if [ ! -d "$conflicts" ] || [ -e "$replaced/$dir/${conflicts##*/}" ]; then continue; fi
    move_to_trash "$partial" && copy_tree "$conflicts" "$partial" && mkdir -p "$replaced/$dir" &&
      mv "$partial" "$replaced/$dir/${conflicts##*/}" || return
  done
}

place_area() {
  local file="$staged/${live##*/}"
  [ -n "$(area_directories)" ] || return 0
  expect_unmoved
  if [ "$type" = file ]; then
    # Written in place, because the file may be a mount point.
    [ ! -f "$file" ] || { cat "$file" >"$live" && copy_attributes "$file" "$live" &&
      copy_extended_attributes "$file" "$live" && touch -r "$file" "$live" && sync_area; }
    return
  fi
  select_transit
  for_each_directory place_directory && sync_area
}

clean_area() {
  [ "$type" = file ] || { move_to_trash "$transit-in" && move_to_trash "$transit-out"; } || return
  delete_staged || return
  { [ -e "$journal/has-data" ] && [ -n "$(area_directories)" ]; } || delete_replaced_if_empty
}

report_area() { [ -z "$(area_directories)" ] || report replaced "[\"$replaced_volume\"]"; }

# resume JOURNAL: continues from the state "saving" or a later one.
resume() {
  if [ "$state" = saving ]; then
    progress 'moving the current data aside'
    if ! for_each_area "$1" save_area; then
      for_each_area "$1" roll_back_area && clear_journal_file has-data && set_state staged || exit
      return 1
    fi
    set_state placing
  fi
  if [ "$state" = placing ]; then
    progress 'moving the restored data into place'
    for_each_area "$1" place_area || exit
    set_state placed
  fi
  for_each_area "$1" clean_area || exit
  set_state 'done'
}

complete_earlier() {
  open_journal "$1"
  case $state in saving | placing | placed) ;; *) return 0 ;; esac
  # A swap that is rolled back leaves complete data too.
  resume "$1"
  for_each_area "$1" request_area_deletions
  has_changed=1
}

adopt_area() {
  local file
  for file in "$n.dirs" "$n.keep"; do
    [ ! -e "$undone/$file" ] || cat "$undone/$file" >"$journal/$file" || return
  done
  [ -z "$(ls -A "$staged" 2>/dev/null)" ] || has_staged_data=1
}

start_undo() {
  undone=$(host_path "$SKEP_UNDOES") || exit
  [ -e "$undone/has-data" ] || fail 'there is nothing to undo: that restore did not replace any data'
  for_each_area "$SKEP_JOURNAL" adopt_area || exit
  [ -n "${has_staged_data-}" ] || fail 'the data that the restore replaced has been removed, so the restore cannot be undone'
  sync -f "$journal" && set_state staged
}

expect_files() {
  [ -n "$(ls -A "$staged" 2>/dev/null)" ] || fail "the files that the move set aside for $source have been removed"
  [ ! -e "$staged/$INCOMPLETE" ] ||
    fail "the move set only some of the files of $source aside. Its final snapshot has all of them"
}

start_return() { for_each_area "$SKEP_JOURNAL" expect_files && sync -f "$journal" && set_state staged; }

# After a failure: reports that the live data is intact, unless this swap or an earlier one has touched it.
report_unchanged() {
  case $state in '' | staged) ;; *) return ;; esac
  for_each_area "$SKEP_JOURNAL" delete_unused_transit
  for_each_area "$SKEP_JOURNAL" delete_replaced_if_empty
  [ -n "${has_changed-}" ] || report isUnchanged true
}

for_each "${SKEP_EARLIER-}" complete_earlier
state=
[ -z "$SKEP_JOURNAL" ] || open_journal "$SKEP_JOURNAL"
trap '[ $? = 0 ] || report_unchanged; for_each_area "$SKEP_JOURNAL" request_area_deletions' EXIT
[ -n "$SKEP_JOURNAL" ] || fail "$SKEP_MISSING"
[ "$state" != unreadable ] || fail "the state of this restore cannot be read from the volume $(journal_volume "$SKEP_JOURNAL"). Run the restore again"
[ -n "$state" ] || [ -z "${SKEP_UNDOES-}" ] || start_undo
[ -n "$state" ] || [ -z "${SKEP_IS_RETURN-}" ] || start_return
[ -n "$state" ] || fail 'the staged data is incomplete. Run the restore again'
if [ "$state" = staged ]; then
  for_each_area "$SKEP_JOURNAL" prepare_area && sync -f "$journal" || exit
  # Set first, so that an error while the journal is written does not count as unchanged.
  state=saving
  set_state saving
fi
resume "$SKEP_JOURNAL" || exit
[ -z "${SKEP_UNDOES-}" ] || delete_volume "$(journal_volume "$SKEP_UNDOES")"
report replaced '[]'
[ ! -e "$journal/has-data" ] || for_each_area "$SKEP_JOURNAL" report_area
