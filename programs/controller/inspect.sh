# Prints what `skep init` needs to know about a server in addition to survey.sh. Changes nothing, and runs as root.
#
# LOGIN  the user who logs in over SSH
. "${0%/*}/common.sh"

echo "hostname=$(uname -n)"
! command -v apt-get >/dev/null || echo apt=yes
! id -nG "$LOGIN" | tr ' ' '\n' | grep -qx docker || echo dockerGroup=yes

# Tunnels and the bridges of container runtimes do not lead to other servers.
ip -o -4 addr show scope global 2>/dev/null | while read -r _ device _ network _; do
  case $device in docker* | br-* | virbr* | lx[cd]br* | cni* | podman*) continue ;; esac
  [ "$(cat "/sys/class/net/$device/type" 2>/dev/null || echo 1)" != 1 ] || echo "address=$device ${network%/*}"
  echo "mtu=${network%/*} $(ip -o link show dev "$device" | sed -n 's/.* mtu \([0-9]*\).*/\1/p')"
done
ip -o -4 route show 2>/dev/null | awk '$1 != "default" { print "route=" $1 }'

# The rules that limit the swarm's ports.
if rules=$(timeout 15 iptables -w -S 2>/dev/null); then
  echo rulesRead=yes
  echo "$rules" | sed -n '/SWARM/s/^/rule=/p'
  if [ -e /proc/net/if_inet6 ]; then
    timeout 15 ip6tables -w -S 2>/dev/null | sed -n '/SWARM/s/^/rule=ipv6 /p'
  else
    echo rule=no-ipv6
  fi
fi

# The marker remains until an installation by skep has started a container.
[ ! -e /run/skep-engine/new ] || echo installing=yes
config=$(tr -d ' \t\n' 2>/dev/null </etc/docker/daemon.json) || true
if [ -e /etc/docker/daemon.json ] || [ -L /etc/docker/daemon.json ]; then echo daemonConfig=yes; fi
grep -Eohrs -e '--[a-z-]+' /etc/systemd/system/docker.service* /etc/default/docker | sed 's/^/daemonFlag=/'
echo "overlayMtu=$(echo "$config" | sed -n 's/.*"overlay":{[^}]*"com.docker.network.driver.mtu":"\([0-9]*\)".*/\1/p')"
if command -v dockerd >/dev/null; then
  echo dockerd=yes
  if [ -e /etc/systemd/system/docker.service.d/10-skep.conf ] && apt-mark showhold 2>/dev/null | grep -Eqx 'docker(-ce|\.io)'; then
    echo ownEngine=yes
  fi
else
  # Removing Docker's packages leaves its data.
  root=$(echo "$config" | sed -n 's/.*"data-root":"\([^"]*\)".*/\1/p')
  root=${root:-/var/lib/docker}
  count() { find "$root/$1" -mindepth 1 -maxdepth 1 -type d 2>/dev/null | wc -l; }
  [ ! -d "$root/containers" ] || echo "oldData=$(count containers) $(count volumes) $root"
  [ ! -e "$root/swarm/docker-state.json" ] || echo oldSwarm=yes
fi
engine=$(timeout 25 docker info --format '{{.ServerVersion}} {{.Swarm.LocalNodeState}} {{.ContainersRunning}} {{.LiveRestoreEnabled}} {{.Swarm.NodeID}}{{range .Swarm.RemoteManagers}} {{.NodeID}}{{end}}' 2>/dev/null) || exit 0
echo "engine=$engine"
[ "$(swarm_role)" = manager ] || exit 0
nodes=$(timeout 15 docker node ls -q 2>/dev/null) || exit 0
# shellcheck disable=SC2086 # one argument for each node
timeout 15 docker node inspect $nodes --format \
  'member={{.ID}} {{.Description.Hostname}} {{.Spec.Role}} {{.Description.Engine.EngineVersion}} {{if .ManagerStatus}}{{.ManagerStatus.Addr}}{{else}}{{.Status.Addr}}{{end}} {{.Description.Platform.Architecture}} {{.Status.State}} {{if .ManagerStatus}}{{.ManagerStatus.Reachability}}{{end}} {{json .Spec.Labels}}'
# shellcheck disable=SC2086 # one argument for each service
if services=$(timeout 15 docker service ls -q) && { [ -z "$services" ] ||
  timeout 15 docker service inspect $services --format 'service={{.Spec.Name}} {{json .Spec.TaskTemplate.Placement}}'; }; then
  echo servicesRead=yes
fi
echo "dataPathPort=$(timeout 15 docker info --format '{{.Swarm.Cluster.DataPathPort}}')"
record=$(timeout 15 docker config ls -qf name=skep-record)
[ -z "$record" ] ||
  timeout 15 docker config inspect --format 'record={{index .Spec.Labels "skep.owner"}} {{index .Spec.Labels "skep.cluster"}}' skep-record
