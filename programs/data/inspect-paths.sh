# Prints one JSON object for each of the node's paths $SKEP_PATHS, one per line, for the admission check.
# Then prints where the node's system directories $SKEP_SYSTEM and its users' home directories really are.
. "${0%/*}/common.sh"
. "${0%/*}/areas.sh"

# mount_of PATH: prints the type of the file system that has the path, and whether the path is its mount point.
mount_of() {
  path=$(escape_mount_path "$1") awk '
    index(ENVIRON["path"] "/", $5 "/") == 1 && length($5) >= length(point) { point = $5; for (i = 7; $i != "-"; i++); type = $(i + 1) }
    END { print (type ? type : "unknown"), (point == ENVIRON["path"] ? "true" : "false") }' /proc/self/mountinfo
}

inspect() {
  local path mount type=missing attributes='' is_mount_point has_mounts=false
  path=$(host_path "$1/.") || exit
  if [ -d "$path/." ]; then type=directory; elif [ -f "$path" ]; then type="file"; elif [ -e "$path" ]; then type=other; fi
  mount=$(mount_of "$path")
  is_mount_point=${mount#* }
  if [ $type = directory ]; then
    # A Btrfs subvolume is no mount point, but entries cannot be renamed out of it either.
    [ "$(stat -c %d "$path")" = "$(stat -c %d "${path%/*}/")" ] || is_mount_point=true
    ! has_mounts_below "$path" || has_mounts=true
    attributes=$(stat -c ',"owner":"%u:%g","mode":"%04a"' "$path")
  fi
  path=${path#"$SKEP_HOST"}
  printf '{"requested":%s,"path":%s,"type":"%s","fileSystem":%s,"isMountPoint":%s,"hasMountsBelow":%s%s}\n' \
    "$(json_string "$1")" "$(json_string "${path:-/}")" $type "$(json_string "${mount% *}")" "$is_mount_point" $has_mounts "$attributes"
}

print_system_directory() {
  local path
  path=$(host_path "$1/.") || return 0
  printf '{"systemDirectory":%s}\n' "$(json_string "${path#"$SKEP_HOST"}")"
}

# Other accounts belong to services, whose home directory is their data.
print_home() {
  case $1 in /home/?*) ;; /?*) [ -e "$(host_path "$1/.ssh/authorized_keys")" ] || return 0 ;; *) return 0 ;; esac
  print_system_directory "$1"
}

for_each "$SKEP_PATHS" inspect
for_each "$SKEP_SYSTEM" print_system_directory
for_each "$(cut -d : -f 6 "$(host_path /etc/passwd)" 2>/dev/null | grep -vE '^/(nonexistent|s?bin|dev|usr/s?bin)$' | sort -u)" print_home
