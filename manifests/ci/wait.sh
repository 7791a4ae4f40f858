#!/bin/sh
# wait.sh: waits until the nodes and stacks of every cluster match the commit that is checked out here. Needs read access to
# the controller's status directory.
#
#   SPECS    directory with the spec files, default clusters
#   STATUS   status directory of the controller, default status
#   FOR      Deployed (nodes and stacks, the default), Ready (nodes only) or StacksReady (stacks only)
#   TIMEOUT  give up after this long, default 15m
#   SKEP     the skep command, default skep
#
# Exit 0: all clusters match; 1: a stack failed, a cluster is stalled or held, or the timeout expired; 2: bad input.
# SPECS without any cluster is bad input, because it may be the wrong directory. After removing the last spec, wait with
# `skep wait NAME --for Deleted` instead.
set -eu

# The file that gets the line RELEASES=… for watch.sh. On GitHub, it becomes an output of the step.
export SKEP_RELEASES_FILE="${SKEP_RELEASES_FILE:-${GITHUB_OUTPUT:-}}"

exec ${SKEP:-skep} wait --file "${SPECS:-clusters}" --specs "${SPECS:-clusters}" --for "${FOR:-Deployed}" \
  --status "${STATUS:-status}" --timeout "${TIMEOUT:-15m}"
