# Prints what restores and moves have left on the node. Each variable has one entry per line.
#
# SKEP_JOURNALS  journals, whose state is printed
# SKEP_PATHS     directories, whose size is printed
# SKEP_ROOTS     volumes and bind mounts, which are searched for the directories of volume-folders.sh
. "${0%/*}/common.sh"
. "${0%/*}/areas.sh"

kilobytes() { if [ -d "$1" ]; then du -sk "$1" | cut -f 1; else echo 0; fi; }

print_size() { printf '{"path":%s,"kilobytes":%s}\n' "$(json_string "$1")" "$(kilobytes "$(host_path "$1")")"; }

print_folders() {
  local root folder is_interrupted=false
  root=$(host_path "$1/.") || return
  for folder in "$root"/.skep_here* "$root"/.skep_*.part; do [ ! -d "$folder" ] || is_interrupted=true; done
  for folder in "$root"/.skep_before_* "$root"/.skep_moved_* "$root"/.skep_coming "$root"/.skep_trash_*; do
    if [ ! -d "$folder" ] || [ -L "$folder" ]; then continue; fi
    printf '{"root":%s,"folder":%s,"kilobytes":%s,"isInterrupted":%s}\n' \
      "$(json_string "$1")" "$(json_string "${folder##*/}")" "$(kilobytes "$folder")" $is_interrupted
  done
}

for_each "$SKEP_JOURNALS" print_state
for_each "$SKEP_PATHS" print_size
for_each "$SKEP_ROOTS" print_folders
