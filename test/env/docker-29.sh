#!/usr/bin/env bash
# Prints a directory with the binaries of Docker 29, which no Debian suite has, and builds them into the cache on first use.
#
#   dockerd, docker-proxy   built from moby's Go module, without cgo
#   docker                  the client, from conda-forge, which requires micromamba
#
#   SKEP_TEST_CACHE   Default: ~/.cache/skep-test
#
# Times: about 7 CPU minutes the first time, then 0.02 s.
set -euo pipefail

# The module has versions of its own. This one was tagged for the release below.
module=github.com/moby/moby/v2
module_version=v2.0.0-beta.24
version=29.8.1
cache=${SKEP_TEST_CACHE:-${HOME:-/root}/.cache/skep-test}
root=$cache/docker-$version

mkdir -p "$cache"
exec 9>"$root.lock"
flock 9 # a concurrent run waits, and then finds the directory
if [ ! -d "$root" ]; then
  command -v micromamba >/dev/null || { echo "Docker's client comes from conda-forge: install micromamba" >&2; exit 1; }
  echo "docker-29.sh: building $root" >&2
  work=$(mktemp -d "$root.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  micromamba create --quiet --yes --prefix "$work/conda" --channel conda-forge 'docker-cli=29' >&2
  install -D "$work/conda/bin/docker" "$work/bin/docker"
  # Without inlining and debug information, the build takes much less time.
  GOBIN=$work/bin "$(dirname "${BASH_SOURCE[0]}")/go.sh" install -gcflags='all=-l -dwarf=false' \
    -ldflags="-s -w -X $module/dockerversion.Version=$version" \
    "$module/cmd/dockerd@$module_version" "$module/cmd/docker-proxy@$module_version" >&2
  chmod 755 "$work/bin"
  mv "$work/bin" "$root"
fi
echo "$root"
