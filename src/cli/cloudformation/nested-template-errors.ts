import { readFile, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { searchPathsOf } from '../../local-aws/template/bundle.ts';
import { locateTemplateErrors } from './template-errors.ts';

interface RootTemplate {
  /** Absolute path. */
  readonly path: string;
  /** The path as the user typed it. */
  readonly shown: string;
}

/**
 * Adds a file position to each error. An error in a nested template starts with that template's path.
 *
 * @param text the template that the errors refer to
 * @param file its path relative to the root template's directory, or empty for the root template
 */
export async function locateNestedErrors(
  complaints: readonly string[],
  outermost: RootTemplate,
  text: string,
  file = '',
): Promise<readonly string[]> {
  const from = (path: string): string => (file === '' ? path : join(dirname(path), file));
  const folder = file.replace(/[^/]*$/, '');
  const own: string[] = [];
  const nested = new Map<string, string[]>();
  for (const complaint of complaints) {
    const [, path = '', rest = ''] = /^([^\s:]+\.\w+): (.*)$/s.exec(complaint) ?? [];
    const there = path === '' ? null : await firstExistingFile(searchPathsOf(path, folder), dirname(outermost.path));
    if (there === null) own.push(complaint);
    else nested.set(there, [...(nested.get(there) ?? []), rest]);
  }
  const placed = [...locateTemplateErrors(own, from(outermost.shown), text)];
  for (const [inner, about] of nested) {
    const innerText = await readFile(join(dirname(outermost.path), inner), 'utf8');
    placed.push(...(await locateNestedErrors(about, outermost, innerText, inner)));
  }
  return placed;
}

async function firstExistingFile(places: readonly string[], directory: string): Promise<string | null> {
  for (const place of places) if (await isFile(join(directory, place))) return place;
  return null;
}

const isFile = (path: string): Promise<boolean> =>
  stat(path).then(
    (found) => found.isFile(),
    () => false,
  );
