import { describe, expect, it } from 'vitest';
import { volatileDirectoryOf } from '../../../src/providers/swarm/database-directory.ts';

const named = (Target: string) => ({ Type: 'volume', Source: 'db', Target }) as const;
const anonymous = (Target: string) => ({ Type: 'volume', Target }) as const;

describe("a database's data directory", () => {
  it.each([
    ['postgres:17-alpine', named('/var/lib/postgresql/'), '/var/lib/postgresql/data'],
    ['mirror:5000/postgres:9.6', anonymous('/var/lib/postgresql/data'), '/var/lib/postgresql/data'],
    ['mariadb', anonymous('/var/lib/mysql'), '/var/lib/mysql'],
  ])('is volatile in %s with the mount %j', (image, mount, directory) =>
    expect(volatileDirectoryOf(image, [mount], [])).toBe(directory),
  );

  it.each([
    ['postgres:17', named('/var/lib/postgresql/data'), []],
    ['postgres:17', named('/var/lib/postgresql'), ['PGDATA=/var/lib/postgresql/pg']],
    ['postgres:18', named('/var/lib/postgresql'), []],
    ['postgres:latest', named('/var/lib/postgresql'), []],
    ['postgres-exporter:1', named('/var/lib/postgresql'), []],
    ['mysql:8', named('/dumps'), []],
  ])('is not reported in %s with the mount %j and %j', (image, mount, env) =>
    expect(volatileDirectoryOf(image, [mount], env)).toBeNull(),
  );
});
