#!/bin/sh
# release.sh: builds the checked-out commit, releases it with skep deploy, and waits until the stack is healthy. The stack's
# entry needs released: true. The runner needs Docker with buildx and access to the cluster, but none of production's secrets.
#
#   CLUSTER  the cluster, default the only one that the specs declare
#   FILES    the Compose files, separated by spaces, default those of the last release
#   SECRETS  the secrets to replace, separated by spaces: files that the job has written, or exported variables. Default none
#   REPLACE  true: also undo a release that this commit does not contain, as a staging pipeline for branches must
#   TIMEOUT  give up after this long, default 15m
#   SKEP     the skep command, default skep
#
# Any arguments are passed on to skep deploy, as in: release.sh --name shop-staging
# Exit 0: the commit runs; 1: the release was refused, has failed or is held; 2: bad input.
set -euf

# The directory that made a release may otherwise undo it, which a late job in a kept workspace must not.
export SKEP_PIPELINE=true
# The file that gets the line RELEASES=… for watch.sh. On GitHub, it becomes an output of the step.
export SKEP_RELEASES_FILE="${SKEP_RELEASES_FILE:-${GITHUB_OUTPUT:-}}"

set -- --yes --timeout "${TIMEOUT:-15m}" "$@"
for file in ${FILES:-}; do set -- "$@" --file "$file"; done
for secret in ${SECRETS:-}; do set -- "$@" --secret "$secret"; done
if [ "${REPLACE:-}" = true ]; then set -- "$@" --replace; fi
exec ${SKEP:-skep} deploy ${CLUSTER:+"$CLUSTER"} "$@"
