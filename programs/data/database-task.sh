# Runs a function of postgres-client.sh or mysql-client.sh with the programs of the database's own task.
#
# Usage: sh database-task.sh FUNCTION ARGS..., from the task's root directory (see enter_task in database.sh)
#
# A compromised task may have replaced its programs, so they run unprivileged and without the repository's credentials.
# They stay in the node's PID namespace: PostgreSQL treats the death of an unknown child as a crash, and would disconnect
# all clients when this container is removed.

# Debian reserves this UID, so no host process uses it (Debian Policy 9.2.2).
UNPRIVILEGED_UID=65533

for secret in ${SKEP_SECRETS?}; do unset "$secret"; done
nsenter=$(command -v nsenter)
client=$(cat "${0%/*}/$SKEP_WAY-client.sh")

# setting VALUE FILE: prints the value, or the content of the file in the task. A file that only root can read must not
# be a symbolic link, which could point out of the task.
setting() {
  [ -n "$2" ] || { printf %s "$1"; return; }
  PATH=$SKEP_PATH "$nsenter" -r. -w. -S $UNPRIVILEGED_UID -G $UNPRIVILEGED_UID -- cat "$2" 2>/dev/null ||
    { [ "$(readlink /proc/self/fd/0)" = "$2" ] && cat; } <".$2"
}

SKEP_USER=$(setting "$SKEP_USER" "$SKEP_USER_FILE")
SKEP_PASSWORD=$(setting "$SKEP_PASSWORD" "$SKEP_PASSWORD_FILE")
SKEP_ROOT_PASSWORD=$(setting "${SKEP_ROOT_PASSWORD-}" "${SKEP_ROOT_PASSWORD_FILE-}")
# The listening Unix sockets reveal the server's port and socket path, wherever these were configured.
SKEP_SOCKETS=$(awk '$4 == "00010000" && $8 ~ /^\// { print $8 }' "/proc/$SKEP_TASK/net/unix")
export SKEP_USER SKEP_PASSWORD SKEP_ROOT_PASSWORD SKEP_SOCKETS PATH="$SKEP_PATH" HOME=/nonexistent
exec "$nsenter" -r. -w. -S $UNPRIVILEGED_UID -G $UNPRIVILEGED_UID -- sh -c "$client
connect && \"\$@\"" sh "$@"
