#!/usr/bin/env bash
# Prints a directory with Debian's Caddy and Pebble, an ACME test server. The packages are unpacked into the cache on first use, not installed.
# The directory also has proxy.tar, the file tree of an image with Caddy and its libraries.
#
#   SKEP_TEST_CACHE   Default: ~/.cache/skep-test
set -euo pipefail

root=${SKEP_TEST_CACHE:-${HOME:-/root}/.cache/skep-test}/https-tools
if [ ! -d "$root" ]; then
  mkdir -p "${root%/*}"
  work=$(mktemp -d "$root.XXXXXX")
  (cd "$work" && apt-get -qq -o APT::Sandbox::User=root download caddy pebble)
  for deb in "$work"/*.deb; do dpkg-deb -x "$deb" "$work"; done
  install -D "$work/usr/bin/caddy" "$work/image/usr/bin/caddy"
  for library in $(ldd "$work/usr/bin/caddy" | grep -o '/[^ ]*'); do install -D "$library" "$work/image$library"; done
  tar -C "$work/image" --owner=0 --group=0 --mode=a+rX -cf "$work/proxy.tar" .
  mv -T "$work" "$root"
fi
echo "$root"
