import { dirname, resolve } from 'node:path';
import { isOutsideLink, linkedValueRedactor, outsideLinkWarning } from '../base/outside-link.ts';
import { readWithin } from '../base/read-within.ts';
import { referencedFilesOf } from './secret-files.ts';
import type { LocatedSpec } from './spec-files.ts';

/**
 * A pull request can link a stack's file to any file of the runner, and a pipeline posts the plan. `format: Compose` refuses
 * such a link. Other files may use one on purpose, so they get a warning, and their values are hidden.
 */
export interface OutsideLinks {
  readonly warnings: readonly string[];
  redact(text: string): string;
  /** `warnings`, and then the others, redacted. A rendered stack has the same warnings for its own links. */
  addTo(others: readonly string[]): readonly string[];
}

/** Null if the spec refers to no such link. @param root the directory that must contain the files */
export function findOutsideLinks(located: LocatedSpec, root: string): OutsideLinks | null {
  const { file, document } = located;
  const read = (path: string): string => {
    const text = readWithin(root, file.path, path);
    return text.ok ? text.value : '';
  };
  const { aws, stacks = [] } = document.spec?.spec ?? {};
  const linksOf = (spec: LocatedSpec): readonly string[] =>
    [
      ...referencedFilesOf(spec, read, () => ({ kind: 'missing' })),
      ...(aws?.template?.file ? [resolve(dirname(file.path), aws.template.file)] : []),
    ].filter((path) => isOutsideLink(root, path));
  const links = linksOf(located);
  if (links.length === 0 || !document.spec) return null;
  const accepting = { ...document.spec.spec, stacks: stacks.filter(({ format }) => format !== 'Compose') };
  const used = linksOf({ ...located, document: { ...document, spec: { ...document.spec, spec: accepting } } });
  const names = [document.name ?? '', ...stacks.map(({ name }) => name)];
  const warnings = used.map((path) => outsideLinkWarning(root, path));
  const redact = linkedValueRedactor(links.map(read), names);
  const isRepeated = (text: string): boolean => warnings.some((warning) => text.endsWith(warning));
  return {
    warnings,
    redact,
    addTo: (others) => [...warnings, ...others.filter((text) => !isRepeated(text)).map(redact)],
  };
}
