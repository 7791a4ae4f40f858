/**
 * Prints `unlimited` if new containers get Docker's json-file log without a maximum size. Prints `unknown` if the
 * configuration cannot be read. No API reports the default log options, so this reads dockerd's flags and file. Read-only.
 */
export const LOG_LIMIT_SCRIPT = String.raw`
flags=$(tr '\0' ' ' 2>/dev/null <"/proc/$(cat /var/run/docker.pid 2>/dev/null || echo 0)/cmdline")
file=$(echo "$flags" | sed -n 's/.*--config-file[= ]\([^ ]*\).*/\1/p')
[ -n "$file" ] || file=/etc/docker/daemon.json
config=$(LC_ALL=C cat "$file" 2>&1) || case $config in *'No such file'*) ;; *) flags= ;; esac
[ -n "$flags" ] || { echo unknown; exit 0; }
case $(printf %s "$flags$config" | tr -d ' \t\r\n":=') in
  *max-size[1-9]*) echo limited ;;
  *log-driverjson-file*) echo unlimited ;;
  *log-driver*) echo limited ;;
  *) echo unlimited ;;
esac
`;
