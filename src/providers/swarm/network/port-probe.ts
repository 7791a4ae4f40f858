import { isIPv4 } from 'node:net';
import {
  GOSSIP_PORT,
  type NetworkFindings,
  type NetworkProbeRequest,
  type PortProbeResult,
} from '../../../model/network.ts';

/** Every node answers on the gossip port, from the host itself. Its reply gives the TTL to compare others with. */
const REFERENCE_PORT = GOSSIP_PORT;

/**
 * Sends a TCP SYN to each `ADDRESS:PORT:PORT…`, up to three times, and prints the type and TTL of each reply. The
 * handshake is never completed, because the kernel resets a connection that it did not open. The application therefore
 * sees no connection, and has nothing to log or to count against the routing mesh's shared source address.
 *
 * Written in Perl without modules, which every Debian and Ubuntu system has. The numbers are Linux's constants.
 */
const SYN_PROBE = String.raw`
sub address { pack "S n a4 x8", 2, $_[1], $_[0] }
socket(RAW, 2, 3, 6) or exit 1;
# Bound sockets reserve one source port for each attempt.
for (1 .. 3) { socket(my $tcp, 2, 1, 0); bind($tcp, address("", 0)) or exit 1; push @reserved, $tcp; push @from, unpack "x2 n", getsockname $tcp }
# SO_ATTACH_FILTER: receive only packets for these ports.
$filter = pack "(S C C L)*", 0xb1, 0, 0, 0, 0x48, 0, 0, 2, (map { (0x15, 3 - $_, 0, $from[$_]) } 0 .. 2), 6, 0, 0, 0, 6, 0, 0, 128;
setsockopt(RAW, 1, 26, pack "S x![P] P", 7, $filter) or exit 1;
for (@ARGV) {
  ($host, @ports) = split /:/; $ip = pack "C4", split /\./, $host;
  socket(UDP, 2, 2, 0); connect(UDP, address($ip, 9)) or next; $source{$ip} = substr getsockname(UDP), 4, 4;
  $pending{pack "a4 n", $ip, $_} = 1 for @ports;
}
for $from (@from) {
  %waiting = %pending;
  for (keys %pending) {
    ($ip, $port) = unpack "a4 n";
    $syn = pack "n n N N C C n n n", $from, $port, rand 2**31, 0, 0x50, 2, 1024, 0, 0;
    $sum = unpack "%32n*", $source{$ip} . $ip . pack("n n", 6, 20) . $syn;
    $sum = ($sum >> 16) + ($sum & 65535) for 1, 2;
    substr($syn, 16, 2) = pack "n", ~$sum & 65535;
    send RAW, $syn, 0, address($ip, 0);
  }
  for ($left = 1, $budget = 10000; %waiting && $budget--;) {
    vec($ready = "", fileno RAW, 1) = 1;
    ($count, $left) = select $ready, undef, undef, $left;
    last if $count < 1;
    recv RAW, $packet, 128, 0;
    ($length, $ttl, $ip) = unpack "C x7 C x3 a4", $packet;
    ($port, $flags) = unpack "n x11 C", substr $packet, ($length & 15) * 4;
    $key = pack "a4 n", $ip, $port;
    next unless $pending{$key} && $flags & 6;
    print "reply ", join(".", unpack "C4", $ip), " $port ", $flags & 4 ? "reset" : "accepted", " $ttl\n";
    delete $waiting{$key};
    delete $pending{$key} unless $flags & 4;
  }
}
print "probed\n";
`;

/** The shell function `ports`, which takes the arguments from `portProbeArguments`. */
export const PORT_PROBE = `
ports() {
  has perl || { echo unknown ports missing-tool perl; return; }
  perl -e '$| = 1;${SYN_PROBE}' "$@" 2>/dev/null || echo unknown ports no-result perl cannot open a raw socket
}
`;

type PortProbes = NonNullable<NetworkProbeRequest['ports']>;

export function portProbeArguments(probes: PortProbes): readonly string[] {
  const addresses = [...new Set(probes.map(({ address }) => address))].filter((address) => isIPv4(address));
  return addresses.map((address) =>
    [address, REFERENCE_PORT, ...probes.flatMap((probe) => (probe.address === address ? probe.port : []))].join(':'),
  );
}

/**
 * Parses the words after `reply`. A server that does not answer on the reference port has no results: it is down, or
 * its replies cannot be told from dockerd's.
 */
export function parsePortReplies(
  replies: readonly (readonly string[])[],
  probes: PortProbes,
): readonly PortProbeResult[] {
  const lastReply = new Map(replies.map(([address, port, type, ttl]) => [`${address} ${port}`, { type, ttl }]));
  return probes.flatMap(({ to, address, port }): readonly PortProbeResult[] => {
    const reference = lastReply.get(`${address} ${REFERENCE_PORT}`);
    if (!reference) return [];
    const reply = lastReply.get(`${address} ${port}`);
    if (!reply) return [{ to, port, reply: 'none', hops: 0 }];
    // A host or container may have its own default TTL, so any difference counts.
    const hops = Math.abs(Number(reference.ttl) - Number(reply.ttl));
    return [{ to, port, reply: reply.type === 'accepted' ? 'accepted' : 'reset', hops }];
  });
}

/** The probed servers that did not answer on the reference port. */
export function serversWithoutGossip(
  replies: readonly (readonly string[])[],
  probes: PortProbes,
): NonNullable<NetworkFindings['withoutGossip']> {
  const servers = new Map(probes.flatMap(({ to, address }) => (isIPv4(address) ? [[to, address] as const] : [])));
  return [...servers].flatMap(([to, address]) => {
    const ports = replies.flatMap(([from, port]) => (from === address ? Number(port) : []));
    return ports.includes(REFERENCE_PORT) ? [] : [{ to, hasOtherReplies: ports.length > 0 }];
  });
}
