#!/bin/sh
# deploy.sh: sets the image of services, commits and pushes that change, and waits until the controller has deployed it. Run it
# in a clone of the repository without uncommitted changes. It leaves the clone at the new commit, with a detached HEAD.
#
#   CLUSTER   the cluster, required
#   SERVICES  the services, separated by spaces, e.g. "shop_web shop_worker", required
#   IMAGE     the whole image reference, required
#   BRANCH    the branch that the controller follows, default main
#   SPECS     directory with the spec files, default clusters
#   STATUS    status directory of the controller, default status
#   TIMEOUT   give up after this long, default 15m
#   LOGS      true: after a failure, also print the diagnosis of each service with its last log lines, which may contain secrets.
#             That needs access to the nodes, as for skep logs
#   SKEP      the skep command, default skep
#
# Exit 0: the stacks run the new image and are healthy; 1: the push or the deployment failed, or the timeout expired; 2: bad input.
set -euf

if [ -z "${CLUSTER:-}" ] || [ -z "${SERVICES:-}" ] || [ -z "${IMAGE:-}" ]; then
  echo 'deploy.sh: set CLUSTER, SERVICES and IMAGE' >&2
  exit 2
fi
if ! git diff --quiet HEAD; then
  echo 'deploy.sh: the clone has uncommitted changes' >&2
  exit 2
fi
branch=${BRANCH:-main}
export SKEP_SPECS="${SPECS:-clusters}"
[ -z "${STATUS:-}" ] || export SKEP_STATUS="$STATUS"
# The file that gets the line RELEASES=… for watch.sh. On GitHub, it becomes an output of the step.
export SKEP_RELEASES_FILE="${SKEP_RELEASES_FILE:-${GITHUB_OUTPUT:-}}"
export SKEP_RELEASED_SERVICES="$SERVICES"

# If another commit is pushed first, edit the new files again. A rebase would conflict on neighboring lines.
attempt=1
while :; do
  git fetch --quiet origin "$branch"
  git checkout --quiet --detach FETCH_HEAD
  for service in $SERVICES; do
    ${SKEP:-skep} set-image --require-tracked -- "$CLUSTER" "$service" "$IMAGE"
  done
  if git diff --quiet; then break; fi
  git commit --quiet --all --message "Deploy $IMAGE to $SERVICES in $CLUSTER"
  if git push --quiet origin "HEAD:refs/heads/$branch"; then break; fi
  if [ "$attempt" = 5 ]; then
    echo "deploy.sh: cannot push to $branch" >&2
    exit 1
  fi
  attempt=$((attempt + 1))
done

echo "Waiting for commit $(git rev-parse --short HEAD)"
code=0
${SKEP:-skep} wait "$CLUSTER" --for Deployed --timeout "${TIMEOUT:-15m}" || code=$?
if [ "$code" = 1 ] && [ "${LOGS:-}" = true ]; then
  for service in $SERVICES; do
    ${SKEP:-skep} explain -- "$CLUSTER" "$service" || true
  done
fi
exit "$code"
