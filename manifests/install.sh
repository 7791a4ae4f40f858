#!/bin/sh
# install: installs or upgrades skep, which includes its own Node.js.
#
# Usage: sh install.sh [FROM]     FROM: the URL or directory of a release (default: the directory of this script)
#        sh install.sh --remove   uninstalls skep; clusters are not affected
#
# As root, skep is installed in /opt/skep and /usr/local/bin, otherwise in ~/.local/share/skep and ~/.local/bin.
# Only files that a release installed are replaced or removed. Files that you added or edited are never deleted.
# Exit 1: stderr says why, and the previous installation is unchanged.
set -eu

# The URL of published releases. The project has none yet. Once it is set, `curl -fsSL ADDRESS/install.sh | sh` installs skep.
ADDRESS=''

# In the installation directory: the checksum and path of every installed file.
MANIFEST=.installed-files
# The top-level entries of the releases that wrote no manifest.
LEGACY_ENTRIES='LICENSE LICENSE.node bin dist docs manifests node node_modules package.json programs skep'

fail() {
  printf 'install: %s\n' "$*" >&2
  exit 1
}

download() { # NAME: copies a file of the release into $work
  case $from in
    *://*)
      if command -v curl >/dev/null; then curl -fsSL "$from/$1" -o "$work/$1"
      elif command -v wget >/dev/null; then wget -q "$from/$1" -O "$work/$1"
      else fail 'downloading a release requires curl or wget'
      fi || fail "cannot download $from/$1" ;;
    *)
      [ -e "$from/$1" ] || fail "there is no $1 in $from"
      cp "$from/$1" "$work/$1" || fail "cannot copy $from/$1 to $work" ;;
  esac
}

find_sha256() {
  if command -v sha256sum >/dev/null; then sha256='sha256sum'
  elif command -v shasum >/dev/null; then sha256='shasum -a 256'
  else fail 'sha256sum or shasum is required, and neither is installed'
  fi
}

create_work_dir() { # TEMPLATE
  work=$(mktemp -d "$1") || fail "cannot create a directory in $(dirname "$1")"
  trap 'rm -rf "$work"' EXIT
  trap 'exit 1' HUP INT TERM
}

# Prints the files below $home that a release installed and nobody has edited since, relative to $home.
release_files() (
  cd "$home" 2>/dev/null || exit 0
  if [ -f "$MANIFEST" ]; then
    echo "$MANIFEST"
    LC_ALL=C $sha256 -c "$MANIFEST" 2>/dev/null | sed -n 's/: OK$//p'
  else
    # Every file in a release archive is dated 1970-01-01, and tar preserves that date.
    TZ=UTC0 touch -t 197001010000 "$work/epoch"
    for entry in $LEGACY_ENTRIES; do
      [ ! -e "$entry" ] || find "$entry" ! -type d ! -newer "$work/epoch"
    done
  fi
)

# Reads paths, and prints their distinct first components.
top_entries() { cut -d / -f 1 | sort -u; }

# Reads paths, and prints the first ten, indented.
print_some() { awk 'NR <= 10 { print "  " $0 } END { if (NR > 10) print "  and " NR - 10 " more" }'; }

# Downloads, verifies and unpacks the release into $work/skep, and checks that it runs.
unpack() {
  case $(uname -m) in
    x86_64 | amd64) cpu=x64 ;;
    aarch64 | arm64) cpu=arm64 ;;
    *) cpu=$(uname -m) ;;
  esac
  system=$(uname -s | tr '[:upper:]' '[:lower:]')-$cpu
  download SHA256SUMS
  archive=$(sed -n "s/^[0-9a-f]*  \(skep-[0-9].*-$system\.tgz\)\$/\1/p" "$work/SHA256SUMS")
  [ -n "$archive" ] || fail "there is no archive for $system in $from"
  download "$archive"
  grep -qxF "$(cd "$work" && $sha256 "$archive")" "$work/SHA256SUMS" ||
    fail "the checksum of $archive does not match SHA256SUMS: the file is corrupt or was modified"
  tar -xzf "$work/$archive" -C "$work" || fail "cannot unpack $archive into $(dirname "$home")"
  [ -x "$work/skep/skep" ] ||
    fail "programs in $(dirname "$home") cannot be executed. Check whether its file system is mounted with noexec"
  version=$("$work/skep/skep" --version) ||
    fail 'skep does not run here: it requires Linux with glibc 2.34 or later (Debian 12, Ubuntu 22.04, RHEL 9), or macOS'
  # shellcheck disable=SC2086 # $sha256 is a command with its arguments
  (cd "$work/skep" && find -- * -type f -exec $sha256 {} +) >"$work/manifest"
  mv "$work/manifest" "$work/skep/$MANIFEST"
}

