import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, relative, resolve, sep } from 'node:path';
import type { Caller } from '../../base/caller.ts';
import { CliError } from '../../base/exit.ts';
import { runGit } from '../../base/git.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { isWithin } from '../../compose/project/entries.ts';

/**
 * Those of `paths` under `directory` that git ignores. Empty outside a repository, unless `isStrict`.
 * @param isStrict also honors the `.gitignore` of a directory that is in no repository, and rejects if git cannot tell
 */
export async function ignoredByGit(
  directory: string,
  paths: readonly string[],
  caller: Caller,
  isStrict = false,
): Promise<ReadonlySet<string>> {
  const inside = paths.filter((path) => path !== directory && isWithin(directory, path));
  if (inside.length === 0) return new Set();
  const input = inside.map((path) => `./${relative(directory, path)}\0`).join('');
  const check = (...options: string[]) =>
    runGit(directory, [...options, 'check-ignore', '-z', '--stdin'], { ...caller, input });
  const hasAnswered = ({ code }: { readonly code: number | null }): boolean => code === 0 || code === 1;
  let result = await check();
  if (!hasAnswered(result) && isStrict && existsSync(join(directory, '.gitignore'))) {
    const repository = await mkdtemp(join(tmpdir(), 'skep-git-'));
    try {
      await runGit(repository, ['init', '--quiet', '--bare'], caller);
      result = await check(`--git-dir=${repository}`, '--work-tree=.');
    } finally {
      await rm(repository, { recursive: true, force: true });
    }
    if (!hasAnswered(result)) throw new CliError(`Cannot tell which files ${directory} ignores: ${result.stderr}`);
  }
  const listed = result.code === 0 ? result.stdout.toString().split('\0').filter(Boolean) : [];
  return new Set(listed.map((path) => resolve(directory, path)));
}

const [BEGIN, END] = ['# skep keeps these files out of git', '# end of the list that skep keeps'];

/** Adds `ignored` to skep's block in the `.gitignore` of `directory`, and removes `tracked` from it. */
export async function updateGitignore(
  directory: string,
  ignored: readonly string[],
  tracked: readonly string[],
): Promise<void> {
  const path = join(directory, '.gitignore');
  const text = await readFile(path, 'utf8').catch(() => '');
  const patternOf = (file: string): string =>
    `/${relative(directory, file)
      .split(sep)
      .join('/')
      .replace(/[*?[\\ ]/g, '\\$&')}`;
  const [before = '', block = '', after = ''] = text.split(new RegExp(`^(?:${BEGIN}|${END})\\r?\\n?`, 'm'));
  // A line stays although its file is no longer used, because that file may still be there.
  const kept = block.split(/\r?\n/).filter((line) => line !== '' && !tracked.map(patternOf).includes(line));
  const lines = [...new Set([...kept, ...ignored.map(patternOf)])].sort();
  const separator = before === '' || before.endsWith('\n') ? '' : '\n';
  const updated =
    lines.length === 0 ? before + after : `${before}${separator}${[BEGIN, ...lines, END].join('\n')}\n${after}`;
  if (updated !== text) await replaceFile(path, updated);
}
