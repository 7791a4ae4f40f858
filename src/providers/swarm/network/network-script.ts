import { REPAIRED_ENTRY_PROTOCOL } from '../../../model/commands.ts';
import { NETWORK_CHECKS } from '../../../model/hosts/skipped-check.ts';
import { namespaceOf } from '../../../model/network/data-plane.ts';
import { CONNTRACK_PERCENT } from '../../../model/network/server-state.ts';
import type { NetworkProbeRequest } from '../../../model/network.ts';
import { DATA_PLANE_PROBE } from './data-plane-script.ts';
import { dnsQuestions, QUESTION_BYTES } from './dns-questions.ts';
import { PORT_PROBE, portProbeArguments } from './port-probe.ts';
import { TCP_PROBE } from './tcp-probe.ts';

/**
 * Docker's own network namespaces on each server. `ingress_sbox` is attached to the ingress network, and `lb_…` to a
 * network that local tasks use: both have the same connectivity and DNS as a container. `N-…` holds that network's
 * neighbor and FDB tables. skep only reads them. It never uses `docker network inspect --verbose` or Docker's
 * diagnostic port, because both have crashed engines (moby#49402, moby#47728).
 */
const NAMESPACES = '/var/run/docker/netns';

const START = `export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
at=${NAMESPACES}
has() { command -v "$1" >/dev/null; }
# REASON [DETAIL]
give_up() { echo unknown ${NETWORK_CHECKS.join(',')} "$@"; exit 0; }
[ "$(id -u)" = 0 ] || give_up not-root
for tool in nsenter ip awk sed sort head tail; do has $tool || give_up missing-tool $tool; done
if [ ! -d $at ]; then echo early; give_up no-result Docker has created no network namespace yet; fi
# In the network namespace that is the first word.
inside() { ns=$1; shift; nsenter --net="$at/$ns" "$@"; }
# CHECKS NAMESPACE. A probe that cannot enter its namespace would look like a network fault.
enters() { inside "$2" ip link show dev lo >/dev/null 2>&1 || { echo "unknown $1 no-result nsenter cannot enter Docker's network namespace"; return 1; }; }
# NETWORK NAMESPACE
own() { inside "$2" ip -4 -o addr show dev eth0 2>/dev/null | awk -v id="$1" '{ sub("/.*", "", $4); print "address", id, $4; exit }'; }
`;

/** A loopback connection takes milliseconds. In 1/100 s, as in `/proc/uptime`. */
const BUSY_THRESHOLD = 100;

/** Tasks waited for the CPU, memory or a disk during this percentage of the last 10 seconds. */
const BUSY_PRESSURE = 20;

/**
 * The control for failed probes: prints `busy` if the same probe is slow even against the server itself, and the
 * server's load or pressure explains that. A full conntrack table slows loopback connections on an idle server too.
 */
const LOAD_PROBE = `
read_uptime() { read -r ticks _ 2>/dev/null </proc/uptime || ticks=0.0; ticks=${'$'}{ticks%.*}${'$'}{ticks#*.}; }
is_loaded() {
  read -r load _ _ running _ 2>/dev/null </proc/loadavg || return 0
  cat /proc/cpuinfo /proc/pressure/* 2>/dev/null | awk -v load1="$load" -v running="$running" '/^processor/ { cores++ }
    $1 == "some" && substr($2, 7) + 0 >= ${BUSY_PRESSURE} { stalled = 1 }
    END { exit !(stalled || load1 + 0 >= cores || running + 0 > 4 * cores + 4) }'
}
# COMMAND…
timed() { read_uptime; started=$ticks; "$@"; read_uptime; [ $((ticks - started)) -lt ${BUSY_THRESHOLD} ] || ! is_loaded || echo busy; }
loopback() { if [ -n "$tcp" ]; then responds 127.0.0.1 1 inside "$1"; else pings "$1" 127.0.0.1 100; fi; }
`;

