#!/bin/sh
# promote.sh: copies the compose stacks from each environment to the next, once the previous one has been healthy for WELL_FOR,
# and fails otherwise. Run it in a clone of the repository, with read access to the controller's status directory.
#
#   FOLDERS   directories in SPECS, in promotion order, each with clusters and their stacks, default "staging production"
#   STACKS    the subdirectory to copy from one directory to the next, default stacks
#   WELL_FOR  how long all clusters in a directory must stay healthy, default 1h
#   BRANCH    the branch that the controller follows, default main
#   SPECS     directory with the spec files, default clusters
#   STATUS    status directory of the controller, default status
#   TIMEOUT   give up if the clusters in a directory are not healthy after this long, default 15m
#   SKEP      the skep command, default skep
#
# Exit 0: all clusters are updated and healthy; 1: a cluster is unhealthy, and later directories are unchanged; 2: bad input.
set -eu

specs=${SPECS:-clusters}
stacks=${STACKS:-stacks}
before=
for folder in ${FOLDERS:-staging production}; do
  if [ -n "$before" ]; then
    # Copy the version that was verified, not later commits.
    rm -rf "${specs:?}/$folder/$stacks"
    cp -R "$specs/$before/$stacks" "$specs/$folder/$stacks"
    git add --all "$specs/$folder/$stacks"
    if ! git diff --cached --quiet; then
      git commit --quiet --message "Promote stacks from $before to $folder"
      git pull --quiet --rebase origin "${BRANCH:-main}"
      git push --quiet origin "HEAD:${BRANCH:-main}"
    fi
  fi
  echo "$folder: waiting until its stacks have been healthy for ${WELL_FOR:-1h}"
  ${SKEP:-skep} wait --file "$specs/$folder" --for StacksReady --well-for "${WELL_FOR:-1h}" \
    --specs "$specs" --status "${STATUS:-status}" --timeout "${TIMEOUT:-15m}"
  before=$folder
done
