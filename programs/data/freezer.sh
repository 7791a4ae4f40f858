# Pauses containers with the cgroup freezer, as "docker pause" does. Docker's API is not reachable from here, and the
# pause must end without the controller. Source common.sh first.
#
# SKEP_CGROUPS        the node's /sys/fs/cgroup
# SKEP_FREEZE         a directory that the data container shares with the watchdog (thaw.sh)
# SKEP_PAUSE_SECONDS  the longest pause

# set_frozen FILE true|false: FILE is freezer.state in cgroup v1, and cgroup.freeze in v2.
set_frozen() {
  case $2:$1 in
    true:*.state) echo FROZEN ;;
    false:*.state) echo THAWED ;;
    true:*) echo 1 ;;
    false:*) echo 0 ;;
  esac >"$1"
}

is_frozen() { case $1 in *.state) grep -qx FROZEN "$1" ;; *) grep -qx 'frozen 1' "${1%/*}/cgroup.events" ;; esac; }

# add_cgroup ID: records the freezer of a container. A container that is paused already stays paused.
add_cgroup() {
  local file
  if [ -d "$SKEP_CGROUPS/freezer" ]; then
    file=$(find "$SKEP_CGROUPS/freezer/" -type d -name "*$1*" 2>/dev/null | head -n 1)/freezer.state
  else
    file=$(find "$SKEP_CGROUPS/" -type d -name "*$1*" 2>/dev/null | head -n 1)/cgroup.freeze
  fi
  if [ ! -w "$file" ]; then
    report isCut true
    fail 'a container that uses the files could not be paused: it has exited, or the node has no writable cgroup freezer'
  fi
  is_frozen "$file" || echo "$file" >>"$SKEP_FREEZE/cgroups"
}

# The marker comes first, so that its absence proves that the containers are still paused.
thaw() {
  local file
  touch "$SKEP_FREEZE/thawed"
  while IFS= read -r file; do set_frozen "$file" false; done <"$SKEP_FREEZE/cgroups"
} 2>/dev/null

freeze() {
  local file
  while IFS= read -r file; do
    until [ -e "$SKEP_FREEZE/thawed" ] || is_frozen "$file"; do
      set_frozen "$file" true || return
      sleep 0.01
    done
  done <"$SKEP_FREEZE/cgroups"
}
