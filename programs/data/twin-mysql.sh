# The MySQL and MariaDB steps of twin.sh.
# shellcheck disable=SC2034 # twin.sh reads the settings
. "${0%/*}/mysql-client.sh"

STOP_SIGNAL=TERM
# No binary log, no replication and no events.
SAFE_OPTIONS='--skip-log-bin --loose-skip-slave-start --loose-skip-replica-start --loose-wsrep-on=OFF --event-scheduler=OFF
  --read-only=OFF --loose-super-read-only=OFF --loose-require-secure-transport=OFF'

# entrypoint_options ARGS...: MariaDB does not start without its certificates, and a data directory that holds them is
# still empty at first. Otherwise TLS stays on, because the entrypoint's client may require it.
entrypoint_options() {
  { my_print_defaults --mysqld 2>/dev/null; printf '%s\n' "$@"; } | sed -nE 's/^--ssl[-_](ca|cert|key)=(.)/\2/p' |
    while IFS= read -r file; do [ -e "$file" ] || echo --loose-skip-ssl; done
}

# MariaDB's entrypoint sets a hashed root password after the init scripts. Until then, root has no password.
may_skip_init_scripts() { [ -z "${MARIADB_ROOT_PASSWORD_HASH-}${MARIADB_ROOT_PASSWORD_HASH_FILE-}" ]; }

print_data_directory() { run_server --verbose --help | sed -n 's/^datadir  *//p' | grep /; }

sql() { query --execute="$1"; }

start() {
  local app_user tablespaces=
  unset MYSQL_HOST MARIADB_HOST
  # The dump replaces the account tables, but the server keeps using the accounts that it read at startup.
  options=--no-defaults user=skep_restore socket=$EXCHANGE/mysql.sock flavor=mysql
  case $("$mysql" --version) in *MariaDB*) flavor=mariadb options="$options --skip-ssl" ;; esac
  MYSQL_PWD="Aa1-$(od -An -N12 -tx1 /dev/urandom | tr -d ' ')"
  export MYSQL_PWD
  printf '%s\n' "CREATE USER IF NOT EXISTS $user@localhost IDENTIFIED BY '$MYSQL_PWD';" \
    "GRANT ALL ON *.* TO $user@localhost WITH GRANT OPTION;" >"$EXCHANGE/init.sql"
  # Under a dump's LOCK TABLES, MariaDB refuses to fill a table that has a sequence as a default. The twin has no other
  # clients, so the locks are not needed: without the privilege, these statements fail and the load continues.
  [ $flavor = mysql ] || echo "REVOKE LOCK TABLES ON *.* FROM $user@localhost;" >>"$EXCHANGE/init.sql"
  start_own_server
  must 'read the initial accounts' export_accounts >"$EXCHANGE/initial-accounts"
  app_user=${MARIADB_USER:-${MYSQL_USER:-$(cat "${MARIADB_USER_FILE:-${MYSQL_USER_FILE:-/dev/null}}")}}
  must 'read the initial accounts' print_passwords "$app_user" >"$EXCHANGE/initial-passwords"
  must 'remove the initial databases' run_generated "SELECT CONCAT('DROP DATABASE ', $(identifier schema_name), ';') FROM ($USER_DATABASES) d"
  [ $flavor = mariadb ] || tablespaces=$(tablespaces_table)
  [ -z "$tablespaces" ] || must 'remove the initial tablespaces' run_generated \
    "SELECT CONCAT('DROP TABLESPACE ', $(identifier name), ';') FROM $tablespaces WHERE space_type = 'General' AND name <> 'mysql'"
}

start_own_server() {
  start_server --skip-networking --loose-skip-ssl "--socket=$socket" "--init-file=$EXCHANGE/init.sql"
  # SET PERSIST takes precedence over the command line. The twin shares the node's memory with the live server.
  must 'configure the server' sql 'SET GLOBAL event_scheduler = OFF, GLOBAL read_only = OFF, GLOBAL max_allowed_packet = 1073741824,
    GLOBAL general_log = OFF, GLOBAL slow_query_log = OFF, GLOBAL autocommit = ON /*!50708 , GLOBAL max_execution_time = 0 */ /*M!100101 , GLOBAL max_statement_time = 0 */'
  must 'configure the server' run_generated "SELECT 'SET GLOBAL innodb_buffer_pool_size = 1073741824;' FROM dual WHERE @@innodb_buffer_pool_size > 1073741824"
}

# run_generated QUERY: runs the statements that the query returns.
run_generated() {
  sql "$1" >"$EXCHANGE/generated.sql" && query --init-command='SET foreign_key_checks = 0' <"$EXCHANGE/generated.sql"
}

