#!/usr/bin/env bash
# Prints a directory like that of host-packages, whose only Docker is the one of docker-29.sh. Builds it on first use.
#
#   SKEP_TEST_CACHE   Default: ~/.cache/skep-test
set -euo pipefail
shopt -s inherit_errexit

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
older=$("$here/host-packages")
binaries=$("$here/docker-29.sh")
root=$older-${binaries##*/}
version="${binaries##*-}-1~debian.12~bookworm"

repack() { # PACKAGE PATH…: replaces these binaries and the version
  local name=$1 path
  shift
  dpkg-deb --raw-extract "$older/$name"_*.deb "$work/$name"
  for path in "$@"; do cp "$binaries/${path##*/}" "$work/$name$path"; done
  sed -i "s/^Version: .*/Version: 5:$version/" "$work/$name/DEBIAN/control"
  rm "$work/repository/$name"_*.deb
  dpkg-deb --root-owner-group -Znone --build "$work/$name" "$work/repository/${name}_$version.deb" >/dev/null
}

exec 9>"$root.lock"
flock 9 # a concurrent run waits, and then finds the directory
if [ ! -d "$root" ]; then
  work=$(mktemp -d "$root.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  mkdir -m 755 "$work/repository"
  ln "$older"/*.deb "$work/repository"
  repack docker-ce /usr/sbin/{dockerd,docker-proxy}
  repack docker-ce-cli /usr/bin/docker
  (cd "$work/repository" && dpkg-scanpackages --multiversion . >Packages 2>/dev/null)
  mv "$work/repository" "$root"
fi
echo "$root"
