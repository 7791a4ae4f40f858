-- Prints one line for each replication slot and each subscription. A dump has no slots, and its subscriptions are disabled.
-- PostgreSQL 9 has neither temporary slots nor subscriptions.
SELECT 'slot ' || slot_name FROM pg_replication_slots s WHERE to_jsonb(s) ->> 'temporary' IS DISTINCT FROM 'true' ORDER BY 1;
SELECT $$SELECT format('subscription %s.%s', datname, subname) FROM pg_subscription JOIN pg_database d ON d.oid = subdbid ORDER BY 1$$
WHERE to_regclass('pg_catalog.pg_subscription') IS NOT NULL
\gexec
