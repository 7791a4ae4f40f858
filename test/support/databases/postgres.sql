-- Objects that restores of skep 0.6 changed or failed on, and common ones. The init script has created shop.seeded.
CREATE ROLE readers;
CREATE ROLE app LOGIN PASSWORD 'first-password';
CREATE ROLE exporter LOGIN VALID UNTIL '2040-01-01';
GRANT readers TO app;
GRANT pg_monitor TO exporter;
ALTER ROLE app SET statement_timeout = '5s';
CREATE TABLESPACE fast LOCATION '/mnt/fast';
CREATE DATABASE "Läden ""2""";
CREATE DATABASE latin TEMPLATE template0 ENCODING 'LATIN1' LC_COLLATE 'C' LC_CTYPE 'C';
CREATE DATABASE orders_before_2020 TABLESPACE fast;
ALTER DATABASE orders_before_2020 SET default_transaction_read_only = on;
GRANT CONNECT ON DATABASE shop TO app;

\connect shop
CREATE EXTENSION pg_cron;
CREATE EXTENSION pg_trgm;
SELECT cron.schedule('leap day', '0 0 29 2 *', 'DELETE FROM orders');
DELETE FROM seeded WHERE id = 1;
CREATE SEQUENCE invoice_numbers START 5000;
CREATE TABLE orders (id serial PRIMARY KEY, invoice int DEFAULT nextval('invoice_numbers'), note text) TABLESPACE fast;
INSERT INTO orders (note) SELECT md5(i::text) FROM generate_series(1, 1000) i;
INSERT INTO orders (note) VALUES (E'\\connect shop\nALTER DATABASE shop OWNER TO app;\n\\.');
CREATE INDEX ON orders USING gin (note gin_trgm_ops);
GRANT SELECT ON orders TO readers;
ALTER TABLE orders ENABLE ROW LEVEL SECURITY;
CREATE POLICY all_rows ON orders TO readers USING (true);
CREATE TABLE events (day date) PARTITION BY RANGE (day);
CREATE TABLE events_2026 PARTITION OF events FOR VALUES FROM ('2026-01-01') TO ('2027-01-01');
INSERT INTO events VALUES ('2026-05-01'), ('2026-05-02');
CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM orders;
CREATE TABLE documents AS SELECT repeat('0123456789', 2000000) AS body;
SELECT lo_from_bytea(4242, '\x00ff0d0a');
CREATE FUNCTION open_shop() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
GRANT CONNECT ON DATABASE shop TO app;
ALTER DATABASE shop SET work_mem = '8MB';
CREATE ROLE temporary_role;
END $$;

\connect "Läden ""2"""
CREATE TABLE "Straße" AS SELECT 'Grüße' AS name;

\connect latin
SET client_encoding = 'UTF8';
CREATE TABLE "Straße" AS SELECT 'Grüße' AS name;

\connect template1
CREATE TABLE in_every_new_database (id int);
