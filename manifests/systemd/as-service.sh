#!/bin/sh
# as-service: skep as its service runs it, with the same user, settings and ssh key. So each command that the page, the messages and
# `skep status` name works on this server as it stands there: for root, and by sudo for members of the group skep.
#
# Usage: ln -s /opt/skep/manifests/systemd/as-service.sh /usr/local/bin/skep
#        as /etc/sudoers.d/skep has it, `%skep ALL=(skep) NOPASSWD: /usr/local/bin/skep` lets the group
set -eu

case $(id -un) in
  skep) ;;
  # skep notes who asks.
  root) exec runuser -u skep -- env "USER=${SUDO_USER:-root}" /usr/local/bin/skep "$@" ;;
  *) exec sudo -u skep /usr/local/bin/skep "$@" ;;
esac

# The variables from the unit, its drop-ins and its environment files. If they cannot be read, `set -e` stops here.
settings=$(/opt/skep/node /opt/skep/dist/main/systemd/print-environment.js)
eval "$settings"

export HOME=/var/lib/skep "USER=${SUDO_USER:-${USER:-skep}}"
# A folder of root's is closed to the service: files that skep writes go to its own.
[ -r . ] || cd "$HOME"
exec /opt/skep/skep "$@"
