import { existsSync, lstatSync, realpathSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { askIgnored, repositoryOf } from '../base/ask-git.ts';
import type { Caller } from '../base/caller.ts';
import { CliError } from '../base/exit.ts';
import { replaceFile } from '../base/replace-file.ts';
import { isWithin } from '../compose/project/entries.ts';

/**
 * Those of `paths` under `directory` that git ignores. Empty outside a repository, unless `isStrict`.
 * @param isStrict also honors the `.gitignore` files of a directory that is in no repository, and rejects if git cannot tell
 * @param flags for `git check-ignore`
 */
export async function ignoredByGit(
  directory: string,
  paths: readonly string[],
  caller: Caller,
  isStrict = false,
  flags: readonly string[] = [],
): Promise<ReadonlySet<string>> {
  const inside = paths.filter((path) => path !== directory && isWithin(directory, path));
  if (inside.length === 0) return new Set();
  const names = new Map(inside.map((path) => [path, namesInGit(directory, path)]));
  const asked = [...names.values()].flat().map((path) => relative(directory, path));
  const hasRepository = repositoryOf(resolve(directory)) !== null;
  const hasRules = inside.some((path) => hasRulesAbove(path, directory));
  let answer = await askIgnored(directory, asked, { ...caller, flags });
  // With the index, git refuses a path inside a submodule.
  if (!answer.ok && isStrict && hasRepository)
    answer = await askIgnored(directory, asked, { ...caller, flags: ['--no-index'] });
  else if (!answer.ok && isStrict && hasRules)
    answer = await askIgnored(directory, asked, { ...caller, flags, isOutsideRepository: true });
  if (!answer.ok && isStrict && (hasRepository || hasRules))
    throw new CliError(`Cannot tell which files ${directory} ignores: ${answer.problem.stderr}`);
  const ignored = new Set(answer.ok ? answer.value.map((name) => resolve(directory, name)) : []);
  return new Set(inside.filter((path) => names.get(path)?.some((name) => ignored.has(name))));
}

/** Whether `root`, or a directory between it and the path, has a `.gitignore`. */
const hasRulesAbove = (path: string, root: string): boolean =>
  path !== root &&
  path !== dirname(path) &&
  (existsSync(join(dirname(path), '.gitignore')) || hasRulesAbove(dirname(path), root));

/** Git follows no symbolic link, so it knows a path through one as that link, and as the file that it leads to. */
function namesInGit(directory: string, path: string): readonly string[] {
  const segments = relative(directory, path).split(sep);
  const isLink = (candidate: string): boolean => {
    try {
      return lstatSync(candidate).isSymbolicLink();
    } catch {
      return false;
    }
  };
  const link = segments.map((_, index) => join(directory, ...segments.slice(0, index + 1))).find(isLink);
  if (link === undefined) return [path];
  const target = existsSync(path)
    ? resolve(directory, relative(realpathSync(directory), realpathSync(path)))
    : directory;
  return target !== directory && isWithin(directory, target) ? [link, target] : [link];
}

const BEGIN = '# skep keeps these files out of git';
const END = '# end of the list that skep keeps';

const patternOf = (directory: string, file: string): string =>
  `/${relative(directory, file)
    .split(sep)
    .join('/')
    .replace(/[*?[\\ ]/g, '\\$&')}`;

async function readGitignore(directory: string) {
  const path = join(directory, '.gitignore');
  const text = await readFile(path, 'utf8').catch(() => '');
  const [before = '', block = '', after = ''] = text.split(new RegExp(`^(?:${BEGIN}|${END})\\r?\\n?`, 'm'));
  return { path, text, before, after, listed: block.split(/\r?\n/).filter(Boolean) };
}

/** Returns a test of whether skep's block in the `.gitignore` of `directory` lists a file. */
export async function readIgnoreList(directory: string): Promise<(file: string) => boolean> {
  const { listed } = await readGitignore(directory);
  return (file) => listed.includes(patternOf(directory, file));
}

/** Adds `ignored` to skep's block in the `.gitignore` of `directory`, and removes `tracked` from it. */
export async function updateGitignore(
  directory: string,
  ignored: readonly string[],
  tracked: readonly string[],
): Promise<void> {
  const { path, text, before, after, listed } = await readGitignore(directory);
  const patternsOf = (files: readonly string[]) => files.map((file) => patternOf(directory, file));
  const released = patternsOf(tracked);
  // A line stays although its file is no longer used, because that file may still be there.
  const kept = listed.filter((line) => !released.includes(line));
  const lines = [...new Set([...kept, ...patternsOf(ignored)])].sort();
  const separator = before === '' || before.endsWith('\n') ? '' : '\n';
  const updated =
    lines.length === 0 ? before + after : `${before}${separator}${[BEGIN, ...lines, END].join('\n')}\n${after}`;
  if (updated !== text) await replaceFile(path, updated);
}
