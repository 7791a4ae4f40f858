#!/usr/bin/env bash
# Prints the path of a tar with /usr/bin/traefik and its libraries. Traefik comes from conda-forge, which requires micromamba.
#
#   SKEP_TEST_CACHE   Default: ~/.cache/skep-test
set -euo pipefail

tar=${SKEP_TEST_CACHE:-${HOME:-/root}/.cache/skep-test}/traefik.tar
if [ ! -f "$tar" ]; then
  command -v micromamba >/dev/null || { echo 'Traefik comes from conda-forge: install micromamba' >&2; exit 1; }
  mkdir -p "${tar%/*}"
  work=$(mktemp -d "$tar.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  micromamba create --quiet --yes --no-rc --no-deps --root-prefix "$work/mamba" --prefix "$work/conda" \
    --override-channels --channel conda-forge traefik >&2
  install -D "$work/conda/bin/traefik" "$work/image/usr/bin/traefik"
  # conda-forge's binary needs the dynamic loader, which ldd lists only for the system's programs.
  for library in $(ldd "$work/image/usr/bin/traefik" /bin/sh | grep -v ':$' | grep -o '/[^ ]*'); do install -D "$library" "$work/image$library"; done
  tar -C "$work/image" --owner=0 --group=0 --mode=a+rX -cf "$work/traefik.tar" .
  mv "$work/traefik.tar" "$tar"
fi
echo "$tar"
