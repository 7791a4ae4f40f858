# Shell functions that read the state of a server's disks, for src/providers/remote/maintenance/conditions-script.ts. They
# change nothing, and are cheap enough to run every minute.
# shellcheck shell=sh

# NAME VALUE. Prints a fact, unless its value is empty. Each fact ends with a tab.
tell() { [ -z "$2" ] || printf '%s %s\t' "$1" "$(echo "$2" | tr '\t\n' '  ' | cut -c 1-1000)"; }

# DIRECTORY [LABEL]. Reports the space, the inodes and the mode of the directory's file system, and sets `device`.
tell_disk() {
  usage=$(df -Pk "$1" 2>/dev/null | awk 'NR == 2 { print $1, $2, $4, $3 }')
  # shellcheck disable=SC2034 # the caller reads it
  device=${usage%% *}
  tell disk "${usage#* } $2"
  tell inodes "$(df -Pi "$1" 2>/dev/null | awk -v at="$2" 'NR == 2 && $2 > 0 { print $2, $4, at }')"
  # For a disk that is mounted in several places, df may name another mount. Since Linux 6.15, ext4 shows
  # `emergency_ro` after an error.
  tell readonly "$(awk -v at="$(readlink -f "$1")/" '
    index(at, $2 == "/" ? "/" : $2 "/") == 1 && length($2) >= length(mount) { mount = $2; options = $4 }
    END { if (options ~ /(^|,)(ro|emergency_ro|shutdown)(,|$)/) print mount }' /proc/mounts)"
}

# Reports each mounted ext4 file system that has had an error since the server booted. With errors=remount-ro, it then
# refuses all writes, although the mount table of Linux 6.12 still says `rw`.
tell_ext4_errors() {
  for state in /sys/fs/ext4/*; do
    read -r errors 2>/dev/null <"$state/errors_count" || continue
    [ "$errors" != 0 ] || continue
    name=${state##*/}
    read -r failed_at 2>/dev/null <"$state/last_error_time" || continue
    read -r numbers 2>/dev/null <"/sys/class/block/$name/dev" || continue
    [ "$failed_at" -ge "$(awk '$1 == "btime" { print $2 }' /proc/stat)" ] || continue
    mount=$(awk -v numbers="$numbers" '$3 == numbers { print $5; exit }' /proc/self/mountinfo)
    if grep -qx errors=remount-ro "/proc/fs/ext4/$name/options" 2>/dev/null; then
      tell readonly "$mount"
    else
      tell corrupt "$mount"
    fi
  done
}