/** With a full table, every probe would wait for its timeout, and together they would exceed the script's. */
const CONNTRACK_PROBE = `
conntrack_or_exit() {
  # The read of dash takes one byte at a time, and a sysctl returns only its first digit that way.
  set -- $(cat /proc/sys/net/netfilter/nf_conntrack_count /proc/sys/net/netfilter/nf_conntrack_max 2>/dev/null)
  [ $# = 2 ] || return 0
  count=$1 max=$2
  echo conntrack "$count" "$max"
  [ "$max" = 0 ] || [ $((count * 100)) -lt $((max * ${CONNTRACK_PERCENT.full})) ] || { times; exit 0; }
}
`;

/**
 * What the engine's open files show.
 *
 * VXLAN packets go to a node's `--data-path-addr`, which no API reports. Docker stores it in `docker-state.json`, next to
 * a file that it keeps open. Prints `data` alone if the node has no separate address, and nothing if the file cannot be read.
 *
 * Also prints the port, in hexadecimal, of each listening socket that is neither Docker's nor bound to loopback. Since
 * Docker 29.8, dockerd hands the sockets of the routing mesh to its children, the docker-proxy processes. One that
 * forwards to an address outside `ingress_sbox` belongs to a container, and is printed too. The
 * kernel lists listening sockets first, so the connections are not read.
 */
const ENGINE_FILES = String.raw`
engine_files() {
  read -r pid 2>/dev/null </var/run/docker.pid
  set --
  children=$(cat "/proc/$pid/task/"*/children 2>/dev/null)
  mesh=$([ -z "$children" ] || inside ingress_sbox ip -o addr show 2>/dev/null)
  for each in $pid $children; do
    # read drops the NUL bytes between the arguments.
    line=
    read -r line 2>/dev/null <"/proc/$each/cmdline"
    target=${'$'}{line#*-container-ip}
    case $mesh in '' | *" ${'$'}{target%%-*}/"*) ;; *) [ "$target" = "$line" ] || continue ;; esac
    set -- "$@" "/proc/$each/fd"
  done
  files=$([ $# = 0 ] || ls -l "$@" 2>/dev/null)
  swarm=$(echo "$files" | sed -n 's|.* -> \(.*\)/worker/tasks.db$|\1|p' | head -n 1)
  [ -n "$swarm" ] || swarm=/var/lib/docker/swarm
  awk -F '"DataPathAddr":"' 'NF > 1 { sub(/".*/, "", $2); print "data", $2 }' "$swarm/docker-state.json" 2>/dev/null
  echo "$files" | awk 'function others(file) {
      getline <file
      while ((getline <file) > 0 && $4 == "0A")
        if (!(("socket:[" $10 "]") in own) && $2 !~ /^(......7F|0+01000000|0+FFFF0000......7F):/) print "listens", substr($2, index($2, ":") + 1)
    }
    $NF ~ /^socket:/ { own[$NF]; isKnown = 1 }
    END { if (isKnown) { others("/proc/net/tcp"); others("/proc/net/tcp6") } }' 2>/dev/null
}
`;

/**
 * Probes network paths. A busy server drops occasional packets, so a ping is retried once before a path counts as
 * closed.
 */
