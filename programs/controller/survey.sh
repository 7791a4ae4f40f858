# Prints the facts about a server that an installation depends on. Changes nothing, and runs as the login user.
#
# RECORD_OWNER  if not empty, a manager also prints the owner in the swarm's cluster record
. "${0%/*}/common.sh"

echo "user=$(id -un)"
echo "connection=${SSH_CONNECTION-}"
echo "processor=$(uname -m)"
echo "libc=$(getconf GNU_LIBC_VERSION 2>/dev/null)"
[ ! -d /run/systemd/system ] || echo systemd=yes
if [ "$(id -u)" = 0 ] || sudo -n true 2>/dev/null; then echo root=yes; fi
for program in flock git gzip setpriv sha256sum sops ssh ssh-keygen ssh-keyscan tar useradd; do
  command -v $program >/dev/null || echo "missing=$program"
done
echo "freeKb=$(df -Pk /opt 2>/dev/null | awk 'NR == 2 { print $4 }')"
echo "dockerClient=$(docker --version 2>/dev/null)"
[ ! -e /snap/bin/docker ] || command -v docker >/dev/null || echo snap=yes
echo "socketGroup=$(stat -Lc %G /var/run/docker.sock 2>/dev/null)"
role=$(swarm_role)
echo "role=$role"
[ "$role" != manager ] || echo "dockerEngine=$(timeout 15 docker info --format '{{.ServerVersion}}' 2>/dev/null)"
swarm_format='nodeAddress={{println .Swarm.NodeAddr}}{{range .Swarm.RemoteManagers}}swarmManager={{println .NodeID}}{{end}}'
[ "$role" = unknown ] || timeout 15 docker info --format "$swarm_format" 2>/dev/null || true
if [ "$role" = manager ] && [ -n "$RECORD_OWNER" ]; then
  echo "owner=$(timeout 15 docker config inspect --format '{{index .Spec.Labels "skep.owner"}}' skep-record 2>/dev/null)"
fi

# This connection is authenticated, so the managers can trust the host keys that it reports.
keys=$(cat /etc/ssh/ssh_host_*_key.pub 2>/dev/null) || true
# shellcheck disable=SC2086 # the fields are the client's address and port, then the server's
set -- ${SSH_CONNECTION-}
[ -n "$keys" ] || keys=$(ssh-keyscan -T 3 -t ed25519 -p "${4-22}" "${3-localhost}" 2>/dev/null | awk '!/^#/ { print $2, $3 }')
echo "$keys" | awk 'NF >= 2 { print "hostKey=" $1, $2 }'

if [ -e $PREFIX ] || [ -n "$(ls -A $DATA 2>/dev/null)" ]; then echo present=yes; fi
[ ! -r $DATA/installed.json ] || echo "config=$(tr -d '\n' <$DATA/installed.json)"
[ ! -r $PREFIX/key.pub ] || echo "publicKey=$(cut -d ' ' -f 1,2 $PREFIX/key.pub)"
[ ! -e $PREFIX/complete ] || echo "current=$(basename "$(readlink $PREFIX/current)")"
if [ -e $PREFIX/complete ] && ! { [ -e $DATA/installed.json ] && [ -d $DATA/.ssh ]; }; then echo wiped=yes; fi
[ ! -e $PREFIX/unverified ] || echo unverified=yes
for release in "$PREFIX"/releases/*; do [ ! -d "$release" ] || echo "release=${release##*/}"; done
