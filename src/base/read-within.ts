import { readFileSync } from 'node:fs';
import { dirname, resolve, sep } from 'node:path';
import { fail, ok, type Result } from './result.ts';
import { decodeText } from './text-file.ts';

/**
 * Reads a text file under the absolute path `directory`. Follows symlinks. A failure is a user-facing message.
 * @param from the file that references `file`, as an absolute path or relative to `directory`
 */
export function readWithin(directory: string, from: string, file: string): Result<string, string> {
  const path = resolve(directory, dirname(from), file);
  if (!path.startsWith(directory + sep)) return fail(`it is outside of ${directory}`);
  try {
    return ok(decodeText(readFileSync(path)));
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return fail(code === 'ENOENT' ? `the file does not exist in ${dirname(path)}` : message);
  }
}
