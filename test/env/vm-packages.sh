#!/usr/bin/env bash
# Prints an apt repository with the Docker of host-packages-29.sh for a virtual machine. Builds it on first use. Its systemd
# units are those of moby and containerd, whose limits differ from Debian's.
#
#   SKEP_TEST_CACHE   Default: ~/.cache/skep-test
set -euo pipefail
shopt -s inherit_errexit

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
packages=$("$here/host-packages-29.sh")
root=$packages-vm

source_of() { # MODULE: prints the directory of the version that dockerd was built with
  local version
  version=$("$here/go.sh" version -m "$("$here/docker-29.sh")/dockerd" | awk -v module="$1" '$2 == module { print $3 }')
  "$here/go.sh" mod download -json "$1@$version" | sed -n 's/.*"Dir": "\(.*\)",$/\1/p'
}

repack() { # PACKAGE UNIT…: replaces the package's units
  local name=$1 units=$work/$1/usr/lib/systemd/system
  shift
  dpkg-deb --raw-extract "$packages/$name"_*.deb "$work/$name"
  rm -r "${work:?}/$name/lib"
  install -D -m 644 -t "$units" "$@"
  sed -i 's|=/usr/bin/dockerd|=/usr/sbin/dockerd|; s|=/usr/local/bin/containerd|=/usr/bin/containerd|' "$units"/*
  dpkg-deb --root-owner-group -Znone --build "$work/$name" "$work/repository" >/dev/null
}

exec 9>"$root.lock"
flock 9 # a concurrent run waits, and then finds the directory
if [ ! -d "$root" ]; then
  work=$(mktemp -d "$root.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  mkdir -m 755 "$work/repository"
  moby=$(source_of github.com/moby/moby/v2)
  containerd=$(source_of github.com/containerd/containerd/v2)
  ln "$packages"/docker-ce-cli_*.deb "$work/repository"
  repack docker-ce "$moby"/contrib/init/systemd/docker.{service,socket}
  repack containerd.io "$containerd/containerd.service"
  (cd "$work/repository" && dpkg-scanpackages --multiversion . >Packages 2>/dev/null)
  mv "$work/repository" "$root"
fi
echo "$root"
