# Functions that report to the controller. src/providers/swarm/data/result.ts parses their output.

# Scratch files. Tests that run a script directly set TMPDIR.
TMPDIR=${TMPDIR:-/tmp}

# fail MESSAGE: exits. The last line on standard error is the error that the user sees.
fail() {
  printf '%s\n' "$1" >&2
  exit 1
}

# progress TEXT: sets DataHelper.progress.
progress() { printf 'skep-progress: %s\n' "$1" >&2; }

# report FIELD JSON: sets a field of DataResult, whether or not the script succeeds. Arrays are appended to.
report() { printf '{"message_type":"skep","%s":%s}\n' "$1" "$2"; }

# json_string TEXT: prints TEXT as a JSON string. Control characters become spaces.
json_string() { printf '"%s"' "$(printf %s "$1" | tr '\001-\037' ' ' | sed 's/[\\"]/\\&/g')"; }

# caveat SENTENCE: adds a sentence to DataResult.caveat.
caveat() { report caveat "$(json_string "$1")"; }

# await_release: waits until the controller allows the script to touch the data, and sets "release" to Job.release.
# shellcheck disable=SC2034
await_release() {
  IFS= read -r release <&4 && return
  echo 'the controller disconnected before it had released the data container' >&2
  exit 75 # EX_TEMPFAIL
}

# for_each LINES COMMAND...: runs "COMMAND... LINE" in this shell for each line. Exits if a command fails.
for_each() {
  local lines="$1" line
  shift
  while IFS= read -r line <&3; do
    [ -z "$line" ] || "$@" "$line" 3<&- || exit
  done 3<<END
$lines
END
}
