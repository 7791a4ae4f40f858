# The client commands of MySQL and MariaDB. They run in the database's image: in a task (database-task.sh) or in the twin.

# Excludes the server's own schemas, the databases left by restores of skep 0.6, and directories such as lost+found,
# which MariaDB lists as databases.
USER_DATABASES="SELECT schema_name FROM information_schema.schemata
  WHERE schema_name NOT IN ('mysql', 'information_schema', 'performance_schema', 'sys')
  AND schema_name NOT REGEXP '^#mysql50#|(_before_[0-9]{8}_[0-9]{6}|_skep_new)\$'"

mysql=$(command -v mariadb || command -v mysql)
mysqldump=$(command -v mariadb-dump || command -v mysqldump)
user=root socket='' options=''

# run PROGRAM ARGS...: runs a client with the connection options. The twin sets $options.
run() {
  local program="$1"
  shift
  # shellcheck disable=SC2086 # one argument per option
  "$program" $options --user="$user" ${socket:+"--socket=$socket"} \
    --default-character-set=utf8mb4 --max-allowed-packet=1G "$@"
}

# query ARGS...: runs the SQL on standard input, and prints bare values.
query() { run "$mysql" --batch --skip-column-names --raw "$@"; }

# Logs in as root. If the service's environment does not contain root's password, logs in as MYSQL_USER.
connect() {
  local path error
  for path in $SKEP_SOCKETS; do
    case $path in *mysqlx*) ;; *) [ ! -S "$path" ] || socket=$path ;; esac
  done
  export MYSQL_PWD="$SKEP_ROOT_PASSWORD"
  error=$(query --execute='DO 1' 2>&1) && return
  if [ -z "$SKEP_ROOT_PASSWORD" ] && [ -n "$SKEP_USER" ]; then
    user=$SKEP_USER MYSQL_PWD=$SKEP_PASSWORD
    error=$(query --execute='DO 1' 2>&1) && return
  fi
  case $error in
    *'ERROR 1045'* | *'ERROR 1698'*)
      echo "ERROR: the database denied access to $user. Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE on the service" \
        "to root's current password, or back up its files with the label skep.backup=stop" ;;
    *) echo "$error" ;;
  esac >&2
  return 1
}

# Whether the client can read all databases and accounts.
is_superuser() { [ "$user" = root ]; }

list_databases() { query --execute="$USER_DATABASES"; }

# identifier EXPRESSION: prints an SQL expression that quotes the value as an identifier.
identifier() { echo "CONCAT('\`', REPLACE($1, '\`', '\`\`'), '\`')"; }

# table_with SCHEMA PATTERN COLUMN: prints the first system table that matches and has the column, which differs by version.
table_with() {
  query --execute="SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.columns
    WHERE table_schema = '$1' AND UPPER(table_name) LIKE UPPER('$2') AND UPPER(column_name) = UPPER('$3') ORDER BY 1 LIMIT 1"
}

# Prints the table that lists MySQL's general tablespaces. It was renamed in 8.0, and 5.6 has none.
tablespaces_table() { table_with information_schema 'innodb%tablespaces' space_type; }

# for_each_table PARTS: runs one statement for each of the user's tables, concatenated from the SQL expressions PARTS.
for_each_table() {
  local statements
  statements=$(query --execute="SELECT CONCAT($1, $(identifier table_schema), '.', $(identifier table_name), ';') FROM information_schema.tables
    WHERE table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') AND engine NOT IN ('FEDERATED', 'SPIDER', 'CONNECT') AND table_schema IN ($USER_DATABASES)") &&
    printf '%s\n' "$statements" | query
}

# Prints one line for each table: "database.table":rows
count_rows() {
  for_each_table "'SELECT CONCAT(CONVERT(x''', HEX(JSON_QUOTE(CONCAT(table_schema, '.', table_name))), ''' USING utf8mb4), '':'', COUNT(*)) FROM '"
}

query_data_directory() { query --execute='SELECT @@datadir'; }

dump_supports() { "$mysqldump" --help | grep -q -e "$1"; }

# Prints the option that includes the history of MariaDB's system-versioned tables, if the dump can contain it.
history_option() {
  local tables
  dump_supports --dump-history || return 0
  tables=$(query --execute="SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.columns
    WHERE generation_expression = 'ROW START' AND data_type = 'bigint' LIMIT 1") || return
  if [ -z "$tables" ]; then
    echo --dump-history
  else
    echo "caveat: The backup has no history of system-versioned tables, because mariadb-dump cannot dump the" \
      "transaction-precise history of $tables. To include the history, use the label skep.backup=stop." >&2
  fi
}

# mysqldump refers to InnoDB's general tablespaces, but does not create them.
dump_tablespaces() {
  local table
  table=$(tablespaces_table) || return
  [ -z "$table" ] || query --execute="SELECT CONCAT('CREATE TABLESPACE \`', REPLACE(name, '\`', '\`\`'), '\` ADD DATAFILE ',
      QUOTE(TRIM(LEADING './' FROM file_name)), IF(zip_page_size, CONCAT(' FILE_BLOCK_SIZE = ', zip_page_size), ''), ';')
    FROM $table JOIN information_schema.files ON file_id = space
    WHERE space_type = 'General' AND name <> 'mysql'"
}

dump() {
  local names history
  names=$(list_databases) && history=$(history_option) || return
  set -- "$@" --single-transaction --routines --events --triggers --comments ${history:+"$history"}
  if is_superuser; then
    ! dump_supports --set-gtid-purged || dump_tablespaces || return
    set -- "$@" --databases mysql
  elif [ -z "$names" ]; then
    echo "ERROR: $user has access to no database. Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE on the service to root's password" >&2
    return 1
  else
    echo "caveat: The backup contains no accounts, and only the databases that $user can read, because root's password is" \
      "random or hashed. For a full backup, set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE to that password instead." >&2
    # Tablespaces and GTIDs require global privileges.
    ! dump_supports --set-gtid-purged || set -- "$@" --set-gtid-purged=OFF
    set -- "$@" --no-tablespaces --databases
  fi
  set -f
  IFS='
'
  # shellcheck disable=SC2086 # one argument per line
  run "$mysqldump" "$@" $names
}

# Prints SQL that gives another server these accounts, with their passwords and privileges.
export_accounts() {
  local tables
  tables=$(query --execute="SELECT table_name FROM information_schema.tables
    WHERE table_schema = 'mysql' AND table_type = 'BASE TABLE' AND table_name IN ('user', 'global_priv', 'global_grants', 'db',
      'tables_priv', 'columns_priv', 'procs_priv', 'proxies_priv', 'roles_mapping', 'role_edges', 'default_roles')") || return
  ! dump_supports --set-gtid-purged || set -- --set-gtid-purged=OFF
  # shellcheck disable=SC2086 # one argument per table
  run "$mysqldump" "$@" --no-create-info --replace --complete-insert --hex-blob --skip-lock-tables --skip-add-locks \
    --skip-disable-keys --skip-triggers --no-tablespaces mysql $tables
}
