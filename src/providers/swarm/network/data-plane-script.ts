/**
 * Shell functions that print a server's forwarding settings, routes, iptables rules and IPVS tables, for `parseDataPlane`. Each
 * line starts with `state` and its namespace. Read-only.
 */
export const DATA_PLANE_PROBE = String.raw`
# NAMESPACE. Drops the rules that the parser ignores: fail2ban alone may have thousands.
label() { awk -v ns="$1" '!/^(#|COMMIT|:.* (ACCEPT|-) )/ && (!/^-A / || /DOCKER|MARK|SWARM/) { print "state", ns, $0 }'; }
host_rules() { if has iptables-save && rules=$(iptables-save 2>/dev/null); then echo "$rules"; echo rules-read; fi; }
# The IPv6 part of the rules that limit the swarm's ports.
swarm_rules_ipv6() {
  [ -e /etc/swarm6.rules ] || return 0
  if [ -e /proc/net/if_inet6 ]; then ip6tables-save | sed -n '/SWARM/s/^/ipv6 /p'; else echo no-ipv6; fi
}
nftables_flush() {
  for link in /etc/systemd/system/*.wants/nftables.service /run/systemd/units/invocation:nftables.service ''; do [ ! -L "$link" ] || break; done
  [ -n "$link" ] || return 0
  for file in /etc/nftables.conf /etc/sysconfig/nftables.conf; do
    [ ! -r $file ] || awk -v file=$file '/^[ \t]*flush ruleset( +ip)?[ \t]*(;|#|$)/ { print "flush-file", file }
      /^[ \t]*(include |flush ruleset +ip)/ { print "flush-include" } /^table .*[{]/ { sub(/ *[{].*/, ""); print "flush-" $0 }' $file
  done
  case $(systemctl show -p ExecStop nftables 2>/dev/null) in *'flush ruleset'*) echo flush-on-stop ;; esac
}
# The number of packets that reverse path filtering has dropped, if it is strict. Loose mode for "all" overrides each interface.
reverse_path_drops() {
  ! grep -qx 2 /proc/sys/net/ipv4/conf/all/rp_filter && grep -qx 1 /proc/sys/net/ipv4/conf/*/rp_filter || return 0
  awk '$1 == "TcpExt:" { if (at) print "reverse-path-drops", $at; for (i = 2; i <= NF; i++) if ($i == "IPReversePathFilter") at = i }' /proc/net/netstat
}
host_state() {
  {
    read -r forward </proc/sys/net/ipv4/ip_forward; echo forward "$forward"
    if [ -e /proc/net/ip_vs ]; then echo IP Virtual Server
    else
      grep -lE '^(install|blacklist) +ip_vs( |$)' /etc/modprobe.d/*.conf | sed 's/^/blocked-by /'
      modprobe --show-depends ip_vs | tail -n 1 | sed -n 's/^insmod .*/ipvs-loadable/p'
    fi
    ip -4 route show | head -n 500 | sed 's/^/route /'
    ip -4 -o address show | awk '$3 == "inet" && $2 !~ /^(docker|br-)/ { print "own-address", $4 }'
    ! has ipvsadm || echo ipvsadm
    reverse_path_drops
    host_rules
    swarm_rules_ipv6
    nftables_flush
  } 2>/dev/null | label host
}
# NAMESPACE. The last line shows that the namespace was not deleted meanwhile.
balancer_state() {
  inside "$1" sh -c 'read -r forward </proc/sys/net/ipv4/ip_forward; echo forward "$forward"
    cat /proc/net/ip_vs; iptables-save; [ ! -e "$0" ] || echo complete' "$at/$1" 2>/dev/null | label "$1"
}
`;
