import { resolve } from 'node:path';
import type { StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import type { StartProbes } from '../model/start-probes.ts';
import { withBuiltImages } from './built-images.ts';
import type { ReadEntry } from './project/entries.ts';
import { loadProject, type Project, type ProjectDeclaration } from './project/load-project.ts';
import { createReader, type Reader, type ReaderOptions } from './project/reader.ts';
import { readStartProbes } from './start-probes.ts';
import { type TranslatedProject, translate } from './translate/translate.ts';

type Declaration = ProjectDeclaration &
  Pick<StackDeclaration, 'imageVolumes'> & { readonly startProbes?: StartProbes | undefined };

export interface ReadProject extends TranslatedProject, Pick<Reader, 'files' | 'errors' | 'warnings' | 'encrypted'> {
  readonly project: Project;
  /** Those of the release or the copy. `file` does not have them yet. */
  readonly startProbes: StartProbes;
}

/** Translates a loaded project. The declaration must have the name, the files and the profiles that it was loaded with. Pure. */
export type TranslateProject = (declaration: Declaration) => ReadProject;

/** A project as its files declare it. It can be translated many times, such as before and after its images are built. */
export interface LoadedProject {
  readonly project: Project;
  readonly translate: TranslateProject;
}

function load(declaration: ProjectDeclaration, options: ReaderOptions): LoadedProject & Pick<Reader, 'encrypted'> {
  const loader = createReader(options);
  const loaded = loadProject(declaration, options.directory, loader);
  const translateLoaded: TranslateProject = (entry) => {
    const reader = createReader(options, loader);
    const project = withBuiltImages(loaded, entry, reader);
    const translated = translate(project, entry, reader);
    const startProbes = entry.startProbes ?? readStartProbes(project, reader);
    const { files, errors, warnings } = reader;
    // Without an optional env file, or a file of a mounted directory, the project would load as a different stack.
    for (const path of (entry.privateFiles ?? []).map((name) => resolve(options.directory, name)))
      if (!files.has(path)) reader.file(path, 'secret', 'privateFiles');
    return { project, ...translated, startProbes, files, errors, warnings, encrypted: loader.encrypted };
  };
  return { project: loaded, translate: translateLoaded, encrypted: loader.encrypted };
}

/**
 * Loads and translates a stack with `format: Compose`. `files` is as complete as possible even after errors. Pure.
 * @param directory the directory of the cluster spec
 * @param decrypted the plain content of encrypted env files, by path
 */
export const readProject = (
  declaration: Declaration,
  directory: string,
  read: ReadEntry,
  decrypted: ReadonlyMap<string, Buffer> = new Map(),
): ReadProject => load(declaration, { directory, read, decrypted }).translate(declaration);

/** Loads a project with the values of its encrypted env files. One of those may name another. */
export async function loadDecryptedProject(
  declaration: ProjectDeclaration,
  directory: string,
  read: ReadEntry,
  decrypt: (path: string) => Promise<Buffer>,
): Promise<LoadedProject> {
  const decrypted = new Map<string, Buffer>();
  for (;;) {
    const result = load(declaration, { directory, read, decrypted });
    if (result.encrypted.size === 0) return result;
    for (const path of result.encrypted) decrypted.set(path, await decrypt(path));
  }
}
