#!/bin/sh
# Runs sops on the controller's instance. Debian has no package for it, so the first use downloads a pinned version. A cluster without
# encrypted files therefore does not depend on GitHub.
set -eu
version=3.10.2
program=/var/lib/skep/sops-$version
if [ ! -x "$program" ]; then
  architecture=$(dpkg --print-architecture)
  case $architecture in
    amd64) checksum=79b0f844237bd4b0446e4dc884dbc1765fc7dedc3968f743d5949c6f2e701739 ;;
    *) checksum=e91ddc04e6a78f5aed9e4fc347a279b539c43b74d99e6b8078e2f2f6f5b309f5 ;;
  esac
  download=$(mktemp "$program.XXXXXX")
  trap 'rm -f "$download"' EXIT
  curl -fsSL -o "$download" "https://github.com/getsops/sops/releases/download/v$version/sops-v$version.linux.$architecture"
  echo "$checksum  $download" | sha256sum -c --quiet - >&2
  chmod 755 "$download"
  mv "$download" "$program"
fi
exec "$program" "$@"
