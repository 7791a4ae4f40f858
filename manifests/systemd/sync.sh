#!/bin/sh
# sync: pulls the latest commit of the cluster repository. If the repository has a skep-status branch, pushes the status files to it for pipelines.
#
# Usage: sync.sh REPOSITORY STATUS   the clone, and the status directory
set -eu
cd "$1"
git pull --quiet --ff-only
branch=refs/remotes/origin/skep-status
git show-ref --quiet --verify "$branch" || exit 0

# The branch has one commit, with only the latest status. The clone's index and working tree are not modified.
export GIT_INDEX_FILE="$PWD/.git/skep-status"
rm -f "$GIT_INDEX_FILE"
git --work-tree="$2" add -- "$2"/[!_]*.json
tree=$(git write-tree)
[ "$tree" != "$(git rev-parse "$branch^{tree}")" ] || exit 0
commit=$(git -c user.name=skep -c user.email=skep@localhost commit-tree -m 'Status of the clusters' "$tree")
git push --quiet --force origin "$commit:refs/heads/skep-status"
