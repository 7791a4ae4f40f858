#!/bin/sh
# as-service: runs skep with the same user, settings and SSH key as skep.service, so that commands suggested by the web UI, messages
# and `skep status` work as printed on this server: for root, and through sudo for members of the group skep.
#
# Usage: ln -s /opt/skep/manifests/systemd/as-service.sh /usr/local/bin/skep
#        To allow the group, put this in /etc/sudoers.d/skep: %skep ALL=(skep) NOPASSWD: /usr/local/bin/skep
set -eu

case $(id -un) in
  skep) ;;
  # skep records which user made a request.
  root) exec runuser -u skep -- env "USER=${SUDO_USER:-root}" /usr/local/bin/skep "$@" ;;
  *) exec sudo -u skep /usr/local/bin/skep "$@" ;;
esac

# The variables from the unit, its drop-ins and its environment files. If they cannot be read, `set -e` stops here.
settings=$(/opt/skep/node /opt/skep/dist/main/systemd/print-environment.js)
eval "$settings"

export HOME=/var/lib/skep "USER=${SUDO_USER:-${USER:-skep}}"
# If the service user cannot read the current directory, such as /root, skep writes its files to that user's home.
[ -r . ] || cd "$HOME"
exec /opt/skep/skep "$@"
