# Functions that exchange the contents of a volume through directories at its top. Source common.sh first.
#
# Moves use this layout while they copy, and skep 0.6 used it for restores of files. Every step is a rename, so a script
# that was killed continues when it runs again, and needs no extra space.
#
#   .skep_coming     the incoming data. Its file .skep_of has the snapshot ID, followed by "whole" once it is complete
#   .skep_hereMARK   the complete incoming data, while its entries are renamed into place
#   .skepMARK        what the volume held before, with the suffix .part while it is filled. Its file .skep_for_ID names
#                    the snapshot that replaced it
#   .skep_unused     temporary files of a restore, whose container cannot delete them

# entries DIRECTORY ACTION...: runs find on the application's entries.
entries() {
  local directory="$1"
  shift
  find "$directory" -mindepth 1 -maxdepth 1 ! -name '.skep_*' "$@"
}

has_entries() { [ -n "$(entries "$1" | head -n 1)" ]; }

# move_entries FROM TO: never overwrites.
# shellcheck disable=SC2016 # expanded by the inner shell
move_entries() { entries "$1" -exec sh -c 'exec mv -n "$@" "$0/"' "$2" {} +; }

copy_attributes() { chown "$(stat -c %u:%g "$1")" "$2" && chmod "$(stat -c %a "$1")" "$2"; }

# unused_name PATH: prints PATH, with a number appended if it exists.
unused_name() {
  local n=1 name="$1"
  while [ -e "$name" ]; do n=$((n + 1)) name=$1_$n; done
  echo "$name"
}

# set_aside VOLUME MARK: moves the application's entries to .skepMARK.
set_aside() {
  local part="$1/.skep$2.part"
  # The second attempt takes what a container wrote after an earlier run was interrupted.
  for _ in 1 2; do
    has_entries "$1" || [ -d "$part" ] || return 0
    mkdir -p "$part" && copy_attributes "$1" "$part"
    move_entries "$1" "$part"
    mv "$part" "$(unused_name "$1/.skep$2")" || break
  done
  ! has_entries "$1" || fail "could not move the existing files of ${1#"$DATA"/} aside"
}

# put_in_place VOLUME MARK: moves the entries of .skep_hereMARK to the top of the volume. The calling script defines
# "dispose DIRECTORY VOLUME MARK" for what is left.
put_in_place() {
  local here="$1/.skep_here$2" conflicts
  [ -d "$here" ] || return 0
  if [ -d "$here$1" ]; then
    move_entries "$here$1" "$1"
    if has_entries "$here$1"; then
      # A container ran on half of the data, and created files with some of the same names.
      conflicts=$(unused_name "$1/.skep$2_between") && mkdir -m 700 "$conflicts" && copy_attributes "$1" "$conflicts"
      # shellcheck disable=SC2016 # expanded by the inner shell
      entries "$here$1" -exec sh -c 'mv -n "$0/${2##*/}" "$1/"' "$1" "$conflicts" {} ';'
      move_entries "$here$1" "$1"
    fi
    if ! copy_attributes "$here$1" "$1" || has_entries "$here$1"; then
      fail "could not move all files into ${1#"$DATA"/}"
    fi
  fi
  dispose "$here" "$1" "$2"
  # A database assumes that the files it finds are on disk.
  sync -f "$1"
}

# Where the volumes are mounted. Tests that run a script directly set SKEP_DATA.
DATA=${SKEP_DATA:-/data}
