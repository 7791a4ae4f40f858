# Sets the default MTU of overlay networks on a server that has neither Docker nor a configuration for it.
#
# MTU          the MTU between the servers. Docker subtracts the VXLAN overhead itself
# LOG_OPTIONS  the log rotation as JSON, which the installation would not add to this file
. "${0%/*}/common.sh"

config=/etc/docker/daemon.json
[ ! -e $config ] || fail "$config exists, and skep does not edit it"
mkdir -p /etc/docker
printf '{"log-opts": %s, "default-network-opts": {"overlay": {"com.docker.network.driver.mtu": "%s"}}}\n' "$LOG_OPTIONS" "$MTU" >$config.new
mv $config.new $config
