# Functions for the scripts that fill staging space. Source common.sh first.
#
# SKEP_STAGED   has a directory N for each area
# SKEP_JOURNAL  the restore's journal, where a script may write N.dirs and N.keep: see areas.sh. Not set in a restore test

# What must remain free on the node after a restore.
RESERVED_BYTES=1000000000

# require_space BYTES [N]: fails unless each staging directory, or that of area N, has room for that much data.
require_space() {
  local directory free needed=$(($1 + $1 / 10 + RESERVED_BYTES))
  for directory in "$SKEP_STAGED"/${2:-*}; do
    free=$(($(stat -f -c '%a * %S' "$directory")))
    [ $free -ge $needed ] ||
      fail "not enough disk space on the node: restoring this backup needs $((needed / 1000000)) MB, and $((free / 1000000)) MB are free. Free up space, or use another node"
  done
}

# Marks the staged data as complete. "swap" refuses data without this mark.
seal_staging() {
  [ -n "${SKEP_JOURNAL-}" ] || return 0
  sync -f "$SKEP_STAGED"/* "$SKEP_JOURNAL" && echo staged >"$SKEP_JOURNAL/state.new" && sync "$SKEP_JOURNAL/state.new" &&
    mv "$SKEP_JOURNAL/state.new" "$SKEP_JOURNAL/state" && sync "$SKEP_JOURNAL"
}
