-- Prints one line for each table of the current database: "database.schema.table":rows
-- Tables that belong to an extension, such as the job log of pg_cron, are not the user's data.
SELECT format(
  'SELECT %L || count(*) FROM ONLY %I.%I', to_json(concat_ws('.', current_database(), nspname, relname))::text || ':', nspname, relname)
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE relkind = 'r' AND nspname NOT IN ('pg_catalog', 'information_schema')
  AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')
\gexec
