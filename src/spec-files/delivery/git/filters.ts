import type { Files } from '../../../model/installed/file-set.ts';
import { UnusableCommit } from './failure.ts';

/** Recognizes the form in which git stores a file that a filter turns into something else in a work tree. */

export const LFS_POINTER_PREFIX = 'version https://git-lfs.github.com/spec/';
const MARKERS = [
  { prefix: '\0GITCRYPT\0', form: 'git-crypt ciphertext' },
  { prefix: LFS_POINTER_PREFIX, form: 'a Git LFS pointer' },
] as const;
/** The content decides for these, because they leave a file as it is if it was committed before the attribute. */
const RECOGNIZED_FILTER = /^(lfs|git-crypt(-.+)?)$/;

const REMEDY =
  'encrypt a secret with sops, or let git ignore it and deliver it to the controller separately. For any other file, remove its filter from .gitattributes, run git add --renormalize FILE, and commit';

/**
 * Throws if a file is not in the form that a service could use.
 * @param files by the name to show
 * @param filters the `filter` attribute of each file whose driver does not run where the controller reads it
 */
export function assertUnfiltered(files: Files, filters: Readonly<Record<string, string>> = {}): void {
  const found = Object.entries(files).flatMap(([name, content]) => {
    const start = Buffer.from(content.slice(0, 64), 'base64').toString('latin1');
    const marker = MARKERS.find(({ prefix }) => start.startsWith(prefix));
    if (marker) return `${name} is ${marker.form}`;
    const filter = filters[name];
    return filter && !RECOGNIZED_FILTER.test(filter) ? `${name} needs the git filter ${filter}` : [];
  });
  if (found.length > 0) throw new UnusableCommit(`${found.join(', ')}, which the controller cannot decode`, REMEDY);
}

/** The arguments of the git command that reads NUL-terminated paths, and whose output `parseFilters` takes. */
export const CHECK_FILTERS = ['check-attr', '-z', '--stdin', 'filter'];

/** The filter of each path, in the order of the input. Empty for a path without one. */
export const parseFilters = (output: string): readonly string[] =>
  output
    .split('\0')
    .filter((_, index) => index % 3 === 2)
    .map((value) => (['unspecified', 'unset', 'set'].includes(value) ? '' : value));
