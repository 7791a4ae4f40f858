-- The queries of undo-mysql.sh. Each section ends at an empty line. @system matches the databases that are not the user's.

-- long_names: databases whose name cannot take the suffix
SELECT schema_name FROM information_schema.schemata WHERE CHAR_LENGTH(CONCAT(schema_name, @mark)) > 64 AND schema_name NOT REGEXP @system;

-- replaced: the databases whose tables come back
SELECT schema_name FROM information_schema.schemata
WHERE RIGHT(schema_name, CHAR_LENGTH(@before)) = @before AND schema_name NOT IN (CONCAT('mysql', @before), CONCAT('skep', @before));

-- create_databases: the destinations of the current tables
SELECT CONCAT('CREATE DATABASE IF NOT EXISTS ', '`', REPLACE(CONCAT(schema_name, @mark), '`', '``'), '`',
  ' CHARACTER SET ', default_character_set_name, ' COLLATE ', default_collation_name, ';')
FROM information_schema.schemata WHERE schema_name NOT REGEXP @system;

-- disconnect: an open transaction would block the renaming, which would block all other clients
SELECT CONCAT('KILL ', id, ';') FROM information_schema.processlist
WHERE id <> CONNECTION_ID() AND command <> 'Daemon' AND command NOT LIKE 'Binlog%' AND user <> 'system user';

-- drop_definitions: triggers, events, views and routines
SELECT CONCAT('DROP TRIGGER IF EXISTS ', '`', REPLACE(trigger_schema, '`', '``'), '`', '.', '`', REPLACE(trigger_name, '`', '``'), '`', ';')
FROM information_schema.triggers WHERE trigger_schema NOT REGEXP @system;
SELECT CONCAT('DROP EVENT IF EXISTS ', '`', REPLACE(event_schema, '`', '``'), '`', '.', '`', REPLACE(event_name, '`', '``'), '`', ';')
FROM information_schema.events WHERE event_schema NOT REGEXP @system;
SELECT CONCAT('DROP VIEW IF EXISTS ', '`', REPLACE(table_schema, '`', '``'), '`', '.', '`', REPLACE(table_name, '`', '``'), '`', ';')
FROM information_schema.views WHERE table_schema NOT REGEXP @system;
SELECT CONCAT('DROP ', routine_type, ' IF EXISTS ', '`', REPLACE(routine_schema, '`', '``'), '`', '.', '`', REPLACE(routine_name, '`', '``'), '`', ';')
FROM information_schema.routines WHERE routine_schema NOT REGEXP @system;

-- renames: the clauses of RENAME TABLE
SELECT CONCAT('`', REPLACE(table_schema, '`', '``'), '`', '.', '`', REPLACE(table_name, '`', '``'), '`',
  ' TO ', '`', REPLACE(CONCAT(table_schema, @mark), '`', '``'), '`', '.', '`', REPLACE(table_name, '`', '``'), '`')
FROM information_schema.tables WHERE table_type <> 'VIEW' AND table_schema NOT REGEXP @system;
SELECT CONCAT('`', REPLACE(table_schema, '`', '``'), '`', '.', '`', REPLACE(table_name, '`', '``'), '`',
  ' TO ', '`', REPLACE(LEFT(table_schema, CHAR_LENGTH(table_schema) - CHAR_LENGTH(@before)), '`', '``'), '`', '.', '`', REPLACE(table_name, '`', '``'), '`')
FROM information_schema.tables WHERE table_type <> 'VIEW' AND RIGHT(table_schema, CHAR_LENGTH(@before)) = @before AND table_schema NOT IN (CONCAT('mysql', @before), CONCAT('skep', @before));

-- drop_empty: databases with either suffix that have no tables
SELECT CONCAT('DROP DATABASE ', '`', REPLACE(schema_name, '`', '``'), '`', ';') FROM information_schema.schemata
WHERE (RIGHT(schema_name, CHAR_LENGTH(@mark)) = @mark OR RIGHT(schema_name, CHAR_LENGTH(@before)) = @before)
  AND NOT EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = schema_name AND table_type <> 'VIEW');
