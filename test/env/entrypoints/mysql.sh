#!/usr/bin/env bash
# Starts MySQL or MariaDB in the same steps as the official images. It implements only the settings that the tests use.
set -euo pipefail
shopt -s nullglob

server=mysqld client=mysql
! command -v mariadbd >/dev/null || server=mariadbd client=mariadb
[[ $1 != -* ]] || set -- "$server" "$@"
[ "$1" = "$server" ] || exec "$@"
[ -z "${MYSQL_ROOT_PASSWORD_FILE-}" ] || MYSQL_ROOT_PASSWORD=$(<"$MYSQL_ROOT_PASSWORD_FILE")
[ -z "${MYSQL_RANDOM_ROOT_PASSWORD-}" ] || MYSQL_ROOT_PASSWORD=$(openssl rand -hex 16)
export MYSQL_ROOT_PASSWORD=${MARIADB_ROOT_PASSWORD:-$MYSQL_ROOT_PASSWORD}
unset MYSQL_ROOT_PASSWORD_FILE
if [ "$(id -u)" = 0 ]; then
  chown -R mysql /var/lib/mysql
  exec gosu mysql "$0" "$@"
fi
if [ ! -d /var/lib/mysql/mysql ]; then
  if [ "$server" = mysqld ]; then
    "$@" --initialize-insecure
  else
    mariadb-install-db --auth-root-authentication-method=normal --skip-test-db --cross-bootstrap "${@:2}"
  fi
  "$@" --skip-networking --socket=/tmp/init.sock &
  sql() { "$client" --user=root --socket=/tmp/init.sock "$@"; }
  until sql --execute='SELECT 1' &>/dev/null; do kill -0 $!; sleep 0.2; done
  account=
  [ -z "${MYSQL_USER-}" ] || account="CREATE USER $MYSQL_USER IDENTIFIED BY '$MYSQL_PASSWORD'; GRANT ALL ON $MYSQL_DATABASE.* TO $MYSQL_USER;"
  # mariadb-install-db creates root accounts without a password for the loopback addresses, which would match before root@'%'.
  sql <<SQL
DROP USER IF EXISTS root@'127.0.0.1', root@'::1';
CREATE USER root@'%' IDENTIFIED BY '$MYSQL_ROOT_PASSWORD';
GRANT ALL ON *.* TO root@'%' WITH GRANT OPTION;
${MYSQL_DATABASE:+CREATE DATABASE $MYSQL_DATABASE;}
$account
ALTER USER root@localhost IDENTIFIED BY '$MYSQL_ROOT_PASSWORD';
SQL
  for file in /docker-entrypoint-initdb.d/*.sql; do
    echo "$0: running $file"
    MYSQL_PWD=$MYSQL_ROOT_PASSWORD sql ${MYSQL_DATABASE:+"$MYSQL_DATABASE"} <"$file"
  done
  kill $!
  wait $!
fi
exec "$@"
