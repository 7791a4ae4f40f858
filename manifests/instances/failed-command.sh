# Sourced by bash before a script. Records the last failed command, to explain a user data failure. Writes nothing to the log.
{
  unset BASH_ENV
  set -E
  trap '{ echo "line $LINENO: $BASH_COMMAND" >/var/lib/cloud/instance/failed-command; } 2>/dev/null' ERR
} 2>/dev/null
