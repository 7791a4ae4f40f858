import type { ParsedDocument } from './parse.ts';

interface SpecFile {
  /** Slash-separated, and relative to the same directory for all files. */
  readonly path: string;
  readonly documents: readonly ParsedDocument[];
}

/** Drops the non-ClusterSpec documents in Compose files that a spec references, since they are expected there. */
export function withoutComposeFiles<F>(
  files: readonly F[],
  read: (file: F) => SpecFile,
  withDocuments: (file: F, documents: readonly ParsedDocument[]) => F,
): readonly F[] {
  const named = new Set(files.flatMap((file) => composeFilesOf(read(file))));
  if (named.size === 0) return files;
  return files.map((file) => {
    const { path, documents } = read(file);
    const own = documents.filter(({ kind }) => kind !== 'other');
    return named.has(path) && own.length < documents.length ? withDocuments(file, own) : file;
  });
}

const composeFilesOf = ({ path, documents }: SpecFile): readonly string[] =>
  documents.flatMap(({ spec }) =>
    (spec?.spec.stacks ?? []).flatMap(({ compose }) => compose.map((one) => resolveRelativeTo(path, one))),
  );

/** `../app.yaml` relative to `clusters/shop.yaml` is `app.yaml`. */
function resolveRelativeTo(path: string, other: string): string {
  const steps = [...path.split('/').slice(0, -1)];
  for (const step of other.split('/')) {
    if (step === '..') steps.pop();
    else if (step !== '.' && step !== '') steps.push(step);
  }
  return steps.join('/');
}
