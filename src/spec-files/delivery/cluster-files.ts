import { readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { badInput } from '../../base/exit.ts';
import { decodeText } from '../../base/text-file.ts';
import { diskEntries, memoryEntries, type ReadEntry, withFallback } from '../../compose/project/entries.ts';
import { isSopsEncrypted } from '../../compose/sops.ts';
import type { Files } from '../../model/installed/file-set.ts';
import { FILE_SET_PATHS } from '../../model/installed/layout.ts';
import { parseSpecText } from '../parse-spec-text.ts';
import { composeFilesOf, referencedFilesOf } from '../secret-files.ts';
import type { LocatedSpec } from '../spec-files.ts';
import { documentSpans } from '../yaml-edit/yaml-text.ts';

/** One cluster's share of a specs directory. All paths are those of a file set: `project/…`. */
export interface ClusterFiles {
  readonly files: Files;
  /** Files that the spec refers to, but that do not exist. */
  readonly missing: readonly string[];
  readonly composeFiles: readonly string[];
}

const PROJECT = `${FILE_SET_PATHS.project}/`;

/** A file's path in a file set. */
export const projectPath = (specs: string, path: string): string =>
  PROJECT + relative(specs, path).split(sep).join('/');
/** The path relative to the specs directory. */
export const specsPath = (path: string): string => path.slice(PROJECT.length);

export const filterFiles = (files: Files, keep: (path: string) => boolean): Files =>
  Object.fromEntries(Object.entries(files).filter(([path]) => keep(path)));
export const isProjectPath = (path: string): boolean => path.startsWith(PROJECT);

export const encodeFile = (content: string | Buffer): string => Buffer.from(content).toString('base64');
export const decodeFile = (content: string | undefined): string => Buffer.from(content ?? '', 'base64').toString();

export const usesSops = (files: Files): boolean =>
  Object.values(files).some((content) => isSopsEncrypted(Buffer.from(content, 'base64')));

/**
 * Collects a cluster's spec and the files that it refers to, and nothing else: the managers of one cluster must not
 * receive the secrets of another.
 * @param fallback supplies an env file that is missing here, whose variables may be part of other paths
 */
export function collectClusterFiles(located: LocatedSpec, specs: string, fallback: Files = {}): ClusterFiles {
  const isInside = (path: string): boolean => path.startsWith(specs + sep);
  const read = (path: string): string => {
    const bytes = isInside(path) ? readIfExists(path) : null;
    return bytes ? decodeText(bytes) : decodeFile(fallback[projectPath(specs, path)]);
  };
  const entries = withFallback(diskEntries(specs), entriesIn(fallback, specs));
  const refusals = new Map<string, string>();
  const referenced = referencedFilesOf(located, read, (path) => {
    const entry = entries(path);
    if (entry.kind === 'refused') refusals.set(path, `${path} ${entry.reason}`);
    return entry;
  });
  const outside = referenced.filter((path) => !isInside(path));
  if (outside.length > 0)
    throw badInput(`${located.file.shown} refers to files outside of ${specs}: ${outside.join(', ')}`);
  // Leaving such a file out would deploy its directory without it.
  const refused = referenced.flatMap((path) => refusals.get(path) ?? []);
  if (refused.length > 0) throw badInput(`${located.file.shown} refers to unusable files: ${refused.join('; ')}`);
  const files = { [projectPath(specs, located.file.path)]: encodeFile(ownDocumentOf(located)) };
  const missing: string[] = [];
  for (const path of referenced) {
    const bytes = readIfExists(path);
    if (bytes === null) missing.push(projectPath(specs, path));
    else files[projectPath(specs, path)] ??= encodeFile(bytes);
  }
  return { files, missing, composeFiles: composeFilesOf(located, entries).map((path) => projectPath(specs, path)) };
}

/** The project files of a file set, as if they were in the directory `root`. */
export function entriesIn(files: Files, root: string): ReadEntry {
  const project = Object.entries(filterFiles(files, isProjectPath));
  return memoryEntries(
    new Map(project.map(([path, content]) => [join(root, specsPath(path)), Buffer.from(content, 'base64')])),
  );
}

/** The cluster's spec in a file set, as if the project files were in the directory `root`. Null if there is none. */
export function specIn(files: Files, cluster: string, root: string): LocatedSpec | null {
  for (const [name, content] of Object.entries(filterFiles(files, isProjectPath))) {
    const shown = specsPath(name);
    const text = /\.ya?ml$/i.test(name) ? decodeText(Buffer.from(content, 'base64')) : '';
    if (!text.includes('ClusterSpec')) continue;
    const file = { path: join(root, shown), shown, text, ...parseSpecText(shown, text) };
    const document = file.documents.find((each) => each.name === cluster);
    if (document) return { file, document };
  }
  return null;
}

/** The paths that the cluster's spec in a file set refers to. */
export function referencedPathsIn(files: Files, cluster: string): readonly string[] {
  const root = `${sep}specs`;
  const read = (path: string): string => decodeText(Buffer.from(files[projectPath(root, path)] ?? '', 'base64'));
  const located = specIn(files, cluster, root);
  return located ? referencedFilesOf(located, read, entriesIn(files, root)).map((each) => projectPath(root, each)) : [];
}

/** Replaces the other documents of the file with empty lines, so that line numbers in messages stay correct. */
function ownDocumentOf({ file: { text, shown }, document }: LocatedSpec): string {
  const spans = documentSpans(text);
  if (spans.length <= 1) return text;
  const span = spans.find(({ name }) => name === document.name);
  if (!span) throw badInput(`${shown}: metadata.name of ${document.name} is not plain text`);
  return text.slice(0, span.start).replace(/[^\n]/g, '') + text.slice(span.start, span.end);
}

function readIfExists(path: string): Buffer | null {
  try {
    return readFileSync(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return null;
    throw badInput(`${path} cannot be read (${code})`);
  }
}

/** One line per file that differs, e.g. `changed stacks/shop.yaml`. Never shows content. */
export function describeChanges(before: Files, after: Files): readonly string[] {
  return [...new Set([...Object.keys(before), ...Object.keys(after)])].sort().flatMap((path) => {
    if (before[path] === after[path]) return [];
    const verb = !(path in before) ? 'added' : path in after ? 'changed' : 'removed';
    return [`${verb} ${isProjectPath(path) ? specsPath(path) : path}`];
  });
}
