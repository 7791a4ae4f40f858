# Functions with which a script that cannot delete asks the controller to do it. Source common.sh first.
#
# The script renames an unwanted directory to .skep_trash_*. After it has exited, the controller empties that directory
# in a container that mounts nothing else: see src/providers/swarm/data/deletion.ts.

# trash_prefix PATH: prints how the names start that PATH gets as trash.
trash_prefix() { printf '%s/.skep_trash_%s_\n' "${1%/*}" "$(printf %s "${1##*/}" | md5sum | cut -c 1-12)"; }

# move_to_trash DIRECTORY: needs no free disk space. Refuses a directory that skep did not create.
move_to_trash() {
  local prefix count=0
  case ${1##*/} in *.skep_?*) ;; *) fail "refusing to remove ${1#"${SKEP_HOST-}"}/, which skep did not create" ;; esac
  if [ -L "$1" ] || [ ! -d "$1" ] || rmdir "$1" 2>/dev/null; then return 0; fi
  prefix=$(trash_prefix "$1")
  while [ -e "$prefix$count" ] || [ -L "$prefix$count" ]; do count=$((count + 1)); done
  mv "$1" "$prefix$count"
}

# request_deletion DIRECTORY: requests the deletion of all trash that has had this path, also from an interrupted run.
request_deletion() {
  local trash
  for trash in "$(trash_prefix "$1")"*; do
    if [ -d "$trash" ] && [ ! -L "$trash" ]; then
      printf '{"deleteDirectory":%s,"inode":"%s"}\n' "$(json_string "$trash")" "$(stat -c %i "$trash")"
    fi
  done
}

delete_directory() { move_to_trash "$1" && request_deletion "$1"; }

# delete_volume NAME: requests the removal of a Docker volume with its contents.
delete_volume() { [ "$1" = - ] || printf '{"removeVolume":"%s"}\n' "$1"; }
