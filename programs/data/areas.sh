# Functions for the scripts that see directories of the node below $SKEP_HOST (host-access.ts). Source common.sh first.
#
# A restore has a journal, and one area for each volume or bind mount. An area has three directories: live (the service's
# data), staged (what replaces it) and replaced (what was there before). See src/providers/swarm/data/journal.ts.
#
# The journal is a directory with these files:
#   state     staged, saving, placing, placed or done. Missing: staging has not finished
#   N.dirs    the directories of area N whose contents are exchanged, one relative path per line. Missing: "."
#   N.keep    relative paths of entries in those directories that stay where they are
#   N.copy    area N spans file systems, so its data is copied
#   has-data  the swap replaced at least one file
#
# SKEP_AREAS has one line per area, with the tab-separated fields that for_each_area reads.

TAB=$(printf '\t')

# host_path PATH: prints where this container sees the node's PATH. Resolves symbolic links as the node would.
host_path() {
  local rest="$1" resolved='' part links=0
  case $rest in /?*) ;; *) fail "refusing to work on \"$rest\", which is not a path below the node's root directory" ;; esac
  while [ -n "$rest" ]; do
    part=${rest%%/*}
    case $rest in */*) rest=${rest#*/} ;; *) rest= ;; esac
    case $part in
      '' | .) ;;
      ..) resolved=${resolved%/*} ;;
      *)
        if [ -L "$SKEP_HOST$resolved/$part" ]; then
          [ $((links += 1)) -le 40 ] || fail "$1 has too many levels of symbolic links"
          rest=$(readlink "$SKEP_HOST$resolved/$part")/$rest
          case $rest in /*) resolved= ;; esac
        else
          resolved=$resolved/$part
        fi
        ;;
    esac
  done
  printf '%s\n' "$SKEP_HOST$resolved"
}

journal_volume() { basename "${1%/_data}"; }

# for_each_area JOURNAL COMMAND...: runs the command with the variables of each area. Stops at the first failure.
for_each_area() {
  local wanted="$1" of
  shift
  # shellcheck disable=SC2034 # for the command
  while IFS=$TAB read -r of n type source live staged replaced staged_volume replaced_volume <&4; do
    # An empty SKEP_AREAS still yields one line, whose empty paths would resolve to the node's root directory.
    if [ -z "$of" ] || [ "$of" != "$wanted" ]; then continue; fi
    case $staged:$replaced in /?*:/?*) [ -n "$live" ] ;; *) false ;; esac || fail "the journal has invalid paths for $source"
    recorded=$live
    # A volume with a driver or with options has no path on the node, and is mounted by name.
    case $live in /*) live=$(host_path "$live") ;; *) live=$SKEP_VOLUMES/$live ;; esac &&
      staged=$(host_path "$staged") && replaced=$(host_path "$replaced") || return
    transit=$live/.skep_$(journal_volume "$of")
    "$@" 4<&- || return
  done 4<<END
$SKEP_AREAS
END
}

# expect_unmoved: the container has only the directories that the journal names. A link to any other directory would
# lead into the container's own file system, where restored data is lost.
expect_unmoved() {
  case $recorded in /*) [ "$live" = "$SKEP_HOST$recorded" ] ;; esac ||
    fail "$recorded has become a symbolic link since the restore was staged. Move the directory back, or restore again"
}

# open_journal JOURNAL: sets journal (its directory) and state.
open_journal() {
  journal=$(host_path "$1") || exit
  # shellcheck disable=SC2034 # for the caller
  state=$(cat "$journal/state" 2>/dev/null)
  return 0
}

# The area's directories, parents first.
area_directories() { if [ -e "$journal/$n.dirs" ]; then LC_ALL=C sort -u "$journal/$n.dirs"; else echo .; fi; }

# remove_volume NAME: asks the controller to remove a Docker volume after this container has exited.
remove_volume() { [ "$1" = - ] || printf '{"removeVolume":"%s"}\n' "$1"; }

# Whether skep names its own directories like this.
is_own_directory() {
  local name="${1%/_data}"
  case ${1##*/}:${name##*/} in _data:skep-staged-?* | _data:skep-replaced-?*) ;; _data:*) false ;; *.skep_?*:*) ;; *) false ;; esac
}

# remove_directory PATH: the root of a volume is only emptied, because Docker removes it. These scripts can reach other
# data too, so any directory that skep did not create is refused.
remove_directory() {
  [ -d "$1" ] || return 0
  is_own_directory "$1" || fail "refusing to remove ${1#"$SKEP_HOST"}/, which skep did not create"
  case $1 in */_data) find "$1" -mindepth 1 -maxdepth 1 -exec rm -rf {} + ;; *) rm -rf "$1" ;; esac
}

# copy_attributes FROM TO: copies the owner and the mode.
copy_attributes() { chown "$(stat -c %u:%g "$1")" "$2" && chmod "0$(stat -c %04a "$1")" "$2"; }

# can_rename FROM TO: whether entries can be renamed between two directories. Hard links have the same restrictions, and
# unlike mv, ln does not fall back to copying.
can_rename() {
  local code
  rm -f "$1/.skep_probe" "$2/.skep_probe"
  touch "$1/.skep_probe" && ln "$1/.skep_probe" "$2/.skep_probe"
  code=$?
  rm -f "$1/.skep_probe" "$2/.skep_probe"
  return $code
} 2>/dev/null

# expect_no_mounts_below DIRECTORY SOURCE: a mount point cannot be moved.
expect_no_mounts_below() {
  local escaped
  escaped=$(printf %s "$1/" | sed 's/\\/\\134/g; s/ /\\040/g')
  cut -d ' ' -f 5 /proc/self/mountinfo | prefix=$escaped awk 'index($0, ENVIRON["prefix"]) == 1 { exit 1 }' ||
    fail "another file system is mounted inside $2, so its contents cannot be replaced. Unmount that file system, and mount it into the service separately"
}

remove_staged() { remove_directory "$staged" && remove_volume "$staged_volume"; }

remove_replaced() { remove_directory "$replaced" && remove_volume "$replaced_volume"; }

# The directories inside the live data through which a swap copies between file systems.
remove_transit() { [ "$type" = file ] || rm -rf "$transit-in" "$transit-out"; }
