-- Exchanges the names in one transaction. A database without a replaced counterpart stays: the user may have dropped that.
BEGIN;
SELECT format('ALTER DATABASE %I RENAME TO %I', datname, datname || :'mark')
FROM pg_database WHERE datname || :'before' IN (SELECT datname FROM pg_database) \gexec
SELECT format('ALTER DATABASE %I RENAME TO %I', datname, left(datname, -length(:'before')))
FROM pg_database WHERE right(datname, length(:'before')) = :'before' \gexec
COMMIT;
