#!/usr/bin/env bash
# Prints an apt repository with the Dockers of host-packages and host-packages-29.sh for virtual machines. Builds it on first use.
# Its systemd units are those of moby and containerd, whose limits differ from Debian's.
#
#   SKEP_TEST_CACHE   Default: ~/.cache/skep-test
set -euo pipefail
shopt -s inherit_errexit

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
packages=$("$here/host-packages-29.sh")
older=$("$here/host-packages")
root=$packages-vm-2 # Increment when the contents change.

source_of() { # MODULE: prints the directory of the version that dockerd was built with
  local version
  version=$("$here/go.sh" version -m "$("$here/docker-29.sh")/dockerd" | awk -v module="$1" '$2 == module { print $3 }')
  "$here/go.sh" mod download -json "$1@$version" | sed -n 's/.*"Dir": "\(.*\)",$/\1/p'
}

repack() { # DEB UNIT…: replaces the package's units
  local name=${1##*/}
  local units=$work/$name/usr/lib/systemd/system
  dpkg-deb --raw-extract "$1" "$work/$name"
  shift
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
  for each in "$older" "$packages"; do
    ln "$each"/docker-ce-cli_*.deb "$work/repository"
    repack "$each"/docker-ce_*.deb "$moby"/contrib/init/systemd/docker.{service,socket}
  done
  repack "$packages"/containerd.io_*.deb "$containerd/containerd.service"
  (cd "$work/repository" && dpkg-scanpackages --multiversion . >Packages 2>/dev/null)
  mv "$work/repository" "$root"
fi
echo "$root"
