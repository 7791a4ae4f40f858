import { isOwn } from './mysql.ts';
import { STAGED } from './own-names.ts';

/**
 * Queries that print statements, or parts of one. `@mark` is what databases have after their names that are put aside, `@new` what those
 * have whose tables come in their place.
 */

const endsWith = (schema: string, end: string): string => `RIGHT(${schema}, CHAR_LENGTH(${end})) = ${end}`;
const isNew = (schema: string): string =>
  `${endsWith(schema, '@new')} AND ${schema} NOT IN (CONCAT('mysql', @new), CONCAT('skep', @new))`;

const quoted = (...parts: readonly string[]): string =>
  `'\`', REPLACE(CONCAT(${parts.join(', ')}), '\`', '\`\`'), '\`'`;
const move = (to: string, which: string): string =>
  `SELECT CONCAT(${quoted('table_schema')}, '.', ${quoted('table_name')}, ' TO ', ${quoted(to)}, '.', ${quoted('table_name')})
  FROM information_schema.tables WHERE table_type <> 'VIEW' AND ${which};`;
const drop = (kind: string, of: string, view: string): string =>
  `SELECT CONCAT('DROP ', ${kind}, ' IF EXISTS ', ${quoted(`${of}_schema`)}, '.', ${quoted(`${of}_name`)}, ';') FROM information_schema.${view}
  WHERE ${isOwn(`${of}_schema`)};`;
const dropDatabases = (which: string): string =>
  `SELECT CONCAT('DROP DATABASE ', ${quoted('schema_name')}, ';') FROM information_schema.schemata WHERE ${which};`;

/** Accounts and their rights. A version has some of them, and they may have other columns in another one. */
const ACCOUNTS = [
  'global_priv',
  'user',
  'db',
  'tables_priv',
  'columns_priv',
  'procs_priv',
  'roles_mapping',
  'role_edges',
  'default_roles',
  'global_grants',
];

export const MYSQL_QUERIES = {
  /** Names that become too long. */
  long: `SELECT schema_name FROM information_schema.schemata WHERE CHAR_LENGTH(CONCAT(schema_name, @mark)) > 64 AND ${isOwn('schema_name')};`,
  /** Those whose tables would come. */
  coming: `SELECT schema_name FROM information_schema.schemata WHERE ${isNew('schema_name')};`,
  places: `SELECT CONCAT('CREATE DATABASE IF NOT EXISTS ', ${quoted('schema_name', '@mark')}, ' CHARACTER SET ', default_character_set_name, ' COLLATE ', default_collation_name, ';')
  FROM information_schema.schemata WHERE ${isOwn('schema_name')};`,
  /** A program that waits within a transaction would hold up the change, and the change all others. */
  close: `SELECT CONCAT('KILL ', id, ';') FROM information_schema.processlist
  WHERE id <> CONNECTION_ID() AND command <> 'Daemon' AND command NOT LIKE 'Binlog%' AND user <> 'system user';`,
  bare: [
    drop("'TRIGGER'", 'trigger', 'triggers'),
    drop("'EVENT'", 'event', 'events'),
    drop("'VIEW'", 'table', 'views'),
    drop('routine_type', 'routine', 'routines'),
  ].join('\n'),
  moves: `${move('table_schema, @mark', isOwn('table_schema'))}\n${move('LEFT(table_schema, CHAR_LENGTH(table_schema) - CHAR_LENGTH(@new))', isNew('table_schema'))}`,
  /** Only those that are missing. */
  accounts: `SET SESSION group_concat_max_len = 1000000;
SELECT CONCAT('INSERT IGNORE INTO mysql.', table_name, ' (', GROUP_CONCAT('\`', column_name, '\`'), ') SELECT ', GROUP_CONCAT('\`', column_name, '\`'), ' FROM mysql${STAGED}.', table_name, ';')
  FROM information_schema.columns kept JOIN information_schema.columns own USING (table_name, column_name) JOIN information_schema.tables t USING (table_name)
  WHERE kept.table_schema = 'mysql${STAGED}' AND own.table_schema = 'mysql' AND t.table_schema = 'mysql' AND t.table_type = 'BASE TABLE'
  AND table_name IN (${ACCOUNTS.map((table) => `'${table}'`).join(', ')}) GROUP BY table_name;
SELECT 'FLUSH PRIVILEGES;';`,
  staged: dropDatabases(endsWith('schema_name', `'${STAGED}'`)),
  empty: dropDatabases(`(${endsWith('schema_name', '@mark')} OR ${endsWith('schema_name', '@new')})
  AND NOT EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = schema_name AND table_type <> 'VIEW')`),
} as const;
