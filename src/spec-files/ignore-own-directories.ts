import { readdir, readFile } from 'node:fs/promises';
import { join, relative, sep } from 'node:path';
import { badInput } from '../base/exit.ts';
import { replaceFile } from '../base/replace-file.ts';
import { isWithin } from '../compose/project/entries.ts';
import type { Paths } from '../model/paths.ts';
import { allLocatedSpecs, readSpecDirectory } from './spec-files.ts';

/** Lines to append to an ignore file. */
export interface IgnoreEdit {
  readonly path: string;
  readonly lines: readonly string[];
}

/** The copies of projects and the backup credentials remain when a spec is deleted for a rebuild. */
const OWN_ENTRIES = {
  specs: /^(\.|_lease)|\.json$|^stacks$|(^|-)backup\.env$/,
  status: /^(\.|_lease)|\.json$/,
};

const textOf = (path: string): Promise<string> =>
  readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return '';
    throw badInput(error.message);
  });

/**
 * Keeps skep's directories out of a project's images, because they hold secrets and change with every command, and
 * keeps the status and the state out of git. Throws if the project itself uses one of these directories.
 */
export async function planIgnoreEdits(project: string, paths: Paths): Promise<readonly IgnoreEdit[]> {
  const inside = (['specs', 'status', 'state'] as const).filter(
    (kind) => paths[kind] !== project && isWithin(project, paths[kind]),
  );
  const nameOf = (kind: (typeof inside)[number]): string =>
    relative(project, paths[kind])
      .split(sep)
      .join('/')
      .replace(/[*?[\\]/g, '\\$&');
  const bare = (line: string): string => line.trim().replace(/^\/|\/$/g, '');
  const edits = Object.entries({
    '.dockerignore': inside.map((kind) => `/${nameOf(kind)}`),
    '.gitignore': inside.flatMap((kind) => (kind === 'specs' ? [] : `/${nameOf(kind)}/`)),
  }).map(async ([file, wanted]) => {
    const path = join(project, file);
    const present = (await textOf(path)).split('\n').map(bare);
    return { path, lines: [...new Set(wanted)].filter((line) => !present.includes(bare(line))) };
  });
  const needed = (await Promise.all(edits)).filter(({ lines }) => lines.length > 0);
  // After an earlier run, the specs directory may have any file that a deleted spec has named.
  const isOwnSpecs = needed.length === 0 || allLocatedSpecs(await readSpecDirectory(paths.specs)).length > 0;
  for (const kind of inside.flatMap((each) => (each === 'status' || (each === 'specs' && !isOwnSpecs) ? each : []))) {
    const foreign = (await readdir(paths[kind]).catch(() => [])).find((name) => !OWN_ENTRIES[kind].test(name));
    if (foreign !== undefined)
      throw badInput(
        `${relative(project, join(paths[kind], foreign))} is not one of skep's files, but skep needs that directory for itself. Set SKEP_${kind.toUpperCase()} to another directory, for this and all later commands. Nothing was changed.`,
      );
  }
  return needed;
}

export async function applyIgnoreEdit({ path, lines }: IgnoreEdit): Promise<void> {
  const text = await textOf(path);
  if (lines.every((line) => text.split(/\r?\n/).includes(line))) return;
  await replaceFile(path, `${text}${text === '' || text.endsWith('\n') ? '' : '\n'}${lines.join('\n')}\n`);
}
