import { basename } from 'node:path';
import { isWithin, type ReadEntry } from '../../compose/project/entries.ts';
import type { Project } from '../../compose/project/load-project.ts';
import { filesUnder } from '../../compose/translate/content.ts';

/** Tells the directories in which a project stores data from those that hold its configuration. Pure. */

/** Where images keep their state. A project without a `.gitignore` offers no other hint. */
const DATA_TARGET = /^\/(var\/lib|var\/log|bitnami)(\/|$)|\/(data|db|storage|uploads)$/;
/** A missing `./cert.pem` is a file that the operator has yet to add. */
const FILE_NAME = /.\.(?!d$)\w{1,5}$/;

/** The sources of the writable relative binds, with their mount points. */
export const writableBindsOf = ({
  services,
}: Project): readonly { readonly source: string; readonly target: string }[] =>
  [...services.values()]
    .flatMap(({ value }) => value.volumes ?? [])
    .flatMap(({ source = '', target, isRelative, read_only: isReadOnly }) =>
      isRelative && !isReadOnly ? { source, target } : [],
    );

/** Null if there are too many, or some cannot be listed, like those of a database. */
export function filesIn(path: string, read: ReadEntry): readonly string[] | null {
  const { kind } = read(path);
  if (kind === 'missing') return [];
  const files = filesUnder(path, read);
  return files === null || (kind === 'refused' && !FILE_NAME.test(basename(path))) ? null : files;
}

/**
 * Proposes entries for the stack's `data`.
 * @param declared the absolute paths that are data already
 * @param ignored the sources, and the files in them, that the project ignores
 */
export function proposeData(
  project: Project,
  declared: readonly string[],
  ignored: ReadonlySet<string>,
  read: ReadEntry,
): readonly string[] {
  const proposed = writableBindsOf(project).filter(({ source, target }) => {
    const { kind } = read(source);
    // The project's own directory is its source code.
    if (kind === 'file' || isWithin(source, project.directory) || declared.some((path) => isWithin(path, source)))
      return false;
    if (kind !== 'directory') return !FILE_NAME.test(basename(source));
    const files = filesIn(source, read);
    return (
      files === null || ignored.has(source) || files.every((file) => ignored.has(file)) || DATA_TARGET.test(target)
    );
  });
  return [...new Set(proposed.map(({ source }) => source))].sort();
}
