import { resolve } from 'node:path';
import type { StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import { withBuiltImages } from './built-images.ts';
import type { ReadEntry } from './project/entries.ts';
import { loadProject, type Project, type ProjectDeclaration } from './project/load-project.ts';
import { createReader, type Reader } from './project/reader.ts';
import { type TranslatedProject, translate } from './translate/translate.ts';

type Declaration = ProjectDeclaration & Pick<StackDeclaration, 'imageVolumes'>;

export interface ReadProject extends TranslatedProject, Pick<Reader, 'files' | 'errors' | 'warnings' | 'encrypted'> {
  readonly project: Project;
}

/**
 * Loads and translates a stack with `format: Compose`. `files` is as complete as possible even after errors. Pure.
 * @param directory the directory of the cluster spec
 * @param decrypted the plain content of encrypted env files, by path
 */
export function readProject(
  declaration: Declaration,
  directory: string,
  read: ReadEntry,
  decrypted: ReadonlyMap<string, Buffer> = new Map(),
): ReadProject {
  const reader = createReader({ directory, read, decrypted });
  const project = withBuiltImages(loadProject(declaration, directory, reader), declaration, reader);
  const translated = translate(project, declaration, reader);
  const { files, errors, warnings, encrypted } = reader;
  // Without an optional env file, or a file of a mounted directory, the project would load as a different stack.
  for (const path of (declaration.privateFiles ?? []).map((name) => resolve(directory, name)))
    if (!files.has(path)) reader.file(path, 'secret', 'privateFiles');
  return { project, ...translated, files, errors, warnings, encrypted };
}

/** Like `readProject`, with the values of encrypted env files. One of those may name another. */
export async function readDecryptedProject(
  declaration: Declaration,
  directory: string,
  read: ReadEntry,
  decrypt: (path: string) => Promise<Buffer>,
): Promise<ReadProject> {
  const decrypted = new Map<string, Buffer>();
  for (;;) {
    const result = readProject(declaration, directory, read, decrypted);
    if (result.encrypted.size === 0) return result;
    for (const path of result.encrypted) decrypted.set(path, await decrypt(path));
  }
}
