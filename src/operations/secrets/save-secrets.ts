import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describeError } from '../../base/events.ts';
import { badInput, CliError } from '../../base/exit.ts';
import type { StackSecrets } from './stack-secrets.ts';

/** No stack can have this name. */
export const REPLACED_DIRECTORY = '_replaced';
/** Without the extension of a spec, so that no controller reads the copy as one. */
export const SAVED_SPEC = '_cluster-spec.txt';

/**
 * Writes `STACK/PATH` and `_replaced/STACK/AGE/PATH` into a new directory that only its owner can read, and that git
 * ignores. Each `..` in a path becomes `_parent`, so nothing is written outside of it.
 * @param spec the text of the controller's spec, which no repository need have whole
 */
export async function saveSecrets(stacks: readonly StackSecrets[], directory: string, spec?: string): Promise<void> {
  await mkdir(directory, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
    const problem = error.code === 'EEXIST' ? 'it exists already' : describeError(error);
    throw badInput(`Cannot create ${directory}: ${problem}. Name a new directory inside an existing one.`);
  });
  async function write(name: string, content: Buffer | string): Promise<void> {
    const path = join(directory, ...name.split(/[/\\]/).map((part) => (part === '..' ? '_parent' : part)));
    try {
      await mkdir(dirname(path), { recursive: true, mode: 0o700 });
      await writeFile(path, content, { mode: 0o600, flag: 'wx', flush: true });
    } catch (error) {
      throw new CliError(`The copy in ${directory} is incomplete: ${describeError(error)}`);
    }
  }
  await write('.gitignore', '*\n');
  if (spec !== undefined) await write(SAVED_SPEC, spec);
  for (const { stack, files, replaced } of stacks) {
    for (const { path, bytes } of files) await write(`${stack}/${path}`, bytes);
    for (const { path, bytes, age } of replaced) await write(`${REPLACED_DIRECTORY}/${stack}/${age}/${path}`, bytes);
  }
}
