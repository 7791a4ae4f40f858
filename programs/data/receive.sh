# Restores a snapshot into volumes incrementally, on the destination of a move. Also completes a restore of files that
# skep 0.6 started. volume-folders.sh describes the directories.
#
# In a move, this script deletes, so retire-volumes.sh first takes everything out of the volumes that the move did not put
# there. A restore works on live data, so its container cannot delete.
#
# SKEP_SOURCES   the mount paths, one per line
# SKEP_SNAPSHOT  the snapshot ID. In the final round of a move, it arrives with the release
# SKEP_BYTES     the size of the snapshot
# SKEP_MARK      names the directory for what the volumes held before
# SKEP_IS_AHEAD  set: only download. The contents of the volumes stay as they are
# SKEP_IS_MOVE   set: the snapshot is a copy of live data, made by copy.sh
. "${0%/*}/common.sh"
. "${0%/*}/repository.sh"
. "${0%/*}/volume-folders.sh"

# What must remain free on the node.
RESERVED_BYTES=1000000000

# dispose PATH: for an entry at the top of a volume.
dispose() {
  if [ -n "$SKEP_IS_MOVE" ]; then
    rm -rf "$1"
  elif [ -e "$1" ]; then
    mv "$1" "$(unused_name "${1%/*}/.skep_unused")"
  fi
}

# Creates $coming.
create_incoming() {
  local free needed=$((SKEP_BYTES + SKEP_BYTES / 10 + RESERVED_BYTES))
  free=$(($(stat -f -c '%a * %S' "$1")))
  [ "$free" -gt "$needed" ] ||
    fail "not enough disk space on the destination node: $((needed / 1000000)) MB are needed, and $((free / 1000000)) MB are free"
  mkdir -p "$coming"
}

# Before 0.20, restic replaces a changed file that has several hard links, but writes only the changed parts, so the rest
# is zeros. This leaves each file only the name that restic visits first. restic updates it in place, and links it again.
unlink_other_names() {
  find "$1" -type f -links +1 -print0 >"$TMPDIR/links" || return
  [ -s "$TMPDIR/links" ] || return 0
  # In restic's order, a slash sorts before any other character.
  tr '/\001' '\001/' <"$TMPDIR/links" | LC_ALL=C sort -z | tr '/\001' '\001/' >"$TMPDIR/names"
  xargs -0 stat -c %i <"$TMPDIR/names" | awk '{ print seen[$1]++ }' >"$TMPDIR/ranks"
  # shellcheck disable=SC2016 # expanded by the inner shell
  xargs -0 sh -c 'for name; do read -r rank <&3; [ "$rank" = 0 ] || printf "%s\0" "$name"; done' sh <"$TMPDIR/names" 3<"$TMPDIR/ranks" |
    xargs -0 rm -f
  find "$1" -type f -links +1 >"$TMPDIR/links" || return
  [ ! -s "$TMPDIR/links" ] || fail 'could not remove the hard links of the previous download'
}

download() {
  local marker="$coming$1/.skep_copying" overwrite=always
  [ -d "$coming" ] || create_incoming "$1" || return
  echo "$SKEP_SNAPSHOT" >"$coming/.skep_of" || return
  # After a complete round, only the files that are newer than the marker of copy.sh can differ without a new size or mtime.
  if [ "${state#* }" = whole ] && [ -e "$marker" ]; then
    overwrite=if-changed
    find "$coming$1" -type f -newer "$marker" -exec touch -d @0 {} + || return
  fi
  [ ! -d "$coming$1" ] || unlink_other_names "$coming$1" || return
  open_repository
  progress 'downloading the files'
  # Reading the files back would add to the downtime, so only the rounds before the stop verify them.
  # shellcheck disable=SC2086 # empty or one flag
  restic_read $no_lock restore "$SKEP_SNAPSHOT" --target "$coming" --include "$1" --delete --overwrite $overwrite ${SKEP_IS_AHEAD:+--verify} >/dev/null &&
    sync -f "$coming" && echo "$SKEP_SNAPSHOT whole" >"$coming/.skep_of"
}

fetch() {
  local coming="$1/.skep_coming" state
  if [ -z "$SKEP_IS_AHEAD" ] && [ -d "$1/.skep_here$SKEP_MARK" ]; then
    put_in_place "$1" "$SKEP_MARK" || return
    has_data=1
  fi
  state=$(cat "$coming/.skep_of" 2>/dev/null)
  # A restore does not build on an earlier download: a backup may lack a volume, and restic deletes a link to replace it.
  if [ -z "$SKEP_IS_MOVE" ] && [ "$state" != "$SKEP_SNAPSHOT whole" ]; then dispose "$coming" || return; fi
  if [ -e "$1/.skep$SKEP_MARK/.skep_for_$SKEP_SNAPSHOT" ] && [ ! -d "$coming" ]; then
    has_data=1
  elif [ "$state" != "$SKEP_SNAPSHOT whole" ]; then
    download "$1" || return
  fi
  [ ! -d "$coming$1" ] || has_data=1
}

# A volume that the snapshot lacks stays as it is.
replace() {
  if [ -d "$1/.skep_coming$1" ]; then
    dispose "$1/.skep_copying"
    set_aside "$1" "$SKEP_MARK"
    [ ! -d "$1/.skep$SKEP_MARK" ] || : >"$1/.skep$SKEP_MARK/.skep_for_$SKEP_SNAPSHOT"
    mv "$1/.skep_coming" "$1/.skep_here$SKEP_MARK" && put_in_place "$1" "$SKEP_MARK" || return
  fi
  dispose "$1/.skep_coming"
}

no_lock='' has_data=''
if [ -n "$SKEP_IS_MOVE" ] && [ -z "$SKEP_IS_AHEAD" ]; then
  open_repository
  await_release
  # Taking a lock would add to the downtime. restic verifies what it reads, so a concurrent prune can only cause a retry.
  SKEP_SNAPSHOT=$release no_lock=--no-lock
fi
for_each "$SKEP_SOURCES" fetch
[ -n "$has_data" ] || fail 'the snapshot contains none of the volumes of the service. Nothing was changed'
[ -n "$SKEP_IS_AHEAD" ] || for_each "$SKEP_SOURCES" replace
