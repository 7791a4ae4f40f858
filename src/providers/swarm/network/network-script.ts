import type { NetworkQuestion } from '../../../model/network.ts';
import { dnsQuestions, QUESTION_BYTES } from './dns-questions.ts';

/**
 * Docker keeps network namespaces of its own on each server. `ingress_sbox` is on the ingress network, and `lb_…` on one
 * that tasks there use: both see ways and names as a container does. `N-…` has that network's tables. skep only reads
 * there. It never asks for `docker network inspect --verbose`, nor Docker's diagnostic port: engines died of both
 * (moby#49402, moby#47728).
 */
const NAMESPACES = '/var/run/docker/netns';

const START = `export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
renice -n 19 -p $$ >/dev/null 2>&1
at=${NAMESPACES}
has() { command -v "$1" >/dev/null; }
if [ "$(id -u)" != 0 ] || ! has nsenter || ! has ip; then echo unknown ways sizes names entries; exit 0; fi
if [ ! -d $at ]; then echo unknown ways sizes names entries; echo early; exit 0; fi
has ping || echo unknown sizes
has bridge || echo unknown entries
# In the network namespace that is the first word.
inside() { ns=$1; shift; nsenter --net="$at/$ns" "$@"; }
# NETWORK NAMESPACE
own() { inside "$2" ip -4 -o addr show dev eth0 2>/dev/null | awk -v id="$1" '{ sub("/.*", "", $4); print "address", id, $4; exit }'; }
`;

/** A busy server loses a packet now and then, so a second one is sent before a way counts as closed. */
const WAYS = String.raw`
# NAMESPACE ADDRESS BYTES. The heads of a ping take 28 bytes more.
pings() { for time in 1 2; do ! inside "$1" ping -c 1 -W 1 -s $(($3 - 28)) "$2" >/dev/null 2>&1 || return 0; done; return 1; }
# Nobody listens on port 9, so a refusal is an answer.
connects() {
  if has bash; then said=$(inside "$1" timeout 2 bash -c "exec 3<>/dev/tcp/$2/9" 2>&1)
  else said=$(inside "$1" nc -w 2 "$2" 9 2>&1 </dev/null); fi
  [ $? = 0 ] || case $said in *refused*) ;; *) return 1 ;; esac
}
# NUMBER NAMESPACE ADDRESS
way() {
  arrives=$({ ! has ping || ! pings "$2" "$3" 100 || echo ping; } & { ! connects "$2" "$3" || echo tcp; } & wait)
  case $arrives in
    '') echo "way $1 closed"; return ;;
    ping) echo "way $1 tcp-lost"; return ;;
    tcp) echo "way $1 open"; return ;;
  esac
  mtu=$(inside "$2" ip -o link show dev eth0 | sed 's/.* mtu \([0-9]*\).*/\1/')
  ! pings "$2" "$3" "$mtu" || { echo "way $1 open"; return; }
  # VXLAN takes 50 bytes more.
  carries=$(for size in 1442 1430 1410 1400 1390 1370 1350 1320 1280 1230 1150 1000 500; do
    { [ $size -ge "$mtu" ] || ! pings "$2" "$3" $size || echo $((size + 50)); } &
  done; wait)
  echo "way $1 large-lost $(echo "$carries" | sort -n | tail -n 1)"
}
`;

/**
 * Docker's name server answers at once for what it knows, and asks the server's own for the rest. Of each answer the
 * first 8 bytes are read: they have its number, and how many addresses are in it. An answer that had no room for all addresses counts
 * as none: it says so itself, and the 512 bytes of `nslookup` may be full with 26.
 */
const NAMES = `
# NAMESPACE QUESTIONS NUMBER:NAME…
names() {
  box=$1 questions=$2
  shift 2
  if has bash; then
    echo "$questions" | base64 -d | inside "$box" bash -c 'exec 3<>/dev/udp/127.0.0.11/53
      dd ibs=1 obs=${QUESTION_BYTES} >&3 2>/dev/null; timeout 9 dd bs=8 count='$#' <&3 2>/dev/null' |
      od -An -v -tu1 -w8 | awk '$3 % 4 < 2 && $4 % 16 ~ /^[023]$/ { print "name", $1 * 256 + $2, $7 * 256 + $8 }'
  else
    for each in "$@"; do
      inside "$box" nslookup -type=a "tasks.${'$'}{each#*:}" 127.0.0.11 2>&1 | awk -v n="${'$'}{each%:*}" '/^Name:/ { on = 1 }
        on && /^Address/ { found++ } /timed out|no servers/ { silent = 1 } END { if (!silent && found < 26) print "name", n, found + 0 }'
    done
  fi
}
`;

const ENTRIES = `
# NETWORK. Reads NUMBER ADDRESS VIA for each address, and names those whose entry is missing or leads elsewhere.
entries() {
  has bridge && ns=$(cd $at && ls -td -- *-"$1"* 2>/dev/null | head -n 1) && [ -n "$ns" ] || return 0
  { inside "$ns" ip neigh show; echo =; inside "$ns" bridge fdb show; echo =; cat; } | awk -v ns="$ns" '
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
`;

/** How many questions Docker's name server gets at once. Our choice: its socket has room for more. */
const NAMES_AT_ONCE = 50;

/** Asks a server, and changes nothing there. Its answer is for `parseFindings`. Only root sees Docker's namespaces. */
export function networkScript({ networks, ways, names, entries }: NetworkQuestion): string {
  const ingress = networks.find(({ isIngress }) => isIngress)?.id;
  const boxOf = (network: string): string => (network === ingress ? 'ingress_sbox' : `lb_${network.slice(0, 9)}`);
  const on = <T extends { readonly network: string }>(network: string, all: readonly T[]) =>
    all.flatMap((one, number) => (one.network === network ? [{ ...one, number }] : []));
  const lines = [
    ...networks.map(({ id }) => ['own', id, boxOf(id)]),
    ...ways.map(({ network, address }, i) => ['way', i, boxOf(network), address, '&']),
    ...networks.flatMap(({ id }) =>
      chunks(on(id, names), NAMES_AT_ONCE).map((some) => {
        return ['names', boxOf(id), dnsQuestions(some), ...some.map(({ number, name }) => `${number}:${name}`)];
      }),
    ),
    ...networks.flatMap(({ id }) => {
      const its = on(id, entries).map(({ number, address, via }) => [number, address, via]);
      return its.length === 0 ? [] : [['entries', id.slice(0, 9), '<<END'], ...its, ['END']];
    }),
  ];
  // These words come from other servers, and a shell of root reads them.
  const isHarmless = (line: readonly (string | number)[]): boolean =>
    line.every((word) => /^([\w.:+/=-]+|&|<<END)$/.test(`${word}`));
  return [START, WAYS, NAMES, ENTRIES, ...lines.filter(isHarmless).map((line) => line.join(' ')), 'wait', 'times'].join(
    '\n',
  );
}

const chunks = <T>(all: readonly T[], size: number): readonly (readonly T[])[] =>
  Array.from({ length: Math.ceil(all.length / size) }, (_, i) => all.slice(i * size, (i + 1) * size));
