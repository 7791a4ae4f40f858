# Removes the service with its program, user, key and files.
#
# UNLESS_MANAGER  if not empty, fails unless Docker confirms that this server is no longer a manager
. "${0%/*}/common.sh"

lock
if [ -n "$UNLESS_MANAGER" ]; then
  case $(swarm_role) in worker | none) ;; *) fail 'Docker does not confirm that this server is no longer a manager' ;; esac
fi
[ ! -e /etc/systemd/system/$UNIT ] || systemctl --quiet disable --now $UNIT
# From here on, the installation needs all steps of an installation to run again.
rm -f $PREFIX/complete /etc/systemd/system/$UNIT /etc/systemd/system/$UNIT.new
systemctl daemon-reload
systemctl reset-failed $UNIT 2>/dev/null || true
[ "$(readlink /usr/local/bin/skep)" != $WRAPPER ] || rm /usr/local/bin/skep
if id $SERVICE_USER >/dev/null 2>&1; then
  # A command such as "skep wait" may still be running. --force is safe because the user's files are removed next.
  userdel --force $SERVICE_USER 2>/dev/null || fail "the user $SERVICE_USER cannot be removed"
fi
! getent group $SERVICE_USER >/dev/null || groupdel $SERVICE_USER
# The program's directory is last: while it exists, a repeated uninstallation finds this server.
if mountpoint -q $DATA; then
  # A file system of its own stays mounted.
  find "${DATA:?}" -mindepth 1 -delete
  chown root: $DATA
else
  rm -rf "${DATA:?}"
fi
rm -rf /run/skep-command.*
rm -rf "${PREFIX:?}"
rm -f /run/skep-controller.lock
