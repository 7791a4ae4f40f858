import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import Database from 'better-sqlite3';
import { CliError } from '../../base/exit.ts';

/**
 * Throws, with the command that fixes it, if the native addon of better-sqlite3 is missing or was built for another
 * Node version. Newer npm versions run install scripts only with approval. Without this check, a controller would try
 * to acquire its lease forever.
 */
export function assertSqliteLoads(open: () => { close(): unknown } = () => new Database(':memory:')): void {
  try {
    open().close();
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== 'ERR_DLOPEN_FAILED' && !message.startsWith('Could not locate the bindings file')) throw error;
    const directory = dirname(createRequire(import.meta.url).resolve('better-sqlite3/package.json'));
    // Running a script explicitly needs no approval, wherever skep is installed.
    throw new CliError(
      `skep requires better-sqlite3, whose install script has not run for this Node version. Run:\nnpm run install --prefix '${directory}'`,
    );
  }
}
