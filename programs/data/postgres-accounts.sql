-- Prints a psql script that gives another server these roles, with their passwords, attributes and memberships.
-- "pg_dumpall --roles-only" would fail on roles that exist, and on grantors that differ between the two servers.

SELECT format('SELECT %L WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = %L) \gexec', format('CREATE ROLE %I', rolname), rolname)
FROM pg_authid WHERE rolname !~ '^pg_';

-- ALTER ROLE cannot remove an expiry date. The bootstrap superuser (OID 10) must remain a superuser.
SELECT format(
  'UPDATE pg_authid SET rolsuper = %L OR oid = 10, rolinherit = %L, rolcreaterole = %L, rolcreatedb = %L, rolcanlogin = %L, '
  'rolreplication = %L, rolbypassrls = %L, rolconnlimit = %L, rolpassword = %L, rolvaliduntil = %L WHERE rolname = %L;',
  rolsuper, rolinherit, rolcreaterole, rolcreatedb, rolcanlogin,
  rolreplication, rolbypassrls, rolconnlimit, rolpassword, to_json(rolvaliduntil) #>> '{}', rolname)
FROM pg_authid WHERE rolname !~ '^pg_';

-- PostgreSQL 16 added inherit_option and set_option.
SELECT format(
  'SELECT %L WHERE NOT EXISTS (SELECT FROM pg_auth_members WHERE roleid = %L::regrole AND member = %L::regrole) \gexec',
  format('GRANT %s TO %s %s', roleid::regrole, member::regrole, CASE
    WHEN to_jsonb(m) ? 'set_option' THEN
      format('WITH ADMIN %s, INHERIT %s, SET %s', admin_option::text, to_jsonb(m) ->> 'inherit_option', to_jsonb(m) ->> 'set_option')
    WHEN admin_option THEN 'WITH ADMIN OPTION'
  END),
  roleid::regrole, member::regrole)
FROM pg_auth_members m;

-- ALTER ROLE ... SET, and ALTER ROLE ALL SET, whose role is printed as "-".
SELECT format(
  'DELETE FROM pg_db_role_setting WHERE setdatabase = 0 AND setrole = %1$L::regrole; '
  'INSERT INTO pg_db_role_setting VALUES (0, %1$L::regrole, %2$L);',
  setrole::regrole, setconfig)
FROM pg_db_role_setting WHERE setdatabase = 0;
