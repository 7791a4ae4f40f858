import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Files } from '../../../model/installed/file-set.ts';
import type { Paths } from '../../../model/paths.ts';
import type { LocatedSpec } from '../../spec-files.ts';
import { encodeFile, filterFiles, referencedPathsIn, specsPath } from '../cluster-files.ts';
import { entryPart } from './spec-parts.ts';

/** The project files that go with a merged spec. */

/** The spec for the purpose of collecting local files. It has the whole text, but refers to no file of the parts that stay. */
export function withoutFilesOf(stays: (part: string) => boolean, { file, document }: LocatedSpec): LocatedSpec {
  if (!document.spec) return { file, document };
  const { stacks = [], backups, ...settings } = document.spec.spec;
  const others = stacks.filter(({ name }) => !stays(entryPart(name)));
  const spec = { ...settings, stacks: others, ...(backups && !stays('backups') && { backups }) };
  return { file, document: { ...document, spec: { ...document.spec, spec } } };
}

/** Adds the controller's version of every other file that the spec among `files` refers to. */
export function withKeptFiles(files: Files, before: Files, cluster: string): Files {
  // `files` comes first too, because the spec in `before` may have another name.
  const needed = referencedPathsIn({ ...files, ...before, ...files }, cluster);
  return { ...filterFiles(before, (path) => needed.includes(path)), ...files };
}

/**
 * Those of the sent files that came from this directory, and those that it has with another content.
 * @param isOwnSpec false after a merge, or skep 0.11 would take the local file for newer, and remove the other entries
 */
export function compareWithDirectory(project: Files, spec: LocatedSpec, isOwnSpec: boolean, { specs }: Paths) {
  const pathOf = (path: string): string => join(specs, specsPath(path));
  const isSpec = (path: string): boolean => pathOf(path) === spec.file.path;
  const present = filterFiles(project, (path) => existsSync(pathOf(path)));
  const own = filterFiles(present, (path) =>
    isSpec(path) ? isOwnSpec : encodeFile(readFileSync(pathOf(path))) === project[path],
  );
  return { own, differing: Object.keys(present).filter((path) => !(path in own) && !isSpec(path)) };
}
