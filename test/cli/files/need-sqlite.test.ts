import { describe, expect, it } from 'vitest';
import { Refusal } from '../../../src/cli/exit.ts';
import { assertSqliteLoads } from '../../../src/cli/files/need-sqlite.ts';

const failing = (message: string, code?: string) => () => {
  throw Object.assign(new Error(message), code && { code });
};

describe('SQLite', () => {
  it('is there after an install that ran all scripts', () => {
    expect(() => assertSqliteLoads()).not.toThrow();
  });

  it.each([
    ['was never built', failing('Could not locate the bindings file. Tried:\n → /a/build/better_sqlite3.node')],
    ['was built for another Node', failing('was compiled against a different Node.js version', 'ERR_DLOPEN_FAILED')],
  ])('that %s is refused with what to type', (_, open) => {
    expect(() => assertSqliteLoads(open)).toThrow(Refusal);
    expect(() => assertSqliteLoads(open)).toThrow(/^npm run install --prefix '\/.+\/node_modules\/better-sqlite3'$/m);
  });

  it('that fails otherwise is not explained away', () => {
    expect(() => assertSqliteLoads(failing('disk I/O error', 'SQLITE_IOERR'))).toThrow('disk I/O error');
  });
});
