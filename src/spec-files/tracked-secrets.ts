import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, relative, sep } from 'node:path';
import { gitAnswer, repositoryOf } from '../base/ask-git.ts';
import type { Caller } from '../base/caller.ts';
import { readWithin } from '../base/read-within.ts';
import { diskEntries } from '../compose/project/entries.ts';
import { isSopsEncrypted } from '../compose/sops.ts';
import { ON_CONTROLLER_HOST } from '../model/commands.ts';
import { passwordsIn } from '../model/passwords.ts';
import { printable } from '../report/printable.ts';
import { type SecretFile, secretFilesOf } from './secret-files.ts';
import type { LocatedSpec } from './spec-files.ts';

/** git-crypt and transcrypt leave plain text in the working tree, and store this in git. */
const ENCRYPTED_BY_FILTER = ['\0GITCRYPT', 'U2FsdGVk'];

/**
 * Warnings of `skep validate` for secret files that git tracks without encryption. They never contain a value.
 * @param root the directory that must contain the files
 */
export async function checkTrackedSecrets(
  located: LocatedSpec,
  root: string,
  context: Caller & { readonly cwd: string },
): Promise<{ readonly errors: readonly string[]; readonly warnings: readonly string[] }> {
  const read = (path: string): string => {
    const text = readWithin(root, located.file.path, path);
    return text.ok ? text.value : '';
  };
  const warnings: string[] = [];
  for (const file of secretFilesOf(located, read, diskEntries(root))) {
    if (!file.path.startsWith(root + sep) || !existsSync(file.path)) continue;
    const warning = await checkFile({ ...file, path: realpathSync(file.path) }, context);
    if (warning !== null) warnings.push(printable(warning));
  }
  return { errors: [], warnings };
}

async function checkFile(
  { path, role, isEnvFile }: SecretFile,
  context: Caller & { readonly cwd: string },
): Promise<string | null> {
  if (repositoryOf(dirname(path)) === null) return null;
  const displayPath = relative(realpathSync(context.cwd), path);
  const git = (...args: string[]) => gitAnswer(dirname(path), ['--literal-pathspecs', ...args], context);
  const listed = await git('ls-files', '--', basename(path));
  if (listed.ok && listed.value.length === 0) return null;
  // The index has what the next commit publishes, whatever the working tree has.
  const staged = listed.ok ? await git('cat-file', 'blob', `:./${basename(path)}`) : listed;
  if (!staged.ok)
    return `${displayPath}: could not check whether git tracks ${role}: ${staged.problem.stderr.replaceAll('\n', '; ')}`;

  const text = staged.value.toString();
  if (
    text.trim() === '' ||
    isSopsEncrypted(staged.value) ||
    ENCRYPTED_BY_FILTER.some((prefix) => text.startsWith(prefix))
  )
    return null;
  // An env file may hold only settings, such as the image tag that a pipeline commits.
  const passwords = isEnvFile ? passwordVariablesIn(text) : [];
  if (isEnvFile && passwords.length === 0) return null;
  const subject = isEnvFile ? `${role}, with ${passwords.join(', ')},` : role;
  return `${displayPath}: git tracks ${subject} unencrypted. Encrypt the file with sops, or add it to .gitignore and run: ${ON_CONTROLLER_HOST.untrack(displayPath)}`;
}

/** Reads line by line, so that a syntax error elsewhere in the file hides nothing. */
const passwordVariablesIn = (text: string): readonly string[] =>
  [...text.matchAll(/^[ \t]*(?:export[ \t]+)?([A-Za-z_][\w.]*)[ \t]*[=:][ \t]*(.*)$/gm)]
    .filter(([, name = '', value = '']) => passwordsIn(name, value.trim().replace(/^(["'])(.*)\1$/, '$2')).length > 0)
    .map(([, name = '']) => name);
