# PostgreSQL's client commands. They run in the database's image: in a task (database-task.sh) or in the twin.

# Restores by skep 0.6 left databases with these suffixes. A user's "orders_before_2020" does not match.
REPLACED='_before_[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]_[0-9][0-9][0-9][0-9][0-9][0-9]' STAGED=_skep_new

connect() {
  local socket
  export PGUSER="${SKEP_USER:-postgres}" PGPASSWORD="$SKEP_PASSWORD"
  for socket in $SKEP_SOCKETS; do
    case $socket in */.s.PGSQL.*) [ ! -S "$socket" ] || export PGHOST="${socket%/*}" PGPORT="${socket##*.}" ;; esac
  done
}

# query ARGS...: runs the SQL on standard input, and prints bare values.
query() {
  PGDATABASE=${PGDATABASE:-template1} PGCLIENTENCODING=UTF8 \
    psql --no-psqlrc --no-password --quiet --no-align --tuples-only --set ON_ERROR_STOP=1 "$@"
}

dump() {
  ! pg_dumpall --help | grep -q exclude-database || set -- "--exclude-database=*$REPLACED" "--exclude-database=*$STAGED"
  exec pg_dumpall --no-password "$@"
}

list_databases() {
  echo "SELECT datname FROM pg_database WHERE datname !~ '^template[01]\$|($REPLACED|$STAGED)\$' AND datconnlimit <> -2" | query
}

# in_each_database: runs the SQL on standard input in every database.
in_each_database() {
  local sql names
  sql=$(cat) && names=$(list_databases) || return
  printf '%s\n' "$names" | while IFS= read -r name; do
    [ -z "$name" ] || printf '%s\n' "$sql" | PGDATABASE=$name query || exit
  done
}

# Standard input is postgres-count.sql.
count_rows() { in_each_database; }

# Prints "EXTENSION DATABASE" for each installed extension. A dump also covers template1.
list_extensions() {
  local sql="SELECT extname || ' ' || current_database() FROM pg_extension"
  echo "$sql" | query && echo "$sql" | in_each_database
}

query_data_directory() { echo 'SHOW data_directory' | query; }

# Prints SQL that recreates the accounts. Standard input is postgres-accounts.sql.
export_accounts() { query; }

# Whether the client can read all databases and accounts.
is_superuser() { true; }
