# Sets the default MTU of overlay networks on a server that has neither Docker nor a configuration for it.
#
# MTU  the MTU between the servers. Docker subtracts the VXLAN overhead itself
. "${0%/*}/common.sh"

config=/etc/docker/daemon.json
! grep -qs '[^[:space:]]' $config || fail "$config exists, and skep does not edit it"
mkdir -p /etc/docker
printf '{"default-network-opts": {"overlay": {"com.docker.network.driver.mtu": "%s"}}}\n' "$MTU" >$config.new
mv $config.new $config
