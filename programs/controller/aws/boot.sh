#!/bin/sh
# Installs and starts the controller on its own EC2 instance. The user data in manifests/cloudformation/controller.yaml runs this script
# as root, and reports its last lines if it fails.
set -eu
here=$(dirname "$0")
# shellcheck source=/dev/null
. /etc/skep/environment

missing=
for entry in git:git ssh:openssh-client docker:docker-cli docker-credential-ecr-login:amazon-ecr-credential-helper; do
  command -v "${entry%:*}" >/dev/null || missing="$missing ${entry#*:}"
done
# Another process may be installing packages, or the mirror may be unavailable for a moment.
apt_get() {
  for _ in 1 2 3 4 5 6 7; do
    DEBIAN_FRONTEND=noninteractive apt-get -qy "$@" && return
    sleep 30
  done
  return 1
}
if [ -n "$missing" ]; then
  apt_get update --error-on=any
  # shellcheck disable=SC2086
  apt_get install --no-install-recommends $missing
fi
install -m 755 "$here/sops.sh" /usr/local/bin/sops

useradd --system --home-dir /var/lib/skep --shell /bin/sh skep
printf 'SKEP_OWNER=skep-%s-Controller\nSKEP_STATE=dynamodb://%s\n' "${SKEP_CONTROLLER_OF:?}" "${SKEP_TABLE:?}" >>/etc/skep/environment
install -m 644 "$here/skep-controller.service" /etc/systemd/system
systemctl daemon-reload
systemctl enable --now skep-controller

# skep creates this file once it has its files and, in an upgrade, has checked the cluster.
for _ in $(seq 600); do
  [ ! -e /var/lib/skep/started ] || exit 0
  [ "$(systemctl show --property NRestarts --value skep-controller)" -lt 3 ] || break
  sleep 1
done
systemctl disable --quiet --now skep-controller
journalctl --identifier skep --lines 10 --output cat --no-pager
exit 1
