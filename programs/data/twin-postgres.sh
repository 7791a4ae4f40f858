# The PostgreSQL steps of twin.sh.
# shellcheck disable=SC2034 # twin.sh reads the settings
. "${0%/*}/postgres-client.sh"

# A fast shutdown.
STOP_SIGNAL=INT
# No WAL archiving, no waiting for standbys, and no background workers (pg_cron, logical replication). The twin shares
# the node's memory with the live server, and a data directory that holds the certificates is still empty at first.
SAFE_OPTIONS='-c archive_mode=off -c synchronous_standby_names= -c max_worker_processes=0 -c autovacuum=off
  -c shared_buffers=128MB -c huge_pages=off -c ssl=off -c logging_collector=off -c log_destination=stderr'

entrypoint_options() { :; }

may_skip_init_scripts() { true; }

# -C must be the first argument.
print_data_directory() {
  { printf '%s\0' "$(tr '\0' '\n' <"$EXCHANGE/arguments" | head -n 1)" -C data_directory; tail_arguments; } | as_server xargs -0 env
}

tail_arguments() { xargs -0 sh -c '[ $# = 0 ] || printf "%s\0" "$@"' <"$EXCHANGE/arguments"; }

start() {
  local name
  for name in $(env | sed -n 's/^\(PG[A-Z]*\)=.*/\1/p'); do [ "$name" = PGDATA ] || unset "$name"; done
  PGUSER=${POSTGRES_USER:-$(cat "${POSTGRES_USER_FILE:-/dev/null}")}
  # These take precedence over the settings of roles and databases in the dump.
  PGOPTIONS='-c lc_messages=C -c statement_timeout=0 -c default_transaction_read_only=off -c synchronous_commit=off -c log_statement=none -c role=none'
  export PGUSER="${PGUSER:-postgres}" PGOPTIONS PGHOST="$EXCHANGE" PGPORT=5432
  echo 'local all all trust' >"$EXCHANGE/pg_hba.conf"
  start_server -c listen_addresses= -c port=5432 -c "unix_socket_directories=$EXCHANGE" -c "hba_file=$EXCHANGE/pg_hba.conf"
  # A login trigger in the dump would fire for the connections that count the rows.
  [ -z "$(echo "SELECT 1 FROM pg_settings WHERE name = 'event_triggers'" | query)" ] || PGOPTIONS="$PGOPTIONS -c event_triggers=off"
  must 'read the initial accounts' export_accounts <"$EXCHANGE/postgres-accounts.sql" >"$EXCHANGE/initial-accounts"
  must 'read the initial accounts' query >"$EXCHANGE/initial-passwords" <<'SQL'
SELECT format('SELECT %L WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = %L) \gexec', format('CREATE ROLE %I SUPERUSER LOGIN', rolname), rolname)
FROM pg_authid WHERE oid = 10;
SELECT format('ALTER ROLE %I PASSWORD %L;', rolname, rolpassword) FROM pg_authid WHERE oid = 10 AND rolpassword IS NOT NULL;
SQL
  must 'remove the initial databases' query <"$EXCHANGE/postgres-reset.sql"
  must 'rename the bootstrap superuser' adopt_bootstrap_name
  must 'create the tablespace directories' create_tablespace_directories
}

# Since PostgreSQL 16, only the bootstrap superuser can be the grantor of a role without holding it, so the dump's first
# grantor is the bootstrap superuser of its server. A dump of another service may have a different one.
# Memberships without an INHERIT option are from an older server, where any role could be the grantor.
adopt_bootstrap_name() {
  local grantor
  grantor=$(sed -n 's/^GRANT .* TO .* WITH .*INHERIT .* GRANTED BY \(.*\);$/\1/p' "$EXCHANGE/head" | head -n 1)
  [ -n "$grantor" ] || return 0
  PGUSER=$(echo "UPDATE pg_authid SET rolname = (parse_ident(:'grantor'))[1] WHERE oid = 10 RETURNING rolname" | query --set "grantor=$grantor")
}

