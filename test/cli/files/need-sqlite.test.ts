import { describe, expect, it } from 'vitest';
import { CliError } from '../../../src/base/exit.ts';
import { assertSqliteLoads } from '../../../src/controller/store/need-sqlite.ts';

const failing = (message: string, code?: string) => () => {
  throw Object.assign(new Error(message), code && { code });
};

describe('the SQLite check', () => {
  it('passes after an installation that ran all scripts', () => {
    expect(() => assertSqliteLoads()).not.toThrow();
  });

  it.each([
    ['was never built', failing('Could not locate the bindings file. Tried:\n → /a/build/better_sqlite3.node')],
    [
      'was built for another Node.js version',
      failing('was compiled against a different Node.js version', 'ERR_DLOPEN_FAILED'),
    ],
  ])('prints the command to run when the module %s', (_, open) => {
    expect(() => assertSqliteLoads(open)).toThrow(CliError);
    expect(() => assertSqliteLoads(open)).toThrow(/^npm run install --prefix '\/.+\/node_modules\/better-sqlite3'$/m);
  });

  it('rethrows any other error', () => {
    expect(() => assertSqliteLoads(failing('disk I/O error', 'SQLITE_IOERR'))).toThrow('disk I/O error');
  });
});
