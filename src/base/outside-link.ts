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
  `${relative(root, path)} is a symbolic link that leaves the checkout. skep uses its target, and hides that file's values: replace the link with a file, which git may ignore`;

/** A shorter word occurs in ordinary text. */
const MIN_HIDDEN_LENGTH = 4;
/** Docker's YAML errors quote this many characters of a longer value. */
const QUOTED_LENGTH = 7;

/**
 * Returns a function that hides the values of linked files in a text.
 * @param names of the cluster and its stacks, which stay readable
 */
export function linkedValueRedactor(contents: readonly string[], names: readonly string[]): (text: string) => string {
  const hidden = [...new Set(contents.flatMap(valuesIn))]
    .filter((value) => value.length >= MIN_HIDDEN_LENGTH && !names.includes(value))
    .sort((a, b) => b.length - a.length);
  return (text) => hidden.reduce((rest, value) => rest.replaceAll(value, '***'), text);
}

/** What follows the key of each line. Docker splits values into words, such as an image at its colon, so those count too. */
const valuesIn = (text: string): readonly string[] =>
  text.split(/\r?\n|\0/).flatMap((line) => {
    if (/^\s*#/.test(line)) return [];
    const value = line.replace(/^\s*(export |- )?[\w.-]+\s*(=(?!=*$)|:(\s|$))/, '').trim();
    const unquoted = value.replace(/^(["'])(.*)\1$/, '$2');
    const quoted = line.trim().length > QUOTED_LENGTH ? [line.trim(), unquoted] : [];
    return [unquoted, ...value.split(/[^\p{L}\p{N}]+/u), ...quoted.map((long) => `${long.slice(0, QUOTED_LENGTH)}...`)];
  });