create_tablespace_directories() {
  local location
  sed -n "s/^CREATE TABLESPACE .* LOCATION '\(\/.*\)';\$/\1/p" "$EXCHANGE/head" | sed "s/''/'/g" | while IFS= read -r location; do
    mkdir -p "$location" && chown "${server_user:?}" "$location" || return
  done
}

# Whether the dump is from before PostgreSQL 16 and names grantors, which a newer server rejects.
has_outdated_grantors() {
  grep -a '^GRANT .* TO .* GRANTED BY .*;$' "$EXCHANGE/head" | grep -aqv ' WITH .*INHERIT ' &&
    [ "$(echo 'SHOW server_version_num' | query)" -ge 160000 ]
}

# Omits the grantors of roles, as the pg_dumpall of the newer version does. The databases pass through unchanged.
without_grantors() {
  local line
  while IFS= read -r line; do
    case $line in 'GRANT '*' TO '*' GRANTED BY '*';') line="${line% GRANTED BY *};" ;; esac
    printf '%s\n' "$line"
    case $line in '\connect '*) break ;; esac
  done
  cat
}

load_dump() { if has_outdated_grantors; then without_grantors | run_dump; else run_dump; fi; }

# TimescaleDB requires this setting while its catalog is loaded. A server without the extension ignores it.
run_dump() {
  PGOPTIONS="$PGOPTIONS -c timescaledb.restoring=on" LANGUAGE=C \
    psql --no-psqlrc --no-password --quiet --set VERBOSITY=terse --dbname=postgres --file=-
}

# The bootstrap superuser is the only object of a dump that a new server already has.
unexpected_errors() {
  grep -aE '^psql:[^ ]* (ERROR|FATAL|PANIC|error):' | grep -avF "ERROR:  role \"$PGUSER\" already exists" | sed 's/^psql:<stdin>:/line /'
}

# Errors that are not the dump's fault: a lost connection, a full disk, or a lack of memory.
FATAL_LOAD_ERRORS='(FATAL|PANIC):|No space left on device|ERROR:  out of (shared )?memory'

analyze() {
  must 'list the databases' list_databases >"$EXCHANGE/databases"
  echo ANALYZE >"$EXCHANGE/analyze.sql"
  must 'analyze the tables' in_each_database <"$EXCHANGE/analyze.sql"
}

count() {
  must 'count the rows' count_rows <"$EXCHANGE/postgres-count.sql" >"$EXCHANGE/rows"
  {
    echo "SELECT pg_tablespace_location(oid) FROM pg_tablespace WHERE pg_tablespace_location(oid) LIKE '/%'" | must 'list the tablespaces' query &&
      { readlink "$(cat "$EXCHANGE/data-directory")/pg_wal" || true; }
  } >"$EXCHANGE/directories" || exit
  archives=$(echo "SELECT 1 FROM pg_file_settings WHERE name = 'archive_mode' AND setting <> 'off'" | query)
}

list_available_extensions() {
  echo 'SELECT name FROM pg_available_extensions' | must 'list the extensions' query >"$EXCHANGE/extensions" || exit
}

apply_accounts() { must 'carry over the accounts' query --set VERBOSITY=terse <"$EXCHANGE/accounts" >/dev/null; }

stop() {
  stop_server
  if [ -n "$archives" ] || grep -aqiE 'archive.mode=.?(on|always|true|yes|1)' "$EXCHANGE/arguments"; then
    # A new server numbers its WAL files from 1, and would overwrite or collide with those in the archive. Numbering
    # from the current minute leaves 4 GB of WAL per minute to the previous server.
    must 'advance the WAL position' as_server pg_resetwal -l "$(printf '00000001%08X00000000' $(($(date +%s) / 60)))" \
      "$(cat "$EXCHANGE/data-directory")" >/dev/null
  fi
}
