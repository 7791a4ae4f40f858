import { readFile, stat } from 'node:fs/promises';
import { join, relative, resolve, sep } from 'node:path';
import { badInput } from '../base/exit.ts';
import { withoutComposeFiles } from '../model/cluster-spec/compose-files.ts';
import type { ParsedDocument } from '../model/cluster-spec/parse.ts';
import { SKEP } from '../model/commands.ts';
import { formatValidationError, type SpecValidationError } from '../model/validation-error.ts';
import { printable } from '../report/printable.ts';

/** A spec file as read from disk. */
export interface SpecFile {
  /** Absolute. */
  readonly path: string;
  /** Relative to the root of the listing. Used for display and for `source.path`. */
  readonly shown: string;
  readonly text: string;
  readonly documents: readonly ParsedDocument[];
  readonly errors: readonly SpecValidationError[];
}

/**
 * Reads a file, or every spec file under a directory, using the controller's discovery rules. `shown` is relative to
 * `root`. Rejects with ENOENT if the path does not exist.
 */
async function readSpecs(path: string, root: string): Promise<readonly SpecFile[]> {
  if (!(await stat(path)).isDirectory()) return [await parseSpecFile(path, root, await readFile(path))];
  const [{ walkTree }, { realFiles }, { tooLarge }] = await Promise.all([
    import('../controller/loop/walk-tree.ts'),
    import('../controller/loop/file-access.ts'),
    import('../model/cluster-spec/text.ts'),
  ]);
  const walk = await walkTree(realFiles, path);
  if (walk.kind === 'vanished') return [];
  const files: SpecFile[] = [];
  for (const { path: relativePath, bytes, size } of walk.files) {
    const fullPath = join(path, relativePath);
    if (bytes !== null) files.push(await parseSpecFile(fullPath, root, bytes));
    else files.push(unreadableSpecFile(fullPath, root, (displayPath) => tooLarge(displayPath, size)));
  }
  for (const [relativePath, message] of walk.readErrors) {
    files.push(
      unreadableSpecFile(join(path, relativePath), root, (displayPath) => ({
        path: displayPath,
        line: 1,
        column: 1,
        message,
      })),
    );
  }
  return withoutComposeFiles(
    files,
    ({ shown: displayPath, documents }) => ({ path: displayPath, documents }),
    (file, documents) => ({ ...file, documents }),
  );
}

/** Like `readSpecs`, for a path given on the command line. A missing path or an empty file is an error. */
export async function readSpecArgument(argument: string, cwd: string, root = cwd): Promise<readonly SpecFile[]> {
  const path = resolve(cwd, argument);
  try {
    const files = await readSpecs(path, root);
    return files.map((file) =>
      file.path === path && isEmpty(file) ? { ...file, errors: [emptyFileError(file)] } : file,
    );
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT') throw badInput(`${argument}: ${message}`);
    throw badInput(argument === root ? noSpecsMessage(argument) : `${argument}: no such file or directory`);
  }
}

/** Like `readSpecArgument`. Where no such path exists, the argument may be the name of a cluster in the directory `specs`. */
export async function readSpecsOrCluster(
  argument: string,
  specs: string,
  cwd: string,
  root = cwd,
): Promise<readonly SpecFile[]> {
  const isPath = await stat(resolve(cwd, argument)).then(Boolean, () => false);
  const named = (isPath ? [] : await readSpecDirectory(specs))
    .map((file) => ({ ...file, documents: file.documents.filter(({ name }) => name === argument) }))
    .filter(({ documents }) => documents.length > 0);
  return named.length > 0 ? named : readSpecArgument(argument, cwd, root);
}

/** The user is either new to skep or in the wrong directory. */
const noSpecsMessage = (specs: string): string =>
  `no cluster is declared here: ${specs} does not exist. ${SKEP.init('root@SERVER')} sets one up on your own server; ${SKEP.runDemo()} creates a demo cluster. To use the cluster of another repository, see docs/guides/several-applications.md`;

/** Compose files contain no cluster specs, which is not an error. */
const isEmpty = ({ path, documents, errors }: SpecFile): boolean =>
  documents.length + errors.length === 0 && !path.split(sep).includes('stacks');

const emptyFileError = ({ shown: path }: SpecFile): SpecValidationError => ({
  path,
  line: 1,
  column: 1,
  message: 'this file contains no cluster spec (expected apiVersion skep/v1alpha1 and kind ClusterSpec)',
});

/** All spec files under the specs directory. Empty if the directory does not exist. */
export async function readSpecDirectory(dir: string): Promise<readonly SpecFile[]> {
  return readSpecs(dir, dir).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
}

async function parseSpecFile(path: string, root: string, bytes: Uint8Array): Promise<SpecFile> {
  const [{ parseFile }, { specText }] = await Promise.all([
    import('../model/cluster-spec/parse.ts'),
    import('../model/cluster-spec/text.ts'),
  ]);
  const displayPath = displayPathOf(path, root);
  const { documents, errors } = parseFile(displayPath, bytes);
  return { path, shown: displayPath, text: specText(bytes), documents, errors };
}

function unreadableSpecFile(
  path: string,
  root: string,
  toError: (displayPath: string) => SpecValidationError,
): SpecFile {
  const displayPath = displayPathOf(path, root);
  return { path, shown: displayPath, text: '', documents: [], errors: [toError(displayPath)] };
}

const displayPathOf = (path: string, root: string): string => relative(root, path).split(sep).join('/') || path;

export interface LocatedSpec {
  readonly file: SpecFile;
  readonly document: ParsedDocument;
}

export const allLocatedSpecs = (files: readonly SpecFile[]): readonly LocatedSpec[] =>
  files.flatMap((file) => file.documents.map((document) => ({ file, document })));

/** All specs with the name `name`. */
export const specsNamed = (files: readonly SpecFile[], name: string): readonly LocatedSpec[] =>
  allLocatedSpecs(files).filter(({ document }) => document.name === name);

export const describeSpecLocation = ({ file, document }: LocatedSpec): string => `${file.shown}:${document.line}`;

export const validationErrorsIn = (file: SpecFile): readonly SpecValidationError[] => [
  ...file.errors,
  ...file.documents.flatMap((document) => document.errors),
];

/** One validation error for each spec that reuses the name of an earlier one. */
export function duplicateNameErrors(locatedSpecs: readonly LocatedSpec[]): readonly SpecValidationError[] {
  const firstByName = new Map<string, LocatedSpec>();
  return locatedSpecs.flatMap((located) => {
    const { name, line } = located.document;
    const earlier = name === null ? undefined : firstByName.get(name);
    if (name !== null && !earlier) firstByName.set(name, located);
    if (!earlier) return [];
    const message = `${name} is also declared at ${describeSpecLocation(earlier)}, so neither spec is applied`;
    return [{ path: located.file.shown, line, column: 1, message }];
  });
}

/** Formats validation errors for display. */
export const formatValidationErrors = (errors: readonly SpecValidationError[]): string[] =>
  errors.map((error) => printable(formatValidationError(error)));
