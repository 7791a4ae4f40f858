import { describe, expect, it } from 'vitest';
import { dataDirectoryOf, volatileDirectoryOf } from '../../src/model/data/database-directory.ts';
import { databaseVersionOf } from '../../src/model/data/database-version.ts';

const named = (target: string) => ({ type: 'volume', source: 'db', target });
const anonymous = (target: string) => ({ type: 'volume', target });

describe("a database's data directory", () => {
  it.each([
    ['postgres:17-alpine', named('/var/lib/postgresql/'), '/var/lib/postgresql/data'],
    ['mirror:5000/postgres:9.6', anonymous('/var/lib/postgresql/data'), '/var/lib/postgresql/data'],
    ['postgres:18', named('/var/lib/postgresql/data'), '/var/lib/postgresql'],
    ['pgvector/pgvector:0.8.0-pg16', named('/var/lib/postgresql'), '/var/lib/postgresql/data'],
    ['mysql:8', named('/etc/mysql'), '/var/lib/mysql'],
    ['postgis/postgis:16-3.4', named('/docker-entrypoint-initdb.d'), '/var/lib/postgresql/data'],
    ['mongo:8', named('/tmp'), '/data/db'],
    ['mariadb', anonymous('/var/lib/mysql'), '/var/lib/mysql'],
  ])('is volatile in %s with the mount %j', (image, mount, directory) =>
    expect(volatileDirectoryOf(image, [mount], [])).toBe(directory),
  );

  it.each([
    ['/var/lib/postgresql/data', '/pgdata'],
    ['/var/lib/postgresql', '/var/lib/postgresql/data/pg'],
  ])('is volatile in postgres:17 with a volume at %s and PGDATA=%s', (target, directory) =>
    expect(volatileDirectoryOf('postgres:17', [named(target)], [`PGDATA=${directory}`])).toBe(directory),
  );

  it.each([
    ['postgres:17', named('/var/lib/postgresql/data'), []],
    ['postgres:17', named('/var/lib/postgresql/data/'), ['PGDATA=/var/lib/postgresql/data/pg']],
    ['postgres:17', named('/dumps'), ['PGDATA=/pgdata', 'PGHOST=db']],
    ['bitnami/postgresql:16', named('/var/lib/postgresql'), []],
    ['postgres:17', named('/var/lib/postgresql'), ['PGDATA=/var/lib/postgresql/pg']],
    ['postgres:18', named('/var/lib/postgresql'), []],
    ['postgres:latest', named('/var/lib/postgresql'), []],
    ['postgres-exporter:1', named('/var/lib/postgresql'), []],
    ['mysql:8', named('/dumps'), []],
    ['postgres:17', named('/tmp'), ['PGHOST=db']],
    ['mongo-express', named('/tmp'), []],
  ])('is not reported in %s with the mount %j and %j', (image, mount, env) =>
    expect(volatileDirectoryOf(image, [mount], env)).toBeNull(),
  );

  it.each([
    ['postgres:17', '/var/lib/postgresql/data/', undefined, ''],
    ['postgres:17', '/var/lib/postgresql/data', '/var/lib/postgresql/data/pgdata', 'pgdata'],
    ['postgres:17', '/var/lib/postgresql', undefined, undefined],
    ['postgres:17', '/var/lib/postgresql', '/var/lib/postgresql/data/pgdata', undefined],
    ['postgres:17', '/pg', '/pg/main', 'main'],
    ['postgres:18', '/var/lib/postgresql', undefined, '*/docker'],
    ['postgres:18', '/var/lib/postgresql/18/docker', undefined, ''],
    ['postgres:18', '/var/lib/postgresql/data', undefined, undefined],
    ['postgres:latest', '/var/lib/postgresql/data', undefined, ''],
    ['postgres:latest', '/var/lib/postgresql', undefined, '*/docker'],
    ['pgvector/pgvector:0.8.0-pg16', '/var/lib/postgresql/data', undefined, ''],
    ['bitnami/postgresql:16', '/bitnami/postgresql', undefined, 'data'],
  ])('of %s with a volume at %s and PGDATA %s has the path %j on the volume', (image, target, dataDirectory, path) => {
    const setup = { image, targets: { db: target }, ...(dataDirectory && { dataDirectory }) };
    expect(dataDirectoryOf('PostgreSQL', databaseVersionOf(image), setup).location?.path).toBe(path);
  });
});
