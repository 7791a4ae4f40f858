# Copies files between file systems. Source common.sh first.
#
# The cp of BusyBox drops ACLs and extended attributes, and fills sparse files. So the node's GNU cp is used if it has one.
#
# SKEP_NODE_USR  where the node's /usr is mounted

# node_cp ARGS...: runs the node's cp with the node's loader and libraries.
node_cp() { "$loader" --library-path "${loader%/*}:$SKEP_NODE_USR/lib64" "$SKEP_NODE_USR/bin/${node_cp_name:?}" "$@"; }

has_node_cp() {
  [ -n "${SKEP_NODE_USR-}" ] || return 1
  for loader in "$SKEP_NODE_USR"/lib/*-linux-gnu*/ld-linux*.so.* "$SKEP_NODE_USR"/lib64/ld-linux*.so.* "$SKEP_NODE_USR"/lib/ld-linux*.so.*; do
    # Where uutils is the default, GNU's programs have a prefix.
    for node_cp_name in cp gnucp; do
      ! node_cp --version 2>/dev/null | grep -q 'GNU coreutils' || return 0
    done
  done
  return 1
}

warn_of_lost_attributes() {
  [ -n "${has_warned_of_copy-}" ] || caveat "Files that were copied between file systems have lost any ACLs and extended attributes. $1."
  has_warned_of_copy=1
}

# copy_files FROM TO: like "cp -a". TO must not have these files yet.
copy_files() {
  local errors
  if ! has_node_cp; then
    warn_of_lost_attributes 'The node has no GNU cp'
    cp -a "$1" "$2"
  elif ! errors=$(node_cp -a "$1" "$2" 2>&1); then
    # One file system may lack the ACLs of the other, as between NFSv4 and a local disk.
    if printf '%s\n' "$errors" | grep -v 'preserving permissions for .*: Operation not supported$' >&2; then return 1; fi
    warn_of_lost_attributes 'A file system does not support them'
  fi
}

# copy_extended_attributes FROM TO: for a file, or a directory that is empty. TO keeps its contents.
copy_extended_attributes() {
  if [ -d "$1" ]; then [ -z "$(ls -A "$1")" ] || return 0; set -- "$1/." "$2"; fi
  ! has_node_cp || node_cp -a --attributes-only "$1" "$2" 2>/dev/null || true
}
