import { isEnvFileName } from './translate/content.ts';

/** Finds the settings that lead a service to a database, which may be outside the cluster. Pure. */

const PRODUCTS =
  'postgres(ql)?|postgis|mysql|mariadb|mssql|sqlserver|sqlite|libsql|oracle|mongo(db)?|redis|valkey|clickhouse|cockroach(db)?|neo4j|cassandra|couchdb|couchbase|dynamodb|influxdb|elasticsearch|opensearch';
const WORDS =
  'databases?|(db|pg)(host|name|user|pass(word)?|database|service|url|uri)?|sql|rds|jdbc|datasource|connection_?strings?|supabase|turso';
/** A whole word of a name, as in `DB_HOST`, `spring.datasource.url` or `/run/secrets/db-password`. */
const DATABASE_NAME = new RegExp(`(?<![a-z])(${PRODUCTS}|${WORDS})(?![a-z])`, 'i');
/** A URL such as `postgresql+psycopg://` or `mysql2://`, or a connection string of JDBC, PDO or libpq. */
const DATABASE_VALUE = new RegExp(`\\b(${PRODUCTS}|pgsql|ecto|bolt)[\\w+]*://|\\bjdbc:\\w|\\b(dbname|database)=`, 'i');

const isDatabaseName = (name: string): boolean =>
  DATABASE_NAME.test(name) || DATABASE_NAME.test(name.replace(/([a-z])([A-Z])/g, '$1_$2'));

/** skep does not read an env file that is mounted, so it may have any variable. */
const mayHaveLogin = (path: string): boolean => isEnvFileName(path) || isDatabaseName(path);

interface Mounted {
  readonly source?: string;
  readonly target?: string;
}

/** @param setting and its value, as `settingsOf` lists them */
export function namesDatabase(setting: string, value: unknown): boolean {
  const [kind, name = ''] = setting.split(/ (.*)/);
  if (kind === 'secret' || kind === 'file') {
    // The key of a mounted project file starts with a digest of its path.
    const [{ source = '' }] = value as readonly [Mounted];
    return [name, source.replace(/^[\da-f]{8}-/, '')].some(kind === 'secret' ? mayHaveLogin : isEnvFileName);
  }
  if (kind === 'volumes')
    return ((value ?? []) as readonly Mounted[]).some(({ source = '', target = '' }) =>
      [source, target].some(isEnvFileName),
    );
  if (kind === 'variable' && value && isDatabaseName(name)) return true;
  return DATABASE_VALUE.test(JSON.stringify(value ?? null));
}
