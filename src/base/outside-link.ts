import { existsSync, realpathSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';

/**
 * Whether a symbolic link leads `path` out of the git checkout that has `root`, or out of `root` itself if there is none.
 * The `.git` directory counts as outside, because a pipeline keeps its credentials there.
 */
export function isOutsideLink(root: string, path: string): boolean {
  if (!path.startsWith(root + sep) || !existsSync(path)) return false;
  const real = realpathSync(root);
  let checkout = real;
  while (checkout !== dirname(checkout) && !existsSync(join(checkout, '.git'))) checkout = dirname(checkout);
  const [first] = relative(checkout === dirname(checkout) ? real : checkout, realpathSync(path)).split(sep);
  return first === '..' || first === '.git';
}

export const outsideLinkWarning = (root: string, path: string): string =>
  `${relative(root, path)} is a symbolic link that leaves the checkout. skep uses its target, and hides that file's values in plans: replace the link with a file, which git may ignore`;
