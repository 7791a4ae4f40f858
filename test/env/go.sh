#!/usr/bin/env bash
# Runs `go` with these arguments. Go 1.21 or later fetches the toolchain that a module requires. On a machine without one,
# Go comes from conda-forge, which requires micromamba.
#
#   SKEP_TEST_CACHE   Default: ~/.cache/skep-test
set -euo pipefail

export GOTOOLCHAIN=auto CGO_ENABLED=0
if go version 2>/dev/null | grep -Eq ' go1\.(2[1-9]|[3-9][0-9])'; then exec go "$@"; fi

root=${SKEP_TEST_CACHE:-${HOME:-/root}/.cache/skep-test}/go
mkdir -p "${root%/*}"
{
  flock 9 # a concurrent run waits, and then finds the marker
  if [ ! -e "$root/complete" ]; then
    command -v micromamba >/dev/null || { echo 'Go comes from conda-forge: install micromamba, or Go 1.21 or later' >&2; exit 1; }
    rm -rf "$root"
    micromamba create --quiet --yes --prefix "$root" --channel conda-forge go-nocgo >&2
    touch "$root/complete"
  fi
} 9>"$root.lock"
exec "$root/bin/go" "$@"
