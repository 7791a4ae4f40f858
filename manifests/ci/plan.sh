#!/bin/sh
# plan.sh: writes what the controller would do after the merge, as Markdown, to stdout, to PLAN and to the GitHub job
# summary. Needs no controller and no credentials, because the observed state comes from status files.
#
#   SPECS   directory with the spec files, default clusters
#   STATUS  status directory of the controller, or one status file, default status
#   PLAN    file to write, default skep-plan.md
#   SKEP    the skep command, default skep
#
# On GitHub the output `pending` is true or false. Exit 0: planned, whether or not there are changes; 1: the cluster could not
# be observed when its status was written; 2: bad input, such as a spec that the controller would refuse.
set -eu

plan=${PLAN:-skep-plan.md}
code=0
${SKEP:-skep} plan --specs "${SPECS:-clusters}" --observed "${STATUS:-status}" -o markdown --detailed-exitcode >"$plan" || code=$?
[ -s "$plan" ] || echo '### skep plan: failed. See the log of this job for the cause' >"$plan"
cat "$plan"

# Publish the result even after a failure, because the previous plan is out of date.
if [ -n "${GITHUB_STEP_SUMMARY:-}" ]; then cat "$plan" >>"$GITHUB_STEP_SUMMARY"; fi
case $code in
  0) pending=false ;;
  3) pending=true ;; # pending changes are expected in a pull request
  *) exit "$code" ;;
esac
if [ -n "${GITHUB_OUTPUT:-}" ]; then echo "pending=$pending" >>"$GITHUB_OUTPUT"; fi
