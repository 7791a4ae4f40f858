import { readFile, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { searchPathsOf } from '../template/bundle.ts';
import { isRefusal } from './region.ts';
import { locateTemplateErrors } from './template-errors.ts';

interface RootTemplate {
  /** Absolute path. */
  readonly path: string;
  /** The path as the user typed it. */
  readonly shown: string;
}

/** The errors for which the region refused a template, with their positions. Throws any other error again. */
export function locateRefusal(
  error: unknown,
  root: RootTemplate & { readonly text: string },
): Promise<readonly string[]> {
  if (!isRefusal(error, 'ValidationError')) throw error;
  return locateNestedErrors(error.message.split('\n'), root, root.text);
}

/**
 * Adds a file position to each error. An error in a nested template starts with that template's path.
 *
 * @param text the template that the errors refer to
 * @param file its path relative to the root template's directory, or empty for the root template
 */
export async function locateNestedErrors(
  errors: readonly string[],
  root: RootTemplate,
  text: string,
  file = '',
): Promise<readonly string[]> {
  const resolvePath = (path: string): string => (file === '' ? path : join(dirname(path), file));
  const directory = file.replace(/[^/]*$/, '');
  const localErrors: string[] = [];
  const nested = new Map<string, string[]>();
  for (const error of errors) {
    const [, path = '', rest = ''] = /^([^\s:]+\.\w+): (.*)$/s.exec(error) ?? [];
    const nestedPath = path === '' ? null : await firstExistingFile(searchPathsOf(path, directory), dirname(root.path));
    if (nestedPath === null) localErrors.push(error);
    else nested.set(nestedPath, [...(nested.get(nestedPath) ?? []), rest]);
  }
  const located = [...locateTemplateErrors(localErrors, resolvePath(root.shown), text)];
  for (const [innerPath, innerErrors] of nested) {
    const innerText = await readFile(join(dirname(root.path), innerPath), 'utf8');
    located.push(...(await locateNestedErrors(innerErrors, root, innerText, innerPath)));
  }
  return located;
}

async function firstExistingFile(candidates: readonly string[], directory: string): Promise<string | null> {
  for (const candidate of candidates) if (await isFile(join(directory, candidate))) return candidate;
  return null;
}

const isFile = (path: string): Promise<boolean> =>
  stat(path).then(
    (stats) => stats.isFile(),
    () => false,
  );
