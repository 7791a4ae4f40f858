# Entrypoint of skep's data containers. Runs the script $SKEP_SCRIPT from this directory.
#
# Variables arrive on standard input as "export" lines, so secrets never appear in a command line, a file or "docker inspect".

# The first line holds the remains of the attach request's body.
read -r _
# Read no further than the last variable: the script reads what follows, with await_release.
input=
while IFS= read -r line; do
  input="$input$line
"
  case $line in "export SKEP_SCRIPT='"*) break ;; esac
done
eval "$input"
if [ -z "${SKEP_SCRIPT-}" ]; then
  echo 'the controller stopped before it had sent the parameters to the data container' >&2
  exit 75 # EX_TEMPFAIL
fi
[ -n "${SKEP_KEEP_PRIORITY-}" ] || renice -n 10 $$ >/dev/null 2>&1

# The kernel kills all processes of the container when this one exits. Give restic time to remove its repository lock.
stop() {
  trap '' TERM
  kill -TERM 0
  for _ in $(seq 40); do
    grep -qsx restic /proc/[0-9]*/comm || break
    sleep 0.2
  done
  exit "$1"
}
trap 'stop 143' TERM

# A background command gets /dev/null as its standard input.
exec 4<&0
sh "${0%/*}/$SKEP_SCRIPT" &
wait $! || stop $?
