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
#
# These scripts run in containers that cannot delete files, and use trash.sh instead.
. "${0%/*}/trash.sh"

TAB=$(printf '\t')
# An empty directory in a volume of replaced data, for as long as a move has set only some of the files aside there.
# shellcheck disable=SC2034 # for the scripts that source this file
INCOMPLETE=.skep_incomplete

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

# open_journal JOURNAL: sets journal (its directory) and state. The state is "unreadable" if the file cannot be read, is
# damaged, or is missing although the swap has replaced data. Nothing of such a restore may be deleted.
open_journal() {
  local files
  journal=$(host_path "$1") || exit
  state=unreadable
  files=$(ls -A "$journal" 2>/dev/null) || return 0
  if printf '%s\n' "$files" | grep -qx state; then
    state=$(cat "$journal/state" 2>/dev/null)
    case $state in staged | saving | placing | placed | 'done') ;; *) state=unreadable ;; esac
  elif ! printf '%s\n' "$files" | grep -qx has-data; then
    state=
  fi
}

print_state() {
  open_journal "$1"
  printf '{"journal":%s,"state":"%s"}\n' "$(json_string "$1")" "$state"
}

# clear_journal_file NAME: takes a file of the journal out of use.
clear_journal_file() { [ ! -e "$journal/$1" ] || mv "$journal/$1" "$journal/$1.cleared"; }

# The area's directories, parents first.
area_directories() { if [ -e "$journal/$n.dirs" ]; then LC_ALL=C sort -u "$journal/$n.dirs"; else echo .; fi; }

# copy_attributes FROM TO: copies the owner and the mode.
copy_attributes() { chown "$(stat -c %u:%g "$1")" "$2" && chmod "0$(stat -c %04a "$1")" "$2"; }

# can_rename FROM TO: whether entries can be renamed between two directories. If they cannot, mv makes a copy, which has
# another inode.
can_rename() {
  local probe inode
  probe=$(mktemp -d "$1/.skep_probe_XXXXXX") || return
  inode=$(stat -c %d:%i "$probe")
  mv "$probe" "$2/" && probe=$2/${probe##*/} && [ "$(stat -c %d:%i "$probe")" = "$inode" ]
  set -- $?
  rmdir "$probe"
  return "$1"
} 2>/dev/null

# Prints a path as /proc/self/mountinfo does.
escape_mount_path() { printf %s "$1" | sed 's/\\/\\134/g; s/ /\\040/g'; }

has_mounts_below() {
  ! cut -d ' ' -f 5 /proc/self/mountinfo | prefix=$(escape_mount_path "$1/") awk 'index($0, ENVIRON["prefix"]) == 1 { exit 1 }'
}

# has_files DIRECTORY: whether it has anything but directories and trash. An error counts as a file.
has_files() { [ -d "$1" ] && [ -n "$(find "$1" -name '.skep_trash_*' -prune -o ! -type d -print 2>&1 | head -n 1)" ]; }

# delete_own DIRECTORY VOLUME: Docker deletes the contents of its own volumes, but not a directory that a volume refers to.
delete_own() {
  case $1 in */"$2"/_data) ;; *) delete_directory "$1" || return ;; esac
  delete_volume "$2"
}

delete_staged() { delete_own "$staged" "$staged_volume"; }

# Replaced files are deleted only on request, whatever the journal says.
delete_replaced_if_empty() { has_files "$replaced" || delete_own "$replaced" "$replaced_volume"; }

# A swap between file systems copies through two directories inside the live data. Outside a swap, the outgoing one has
# files only if the journal is wrong, and then they may be the only copy.
delete_unused_transit() {
  [ "$type" != file ] || return 0
  delete_directory "$transit-in" && { has_files "$transit-out" || delete_directory "$transit-out"; }
}

# Requests the deletion of all trash of the area.
request_area_deletions() {
  local directory
  for directory in "$staged" "$replaced" "$replaced/.skep_partial" "$transit-in" "$transit-out"; do request_deletion "$directory"; done
}
