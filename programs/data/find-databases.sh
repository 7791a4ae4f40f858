# Functions that recognize the files of databases. Source common.sh first.

# list_files DIRECTORY: prints "SIZE PATH" for each file.
list_files() { find "$1" -name '.skep_*' -prune -o -type f -exec stat -c '%s %n' {} + 2>/dev/null; }

# Filters the output of list_files, to avoid opening every file. The size of an intact SQLite file is a multiple of 512.
sqlite_candidates() { awk '$1 > 0 && ($1 % 512 == 0 || /\.(db|sqlite)3?$/) { sub(/^[0-9]+ /, ""); print }'; }

is_sqlite() { [ "$(head -c 15 "$1" 2>/dev/null | tr -d '\000')" = 'SQLite format 3' ]; }

report_database_file() { report databaseFiles "[{\"engine\":\"$1\",\"path\":$(json_string "${2#/data/}")}]"; }

# Reports one file for each database engine that has files below /data.
report_database_files() {
  local engine path
  list_files /data >"$TMPDIR/files"
  sqlite_candidates <"$TMPDIR/files" | head -n 5000 | while IFS= read -r path; do
    if is_sqlite "$path"; then
      report_database_file SQLite "$path"
      break
    fi
  done
  awk '
    function found(engine) { if (!seen[engine]++) { sub(/^[0-9]+ /, ""); print engine, $0 } }
    /\.(rdb|aof)$/ { found("Redis") }
    /\/WiredTiger\.wt$/ { found("MongoDB") }
    /\/global\/pg_control$/ { found("PostgreSQL") }
    /\/(ibdata1|mysql\.ibd)$/ { found("MySQL") }
    /\/MANIFEST-[0-9]+$/ { found("LevelDB/RocksDB") }
    /\/data\.mdb$/ { found("LMDB") }
    /\.mv\.db$/ { found("H2") }
    /\.duckdb$/ { found("DuckDB") }
    /\/segments_[0-9a-z]+$/ { found("Lucene") }
  ' "$TMPDIR/files" | while read -r engine path; do report_database_file "$engine" "$path"; done
}

# link_sqlite_files DIRECTORY LINKS: gives each SQLite file in DIRECTORY, with its WAL or rollback journal, a short name
# in LINKS, from where the controller downloads it. See src/providers/swarm/data/sqlite-check.ts.
link_sqlite_files() {
  local path suffix suffixes bytes count=0
  mkdir -p "$2" || return
  list_files "$1" | sqlite_candidates | while IFS= read -r path; do
    if ! is_sqlite "$path"; then
      case $path in *.sqlite | *.sqlite3) caveat "${path#"$1"/} was not checked: it has no SQLite header, so it is encrypted or damaged." ;; esac
      continue
    fi
    count=$((count + 1)) bytes=0 suffixes=
    for suffix in '' -wal -journal; do
      if [ ! -f "$path$suffix" ] || [ -L "$path$suffix" ]; then continue; fi
      ln "$path$suffix" "$2/$count$suffix" || exit
      bytes=$((bytes + $(stat -c %s "$path$suffix"))) suffixes="$suffixes,\"$suffix\""
    done
    printf '{"sqlite":%s,"link":"%s","suffixes":[%s],"bytes":%s}\n' "$(json_string "${path#"$1"/}")" "$2/$count" "${suffixes#,}" $bytes
  done
}
