# The watchdog of backup-frozen.sh, in a container of its own. Resumes the paused containers when the data container
# has finished or was killed, or when the time is up.
. "${0%/*}/common.sh"
. "${0%/*}/freezer.sh"

trap 'thaw; exit' TERM
mkfifo "$SKEP_FREEZE/pipe" || exit
# Blocks until the data container is about to pause the containers.
exec 6<"$SKEP_FREEZE/pipe"
touch "$SKEP_FREEZE/armed"
# shellcheck disable=SC3045 # BusyBox supports -t
read -r -t "$SKEP_PAUSE_SECONDS" _ <&6
thaw