const PATH_PROBE = String.raw`
# NAMESPACE ADDRESS BYTES. The heads of a ping take 28 bytes more.
pings() { for time in 1 2; do ! inside "$1" ping -c 1 -W 1 -s $(($3 - 28)) "$2" >/dev/null 2>&1 || return 0; done; return 1; }
# NUMBER NAMESPACE ADDRESS. Nothing listens on port 9, so a refusal is a response.
way() {
  enters ways,connections,sizes "$2" || return 0
  ping=; ! has ping || ! pings "$2" 127.0.0.1 100 || ping=yes
  [ -n "$ping$tcp" ] || echo unknown ways missing-tool ping
  [ -n "$ping" ] || echo unknown sizes missing-tool ping
  [ -n "$tcp" ] || echo unknown connections missing-tool bash or nc
  [ -n "$ping$tcp" ] || return 0
  arrives=$({ [ -z "$ping" ] || ! pings "$2" "$3" 100 || echo ping; } & { [ -z "$tcp" ] || ! responds "$3" 9 inside "$2" || echo tcp; } & wait)
  case $arrives in
    '') timed loopback "$2"; echo "way $1 closed"; return ;;
    ping) [ -z "$tcp" ] || responds "$3" 9 inside "$2" || { timed loopback "$2"; echo "way $1 tcp-lost"; return; } ;;
    tcp) echo unknown sizes no-result; echo "way $1 open"; return ;;
  esac
  mtu=$(inside "$2" ip -o link show dev eth0 2>/dev/null | sed -n 's/.* mtu \([0-9]*\).*/\1/p')
  [ -n "$mtu" ] || { echo unknown sizes no-result; echo "way $1 open"; return; }
  ! pings "$2" "$3" "$mtu" || { echo "way $1 open"; return; }
  # VXLAN takes 50 bytes more.
  carries=$(for size in 1442 1430 1410 1400 1390 1370 1350 1320 1280 1230 1150 1000 500; do
    { [ $size -ge "$mtu" ] || ! pings "$2" "$3" $size || echo $((size + 50)); } &
  done; wait)
  timed loopback "$2"
  echo "way $1 large-lost $(echo "$carries" | sort -n | tail -n 1)"
}
# NUMBER NAMESPACE ADDRESS. Tells only whether any packet arrives.
quick_way() {
  if has ping && pings "$2" "$3" 100; then echo "way $1 open"; return; fi
  select_tcp_tool
  if [ -n "$tcp" ] && responds "$3" 9 inside "$2"; then echo "way $1 open"; else timed loopback "$2"; echo "way $1 closed"; fi
}
`;

/**
 * Probes service DNS. Docker's embedded DNS server answers known names immediately and forwards the rest to the host's
 * resolver. Only the first 8 bytes of each response are read, which contain the query ID and the answer count.
 * Truncated responses are ignored: those with the TC flag, and `nslookup` results with 26 or more addresses, which may
 * fill its 512 bytes.
 */
const DNS_PROBE = `
# NAMESPACE QUESTIONS NUMBER:NAME…
names() {
  box=$1 questions=$2
  shift 2
  enters names "$box" || return 0
  if has bash && has timeout && has base64 && has dd && has od; then
    echo "$questions" | base64 -d | inside "$box" bash -c 'exec 3<>/dev/udp/127.0.0.11/53
      dd ibs=1 obs=${QUESTION_BYTES} >&3 2>/dev/null; timeout 9 dd bs=8 count='$#' <&3 2>/dev/null' |
      od -An -v -tu1 -w8 | awk '$3 % 4 < 2 && $4 % 16 ~ /^[023]$/ { print "name", $1 * 256 + $2, $7 * 256 + $8 }'
  elif has nslookup; then
    for each in "$@"; do
      inside "$box" nslookup -type=a "tasks.${'$'}{each#*:}" 127.0.0.11 2>&1 | awk -v n="${'$'}{each%:*}" '/^Name:/ { on = 1 }
        on && /^Address/ { found++ } /[Cc]an.t find/ { on = 1 } /timed out|no servers/ { silent = 1 }
        END { if (on && !silent && found < 26) print "name", n, found + 0 }'
    done
  else echo unknown names missing-tool bash or nslookup
  fi
}
`;

