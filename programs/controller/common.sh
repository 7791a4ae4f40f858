# Definitions for the scripts that install skep on a manager. src/install/managers/server-scripts.ts sends each script over
# SSH, with its variables first and this file in place of the line that sources it. Results are KEY=VALUE lines.
# shellcheck disable=SC2034 # each script uses only some of the variables
set -eu
umask 022
# The PATH of a systemd unit: a program that is not found here is not found by the service either.
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C

SERVICE_USER=skep-controller
UNIT=skep-controller.service
PREFIX=/opt/skep-controller
DATA=/var/lib/skep-controller
WRAPPER=$PREFIX/current/programs/controller/as-service.sh

fail() {
  echo "$*" >&2
  exit 1
}

# Waits for other scripts that change the installation, such as one whose SSH connection was interrupted.
lock() {
  exec 9>/run/skep-controller.lock
  flock -w 300 9 || fail 'another installation of skep is still running on this server'
}

# link TARGET NAME: atomically creates or replaces the symlink $PREFIX/NAME.
link() {
  ln -sfn "$1" "$PREFIX/$2.new" && mv -T "$PREFIX/$2.new" "$PREFIX/$2"
}

# switch_to releases/ID: starts or restarts the service with that release and its unit file.
switch_to() {
  cp "$PREFIX/$1/programs/controller/$UNIT" "/etc/systemd/system/$UNIT.new" &&
    mv "/etc/systemd/system/$UNIT.new" "/etc/systemd/system/$UNIT" &&
    link "$1" current &&
    systemctl daemon-reload &&
    systemctl restart "$UNIT"
}

# can_roll_back WRITER: whether a previous release exists that can still lead. WRITER is the minor version that the cluster
# record is written for, or empty. The local report may know of a newer one.
can_roll_back() {
  [ -d $PREFIX/previous ] || return 1
  previous_minor=$(basename "$(readlink $PREFIX/previous)" | cut -d . -f 1,2)
  reported=$(sed -n 's/.*"writer": *"\([0-9.]*\)".*/\1/p' $DATA/status/_copy.json 2>/dev/null) || true
  [ "$(printf '%s\n' "$1" "$reported" "$previous_minor" | sort -t . -k 1,1n -k 2,2n | tail -n 1)" = "$previous_minor" ]
}

# Prints manager, worker, none (not in a swarm) or unknown (Docker is stopped, locked or still joining).
swarm_role() {
  # After a restart of its swarm component, a working engine reports the state "error" without a message.
  recovered='{{if and (eq .Swarm.LocalNodeState "error") .Swarm.NodeID (not .Swarm.Error)}} recovered{{end}}'
  case $(timeout 15 docker info --format "{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}$recovered" 2>/dev/null) in
    'active true' | 'error true recovered') echo manager ;;
    'active false' | 'error false recovered') echo worker ;;
    'inactive false') echo none ;;
    *) echo unknown ;;
  esac
}
