# Prints the paths of the entries of the node's directories $SKEP_PATHS, one per line, except symbolic links.
. "${0%/*}/common.sh"
. "${0%/*}/areas.sh"

list_entries() {
  local directory
  directory=$(host_path "$1/.") || return
  [ ! -d "$directory" ] || (cd "$directory" && find . -mindepth 1 -maxdepth 1 ! -type l | parent=${1%/} awk '{ print ENVIRON["parent"] substr($0, 2) }')
}

for_each "$SKEP_PATHS" list_entries
