#!/bin/sh
# preview.sh release: releases the checked-out commit as a stack of its own, beside the project's production stack.
# preview.sh remove: removes that stack and its secrets. It succeeds if there is no such stack. The volumes stay.
#
#   CLUSTER      the cluster
#   STACK        the preview's name, which must contain -pr-, as in shop-pr-12
#   ROUTE        for a release: its route, as HOST=SERVICE:PORT, default none
#   FILES        for a release: the Compose files, separated by spaces, default compose.yaml
#   DISCARD      for a release: the services that have volumes, separated by spaces. They get the label skep.data: discard
#   PREVIEW_ENV  for a release: the content of its .env, which must have none of production's values. It replaces that file
#   TIMEOUT      for a release: give up after this long, default 15m
#   SKEP         the skep command, default skep
#
# Any arguments after release are passed on to skep deploy, as in: preview.sh release --registry-auth
# Exit 0: the preview runs, or is gone; 1: the release or the removal has failed; 2: bad input.
set -euf

fail() {
  echo "preview.sh: $1" >&2
  exit 2
}

[ -n "${CLUSTER:-}" ] || fail 'set CLUSTER to the name of the cluster'
# An empty number or a wrong variable must not replace or remove production.
case ${STACK:-} in
  ?*-pr-?*) ;;
  *) fail 'set STACK to a name such as shop-pr-12' ;;
esac

release() {
  # A kept workspace may have another .env, and the first release of a stack sends that file.
  rm -f .env
  (umask 077 && printf '%s\n' "${PREVIEW_ENV:-}" >.env)
  FILES=${FILES:-compose.yaml}
  if [ -n "${DISCARD:-}" ]; then
    # Without the label, the next preview would look like a rename of a removed one, and would be held.
    {
      echo 'services:'
      for service in $DISCARD; do echo "  $service: {deploy: {labels: {skep.data: discard}}}"; done
    } >compose.skep-preview.yaml
    FILES="$FILES compose.skep-preview.yaml"
  fi
  # A force push leaves the last release out of the branch's history.
  export FILES REPLACE=true SECRETS="${PREVIEW_ENV:+.env}"
  # Without --build, a service that also has an image would run the registry's code, and not this commit's.
  exec sh "$(dirname "$0")/release.sh" --name "$STACK" --build ${ROUTE:+--route "$ROUTE"} "$@"
}

remove() {
  ${SKEP:-skep} push "$CLUSTER" --remove-stack "$STACK" --yes-i-know "$CLUSTER"
  # Exit code 2: the controller stores no release of the stack.
  code=0
  ${SKEP:-skep} secrets "$CLUSTER" "$STACK" >/dev/null 2>&1 || code=$?
  [ "$code" = 2 ] || ${SKEP:-skep} secrets "$CLUSTER" "$STACK" --purge --yes-i-know "$CLUSTER"
}

case ${1:-} in
  release) shift && release "$@" ;;
  remove) remove ;;
  *) fail 'pass release or remove' ;;
esac
