#!/usr/bin/env bash
# Prints a directory with Caddy and Pebble, an ACME test server. They are unpacked into the cache on first use, not installed.
#
#   bin/caddy         the release of the default image, built from its Go module, with go.sh, in about 8 CPU minutes
#   usr/bin/caddy     Debian's, which is the oldest version that skep supports
#   usr/bin/pebble*   Debian's
#   proxy.tar         the file tree of an image with bin/caddy
#
#   SKEP_TEST_CACHE   Default: ~/.cache/skep-test
set -euo pipefail

version=2.11.9
root=${SKEP_TEST_CACHE:-${HOME:-/root}/.cache/skep-test}/https-tools-$version
mkdir -p "${root%/*}"
exec 9>"$root.lock"
flock 9 # a concurrent run waits, and then finds the directory
if [ ! -d "$root" ]; then
  work=$(mktemp -d "$root.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  (cd "$work" && apt-get -qq -o APT::Sandbox::User=root download caddy pebble) >&2
  for deb in "$work"/*.deb; do dpkg-deb -x "$deb" "$work"; done
  GOBIN=$work/bin "$(dirname "${BASH_SOURCE[0]}")/go.sh" install -ldflags='-s -w' "github.com/caddyserver/caddy/v2/cmd/caddy@v$version" >&2
  install -D "$work/bin/caddy" "$work/image/usr/bin/caddy"
  tar -C "$work/image" --owner=0 --group=0 --mode=a+rX -cf "$work/proxy.tar" .
  rm -rf "$work"/{image,*.deb}
  mv -T "$work" "$root"
fi
echo "$root"
