import type { ParsedDocument } from './parse.ts';

interface SpecFile {
  /** Slash-separated, and relative to the same directory for all files. */
  readonly path: string;
  readonly documents: readonly ParsedDocument[];
}

/**
 * Drops the non-ClusterSpec documents in Compose files that a spec references, and anywhere in the directory of a Compose
 * project, since they are expected there.
 */
export function withoutComposeFiles<F>(
  files: readonly F[],
  read: (file: F) => SpecFile,
  withDocuments: (file: F, documents: readonly ParsedDocument[]) => F,
): readonly F[] {
  const referenced = new Set(files.flatMap((file) => composeFilesOf(read(file))));
  if (referenced.size === 0) return files;
  const projects = files.flatMap((file) => projectDirectoriesOf(read(file)));
  return files.map((file) => {
    const { path, documents } = read(file);
    const specDocuments = documents.filter(({ kind }) => kind !== 'other');
    const isExpected = referenced.has(path) || projects.some((prefix) => path.startsWith(prefix));
    return isExpected && specDocuments.length < documents.length ? withDocuments(file, specDocuments) : file;
  });
}

const composeFilesOf = ({ path, documents }: SpecFile): readonly string[] =>
  documents.flatMap(({ spec }) =>
    (spec?.spec.stacks ?? []).flatMap(({ compose }) =>
      compose.map((composePath) => resolveRelativeTo(path, composePath)),
    ),
  );

/** Each ends with a slash, or is empty. */
const projectDirectoriesOf = ({ path, documents }: SpecFile): readonly string[] =>
  documents.flatMap(({ spec }) =>
    (spec?.spec.stacks ?? []).flatMap(({ format, compose: [first = ''] }) =>
      format === 'Compose' ? resolveRelativeTo(path, first).replace(/[^/]*$/, '') : [],
    ),
  );

/** `../app.yaml` relative to `clusters/shop.yaml` is `app.yaml`. */
function resolveRelativeTo(path: string, relativePath: string): string {
  const segments = [...path.split('/').slice(0, -1)];
  for (const segment of relativePath.split('/')) {
    if (segment === '..') segments.pop();
    else if (segment !== '.' && segment !== '') segments.push(segment);
  }
  return segments.join('/');
}
