/** What a server's kernel does with traffic for published ports, virtual IPs and encrypted networks. */
export interface DataPlane {
  /** `net.ipv4.ip_forward` on the host. */
  readonly isForwarding: boolean;
  /** Whether the `ip_vs` module is loaded. */
  readonly hasIpvs: boolean;
  /** True if `ip_vs` is not loaded, but `modprobe` would load it. Docker loads it when it adds its first backend. */
  readonly canLoadIpvs?: true;
  /** Files in `/etc/modprobe.d` that disable `ip_vs`. */
  readonly ipvsBlockedBy: readonly string[];
  readonly hasIpvsadm: boolean;
  /** Omitted if the rules could not be read. */
  readonly firewall?: HostFirewall;
  /** Omitted unless a restart or reload of nftables would remove Docker's rules. */
  readonly flush?: NftablesFlush;
  /** The ports, such as `2377/tcp`, that skep's firewall command has closed to all but `sources`. Omitted without its rules. */
  readonly swarmPortLimit?: { readonly ports: readonly string[]; readonly sources: readonly string[] };
  /** The host's public IPv4 addresses, if any. */
  readonly publicAddresses?: readonly string[];
  /** The host's IPv4 routes, except the default route. */
  readonly routes?: readonly IpRoute[];
  /** The packets that reverse path filtering has dropped since the boot. Omitted unless it is strict on an interface. */
  readonly reversePathDrops?: number;
  /** One for each inspected network whose namespace exists. */
  readonly loadBalancers: readonly LoadBalancer[];
}

export interface IpRoute {
  /** In CIDR notation. */
  readonly destination: string;
  /** True if the server is attached to that network, and needs no gateway. */
  readonly isDirect: boolean;
}

/** Docker's iptables rules on the host. A rule counts only if packets reach its chain. */
export interface HostFirewall {
  /** TCP ports that are translated (DNAT) to the routing mesh. */
  readonly translatedPorts: readonly number[];
  /** The translated ports that the FORWARD chain accepts. */
  readonly acceptedPorts: readonly number[];
  /** Whether the FORWARD chain drops packets that no rule accepts. */
  readonly dropsByDefault: boolean;
  /** Whether packets reach the nat chain `DOCKER`, which holds the ports published in host mode. */
  readonly translatesHostPorts: boolean;
  /** The VXLAN IDs whose packets are marked for IPsec. All others are sent in cleartext. */
  readonly encryptedVxlanIds: readonly number[];
  /** The operator's DROP and REJECT rules in `DOCKER-USER`, as `iptables-save` prints them after the chain's name. */
  readonly blockingRules: readonly string[];
}

export interface NftablesFlush {
  /** The configuration file that contains `flush ruleset`, if any. */
  readonly file?: string;
  /** The tables that the file declares, such as `inet filter`. Empty if it includes other files. */
  readonly tables: readonly string[];
  /** Whether the systemd unit flushes all rules when it stops. */
  readonly onStop: boolean;
}

/** Docker's load balancer for one overlay network on one server. */
export interface LoadBalancer {
  readonly network: string;
  /** The network namespace under `/var/run/docker/netns`. */
  readonly namespace: string;
  readonly isForwarding: boolean;
  /** False if `iptables` shows none of Docker's rules here, so Docker uses another firewall backend. */
  readonly hasRules: boolean;
  readonly services: readonly VirtualService[];
}

export interface VirtualService {
  readonly virtualIp: string;
  /** The firewall mark that selects the IPVS service. It differs between servers, and changes. */
  readonly mark: number;
  /** Docker sets the weight of a task to 0 before it stops the task. */
  readonly backends: readonly { readonly address: string; readonly weight: number }[];
}

/** Docker's network namespace that has the same connectivity and DNS as a container on the network. */
export const namespaceOf = ({ id, isIngress }: { readonly id: string; readonly isIngress?: true }): string =>
  isIngress ? 'ingress_sbox' : `lb_${id.slice(0, 9)}`;
