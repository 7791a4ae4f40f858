#!/bin/sh
# watch.sh: waits while the controller watches the releases of an earlier job, and fails if one of them fails or is undone.
# Run it in a job of its own, outside any concurrency group, so that it does not delay the next release.
#
#   RELEASES  what release.sh, deploy.sh or wait.sh has written to SKEP_RELEASES_FILE, required. It may be empty
#   SPECS     directory with the spec files, default clusters
#   STATUS    status directory of the controller, default status
#   TIMEOUT   give up after this long, not counting the watch, default 15m
#   SKEP      the skep command, default skep
#
# Exit 0: each release has passed its watch, or a later one has replaced it; 1: one has failed or was undone, or the timeout
# expired; 2: bad input.
set -euf

if [ -z "${RELEASES+set}" ]; then
  echo 'watch.sh: set RELEASES' >&2
  exit 2
fi
[ -z "${SPECS:-}" ] || export SKEP_SPECS="$SPECS"
[ -z "${STATUS:-}" ] || export SKEP_STATUS="$STATUS"

for release in $(printf '%s' "$RELEASES" | tr , ' '); do
  ${SKEP:-skep} wait "${release%%/*}" --stack "${release#*/}" --timeout "${TIMEOUT:-15m}"
done