# Prints SQL that sets the passwords of the accounts that the entrypoint creates from the service's environment.
print_passwords() {
  local accounts where
  accounts="user IN ('root', 'healthcheck') OR HEX(user) = '$(printf %s "$1" | od -An -v -tx1 | tr -d ' \n' | tr a-f A-F)'"
  where="' WHERE HEX(user) = ''', HEX(user), ''' AND HEX(host) = ''', HEX(host), ''';'"
  if [ "$flavor" = mariadb ]; then
    sql "SELECT CONCAT('UPDATE global_priv SET priv = JSON_SET(priv, ''\$.plugin'', ', QUOTE(plugin),
      ', ''\$.authentication_string'', ', QUOTE(authentication_string), ')', $where) FROM mysql.user WHERE user <> '' AND ($accounts)"
  else
    sql "SELECT CONCAT('UPDATE user SET plugin = ', QUOTE(plugin), ', authentication_string = x''', HEX(authentication_string), '''',
      $where) FROM mysql.user WHERE user <> '' AND ($accounts)"
  fi
}

# --force leaves the decision about errors to unexpected_errors. --comments keeps the comments in stored programs.
load_dump() { run "$mysql" --batch --binary-mode --comments --force; }

# skep 0.6 dumped directories such as lost+found, which MariaDB lists as empty databases but cannot create.
# Error 1044 can only be a LOCK TABLES statement, because the account has every other privilege.
unexpected_errors() {
  grep -a '^ERROR' | grep -avE "^ERROR (1102|1049) .* '#mysql50#" |
    if [ "$flavor" = mariadb ]; then grep -avE "^ERROR 1044 .* user '$user'@'localhost' to database"; else cat; fi
}

# Errors that are not the dump's fault: a lost connection, a full disk, or a lack of memory.
FATAL_LOAD_ERRORS='^ERROR (20[0-9][0-9]|1021|1037|1041|1053|1114) |No space left|error 28 '

analyze() {
  must 'list the databases' list_databases >"$EXCHANGE/databases"
  must 'analyze the tables' for_each_table "'ANALYZE TABLE '" >/dev/null
}

count() {
  must 'count the rows' count_rows >"$EXCHANGE/rows"
  must 'list the storage directories' print_directories >"$EXCHANGE/directories"
  # The twin would have added a master key to its scratch copy of the keyring.
  [ "$flavor" = mariadb ] || [ -z "$(encrypted_tables)" ] ||
    fail 'the dump has encrypted tables, whose new key cannot be added to the keyring of the service. Load the dump manually with "restic dump"'
}

encrypted_tables() {
  sql "SELECT 1 FROM information_schema.tables WHERE create_options REGEXP 'ENCRYPTION=.Y'
    /*!80013 UNION SELECT 1 FROM information_schema.innodb_tablespaces WHERE encryption = 'Y' */"
}

# The directories outside the data directory that hold logs, tablespaces, or tables with a DATA DIRECTORY clause.
print_directories() {
  local files
  if [ "$flavor" = mariadb ]; then
    # Before 10.6, the paths are in a table of their own.
    files='SELECT path FROM information_schema.innodb_sys_datafiles'
    [ -n "$(table_with information_schema innodb_sys_datafiles path)" ] || files='SELECT filename FROM information_schema.innodb_sys_tablespaces'
  else
    # MySQL scans innodb_directories at startup, and fails on a tablespace that is left over from the replaced data.
    files="SELECT file_name FROM information_schema.files; /*!80004 SELECT REPLACE(CONCAT(@@innodb_directories, '/'), CHAR(59), CONCAT('/', CHAR(10))) */"
  fi
  sql "SELECT CONCAT(@@innodb_log_group_home_dir, '/') /*M!100520 UNION SELECT CONCAT(@@aria_log_dir_path, '/') */; $files" >"$EXCHANGE/files" &&
    find "$(cat "$EXCHANGE/data-directory")" -mindepth 2 -type l -exec readlink {} + >>"$EXCHANGE/files" &&
    sed -n 's|^\(/.*\)/[^/]*$|\1|p' "$EXCHANGE/files"
}

apply_accounts() {
  # The error for a statement may quote a password hash.
  query --binary-mode mysql <"$EXCHANGE/accounts" 2>"$EXCHANGE/step.log" ||
    fail "could not carry over the accounts: $(first_error "$EXCHANGE/step.log" | sed 's/ near .*//')"
}

stop() {
  local table=mysql.user
  # Since MariaDB 10.4, mysql.user is a view.
  [ -z "$(table_with mysql global_priv priv)" ] || table=mysql.global_priv
  must 'remove the temporary account' sql "DELETE FROM $table WHERE user = '$user'"
  [ -z "$(table_with mysql global_grants priv)" ] || must 'remove the temporary account' sql "DELETE FROM mysql.global_grants WHERE user = '$user'"
  stop_server
}
