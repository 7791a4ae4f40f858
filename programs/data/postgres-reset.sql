-- Removes all that the image's entrypoint and the init scripts created in the twin. The dump has its own copy.

CREATE DATABASE skep_reset TEMPLATE template0;
\connect skep_reset
UPDATE pg_database SET datistemplate = false WHERE datname <> 'template0';
SELECT format('DROP DATABASE %I', datname) FROM pg_database WHERE datname NOT IN ('template0', 'skep_reset') \gexec
SELECT format('DROP TABLESPACE %I', spcname) FROM pg_tablespace WHERE spcname !~ '^pg_' \gexec
SELECT format('DROP OWNED BY %I', rolname) FROM pg_roles WHERE rolname !~ '^pg_' AND oid <> 10 \gexec
SELECT format('DROP ROLE %I', rolname) FROM pg_roles WHERE rolname !~ '^pg_' AND oid <> 10 \gexec
ALTER ROLE CURRENT_USER RESET ALL;

-- A dump expects these two databases, as initdb creates them.
CREATE DATABASE template1 TEMPLATE template0 IS_TEMPLATE true;
REVOKE CREATE, TEMPORARY ON DATABASE template1 FROM PUBLIC;
COMMENT ON DATABASE template1 IS 'default template for new databases';
CREATE DATABASE postgres TEMPLATE template0;
COMMENT ON DATABASE postgres IS 'default administrative connection database';
\connect postgres
DROP DATABASE skep_reset;
