# Decides which files of a database service belong to the server, and which must survive a restore.

# Larger files are neither configuration nor certificates.
MAX_COPIED_BYTES=1000000
# Limit the copy of mounts that hold many files.
MAX_ENTRIES_PER_DIRECTORY=300 MAX_ENTRIES=5000

# has_any PATH...: whether one of the paths exists.
has_any() {
  local path
  for path; do [ ! -e "$path" ] || return 0; done
  return 1
}

# Whether the directory is a data directory, even a damaged one.
is_data_directory() {
  has_any "$1/PG_VERSION" "$1/global/pg_control" "$1/pg_xact" "$1/ibdata1" "$1/mysql.ibd" "$1/aria_log_control" "$1/mysql/db.frm"
}

# Whether the entry is data or state of the server, which a restore replaces.
is_server_file() {
  case $SKEP_WAY:${1##*/} in
    *:lost+found | *:.*) return 1 ;;
    postgres:base | postgres:global | postgres:PG_VERSION | postgres:PG_[0-9]*_[0-9]* | postgres:postmaster.* | postgres:*.signal | \
      postgres:recovery.conf | postgres:backup_label* | postgres:backup_manifest | postgres:tablespace_map* | postgres:current_logfiles | \
      postgres:pg_commit_ts | postgres:pg_dynshmem | postgres:pg_logical | postgres:pg_multixact | postgres:pg_notify | \
      postgres:pg_replslot | postgres:pg_serial | postgres:pg_snapshots | postgres:pg_stat | postgres:pg_stat_tmp | \
      postgres:pg_subtrans | postgres:pg_tblspc | postgres:pg_twophase | postgres:pg_wal | postgres:pg_xact) return 0 ;;
    postgres:*) [ -d "${1%/*}/archive_status" ] ;;
    mysql:ibdata* | mysql:ibtmp* | mysql:ib_* | mysql:undo[_0-9]* | mysql:*.ib[du] | mysql:*.M[YA][DI] | mysql:\#* | mysql:aria_log* | \
      mysql:*.[0-9][0-9][0-9][0-9][0-9][0-9]* | mysql:*.index | mysql:*.info | mysql:*.state | mysql:auto.cnf | mysql:*.pid | \
      mysql:*.sock | mysql:*.sock.lock | mysql:tc.log | mysql:ddl_recovery* | mysql:*_upgrade_info | mysql:*_upgrade_history | \
      mysql:grastate.dat | mysql:galera.cache) return 0 ;;
    # A database is a directory with table files. In MySQL it may also be an empty one.
    mysql:*) [ -d "$1" ] && { has_any "$1/db.opt" "$1"/*.frm "$1"/*.ibd "$1"/*.sdi || [ -z "$(ls -A "$1")" ]; } ;;
  esac
}

is_small_file() { [ -L "$1" ] || { [ -f "$1" ] && [ "$(stat -c %s "$1")" -le $MAX_COPIED_BYTES ]; }; }

# copy_directory_attributes FROM TO: creates TO with the owner and mode of FROM.
copy_directory_attributes() { mkdir -p "$2" && chown "$(stat -c %u:%g "$1")" "$2" && chmod "$(stat -c %a "$1")" "$2"; }

# copy_small_files FROM TO: copies the directories and small files that the server may need in order to start, such as
# configuration, certificates and init scripts. Directories that hold the server's data stay empty.
copy_small_files() {
  local entry count=0
  copy_directory_attributes "$1" "$2" || return
  if is_data_directory "$1" || [ -d "$1/archive_status" ]; then return 0; fi
  for entry in "$1"/* "$1"/.[!.]*; do
    # The last pattern matches archived WAL files.
    case ${entry##*/} in .skep* | lost+found | 0000[0-9A-F][0-9A-F][0-9A-F][0-9A-F][0-9A-F]*) continue ;; esac
    if [ $((count += 1)) -gt $MAX_ENTRIES_PER_DIRECTORY ] || [ $((copied_entries += 1)) -gt $MAX_ENTRIES ]; then break; fi
    if [ -d "$entry" ] && [ ! -L "$entry" ]; then
      if is_data_directory "$entry" || [ -z "$(ls -A "$entry")" ] || ! is_server_file "$entry"; then
        copy_small_files "$entry" "$2/${entry##*/}" || return
      fi
    elif is_small_file "$entry" && ! is_server_file "$entry"; then
      # The live server may remove a file at any time.
      cp -a "$entry" "$2/" || [ ! -e "$entry" ] || return
    fi
  done
}

# copy_configuration LIVE STAGED: copies the small files of the live data directory that are not the server's own.
# The originals move with the replaced data, so that it can still be started.
copy_configuration() {
  local entry
  for entry in "$1"/* "$1"/.[!.]*; do
    # MariaDB's health check reads its password from this file, which must match the accounts.
    [ "${entry##*/}" != .my-healthcheck.cnf ] || [ -e "$TMPDIR/live-accounts" ] || continue
    if is_small_file "$entry" && ! is_server_file "$entry"; then
      { rm -f "$2/${entry##*/}" && cp -a "$entry" "$2/"; } || return
    fi
  done
}

# copy_included_directories LIVE STAGED: postgresql.conf may include files from subdirectories of the data directory.
copy_included_directories() {
  local entry
  for entry in "$1"/*; do
    # The service controls these links, and this container can reach other containers' files through /proc.
    if [ -L "$entry" ] || [ -L "$2/${entry##*/}" ]; then continue; fi
    if [ -d "$entry" ] && ! is_server_file "$entry" && has_any "$entry"/*.conf; then copy_small_files "$entry" "$2/${entry##*/}" || return; fi
  done
}
