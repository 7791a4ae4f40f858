#!/bin/sh
# sync: pulls the latest commit of the cluster repository. If the repository has a skep-status branch, pushes the status files to it for pipelines.
#
# skep run --git does the same, and also reports failures. This script is for servers that still use skep-sync.timer.
#
# Usage: sync.sh REPOSITORY STATUS   the clone, and the status directory
set -eu
cd "$1"
git fetch --quiet --prune
previous=$(git rev-parse HEAD)
# Unlike a merge, this also follows a force-push. It retains ignored files and local edits.
git reset --quiet --keep '@{upstream}'
# The reset deletes a file that the branch stops tracking, even if the branch now ignores it.
git diff --name-only --no-renames --diff-filter=D -z "$previous" HEAD | git check-ignore -z --stdin |
  xargs -0 -r git --literal-pathspecs restore --source "$previous" --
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
