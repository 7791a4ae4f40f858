# Sets the default MTU of overlay networks on a server that has neither Docker nor a configuration for it.
#
# MTU          the MTU between the servers. Docker subtracts the VXLAN overhead itself
# LOG_OPTIONS  the log rotation as JSON, which the installation would not add to this file. Empty if flags configure logs
. "${0%/*}/common.sh"

config=/etc/docker/daemon.json
if [ -e $config ] || [ -L $config ]; then fail "$config exists, and skep does not edit it"; fi
mkdir -p /etc/docker
logs=${LOG_OPTIONS:+\"log-opts\": $LOG_OPTIONS, }
printf '{%s"default-network-opts": {"overlay": {"com.docker.network.driver.mtu": "%s"}}}\n' "$logs" "$MTU" >$config.new
mv $config.new $config
