# Undoes a restore of files that skep 0.6 made. volume-folders.sh describes the directories.
#
# SKEP_SOURCES  the mount paths, one per line
# SKEP_BEFORE   the mark of that restore
# SKEP_MARK     names the directory for what the volumes hold now
. "${0%/*}/common.sh"
. "${0%/*}/volume-folders.sh"

# The last two directories are left by an earlier run of this undo.
find_replaced() {
  if [ -d "$1/.skep$SKEP_BEFORE" ] || [ -d "$1/.skep_here$SKEP_MARK" ] || [ -d "$1/.skep$SKEP_MARK" ]; then is_found=1; fi
}

# This container cannot delete. Only marker files are left, which stay with the replaced data.
dispose() { mkdir -p "$2/.skep$3" && mv "$1" "$(unused_name "$2/.skep$3/.skep_markers")"; }

undo() {
  if [ -d "$1/.skep$SKEP_BEFORE" ]; then
    set_aside "$1" "$SKEP_MARK"
    mkdir -p "$1/.skep_here$SKEP_MARK${1%/*}" && mv "$1/.skep$SKEP_BEFORE" "$1/.skep_here$SKEP_MARK$1" || return
  fi
  put_in_place "$1" "$SKEP_MARK"
}

for_each "$SKEP_SOURCES" find_replaced
[ -n "${is_found-}" ] || fail "no volume of the service has the directory .skep$SKEP_BEFORE. Nothing was changed"
# From here on, a failure leaves some volumes undone and others not.
trap '[ $? = 0 ] || report isCut true' EXIT
for_each "$SKEP_SOURCES" undo
