import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createFile, replaceFile } from '../../base/replace-file.ts';
import { plural } from '../../report/words.ts';
import type { FoundStack } from './stacks/find-stacks.ts';

/** Writes stack files next to the cluster spec that references them. Never overwrites existing files. */

const COMPOSE = 'compose.yaml';
/** The same name for every stack, so that one line in `stacks/.gitignore` covers them all. */
const ENV = 'secrets.env';

export interface PlacedStack extends FoundStack {
  /** Relative to the spec file's directory, with `/` separators. */
  readonly directory: string;
  /** True if all files already exist with the same content. */
  readonly alreadyExists: boolean;
}

/**
 * Chooses a directory for the stack's files. Returns null if every candidate is in use.
 * @param usedDirectories directories assigned to other stacks
 */
export async function placeStack(
  specPath: string,
  cluster: string,
  stack: FoundStack,
  usedDirectories: readonly string[],
): Promise<PlacedStack | null> {
  for (const directory of [`stacks/${stack.name}`, `stacks/${cluster}/${stack.name}`]) {
    if (usedDirectories.includes(directory)) continue;
    const files = filesOf(specPath, { ...stack, directory });
    const existing = await Promise.all(files.map(({ path }) => readIfExists(path)));
    // Identical files are left over from an interrupted run.
    if (files.every(({ text }, i) => existing[i] === null || existing[i] === text))
      return { ...stack, directory, alreadyExists: !existing.includes(null) };
  }
  return null;
}

function filesOf(specPath: string, { directory, compose, env }: Omit<PlacedStack, 'alreadyExists'>) {
  const pathOf = (name: string): string => join(dirname(specPath), directory, name);
  return [
    ...(env === null ? [] : [{ path: pathOf(ENV), text: env, mode: 0o600 }]),
    { path: pathOf(COMPOSE), text: compose, mode: 0o644 },
  ];
}

/** The stack's entry in `spec.stacks`. */
export const declarationOf = ({ name, directory, env }: PlacedStack): object => ({
  name,
  compose: [`${directory}/${COMPOSE}`],
  ...(env !== null && { env: `${directory}/${ENV}` }),
});

export const describeFiles = ({ directory, services, env }: PlacedStack): string =>
  `${directory}/${COMPOSE} (${plural(services, 'service')})${env === null ? '' : `, and possible secrets to ${directory}/${ENV}`}`;

/** Updates `.gitignore` before writing any secrets. */
export async function writeStacks(specPath: string, stacks: readonly PlacedStack[]): Promise<void> {
  if (stacks.some(({ env }) => env !== null)) await addToGitignore(join(dirname(specPath), 'stacks', '.gitignore'));
  for (const { path, text, mode } of stacks.flatMap((stack) => filesOf(specPath, stack)))
    await createFile(path, text, mode).catch(async (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EEXIST' || (await readIfExists(path)) !== text) throw error;
    });
}

async function addToGitignore(path: string): Promise<void> {
  const text = (await readIfExists(path)) ?? '';
  if (text.split(/\r?\n/).includes(ENV)) return;
  await replaceFile(path, `${text}${text === '' || text.endsWith('\n') ? '' : '\n'}${ENV}\n`);
}

/** Null if the file does not exist. */
const readIfExists = (path: string): Promise<string | null> =>
  readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return null;
    throw error;
  });