const FDB_PROBE = `
# NETWORK. Reads NUMBER ADDRESS VIA for each address, and names those whose entry is missing or leads elsewhere.
entries() {
  has bridge || { echo unknown entries missing-tool bridge; return; }
  ns=$(cd $at && ls -td -- *-"$1"* 2>/dev/null | head -n 1) && [ -n "$ns" ] &&
    tables=$({ inside "$ns" ip neigh show && echo = && inside "$ns" bridge fdb show; } 2>/dev/null) || { echo unknown entries no-result; return; }
  { echo "$tables"; echo =; cat; } | awk -v ns="$ns" '
    function after(word, i) { for (i = 1; i < NF; i++) if ($i == word) return $(i + 1); return "" }
    $0 == "=" { part++; next }
    part < 1 { if (after("lladdr") != "") mac[$1] = after("lladdr"); next }
    part < 2 { if (after("dst") != "") to[$1] = after("dst"); next }
    { n[++count] = $1; where[count] = $2; via[count] = $3; server[$3]; if (to[mac[$2]] == $3) used[$3] }
    END { for (i = 1; i <= count; i++) {
      m = mac[where[i]]; v = to[m]
      if (m == "") print "entry", n[i], "no-neighbour", ns
      else if (v == "") print "entry", n[i], "no-way", ns
      # Servers may have an address of their own for data, which no manager tells. Then no entry leads to the other one.
      else if (v != via[i] && (via[i] in used || v in server)) print "entry", n[i], "astray", ns, v
    } }'
}
# NETWORK NAMESPACE SHORT_ID. Names the neighbor entries that a repair wrote, unless their addresses respond.
repaired() {
  for path in $at/*-"$3"*; do
    table=${'$'}{path##*/}
    for address in $(inside "$table" ip neigh show 2>/dev/null | awk '/ proto ${REPAIRED_ENTRY_PROTOCOL}/ { print $1 }'); do
      { has ping && pings "$2" "$address" 100; } || { [ -n "$tcp" ] && responds "$address" 9 inside "$2"; } || echo repaired "$1" "$table" "$address" &
    done
  done
}
`;

/** Maximum queries sent to Docker's DNS server at once. Its socket buffer holds more. */
const DNS_BATCH_SIZE = 50;

/**
 * Builds the read-only probe script for one server. `parseFindings` parses its output. Only root can enter Docker's
 * namespaces.
 */
export function networkScript(request: NetworkProbeRequest): string {
  const { networks, ways, names, entries, ports = [], loadBalancers, isQuick } = request;
  const ingress = networks.find(({ isIngress }) => isIngress)?.id;
  const namespaceFor = (network: string): string =>
    namespaceOf({ id: network, ...(network === ingress && { isIngress: true }) });
  const onNetwork = <T extends { readonly network: string }>(network: string, items: readonly T[]) =>
    items.flatMap((item, number) => (item.network === network ? [{ ...item, number }] : []));
  const lines = [
    // These print many lines, so they must finish before anything runs in the background.
    ...(loadBalancers
      ? [['host_state'], ...loadBalancers.map((network) => ['balancer_state', namespaceOf(network)])]
      : []),
    ...(isQuick ? [] : [['engine_files'], ...networks.map(({ id }) => ['own', id, namespaceFor(id)])]),
    ['conntrack_or_exit'],
    ...(isQuick ? [] : [['timed', 'select_tcp_tool']]),
    ...(ports.length > 0 ? [['ports', ...portProbeArguments(ports), '&']] : []),
    ...ways.map(({ network, address }, i) => [isQuick ? 'quick_way' : 'way', i, namespaceFor(network), address, '&']),
    ...(isQuick ? [] : networks.map(({ id }) => ['repaired', id, namespaceFor(id), id.slice(0, 9)])),
    ...networks.flatMap(({ id }) =>
      chunks(onNetwork(id, names), DNS_BATCH_SIZE).map((batch) => {
        return [
          'names',
          namespaceFor(id),
          dnsQuestions(batch),
          ...batch.map(({ number, name }) => `${number}:${name}`),
        ];
      }),
    ),
    ...networks.flatMap(({ id }) => {
      const rows = onNetwork(id, entries).map(({ number, address, via }) => [number, address, via]);
      return rows.length === 0 ? [] : [['entries', id.slice(0, 9), '<<END'], ...rows, ['END']];
    }),
  ];
  // These values come from other servers and are passed to a root shell.
  const isShellSafe = (line: readonly (string | number)[]): boolean =>
    line.every((word) => /^([\w.:+/=-]+|&|<<END)$/.test(`${word}`));
  return [
    START,
    ENGINE_FILES,
    CONNTRACK_PROBE,
    TCP_PROBE,
    LOAD_PROBE,
    PATH_PROBE,
    PORT_PROBE,
    DATA_PLANE_PROBE,
    DNS_PROBE,
    FDB_PROBE,
    ...lines.filter(isShellSafe).map((line) => line.join(' ')),
    'wait',
    'times',
  ].join('\n');
}

const chunks = <T>(items: readonly T[], size: number): readonly (readonly T[])[] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, i) => items.slice(i * size, (i + 1) * size));
