# Tests whether this manager can read a branch of a git repository. Leaves nothing behind.
#
# URL, BRANCH
# KNOWN_HOSTS  the git server's host keys, or empty to accept any key
# stdin        the private deploy key, or nothing
. "${0%/*}/common.sh"

work=$(mktemp -d /run/skep-git.XXXXXX)
trap 'rm -rf "${work:?}"' EXIT
(umask 077 && cat >"$work/key")
echo "$KNOWN_HOSTS" >"$work/known_hosts"
# An empty home directory, because the service will not have root's credentials.
export HOME="$work" GIT_TERMINAL_PROMPT=0
export GIT_SSH_COMMAND="ssh -F none -i $work/key -o IdentitiesOnly=yes -o BatchMode=yes -o ConnectTimeout=10 -o StrictHostKeyChecking=accept-new -o UserKnownHostsFile=$work/known_hosts"
cd "$work"
timeout 45 git ls-remote --exit-code -- "$URL" "refs/heads/$BRANCH" >/dev/null 2>errors ||
  fail "$(grep -v -m 1 -e '^Warning: Permanently' -e '^@@' -e '^$' errors || echo "the branch $BRANCH was not found")"
