import { parsePublish } from '../../model/cluster-spec/publish.ts';

/**
 * The first port inside the forwarder. Each entry of `publish` gets the next one. The number is arbitrary, because the
 * forwarder has its own network namespace.
 */
const FIRST_PORT = 20_000;

export interface ForwardedPort {
  readonly ip: string;
  readonly hostPort: number;
  readonly nodePort: number;
  /** The port on which the forwarder itself listens. */
  readonly port: number;
}

export function parsePublishedPorts(publish: readonly string[]): readonly ForwardedPort[] {
  return publish.flatMap((text, i) => {
    const parsed = parsePublish(text);
    return parsed ? [{ ...parsed, ip: parsed.ip ?? '', port: FIRST_PORT + i }] : [];
  });
}

/** Identifies a forwarder's immutable configuration: its ports and the behavior of its process. */
export const forwarderLabel = (publish: readonly string[]): string => ['where it answers:', ...publish].join(' ');

/** Logged at each rule change. The last such line shows the current rules. */
const TARGETS_MARKER = 'forwards to:';

/**
 * The forwarder's process. Its arguments are the ports, as `OWN:NODE`. /skep/targets lists the ready nodes, and SIGHUP
 * reloads it. Requires `sh`, `cat`, `sleep` and iptables, and `nc` for health checks.
 *
 * - `ask` health-checks each node and port twice in three seconds, like other load balancers. The timeout is 0.4 s, so
 *   a node is removed or restored within a second or two. A frozen node's kernel still accepts connections, so its
 *   engine is checked too: every swarm member listens on 7946 and closes a connection that sends nothing
 *   (hashicorp/memberlist, net.go).
 * - `rules` distributes new connections round-robin across the healthy nodes, or across all nodes if none is healthy.
 *   This needs the kernel's `statistic` match; without it, the first node gets all connections.
 * - `apply` replaces the table atomically with iptables-restore. Existing connections are unaffected, because only a
 *   connection's first packet is matched. Both iptables variants are tried, because the kernel may support either.
 */
export const FORWARDER_SCRIPT = `
ports=$*
ask() {
  tries=
  for port in $ports; do
    for target in $targets; do
      nc -w 1 $target \${port#*:} -e sh -c "exec nc $target 7946 </dev/null >/dev/null" &
      tries="$tries $port/$target/$!"
    done
  done
  { sleep 0.4 || sleep 1; } & pause=$!
  wait $pause; wait $pause # HUP ends the first
  answers=
  for try in $tries; do
    kill \${try##*/}
    wait \${try##*/} && answers="$answers \${try%/*}"
  done
}
rules() {
  echo '*nat'
  for port in $ports; do
    set --
    for target in $targets; do
      case "$answers " in *" $port/$target "*) set -- "$@" $target ;; esac
    done
    [ $# -gt 0 ] || set -- $targets
    while [ $# -gt 0 ]; do
      share="-m statistic --mode nth --every $# --packet 0"
      [ $way = shared ] || share=
      echo "-A PREROUTING -p tcp --dport \${port%:*} $share -j DNAT --to-destination $1:\${port#*:}"
      shift
    done
  done
  echo '-A POSTROUTING -p tcp -j MASQUERADE'
  echo COMMIT
}
apply() {
  applied=$answers
  for way in shared first; do
    for restore in iptables-restore iptables-legacy-restore; do
      if error=$(rules | $restore 2>&1); then echo "answers:$answers; ${TARGETS_MARKER} $targets"; return; fi
    done
  done
  echo "cannot forward: $error"
}
renew() { targets=$(cat /skep/targets); apply; }
trap renew HUP
trap 'exit 0' TERM INT
renew
while :; do
  ask 2>/dev/null
  [ "$answers" = "$applied" ] || apply
  sleep 1 & wait $!
done
`;

/** Parses the targets from the forwarder's last log line. Null if it is not a targets line. */
export function parseTargets(line: string): readonly string[] | null {
  const index = line.lastIndexOf(TARGETS_MARKER);
  if (index < 0) return null;
  return line
    .slice(index + TARGETS_MARKER.length)
    .trim()
    .split(/\s+/)
    .filter((target) => target !== '');
}