# Fails if replacing the entries in $work/entries would delete a file that no release installed.
refuse_foreign_files() {
  while IFS= read -r entry; do
    if [ -e "$home/$entry" ] || [ -h "$home/$entry" ]; then
      (cd "$home" && find "$entry" ! -type d) || fail "cannot read $home/$entry"
    fi
  done <"$work/entries" >"$work/present"
  awk 'FILENAME == ARGV[1] { installed[$0]; next } !($0 in installed)' "$work/installed" "$work/present" >"$work/foreign"
  [ -s "$work/foreign" ] || return 0
  fail "installing would delete these files in $home, which you added or edited:
$(print_some <"$work/foreign")
Nothing was changed. Move them out of $home, then run the installer again."
}

move_entries() { # FROM TO ENTRY...: moves those of the entries that exist
  source=$1 target=$2
  shift 2
  for entry; do
    [ ! -e "$source/$entry" ] || mv "$source/$entry" "$target/" || return 1
  done
}

# The manifest leaves last and arrives first, so that the installer can be run again after a crash at any point.
# shellcheck disable=SC2086 # the top-level names of a release contain no spaces
replace_entries() {
  entries=$(grep -vxF "$MANIFEST" "$work/entries")
  mkdir "$work/before"
  [ -d "$home" ] || mkdir -m 755 "$home"
  trap '' HUP INT TERM
  if move_entries "$home" "$work/before" $entries "$MANIFEST"; then
    if move_entries "$work/skep" "$home" "$MANIFEST" $entries; then return 0; fi
    move_entries "$home" "$work/skep" $entries "$MANIFEST"
  fi
  move_entries "$work/before" "$home" "$MANIFEST" $entries
  fail "cannot write to $home"
}

link_command() {
  target=$(readlink "$bin/skep" || true)
  case $target in
    "$home"/*) ;; # on a server, the link points to as-service.sh
    ?*)
      ln -sfn "$home/skep" "$bin/skep"
      echo "Replaced the link $bin/skep, which pointed to $target." ;;
    *)
      if [ -e "$bin/skep" ]; then
        echo "$bin/skep was not installed by a release, and is unchanged. To run the new version, use $home/skep."
      else ln -s "$home/skep" "$bin/skep"
      fi ;;
  esac
}

install() {
  from=$1
  if [ -z "$from" ] && [ -f "$0" ] && [ -f "$(dirname "$0")/SHA256SUMS" ]; then from=$(dirname "$0"); fi
  from=${from:-$ADDRESS}
  [ -n "$from" ] || fail 'no release was specified. Usage: sh install.sh URL_OR_DIRECTORY'
  from=${from%/}
  for tool in tar gzip find awk; do
    command -v "$tool" >/dev/null || fail "$tool is required, and is not installed"
  done
  [ -d "$home" ] || [ ! -e "$home" ] || fail "$home is not a directory. Move it away, then run the installer again."

  mkdir -p "$(dirname "$home")" "$bin"
  create_work_dir "$home.XXXXXX" # on the same file system, so that moving is renaming
  unpack
  release_files >"$work/installed"
  { cat "$work/installed"; ls -A "$work/skep"; } | top_entries >"$work/entries"
  refuse_foreign_files
  replace_entries
  echo "skep $version is installed in $home. To uninstall: sh '$home/manifests/install.sh' --remove"
  link_command
  add_to_path
}

# Prints the file that the user's login shell reads.
login_profile() {
  case ${SHELL:-} in
    */zsh) echo "${ZDOTDIR:-$HOME}/.zprofile" ;;
    */bash) for file in .bash_profile .bash_login .profile; do [ ! -f "$HOME/$file" ] || break; done; echo "$HOME/$file" ;;
    *) echo "$HOME/.profile" ;;
  esac
}

