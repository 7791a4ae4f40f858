import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { plural } from '../../../report/words.ts';
import { createFile, replaceFile } from '../../edit/replace-file.ts';
import type { FoundStack } from './find-stacks.ts';

/** Writes stack files next to the cluster spec that references them. Never overwrites existing files. */

const COMPOSE = 'compose.yaml';
/** The same name for every stack, so that one line in `stacks/.gitignore` covers them all. */
const ENV = 'secrets.env';

export interface PlacedStack extends FoundStack {
  /** Relative to the spec file's directory, with `/` separators. */
  readonly folder: string;
  /** True if all files already exist with the same content. */
  readonly isThere: boolean;
}

/**
 * Chooses a directory for the stack's files. Returns null if every candidate is in use.
 * @param taken directories assigned to other stacks
 */
export async function placeStack(
  document: string,
  cluster: string,
  stack: FoundStack,
  taken: readonly string[],
): Promise<PlacedStack | null> {
  for (const folder of [`stacks/${stack.name}`, `stacks/${cluster}/${stack.name}`]) {
    if (taken.includes(folder)) continue;
    const files = filesOf(document, { ...stack, folder });
    const there = await Promise.all(files.map(({ path }) => readIfExists(path)));
    // Identical files are left over from an interrupted run.
    if (files.every(({ text }, i) => there[i] === null || there[i] === text))
      return { ...stack, folder, isThere: !there.includes(null) };
  }
  return null;
}

function filesOf(document: string, { folder, compose, env }: Omit<PlacedStack, 'isThere'>) {
  const at = (name: string): string => join(dirname(document), folder, name);
  return [
    ...(env === null ? [] : [{ path: at(ENV), text: env, mode: 0o600 }]),
    { path: at(COMPOSE), text: compose, mode: 0o644 },
  ];
}

/** The stack's entry in `spec.stacks`. */
export const declarationOf = ({ name, folder, env }: PlacedStack): object => ({
  name,
  compose: [`${folder}/${COMPOSE}`],
  ...(env !== null && { env: `${folder}/${ENV}` }),
});

export const describeFiles = ({ folder, services, env }: PlacedStack): string =>
  `${folder}/${COMPOSE} (${plural(services, 'service')})${env === null ? '' : `, and possible secrets to ${folder}/${ENV}`}`;

/** Updates `.gitignore` before writing any secrets. */
export async function writeStacks(document: string, stacks: readonly PlacedStack[]): Promise<void> {
  if (stacks.some(({ env }) => env !== null)) await addToGitignore(join(dirname(document), 'stacks', '.gitignore'));
  for (const { path, text, mode } of stacks.flatMap((stack) => filesOf(document, stack)))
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