# Removes the installer's line from a profile. Earlier installers appended it to an unterminated last line, which is restored.
remove_from_profile() { # FILE
  grep -qsF "$path_line # skep" "$1" || return 0
  OURS="$path_line # skep" awk '
    { start = length($0) - length(ENVIRON["OURS"]) }
    start < 0 || substr($0, start + 1) != ENVIRON["OURS"] { print; next }
    start > 0 { print substr($0, 1, start) }' "$1" >"$work/profile" &&
    cat "$work/profile" >"$1" # not mv: the profile may be a symbolic link
}

append_to_profile() { # FILE
  if grep -qsxF -e "$path_line" -e "$path_line # skep" "$1"; then return 0; fi
  remove_from_profile "$1" || return 1
  if [ -s "$1" ] && [ -n "$(tail -c 1 "$1")" ]; then echo >>"$1" || return 1; fi
  printf '%s # skep\n' "$path_line" >>"$1"
}

add_to_path() {
  found=$(command -v skep || true)
  [ "$found" != "$bin/skep" ] || return 0
  [ -z "$found" ] || echo "Another skep comes first on your PATH: $found"
  case :$PATH: in *":$bin:"*) return 0 ;; esac
  case ${SHELL:-} in
    */fish) echo "To add skep to your PATH, run: fish_add_path '$bin'"; return 0 ;;
    */csh | */tcsh) echo "To add skep to your PATH, put this line in ~/.login: setenv PATH \"$bin:\$PATH\""; return 0 ;;
  esac
  profile=$(login_profile)
  if append_to_profile "$profile" 2>/dev/null; then
    echo "skep is on your PATH from your next login ($profile). In this terminal, run: $path_line"
  else
    echo "Cannot write to $profile. To add skep to your PATH, put this line in your shell's profile: $path_line"
  fi
}

remove() {
  create_work_dir "${TMPDIR:-/tmp}/skep-remove.XXXXXX"
  release_files >"$work/installed"
  [ -s "$work/installed" ] || fail "no release of skep is installed in $home. Nothing was removed."
  # The manifest is deleted last, so that an interrupted removal can be repeated.
  grep -vxF "$MANIFEST" "$work/installed" | tr '\n' '\0' | (cd "$home" && xargs -0 rm -f --) ||
    fail "cannot remove all of skep's files from $home"
  top_entries <"$work/installed" | while IFS= read -r entry; do
    [ ! -d "$home/$entry" ] || find "$home/$entry" -type d -empty -delete
  done
  rm -f "$home/$MANIFEST"
  case $(readlink "$bin/skep" || true) in "$home"/*) rm "$bin/skep" ;; esac
  for profile in "$HOME/.profile" "$HOME/.bash_profile" "$HOME/.bash_login" "$HOME/.zprofile" "$(login_profile)"; do
    remove_from_profile "$profile" || echo "Cannot write to $profile. Remove this line from it: $path_line # skep"
  done
  echo "skep is uninstalled from $home. Clusters, their specs and their status are unchanged."
  if ! rmdir "$home" 2>/dev/null && [ -n "$(ls -A "$home/")" ]; then
    echo "These files in $home were kept, because you added or edited them:"
    (cd "$home" && find . ! -type d | cut -c 3- | print_some)
  fi
}

# Nothing runs before the last line, so a truncated download of this script does nothing.
main() {
  if [ "$(id -u)" = 0 ]; then
    HOME=${HOME:-/root} # cloud-init sets none
    home=/opt/skep bin=/usr/local/bin
  else
    [ -n "${HOME:-}" ] || fail 'HOME is not set'
    home=$HOME/.local/share/skep bin=$HOME/.local/bin
  fi
  path_line="export PATH=\"$bin:\$PATH\""
  find_sha256
  case ${1:-} in
    --remove) remove ;;
    -*) sed -n 's/^# \{0,1\}//; 2,9p' "$0" >&2; exit 2 ;;
    *) install "${1:-}" ;;
  esac
}

main "$@"
